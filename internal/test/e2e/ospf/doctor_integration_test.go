//go:build integration

package ospf

import (
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// TestDoctorExplainsAdjacencies gives lb1 (FRR) a wrong OSPFv2 key and a wrong OSPFv3 MTU, and the host bird a wrong key for
// OSPFv3 alone. Both come first in a takeover order. lb2 is sound, and has BFD for IPv4 only, as has bird.
func TestDoctorExplainsAdjacencies(t *testing.T) {
	t.Parallel()
	l := newOSPFLab(t)
	l.vips = []ospfVIP{{"10.255.0.10/32", "atm", "lb2", "IPv4"}, {"fd00:255::11/128", "pos", "lb2", "IPv6"}}
	for _, name := range []string{"core", "lb2"} {
		l.Node(name).Start("bfdd", "/usr/lib/frr/bfdd")
	}
	labcluster.LoadFRRText(t, l.Node("core"), nil, "interface eth2\n ip ospf bfd\ninterface eth3\n ip ospf bfd\n")
	labcluster.LoadFRRText(t, l.Node("lb2"), nil, "interface eth1\n ip ospf bfd\n")
	labcluster.LoadFRRText(t, l.Node("lb1"), nil,
		"interface eth1\n ip ospf authentication message-digest\n ip ospf message-digest-key 1 md5 wrong\n ipv6 ospf6 ifmtu 1400\n")
	l.Node("lb1").Must("vtysh", "-c", "clear ip ospf process", "-c", "clear ipv6 ospf6 interface eth1")
	bird := l.Node("bird")
	v2, v3, _ := strings.Cut(bird.Must("cat", "/etc/bird/bird.conf"), "protocol ospf v3")
	bird.WriteFile("/tmp/bird.conf", strings.Replace(v2, "dead 4;", "dead 4; bfd on;", 1)+"protocol bfd {}\nprotocol ospf v3"+
		strings.Replace(v3, "dead 4;", `dead 4; authentication cryptographic; password "wrong";`, 1))
	bird.Must("birdc", "configure", `"/tmp/bird.conf"`)
	l.startAll("/tmp/rhid.yaml", strings.NewReplacer(
		"kernel: {", "kernel: {readback: {from: ['${daemon}']}, ospf: {dead_interval: 3s, bfd: {interval: 300ms}}, ",
		"10.7.0.1}", "10.7.0.1, vars: {daemon: frr}}", "10.7.0.2}", "10.7.0.2, vars: {daemon: frr}}",
		"10.7.0.3}", "10.7.0.3, vars: {daemon: bird}}", "order: [lb1, bird]", "order: [bird, lb2]",
	).Replace(l.config()))

	var d control.Diagnosis
	found := func(node, text string) bool {
		return slices.ContainsFunc(d.Findings, func(f control.Finding) bool {
			return (f.Node == node || slices.Contains(f.Nodes, node)) && strings.Contains(f.Evidence, text)
		})
	}
	want := map[string][]string{
		"lb1":  {"ospfd has no OSPFv2 adjacency: no neighbour is heard on eth1", "on eth1 is in Ex", "this host's routes"},
		"bird": {"BIRD has no OSPFv3 adjacency: no neighbour is heard on eth1", "OSPFv2 dead interval of 4s on eth1", "this host's routes"},
		"lb2":  {"OSPFv2 dead interval of 4s on eth1", "OSPFv3 dead interval of 4s on eth1", "no BFD session up for OSPFv3"},
	}
	_, complete := lab.Poll(ospfUp/2, func() bool {
		d = control.Diagnosis{}
		complete := l.Node("lb2").Ask("/v1/doctor", &d) == nil
		for node, texts := range want {
			lacksOne := slices.ContainsFunc(texts, func(text string) bool { return !found(node, text) })
			complete = complete && !lacksOne && !found(node, "no BFD session up for OSPFv2")
		}
		return complete
	})
	report, _ := l.Node("lb2").Run("rhid", "doctor") // it exits with 1
	t.Log(report)
	blamesLB2 := slices.ContainsFunc(d.Findings, func(f control.Finding) bool {
		return (f.Node == "lb2" || slices.Contains(f.Nodes, "lb2")) && strings.Contains(f.Evidence, "adjacency")
	})
	if !complete || blamesLB2 || found("bird", "no OSPFv2 adjacency") {
		t.Fatalf("doctor should report %q, and nothing of the sound adjacencies and BFD sessions", want)
	}
	for _, v := range l.vips {
		l.WaitFor(v.prefix+" at core by lb2", ospfUp, func() bool { return l.leads(v, "lb2") })
	}
}

// TestTakeoverCostDisplacesSilentHost silences lb1, whose routes core keeps for a dead interval of 40 s.
func TestTakeoverCostDisplacesSilentHost(t *testing.T) {
	t.Parallel()
	const limit = 5 * time.Second
	l := newOSPFLab(t)
	l.vips = []ospfVIP{{"10.255.0.10/32", "atm", "lb2", "IPv4"}, {"fd00:255::10/128", "atm", "lb2", "IPv6"}}
	for _, name := range []string{"core", "lb1"} {
		labcluster.LoadFRRText(t, l.Node(name), nil, "interface eth1\n ip ospf dead-interval 40\n ipv6 ospf6 dead-interval 40\n")
	}
	text, _, _ := strings.Cut(l.config(), "  - name: pos\n")
	text = strings.Replace(text, "kernel: {", "kernel: {readback: {from: [frr]}, takeover_tier: true, ospf: {dead_interval: 40s}, ", 1)
	l.startAll("/tmp/takeover.yaml", text, "lb1", "lb2")
	l.settled()
	l.WaitFor("lb2's path probes reaching lb1", ospfUp, func() bool {
		status, ok := labcluster.TryStatus(l.Node("lb2"))
		if !ok {
			return false
		}
		s := &status.Services[0]
		exported := len(s.Holders) == 1 && s.Holders[0].Exported > 0
		return exported && s.Verified != "" && s.Verified != control.Unverified && !s.Paths.Has(control.PathUnverified)
	})
	l.Blackhole("lb1:eth1")
	l.Blackhole("lb1:eth2")
	took := l.WaitFor("core routing both VIPs to lb2 alone", limit, func() bool {
		return l.leads(l.vips[0], "lb2") && l.leads(l.vips[1], "lb2")
	})
	t.Logf("core left the silent host after %s", labcluster.Milliseconds(took))
}
