//go:build integration

package ospf

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
	"rhid/services"
)

const lanConfig = `cluster: {name: lan, insecure: true, state_dir: /run/rhid}
kernel:
  readback: {from: ['${daemon}']}
  ospf: {area: 10, area_type: normal, network: broadcast, interface: eth1}
nodes:
  - {name: frr, address: 10.1.0.1, vars: {daemon: frr}}
  - {name: bird, address: 10.1.0.2, vars: {daemon: bird}}
services:
  - {name: atm, vips: [10.255.0.10/32, "fd00:255::10/128"], via: [kernel], check: {type: interface, device: lo}}
`

// lanMember is the OSPF configuration of a host or router on the LAN.
type lanMember struct {
	id, area string
	priority int
	nssa     bool
	passive  bool
}

// load replaces a node's OSPF configuration.
func (m lanMember) load(t *testing.T, node *lab.Node) {
	t.Helper()
	if node.Name == "bird" {
		m.loadBIRD(node)
		return
	}
	// Some of these commands fail, because there is nothing to remove.
	node.Must("sh", "-c", `for o in 'ip ospf' 'ipv6 ospf6'; do
		vtysh -c configure -c 'interface eth1' -c "no $o area 10"; vtysh -c configure -c 'interface eth1' -c "no $o area 20"
		vtysh -c configure -c "no router ${o#* }"; done; true`)
	var text strings.Builder
	for _, command := range []string{"ip ospf", "ipv6 ospf6"} {
		_, process, _ := strings.Cut(command, " ")
		fmt.Fprintf(&text, "router %s\n %[1]s router-id %s\n", process, m.id)
		if m.nssa {
			fmt.Fprintf(&text, " area %s nssa\n", m.area)
		}
		text.WriteString("exit\ninterface eth1\n")
		if m.passive {
			fmt.Fprintf(&text, " %s passive\n", command)
		}
		fmt.Fprintf(&text, " %s hello-interval 1\n %[1]s dead-interval 4\n %[1]s priority %d\n %[1]s area %[3]s\nexit\n",
			command, m.priority, m.area)
	}
	labcluster.LoadFRRText(t, node, nil, text.String())
}

func (m lanMember) loadBIRD(node *lab.Node) {
	area := `interface "eth1" { hello 1; dead 4; wait 4; priority 0; };`
	if m.nssa {
		area += " nssa;"
	}
	node.WriteFile("/tmp/bird.conf", fmt.Sprintf("router id %s;\nprotocol device {}\n"+
		"protocol ospf v2 { area %s { %s }; }\nprotocol ospf v3 { area %[2]s { %s }; }\n", m.id, m.area, area))
	if len(node.Pids("bird")) == 0 {
		node.Must("bird", "-c", "/tmp/bird.conf")
	} else {
		node.Must("birdc", "configure")
	}
}

// awaitOSPFFindings waits until doctor, without a daemon, reports all the texts on a host, or nothing of OSPF if there are none.
func awaitOSPFFindings(t *testing.T, host *lab.Node, texts ...string) {
	t.Helper()
	var found string
	_, ok := lab.Poll(ospfUp, func() bool {
		<-time.After(500 * time.Millisecond)
		out, _ := host.RunContext(t.Context(), "rhid", "doctor", "--config", "/tmp/rhid.yaml", "--node", host.Name, "-o", "json")
		var d control.Diagnosis
		if err := json.Unmarshal([]byte(out), &d); err != nil || len(d.Nodes) == 0 {
			found = "doctor examined no host: " + out
			return false
		}
		found = ""
		for i := range d.Findings {
			if f := &d.Findings[i]; strings.HasPrefix(f.Code, "ospf-") {
				found += f.Evidence + "\n    " + f.Correction + "\n"
			}
		}
		isMissing := func(text string) bool { return !strings.Contains(found, text) }
		return (found == "") == (len(texts) == 0) && !slices.ContainsFunc(texts, isMissing)
	})
	t.Logf("%s:\n%s", host.Name, found)
	if !ok {
		t.Errorf("doctor on %s should report %q", host.Name, texts)
	}
}

// TestDoctorComparesTheOSPFLink has one fault after another on a LAN with two routers, before rhid has ever run.
func TestDoctorComparesTheOSPFLink(t *testing.T) {
	t.Parallel()
	l := lab.Start(t, "testdata/ospf/lan.clab.yml", lab.Options{Rhid: lab.BuildRhid(t, false)})
	hosts := []*lab.Node{l.Node("frr"), l.Node("bird")}
	loadHosts := func(m lanMember, ids ...string) {
		for i, host := range hosts {
			m.id = ids[i]
			m.load(t, host)
		}
	}
	expect := func(texts ...string) {
		t.Helper()
		var examinations sync.WaitGroup
		for _, host := range hosts {
			examinations.Go(func() { awaitOSPFFindings(t, host, texts...) })
		}
		examinations.Wait()
		if t.Failed() {
			t.FailNow()
		}
	}
	for _, host := range hosts {
		host.WriteFile("/tmp/rhid.yaml", lanConfig)
	}
	if out := hosts[0].Must("sh", "-c", "rhid doctor 2>&1; true"); !strings.Contains(out, "rhid doctor --config rhid.yaml") {
		t.Errorf("without a file, doctor does not say what to run: %s", out)
	}
	lanMember{id: "1.1.1.1", area: "10", priority: 9, passive: true}.load(t, l.Node("r1"))
	lanMember{id: "2.2.2.2", area: "10", priority: 1, passive: true}.load(t, l.Node("r2"))

	loadHosts(lanMember{area: "20"}, "10.1.0.1", "10.1.0.2")
	expect("OSPFv2 area 0.0.0.20 on eth1, but the file says 0.0.0.10", "OSPFv3 area 0.0.0.20", "config router /tmp/rhid.yaml")
	loadHosts(lanMember{area: "10", nssa: true}, "10.1.0.1", "10.1.0.2")
	expect("OSPFv2 area type nssa on eth1, but the file says normal", "OSPFv3 area type nssa")
	loadHosts(lanMember{area: "10"}, "10.1.0.2", "10.1.0.1")
	expect("OSPFv2 router ID 10.1.0.", "OSPFv3 router ID 10.1.0.", "as after cloning a host")
	loadHosts(lanMember{area: "10"}, "10.1.0.1", "10.1.0.2")
	expect("has no OSPFv2 adjacency", "has no OSPFv3 adjacency", "passive")

	for _, router := range []string{"r1", "r2"} {
		labcluster.LoadFRRText(t, l.Node(router), nil, "interface eth1\n no ip ospf passive\n no ipv6 ospf6 passive\n")
		expect() // The first router thus becomes the designated one.
	}

	drop := func(node *lab.Node, sources string) {
		node.Must("nft", "flush ruleset; add table ip cut; add chain ip cut in { type filter hook input priority 0; };"+
			"add rule ip cut in ip saddr { "+sources+" } ip protocol 89 drop")
	}
	drop(l.Node("r2"), "10.1.0.1, 10.1.0.2")
	expect("router 2.2.2.2 ignores this host", "it is in Init")
	for _, host := range hosts {
		drop(host, "10.1.0.252")
	}
	expect("router 2.2.2.2 ignores this host", "this host does not hear it")
	for _, node := range append(hosts, l.Node("r2")) {
		node.Must("nft", "flush ruleset")
	}
	expect()
	drop(l.Node("r1"), "10.1.0.1, 10.1.0.2")
	expect("the designated router 1.1.1.1 ignores this host")
}

// TestWrongNetworkTypeIsNoReadyNode makes the links of lb1 (FRR, active) and bird broadcast, while core stays point-to-point.
// They reach Full, and core has no route through them.
func TestWrongNetworkTypeIsNoReadyNode(t *testing.T) {
	t.Parallel()
	l := newOSPFLab(t)
	l.vips = []ospfVIP{{"10.255.0.10/32", "atm", "lb2", "IPv4"}}
	labcluster.LoadFRRText(t, l.Node("lb1"), nil, "interface eth1\n ip ospf priority 0\n ip ospf network broadcast\n")
	bird := l.Node("bird")
	bird.WriteFile("/tmp/bird.conf", strings.Replace(bird.Must("cat", "/etc/bird/bird.conf"), "type ptp;", "type broadcast; priority 0;", 1))
	bird.Must("birdc", "configure", `"/tmp/bird.conf"`)
	l.startAll("/tmp/rhid.yaml", strings.NewReplacer(
		"kernel: {", "kernel: {readback: {from: ['${daemon}']}, ",
		"10.7.0.1}", "10.7.0.1, vars: {daemon: frr}}", "10.7.0.2}", "10.7.0.2, vars: {daemon: frr}}",
		"10.7.0.3}", "10.7.0.3, vars: {daemon: bird}}",
	).Replace(l.config()))

	isAlarmed := func(host string) bool {
		return slices.ContainsFunc(l.MustStatus(l.Node(host)).Alarms, func(a control.Alarm) bool {
			return a.Node == "" && a.Code == control.AlarmNeighbourDown && strings.Contains(a.Detail, "the routers cannot use")
		})
	}
	isReady := func(host string) bool {
		return slices.ContainsFunc(l.MustStatus(l.Node(host)).Services, func(s control.Service) bool { return s.Fitness == services.Ready })
	}
	for _, host := range []string{"lb1", "bird"} {
		l.WaitFor(host+" alarmed and not ready", 2*ospfUp, func() bool { return isAlarmed(host) && !isReady(host) })
		if report, _ := l.Node(host).Run("rhid", "doctor", "-o", "wide"); !strings.Contains(report, "point-to-point, and this host broadcast") {
			t.Errorf("doctor on %s does not name the network types:\n%s", host, report)
		}
	}
	l.WaitFor("core routing atm to lb2", ospfUp, func() bool { return l.leads(l.vips[0], "lb2") })
	if isAlarmed("lb2") {
		t.Error("the sound host has the alarm too")
	}
	labcluster.LoadFRRText(t, l.Node("lb1"), nil, "interface eth1\n ip ospf network point-to-point\n")
	l.WaitFor("atm back at lb1", 2*ospfUp, func() bool { return !isAlarmed("lb1") && l.leads(l.vips[0], "lb1") })
}
