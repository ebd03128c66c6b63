//go:build integration

package ospf

import (
	"strings"
	"testing"

	"rhid/announce"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// The hosts are in a not-so-stubby area, and core translates their type 7 LSAs for the branch.
func TestDrainInNSSA(t *testing.T) {
	t.Parallel()
	for daemon, prepare := range map[string]func(*ospfStop){"frr": (*ospfStop).frrNSSA, "bird": (*ospfStop).birdNSSA} {
		t.Run(daemon, func(t *testing.T) {
			t.Parallel()
			s := startOSPFPair(t, daemon, prepare)
			s.awaitPlace("lb1", daemon, "the route", func(p announce.Place) bool { return p.State == announce.Present })
			lab.Measure(t, func() []string {
				defer s.Node("lb2").Rhid("undrain", "node:lb1")
				outage := labcluster.OutageDuring(s.Lab, "branch", "lb1", "lb2", func() { s.Node("lb2").Rhid("drain", "node:lb1", "--wait", "30s") })
				return labcluster.CheckOutage(t, "drain", outage, labcluster.PlannedOutage)
			})
		})
	}
}

// frrNSSA puts BIRD on core: FRR 8.4 as the border router installs IPv6 type 7 routes without a gateway.
func (s *ospfStop) frrNSSA() {
	s.t.Helper()
	core := s.Node("core")
	core.Must("/usr/lib/frr/frrinit.sh", "stop")
	core.WriteFile("/tmp/bird.conf", s.nssaBorderRouter())
	core.Must("bird", "-c", "/tmp/bird.conf", "-s", "/run/bird/bird.ctl")
	move := []string{"interface eth1", "no ip ospf area", "ip ospf area 1", "no ipv6 ospf6 area", "ipv6 ospf6 area 1"}
	for _, host := range []string{"lb1", "lb2"} {
		labcluster.LoadFRRText(s.t, s.Node(host), move, "router ospf\n area 1 nssa\nrouter ospf6\n area 1 nssa\n")
	}
}

func (s *ospfStop) birdNSSA() {
	s.t.Helper()
	edits := strings.NewReplacer("area 0 {", "area 1 { nssa;", "source = RTS_OSPF ||", "source = RTS_OSPF || source = RTS_OSPF_IA ||")
	host := func(name string) string { return edits.Replace(s.Node(name).Must("cat", "/tmp/bird.conf")) }
	for node, text := range map[string]string{"lb1": host("lb1"), "lb2": host("lb2"), "core": s.nssaBorderRouter()} {
		s.Node(node).WriteFile("/tmp/bird.conf", text)
		if out := s.Node(node).Must("birdc", "configure"); !strings.Contains(out, "Reconfigur") {
			s.t.Fatalf("%s: %s", node, out)
		}
	}
}

// nssaBorderRouter is the BIRD configuration of core.
func (s *ospfStop) nssaBorderRouter() string {
	s.t.Helper()
	edits := strings.NewReplacer(`"eth1"`, `"eth4"`, "router id 10.3.0.1", "router id 10.1.1.2",
		"area 0 {", `area 1 { nssa; summary; interface "eth1", "eth2" { type ptp; hello 1; dead 4; }; }; area 0 {`)
	return edits.Replace(s.Node("branch").Must("cat", "/etc/bird/bird.conf"))
}
