//go:build integration

package ospf

import (
	"slices"
	"strings"
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/test/labcluster"
)

// lb1 starts in a stub area, where core is its Full neighbour. lb2 is in the backbone and serves.
func TestStubAreaIsNamed(t *testing.T) {
	t.Parallel()
	for daemon, processes := range map[string][]string{"frr": {"ospfd", "ospf6d"}, "bird": {"BIRD"}} {
		t.Run(daemon, func(t *testing.T) {
			t.Parallel()
			s := &ospfStop{ospfLab: newOSPFLab(t)}
			s.vips = []ospfVIP{{"10.255.0.10/32", "atm", "lb2", "IPv4"}, {"fd00:255::10/128", "atm", "lb2", "IPv6"}}
			s.moveToStubArea(daemon)
			s.Node("lb1").Serve(":9100")
			s.Node("lb2").Serve(":9100")
			text, _, _ := strings.Cut(s.config(), "  - name: pos\n")
			s.startAll("/tmp/stub.yaml", text, "lb1", "lb2") // The file names no routing daemon, so rhid has to find it.
			for _, process := range processes {
				s.WaitFor("the alarm for "+process, ospfUp, func() bool {
					return slices.ContainsFunc(s.MustStatus(s.Node("lb1")).Alarms, func(a control.Alarm) bool {
						return a.What == process && strings.Contains(a.Detail, "stub area") && strings.Contains(a.Detail, "a normal area or an NSSA")
					})
				})
			}
			for _, v := range s.vips {
				s.WaitFor(v.prefix+" at core by lb2", ospfUp, func() bool { return s.leads(v, "lb2") })
			}
			for _, a := range s.MustStatus(s.Node("lb1")).Alarms {
				if strings.Contains(a.Detail, "no OSPF neighbour") || strings.Contains(a.Detail, "last OSPF neighbour") {
					t.Errorf("%s %s: %s", a.Code, a.What, a.Detail)
				}
			}
		})
	}
}

// moveToStubArea changes the link between lb1 and core, which is eth1 on both.
func (s *ospfStop) moveToStubArea(daemon string) {
	s.t.Helper()
	if daemon == "frr" {
		move := []string{"interface eth1", "no ip ospf area", "ip ospf area 1", "no ipv6 ospf6 area", "ipv6 ospf6 area 1"}
		for _, node := range []string{"lb1", "core"} {
			labcluster.LoadFRRText(s.t, s.Node(node), move, "router ospf\n area 1 stub\nrouter ospf6\n area 1 stub\n")
		}
		return
	}
	s.speakBIRD(map[string]*strings.Replacer{
		"lb1": strings.NewReplacer("area 0 {", "area 1 { stub;", "export filter to_ospf", "export none"), // BIRD refuses any other
		"core": strings.NewReplacer(`"eth*"`, `-"eth1", "eth*"`,
			"area 0 {", `area 1 { stub; summary; interface "eth1" { type ptp; hello 1; dead 4; }; }; area 0 {`),
	})
}
