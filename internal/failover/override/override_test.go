package override

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// inParts has atm in two parts, and pos as a whole.
func inParts(t *testing.T) *model.Model {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(`
cluster: {insecure: true}
nodes: [{name: a, address: 10.1.0.1}, {name: b, address: 10.1.0.2}]
services:
  - {name: atm, vips: [10.255.0.10/32, "fd00::10/128"], families: apart, order: [a, b], via: [kernel],
     check: {type: tcp}, servers: {addresses: ["10.9.1.1:80", "[fd00::1]:80"]}}
  - {name: pos, vips: [10.255.0.11/32], order: [a, b], via: [kernel],
     check: {type: tcp}, servers: {addresses: ["vip:80"]}, vip: {bind: always}}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "a", model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// What an operator asks of a service reaches all parts of it; what he asks of a
// part stays with it. The order in which that is known does not matter.
func TestIntentsOfParts(t *testing.T) {
	drain := func(name string) cluster.Intent { return cluster.Intent{Kind: "drain", Subject: "service:" + name} }
	pin := func(name, node string) cluster.Intent {
		return cluster.Intent{Kind: "pin", Subject: "service:" + name, Arg: node}
	}
	for _, tt := range []struct {
		name  string
		asked []cluster.Intent
		drain string
		pins  map[string]string
	}{
		{"drain of all", []cluster.Intent{drain("atm")}, "atm-ipv4 atm-ipv6", nil},
		{"drain of all on a node", []cluster.Intent{drain("atm@a")}, "atm-ipv4@a atm-ipv6@a", nil},
		{"drain of a part", []cluster.Intent{drain("atm-ipv6")}, "atm-ipv6", nil},
		{"drain of a part on a node", []cluster.Intent{drain("atm-ipv6@b")}, "atm-ipv6@b", nil},
		{"a service without parts", []cluster.Intent{drain("pos"), pin("pos", "b")}, "pos", map[string]string{"pos": "b"}},
		{"nothing there is", []cluster.Intent{drain("at"), drain(""), pin("ipv4", "a")}, "", nil},
		{"pin of all", []cluster.Intent{pin("atm", "b")}, "", map[string]string{"atm-ipv4": "b", "atm-ipv6": "b"}},
		{"pin of a part and of all", []cluster.Intent{pin("atm-ipv4", "a"), pin("atm", "b")}, "",
			map[string]string{"atm-ipv4": "a", "atm-ipv6": "b"}},
	} {
		for range 2 {
			drained := []string{}
			pins := map[string]string{}
			for _, w := range Expand(inParts(t), tt.asked...) {
				if w.Kind == services.Pin {
					pins[w.Service] = w.Node
					continue
				}
				drained = append(drained, strings.TrimSuffix(w.Service+"@"+w.Node, "@"))
			}
			slices.Sort(drained)
			if d := strings.Join(drained, " "); d != tt.drain {
				t.Errorf("%s: drained are %q, want %q", tt.name, d, tt.drain)
			}
			if tt.pins == nil {
				tt.pins = map[string]string{}
			}
			if d := cmp.Diff(tt.pins, pins); d != "" {
				t.Errorf("%s: pins (-want +got):\n%s", tt.name, d)
			}
			slices.Reverse(tt.asked)
		}
	}
}

// What is cleared for a service is cleared for its parts; what holds for
// a service cannot be cleared for a part.
func TestClearedParts(t *testing.T) {
	asked := func(subjects ...string) (out []cluster.Intent) {
		for _, s := range subjects {
			out = append(out, cluster.Intent{Kind: "drain", Subject: s})
		}
		return append(out, cluster.Intent{Kind: "pin", Subject: "service:atm"})
	}
	for _, tt := range []struct {
		name, clear string
		asked       []cluster.Intent
		want        string
		refused     string
	}{
		{"a node", "node:a", asked(), "node:a", ""},
		{"all", "service:atm", asked("service:atm"), "service:atm", ""},
		{"all and a part", "service:atm", asked("service:atm-ipv6", "service:atm"), "service:atm service:atm-ipv6", ""},
		{"only a part is there", "service:atm", asked("service:atm-ipv4"), "service:atm service:atm-ipv4", ""},
		{"on a node", "service:atm@a", asked("service:atm-ipv4", "service:atm-ipv4@a"), "service:atm@a service:atm-ipv4@a", ""},
		{"a part", "service:atm-ipv4", asked("service:atm-ipv4"), "service:atm-ipv4", ""},
		{"a part besides all", "service:atm-ipv4", asked("service:atm-ipv4", "service:atm"), "service:atm-ipv4", ""},
		{"a part of all", "service:atm-ipv4", asked("service:atm"), "",
			"atm-ipv4 is a part of atm, and the drain covers the whole service; clear it for service:atm"},
		{"a part of all on a node", "service:atm-ipv4@b", asked("service:atm@b"), "", "clear it for service:atm@b"},
		{"nothing", "service:pos", asked(), "service:pos", ""},
	} {
		got, err := Resolve(inParts(t), control.Intent{Kind: "drain", Subject: tt.clear, Clear: true}, tt.asked)
		if strings.Join(got, " ") != tt.want || (err != nil) != (tt.refused != "") ||
			(err != nil && (!errors.Is(err, control.ErrRefused) || !strings.Contains(err.Error(), tt.refused))) {
			t.Errorf("%s: %v, %v; want %q, %q", tt.name, got, err, tt.want, tt.refused)
		}
	}
}

// What makes no sense is refused, with the reason.
func TestIntentsRefused(t *testing.T) {
	m := inParts(t)
	for _, tt := range []struct {
		i    control.Intent
		want string
	}{
		{control.Intent{Kind: "drain", Subject: "node:zz"}, `there is no node "zz"`},
		{control.Intent{Kind: "drain", Subject: "site:z"}, `there is no node in a site "z"`},
		{control.Intent{Kind: "drain", Subject: "service:zz"}, `there is no service "zz"`},
		{control.Intent{Kind: "drain", Subject: "service:pos@zz"}, `there is no node "zz"`},
		{control.Intent{Kind: "pin", Subject: "service:pos", Arg: "zz"}, `the order of pos is a, b; it does not name "zz"`},
		{control.Intent{Kind: "pin", Subject: "service:pos"}, `it does not name ""`},
		{control.Intent{Kind: "freeze", Subject: "node:a"}, `freeze of "node:a" is not known`},
		{control.Intent{Kind: "drain", Subject: "node:a", For: checks.Millis(-time.Second)}, "is negative"},
	} {
		if _, err := Resolve(m, tt.i, nil); !errors.Is(err, control.ErrRefused) || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%+v: got %v, want %s", tt.i, err, tt.want)
		}
	}
}

// Parts are listed.
func TestParts(t *testing.T) {
	if d := cmp.Diff(map[string][]string{"atm": {"atm-ipv4", "atm-ipv6"}}, inParts(t).Parts()); d != "" {
		t.Errorf("parts (-want +got):\n%s", d)
	}
}

func TestWhichOverridesAskANodeToMove(t *testing.T) {
	node := &view.Node{Model: inParts(t)}
	for name, tt := range map[string]struct {
		override services.Intent
		want     bool
	}{
		"its drain":                {services.Intent{Kind: services.Drain, Node: "a"}, true},
		"the drain of another":     {services.Intent{Kind: services.Drain, Node: "b"}, false},
		"the drain of a site":      {services.Intent{Kind: services.Drain, Site: "other"}, false},
		"a pin":                    {services.Intent{Kind: services.Pin, Service: "pos", Node: "b"}, true},
		"a pin of another service": {services.Intent{Kind: services.Pin, Service: "atm-ipv4", Node: "b"}, false},
		"a freeze":                 {services.Intent{Kind: services.Freeze}, false},
	} {
		tt.override.Clock = 1
		node.Overrides = []services.Intent{tt.override}
		if got := new(Applied).Take(&view.Service{Node: node, Name: "pos"}).Move; got != tt.want {
			t.Errorf("%s: %t, want %t", name, got, tt.want)
		}
	}
}

// The wall clocks of a cluster's nodes may differ, so the cluster times an override itself.
func TestWallClockEndsNoOverrideInACluster(t *testing.T) {
	node := &view.Node{Model: inParts(t), Clock: timing.At(time.Unix(1e9, 0))}
	node.Cluster.Intents = []cluster.Intent{{Kind: Drain, Subject: "node:a", Until: node.Now.Add(-time.Hour)}}
	if got := new(Set).InForce(node); len(got) != 1 {
		t.Errorf("in force: %v", got)
	}
}

func TestSwitchToASiteWithoutACandidateIsRefused(t *testing.T) {
	m := &model.Model{Nodes: []services.Node{{Name: "a1", Site: "a"}, {Name: "b1", Site: "b"}}}
	for site, refused := range map[string]bool{"a": false, "b": true} {
		err := requireCandidate(m, services.Service{Name: "atm", Order: []string{"a1"}}, services.ParseTarget("site:"+site))
		if (err != nil) != refused {
			t.Errorf("site %s: %v", site, err)
		}
	}
}
