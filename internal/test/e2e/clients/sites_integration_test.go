//go:build integration

package clients

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// mainNode says where a service of the M+N cluster belongs.
type mainNode struct{ service, vip, port, node, address string }

func mainNodes() []mainNode {
	return []mainNode{{"atm", vip, "443", "lb-1", lb1Address}, {"pos", "10.255.0.20", "8583", "lb-2", lb2Address}}
}

// sites is a running M+N cluster. It uses the pair's proxies and receiver; router is that of site a.
type sites struct {
	*pair

	spareA, routerB *lab.Node
}

func startSites(t *testing.T) *sites {
	t.Helper()
	p := newPair(t, labcluster.Start(t, "testdata/sites.clab.yml", "lb-1", "lb-2", "spare-a", "spare-b"), "router-a")
	s := &sites{pair: p, spareA: p.Node("spare-a"), routerB: p.Node("router-b")}
	s.configureSites()
	s.startReceiver()
	s.boot(s.Hosts...)
	s.awaitMainNodes()
	s.awaitSender()
	return s
}

// configureSites runs `rhid init`, installs its files, and connects the routers as the text for them advises.
func (s *sites) configureSites() {
	s.t.Helper()
	args := "init --dir /tmp --asn 65010 --node a:lb-1=" + lb1Address + ",lb-2=" + lb2Address + ",spare-a=10.1.0.13" +
		" --router a=10.1.0.1 --router-asn a=65000 --node b:spare-b=10.2.0.11 --router b=10.2.0.1 --router-asn b=65100"
	for _, m := range mainNodes() {
		args += fmt.Sprintf(" --vip %[1]s=%[2]s --port %[1]s=%[3]s --main %[1]s=%[4]s", m.service, m.vip, m.port, m.node)
	}
	s.lb1.Rhid(strings.Fields(args)...)
	for _, n := range s.Hosts {
		n.WriteFile(configFile, s.lb1.Must("cat", "/tmp/rhid.yaml")+receiverConfig)
		n.WriteFile("/var/lib/rhid/gossip.keys", s.lb1.Must("cat", "/tmp/gossip.keys"))
		n.WriteFile("/etc/rhid/bgp.password", s.lb1.Must("cat", "/tmp/bgp.password"))
		n.Must("chmod", "600", "/var/lib/rhid/gossip.keys", "/etc/rhid/bgp.password")
	}
	const directPeering = `
router bgp %d
 no bgp ebgp-requires-policy
 neighbor %[2]s remote-as external
 neighbor %[2]s timers connect 1
 neighbor %[2]s bfd
`
	load := func(router *lab.Node, address, peering string) {
		text := s.lb1.Must("cat", "/tmp/router-"+address+".conf")
		if !strings.Contains(text, "Add by hand: BFD on each BGP session with another site's router") {
			s.t.Fatalf("the text for %s does not ask for BFD between the sites:\n%s", router.Name, text)
		}
		router.WriteFile("/tmp/router.conf", text+peering)
		router.Must("vtysh", "-f", "/tmp/router.conf")
	}
	// One end is passive, because two FRR routers that connect at the same moment can leave their session stuck.
	load(s.routerB, "10.2.0.1", fmt.Sprintf(directPeering, 65100, "10.0.0.1")+" neighbor 10.0.0.1 passive\n")
	load(s.router, "10.1.0.1", fmt.Sprintf(directPeering, 65000, "10.0.0.2"))
	s.WaitFor("the session between the sites", patience, func() bool { return s.router.BGPUp("10.0.0.2") })
}

func (s *sites) boot(hosts ...*lab.Node) {
	s.t.Helper()
	for _, n := range hosts {
		s.startHAProxy(n, "::")
		s.daemons[n] = n.StartRhid(configFile)
	}
}

// cutPower ends the programs of some hosts, and removes what a boot would not bring back.
func (s *sites) cutPower(hosts ...*lab.Node) {
	s.t.Helper()
	for _, n := range hosts {
		n.KillAll("rhid")
	}
	for _, n := range hosts {
		n.KillAll("haproxy")
		n.Must("sh", "-c", "rm /run/haproxy.pid; ip address flush to 10.255.0.0/24")
	}
}

// awaitMainNodes waits until every node sees each service on its main node alone, and has no alarm.
func (s *sites) awaitMainNodes() {
	s.t.Helper()
	isAtRest := func(status control.Status) bool {
		for i, m := range mainNodes() {
			service := status.Services[i]
			if len(service.Holders) != 1 || service.Holders[0].Node != m.node || service.Verified != control.ServiceVerified {
				return false
			}
		}
		return len(status.Alarms) == 0
	}
	s.Await("each service on its main node, and no alarm", patience, isAtRest)
}

// The spare of site a is ready 10 s before the main nodes, which is longer than a handover takes.
func TestSiteReturnsWithItsSpareFirst(t *testing.T) {
	t.Parallel()
	const (
		headStart     = 10 * time.Second
		failbackDelay = time.Minute
		siteB         = "10.0.0.2" // router-a's next hop for a service at spare-b
	)
	s := startSites(t)
	s.cutPower(s.lb1, s.lb2, s.spareA)
	lost := time.Now()
	routes := map[string]*lab.FIBWatch{}
	for _, m := range mainNodes() {
		s.WaitFor("the route of "+m.service+" to site b", patience, func() bool {
			hops := s.router.Kernel(m.vip + "/32")
			return len(hops) == 1 && hops[0].Via.String() == siteB
		})
		routes[m.service] = s.router.WatchFIB(m.vip + "/32")
	}
	time.Sleep(time.Until(lost.Add(pageLimit))) // The loss of the site has then been reported.
	s.forgetNotifications()

	stayed := s.unharmedTerminals(s.busyTerminals(firstPort))
	fresh := s.newConnections(firstPort, 5)
	s.boot(s.spareA)
	time.Sleep(headStart)
	s.boot(s.lb1, s.lb2)
	time.Sleep(failbackDelay - headStart/2) // The spare's own hold-down is over, and those of the main nodes are not.
	stayed()
	s.awaitMainNodes()
	s.wantNoPage(time.Now())

	for _, m := range mainNodes() {
		history := []string{siteB}
		for _, e := range routes[m.service].Events() {
			for _, hop := range e.Hops {
				history = append(history, hop.Via.String())
			}
		}
		if got, want := slices.Compact(history), []string{siteB, m.address}; !slices.Equal(got, want) {
			t.Errorf("the route of %s led to %q, want %q", m.service, got, want)
		}
	}
	t.Logf("new connections: %+v; notifications:%s", fresh.Stop(), listNotifications(s.notifications()))
}

// Without BFD between the routers, router-b would keep the dead route until its hold time ends.
func TestSilentLinkBetweenSitesThatPeerDirectly(t *testing.T) {
	t.Parallel()
	const limit = 3 * time.Second // the manual's wait after a site has lost its uplinks
	s := startSites(t)
	fresh := s.newConnections(firstPort, 20)
	defer fresh.Stop()
	s.Blackhole("router-a:eth4")
	began := time.Now()
	s.WaitFor("the route to spare-b", patience, func() bool {
		hops := s.routerB.Kernel(vip + "/32")
		return len(hops) == 1 && hops[0].Via.String() == "10.2.0.11"
	})
	served := s.client.CountNewConnections(firstPort, 1)
	waited := time.Since(began).Round(10 * time.Millisecond)
	t.Logf("served after %v by %v", waited, served)
	if waited > limit {
		t.Errorf("the client of site b waited %v, want at most %v", waited, limit)
	}
}
