//go:build integration

package announcing

import (
	"strings"
	"testing"
	"time"

	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// TestRouterText replaces the configurations of real FRR and BIRD with the output of `rhid config router`: BGP on
// both top-of-rack routers, and OSPF on lb1 and the routers behind it. Sessions come up, the branch gets both
// paths to every VIP, and nothing else is exported.
func TestRouterText(t *testing.T) {
	t.Parallel()
	s := &routerText{startSite(t, lab.Options{})}
	text := s.shipped()
	for router, source := range map[string]string{
		"address: 10.1.1.2,": "10.1.1.1", `address: "fd00:1:1::2",`: "fd00:1:1::1",
		"address: 10.1.2.2,": "10.1.2.1", `address: "fd00:1:2::2",`: "fd00:1:2::1",
	} {
		was := text
		if text = strings.Replace(text, router, router+` source: "`+source+`", bfd: {interval: 300ms},`, 1); text == was {
			t.Fatalf("the shipped configuration has no router with %s", router)
		}
	}
	s.configure(text)
	s.torFRR.Must("/usr/lib/frr/bfdd", "-d")
	s.frrBGP()
	s.birdBGP()
	s.frrOSPF()
	s.birdOSPF()
	s.run(text)
	s.settled()
	for router, peers := range map[*lab.Node][]string{s.torFRR: {"10.1.1.1", "fd00:1:1::1"}, s.torBird: {"10.1.2.1", "fd00:1:2::1"}} {
		for _, peer := range peers {
			s.WaitFor(router.Name+"'s session with "+peer, siteUp, func() bool { return router.BGPUp(peer) })
		}
	}
	s.WaitFor("BFD of tor-frr", siteUp, func() bool {
		return strings.Count(s.torFRR.Must("vtysh", "-c", "show bfd peers json"), `"status":"up"`) == 2
	})
	s.WaitFor("BFD of tor-bird", siteUp, func() bool {
		return strings.Count(s.torBird.Must("birdc", "show", "bfd", "sessions"), " Up ") == 2
	})
	for _, v := range []string{siteCounter, siteCounter6} {
		frr, _ := s.coreFRR.OSPFCost(v)
		bird, _ := s.coreBird.OSPFCost(v)
		t.Logf("cost of %s: %d at core-frr, %d at core-bird", v, frr, bird)
	}
	s.nothingElse()
	s.lb.WaitHealthy()
}

type routerText struct{ *siteLab }

// print returns the command's output on lb1.
func (s *routerText) print(args ...string) string {
	s.t.Helper()
	return s.lb.Rhid(append([]string{"config", "router", siteConfig, "--router-wide"}, args...)...)
}

// frrBGP replaces tor-frr's BGP configuration with the generated one, and restores its other neighbours.
func (s *routerText) frrBGP() {
	s.t.Helper()
	own, err := s.torFRR.ReadFile("/etc/frr/frr.conf")
	if err != nil {
		s.t.Fatal(err)
	}
	var branch strings.Builder
	branch.WriteString("router bgp 65001\n bgp bestpath as-path multipath-relax\n")
	_, rest, _ := strings.Cut(own, " neighbor BRANCH peer-group\n")
	branch.WriteString(" neighbor BRANCH peer-group\n")
	for line := range strings.Lines(rest) {
		if !strings.Contains(line, "RHID") && !strings.Contains(line, "10.1.1.1") && !strings.Contains(line, "fd00:1:1::1") {
			branch.WriteString(line)
		}
	}
	labcluster.LoadFRRText(s.t, s.torFRR, []string{"no router bgp 65001"},
		s.print("--for", "frr", "--router", "tor-frr,tor-frr-6", "--secrets")+branch.String())
}

func (s *routerText) birdBGP() {
	s.t.Helper()
	own, err := s.torBird.ReadFile("/etc/bird/bird.conf")
	if err != nil {
		s.t.Fatal(err)
	}
	before, _, _ := strings.Cut(own, "protocol bgp rhid4")
	to := strings.Index(own, "protocol bgp branch4")
	s.bird(s.torBird, before+own[to:]+s.print("--for", "bird", "--router", "tor-bird,tor-bird-6", "--secrets"))
}

// bird loads a configuration into a running BIRD.
func (s *routerText) bird(n *lab.Node, text string) {
	s.t.Helper()
	n.WriteFile("/tmp/printed.conf", text)
	if out := n.Must("birdc", "configure", `"/tmp/printed.conf"`); !strings.Contains(out, "Reconfigur") {
		s.t.Errorf("%s: BIRD does not take what was printed: %s\n%s", n.Name, out, text)
	}
}

func (s *routerText) frrOSPF() {
	s.t.Helper()
	host := s.print("--via", "kernel", "--side", "host", "--interface", "eth3")
	labcluster.LoadFRRText(s.t, s.lb, []string{"no router ospf", "no router ospf6", "no route-map RHID", "no route-map RHID6"}, host)
	router := s.print("--via", "kernel", "--side", "router", "--router-interface", "eth1")
	labcluster.LoadFRRText(s.t, s.coreFRR, nil, router)
}

func (s *routerText) birdOSPF() {
	s.t.Helper()
	host := s.print("--for", "bird", "--via", "kernel", "--side", "host", "--interface", "eth4")
	s.bird(s.lb, strings.Replace(host, "router id 10.1.0.11;", "router id 10.1.0.12;", 1)) // FRR on the same host uses the other ID
	own, err := s.coreBird.ReadFile("/etc/bird/bird.conf")
	if err != nil {
		s.t.Fatal(err)
	}
	router := s.print("--for", "bird", "--via", "kernel", "--side", "router", "--router-interface", "eth1")
	before, _, _ := strings.Cut(own, "protocol ospf")
	s.bird(s.coreBird, before+strings.ReplaceAll(router, `interface "eth1"`, `interface "eth1", "eth2"`))
}

// nothingElse checks that lb1's OSPF daemons export the VIPs and no other kernel routes.
func (s *routerText) nothingElse() {
	s.t.Helper()
	s.lb.Must("ip", "route", "add", "10.77.0.0/24", "dev", "lo", "metric", "10", "proto", "151")
	time.Sleep(3 * time.Second)
	for _, n := range []*lab.Node{s.coreFRR, s.coreBird} {
		if got := n.Kernel("10.77.0.0/24"); len(got) > 0 {
			s.t.Errorf("%s has a route that is no VIP: %v", n.Name, got)
		}
	}
	s.waitBranch(siteCounter)
}
