//go:build integration

package migration

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

func exabgpFile(address string, metric int) string {
	return fmt.Sprintf(`process web {
  run /usr/bin/python3 -m exabgp healthcheck --no-syslog --cmd "curl -sf http://127.0.0.1:8080/healthz" --ip %s/32 `+
		`--interval 2 --fast-interval 1 --timeout 1 --fall 2 --rise 2 --withdraw-on-down --up-metric %d;
  encoder text;
}
neighbor 10.1.0.1 {
  router-id %[3]s;
  local-address %[3]s;
  local-as 65010;
  peer-as 65000;
  family {
    ipv4 unicast;
  }
  api {
    processes [ web ];
  }
}
`, routedVIP, metric, address)
}

const routerForExaBGP = `router bgp 65000
 no bgp ebgp-requires-policy
 neighbor 10.1.0.11 remote-as 65010
 neighbor 10.1.0.12 remote-as 65010
`

func TestFromExaBGP(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.configureRouter(routerForExaBGP)
	files := [2]string{exabgpFile("10.1.0.11", 100), exabgpFile("10.1.0.12", 200)}
	exabgp := map[*lab.Node]*lab.Proc{}
	for i, n := range p.Hosts {
		n.WriteFile("/etc/exa.conf", files[i])
		exabgp[n] = p.startExaBGP(n)
	}
	config := p.importFiles("exabgp", files)
	p.waitRoutes(2)

	before := p.network()
	p.startShadows()
	p.waitAgreement(control.Unseen, "lb1", "")
	p.wantOutput(p.lb1, "rhid status || true", true, "cannot be seen")
	// The connections of startClient end too soon for a sample of the sockets to find them.
	p.Node("client").StartTerminals(routedVIP+port, lab.TerminalOptions{TransactionEvery: 100 * time.Millisecond})
	client := p.startClient(routedVIP)
	p.waitAgreement(control.Agrees, "lb1", "lb1")
	p.wantNetwork(before)
	p.health[p.lb1].SetStatus(http.StatusServiceUnavailable)
	p.waitAgreement(control.Agrees, "lb2", "lb2")
	p.health[p.lb1].SetStatus(http.StatusOK)
	p.waitRoutes(2)
	p.waitServed(client, p.lb1)

	// The cutover, standby first. With ports it would not announce beside ExaBGP.
	p.install(strings.Replace(config, "ports:", "# ports:", 1))
	client.Reset()
	route := p.Node("router").WatchFIB(routedVIP + "/32")
	convert := func(n *lab.Node) {
		exabgp[n].Signal(syscall.SIGTERM)
		if err := exabgp[n].Wait(patience); err != nil {
			t.Error(err)
		}
		p.waitRoutes(1)
		n.Must("ip", "address", "flush", "dev", "lo", "to", routedVIP)
		p.addRhidToRouter("--node", n.Name)
		p.goLive(n)
		p.waitRoutes(2)
	}
	convert(p.lb2)
	p.wantOtherMode(p.lb2, "it runs in shadow mode")
	p.wantOtherMode(p.lb1, "it is live")
	convert(p.lb1)
	p.install(config)
	for _, n := range p.Hosts {
		n.Rhid("reload")
	}
	p.Await("a verified pair", patience, func(s control.Status) bool {
		return len(s.Services[0].Holders) == 2 && s.Services[0].Verified != control.Unverified
	}, p.lb2)
	p.waitServed(client, p.lb1)
	// The active ExaBGP ends without a handover, so a connection may fail until the router has withdrawn its route.
	if result := client.Stop(); result.LongestOutage > time.Second {
		t.Errorf("clients during the cutover: %+v", result)
	}
	if events := route.Events(); slices.ContainsFunc(events, func(e lab.FIBEvent) bool { return e.Kind == lab.FIBDelete }) {
		t.Errorf("the router lost its route during the cutover: %+v", events)
	}
}

func (p *pair) waitRoutes(n int) {
	p.t.Helper()
	p.WaitFor(fmt.Sprint(n, " routes in the router"), patience, func() bool { return len(p.Node("router").BGPPaths(routedVIP+"/32")) == n })
}

// wantOtherMode waits until a node says why it does not count on its peer.
func (p *pair) wantOtherMode(n *lab.Node, why string) {
	p.t.Helper()
	p.Await("an alarm about the peer's mode", patience, func(s control.Status) bool {
		alive := func(peer control.Node) bool { return peer.Name != n.Name && peer.Liveness == "alive" }
		return !slices.ContainsFunc(s.Cluster.Nodes, alive) &&
			slices.ContainsFunc(s.Alarms, func(a control.Alarm) bool { return a.Code == "wrong-cluster" && strings.Contains(a.Detail, why) })
	}, n)
}
