//go:build integration

package haproxy

import (
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/internal/test/lab"
)

const namedServers = `
resolvers dns
  nameserver local 127.0.0.1:5353
  timeout resolve 100ms
  hold nx 200ms
  hold obsolete 200ms
backend atm
  default-server check inter 100ms resolvers dns resolve-prefer ipv4 init-addr none
  server one one.example:8404
  server two two.example:8404
  server-template pool 4 pool.example:8404
`

// nameServer answers with the addresses of the names that it has, and otherwise with NXDOMAIN.
type nameServer struct{ addresses sync.Map }

func startNameServer(t *testing.T) *nameServer {
	t.Helper()
	conn, err := net.ListenPacket("udp4", "127.0.0.1:5353")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	s := &nameServer{}
	go func() { _ = dns.ActivateAndServe(nil, conn, s) }() // It ends when conn is closed.
	return s
}

func (s *nameServer) set(name string, addresses ...string) {
	s.addresses.Store(name+".example.", addresses)
}

func (s *nameServer) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	reply := new(dns.Msg).SetReply(query)
	name := query.Question[0].Name
	stored, _ := s.addresses.Load(name)
	addresses, _ := stored.([]string)
	if len(addresses) == 0 {
		reply.Rcode = dns.RcodeNameError
	}
	for _, address := range addresses {
		header := dns.RR_Header{Name: name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 1}
		reply.Answer = append(reply.Answer, &dns.A{Hdr: header, A: net.ParseIP(address)})
	}
	_ = w.WriteMsg(reply) // HAProxy asks again.
}

// newWeightProbe returns a check of the backend atm that needs 70 % of the weight. Without a socket, it reads the statistics page.
func newWeightProbe(t *testing.T, socket string) checks.Prober {
	t.Helper()
	options := options{Socket: socket, Backend: "atm", WatchServers: true, MinWeight: 70}
	p, err := newProber(&options, checks.Target{Host: "127.0.0.1", Port: 8404, Limit: probeLimit})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// awaitServers waits until each check says a sentence, and finds exactly these servers down for their DNS name.
func awaitServers(t *testing.T, sentence, unresolved string, probers ...checks.Prober) {
	t.Helper()
	for _, p := range probers {
		var last string
		checktest.Eventually(t, sentence+"; unresolved: "+unresolved, func() bool {
			res := checktest.ProbeWithin(t, p, probeLimit)
			if res.Detail != last {
				last = res.Detail
				t.Log(last)
			}
			if res.Servers == nil {
				return false
			}
			var down []string
			for _, server := range res.Servers.List {
				if server.State == checks.ServerDown && !server.DownSince.IsZero() && strings.Contains(server.Why, "DNS") {
					down = append(down, server.Name)
				}
			}
			return strings.Contains(res.Detail, sentence) && strings.Join(down, " ") == unresolved
		})
	}
}

func TestHAProxyServerWhoseNameStopsResolving(t *testing.T) {
	const (
		allUp  = " active servers up with 100 % of the weight"
		tooFew = "66 % of the active servers' weight is up, min_weight is 70 % " +
			"(active servers: 3 disabled or without an address, 1 with a name that DNS does not resolve)"
	)
	lab.InNamespace(t, func(t *testing.T) {
		h := newReloadableHAProxy(t)
		names := startNameServer(t)
		names.set("one", "127.0.0.1")
		names.set("two", "127.0.0.2")
		names.set("pool", "127.0.0.3", "127.0.0.4")
		proxies := "frontend servers\n  bind 127.0.0.2:8404,127.0.0.3:8404,127.0.0.4:8404\n" + namedServers
		h.load(t, proxies)
		socket := filepath.Join(h.dir, "user.sock")
		bySocket := newWeightProbe(t, socket)
		byPage := newWeightProbe(t, "")
		awaitServers(t, "4 of 4"+allUp, "", bySocket, byPage)

		t.Log("A template whose name has fewer addresses has more spare slots.")
		names.set("pool", "127.0.0.3")
		awaitServers(t, "3 of 3"+allUp, "", bySocket, byPage)

		t.Log("A server whose name has gone is down, also for a check that starts later, and after a reload of HAProxy.")
		names.set("two")
		awaitServers(t, tooFew, "two", bySocket, byPage, newWeightProbe(t, socket))
		h.load(t, proxies)
		awaitServers(t, tooFew, "two", bySocket, byPage)
		names.set("two", "127.0.0.2")
		awaitServers(t, "3 of 3"+allUp, "", bySocket, byPage)

		t.Log("If a template's name has gone, the slot that was in use is down.")
		names.set("pool")
		awaitServers(t, tooFew, "pool1", bySocket, byPage)
		names.set("pool", "127.0.0.3")
		awaitServers(t, "3 of 3"+allUp, "", bySocket)

		t.Log("The name of a server in maintenance may be deleted.")
		h.setState(t, "atm/two", "maint")
		names.set("two")
		awaitServers(t, "2 of 2"+allUp, "", bySocket)
	})
}
