//go:build integration

package announcing

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/test/lab"
)

const (
	bankPort   = 9100                   // of every VIP, at the load balancer
	bankLinger = 3 * time.Second        // the default vip.linger; BIRD's OSPF may need its 1 s tick to act on an LSA
	bankProbe  = 300 * time.Millisecond // interval of a pool's health check
	bankRise   = 30 * time.Second       // until a healthy pool is announced: BIRD keeps 5 s between two LSAs of one prefix
)

// uplink is one router that receives rhid's announcements, with lb1's interface towards it and the protocol.
type uplink struct {
	router string
	iface  string
	kind   lab.EventKind
}

// bankUplinks returns the routers of a backend. lb1's FRR peers with core-frr, and its BIRD with core-bird.
func bankUplinks(via string) []uplink {
	if via == "bgp" {
		return []uplink{{"tor-frr", "eth1", lab.BGPUpdate}, {"tor-bird", "eth2", lab.BGPUpdate}}
	}
	return []uplink{{"core-frr", "eth3", lab.OSPFUpdate}, {"core-bird", "eth4", lab.OSPFUpdate}}
}

// bankService is a service whose servers are checked on a separate port. Its pool can fail while the load balancer
// still answers on the VIP, so any client failure is caused by rhid or the network.
type bankService struct {
	name   string
	via    string
	number int
	health *lab.Server // on srv1; the target of the health check
}

// vips are the service's VIPs, IPv4 and IPv6.
func (b *bankService) vips() []string {
	return []string{fmt.Sprintf("10.255.0.%d/32", b.number), fmt.Sprintf("fd00:255::%d/128", b.number)}
}

// bankAddr returns the address that clients use for a VIP.
func bankAddr(vip string) string {
	return netip.AddrPortFrom(netip.MustParsePrefix(vip).Addr(), bankPort).String()
}

// bank is the one-site scenario with test-specific services.
type bank struct {
	*siteLab
	services []*bankService
	watches  map[string]map[string]*lab.FIBWatch // by node and VIP
}

// startBank starts the network, the load balancer, the pools' health ports and
// rhid, and waits until all VIPs are at every router.
func startBank(s *siteLab, services ...*bankService) *bank {
	s.t.Helper()
	b := openBank(s, services...)
	b.announce(b.config())
	return b
}

// openBank is startBank without rhid.
func openBank(s *siteLab, services ...*bankService) *bank {
	s.t.Helper()
	b := &bank{siteLab: s, services: services, watches: map[string]map[string]*lab.FIBWatch{}}
	for _, svc := range services {
		svc.health = s.srv1.Serve(fmt.Sprintf("10.9.1.1:%d", 9300+svc.number))
		for _, vip := range svc.vips() {
			b.watch("lb1", vip)
			b.watch("branch", vip)
			for _, w := range bankUplinks(svc.via) {
				b.watch(w.router, vip)
			}
		}
	}
	s.lb.WriteFile("/tmp/bank.cfg", b.balancer())
	s.lb.Start("bank haproxy", "haproxy", "-db", "-f", "/tmp/bank.cfg")
	return b
}

// announce starts rhid and waits until every router has all VIPs and the network has converged.
func (b *bank) announce(config string) {
	b.t.Helper()
	b.run(config)
	for _, svc := range b.services {
		b.waitAnnounced(svc)
	}
	var all []*lab.FIBWatch
	for _, node := range b.watches {
		all = slices.AppendSeq(all, maps.Values(node))
	}
	b.calm(all...)
}

func (b *bank) watch(node, vip string) {
	b.t.Helper()
	if b.watches[node] == nil {
		b.watches[node] = map[string]*lab.FIBWatch{}
	}
	b.watches[node][vip] = b.Node(node).WatchFIB(vip)
}

// forget resets the watches of a service.
func (b *bank) forget(svc *bankService) {
	for _, node := range b.watches {
		for _, vip := range svc.vips() {
			if w := node[vip]; w != nil {
				w.Reset()
			}
		}
	}
}

// waitAnnounced waits until the branch has the service, and its routers have it directly from lb1 rather than through the branch.
func (b *bank) waitAnnounced(svc *bankService) {
	b.t.Helper()
	for _, vip := range svc.vips() {
		for _, w := range bankUplinks(svc.via) {
			b.fromHost(b.Node(w.router), vip)
		}
		b.WaitFor(vip+" at branch by both ways", bankRise, func() bool { return len(b.branch.Kernel(vip)) == 2 })
	}
}

// balancer returns the load balancer's configuration.
func (b *bank) balancer() string {
	var out strings.Builder
	out.WriteString(`global
  maxconn 8000
defaults
  mode tcp
  timeout connect 1s
  timeout client 1h
  timeout server 1h
backend bank
  server srv1 10.9.1.1:9100
  server srv2 10.9.1.2:9100
frontend bank
  default_backend bank
`)
	for _, svc := range b.services {
		for _, vip := range svc.vips() {
			fmt.Fprintf(&out, "  bind %s:%d transparent\n", netip.MustParsePrefix(vip).Addr(), bankPort)
		}
	}
	return out.String()
}

// config returns rhid's configuration: the shipped routers with other services, fast health checks and a short linger.
func (b *bank) config() string {
	b.t.Helper()
	head, _, ok := strings.Cut(b.shipped(), "checks:\n")
	if !ok {
		b.t.Fatal("the shipped configuration has no checks")
	}
	var out strings.Builder
	fmt.Fprintf(&out, "%svip: {linger: %v}\nchecks:\n  health: {type: tcp, interval: %v, timeout: 250ms, fall: 2, rise: 2}\nservices:\n",
		head, bankLinger, bankProbe)
	for _, svc := range b.services {
		vips := svc.vips()
		fmt.Fprintf(&out, `  - name: %s
    vips: [%s, "%s"]
    via: [%s]
    servers: {addresses: ["10.9.1.1:%d"], min_healthy: 1}
    check: health
    metric: {base: 10, step: 90}
`, svc.name, vips[0], vips[1], svc.via, 9300+svc.number)
	}
	return out.String()
}

// isDelete matches the deletion of a route at a router.
func isDelete(e lab.FIBEvent) bool { return e.Kind == lab.FIBDelete }

// isLocalGone matches the VIP ceasing to be local on the host.
func isLocalGone(e lab.FIBEvent) bool {
	return e.Kind == lab.FIBDelete && e.Hops[0].Table == unix.RT_TABLE_LOCAL && e.Hops[0].Type == unix.RTN_LOCAL
}

// withdraws matches the packet in which lb1 withdraws a VIP on this uplink.
func (w uplink) withdraws(vip string) func(lab.Event) bool {
	return func(e lab.Event) bool { return e.Sent && e.Iface == w.iface && e.Kind == w.kind && e.Withdraws(vip) }
}
