package services

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestVerdictsAcrossSites(t *testing.T) {
	for _, tt := range []rule{
		{"a stopping node yields to another site", "a1=l+ b1=r+", "a1", with(perSite, waited), "[b1:0] withdraw stopping"},
		{"also to a drained one", "a1=l+ b1=r+", "a1", with(perSite, withOverrides("drain b1"), waited), "[b1:0] withdraw stopping"},
		{"not to one that cannot advertise", "a1=l+ b1=k", "a1", with(perSite), "[a1:0 b1:0] announce chosen"},
		{"a rejected node leaves it to another site", "a2=r b1=r+", "a2", with(perSite, rejected(false)), "[a2:0 b1:0] withdraw gossip-refused"},
		{"not if that is stuck", "a2=r b1=k+", "a2", with(perSite, rejected(false)), "[a2:0 b1:0] announce chosen"},
		{"nor if it does not announce", "a2=r b1=r", "a2", with(perSite, rejected(false)), "[a2:0 b1:0] announce chosen"},
	} {
		t.Run(tt.name, tt.run)
	}
}

func TestLastResort(t *testing.T) {
	for _, tt := range []rule{
		{"a node that is down is none", "a1=d+! a2=d+:", "a2", with(keep), "[] announce kept-down"},
		{"nor is one that never announced", "a1=d9 a2=d3@", "a2", with(keep), "[] announce kept-down"},
		{"of two that resume, the later", "a1=d3@ a2=d4@", "a2", with(keep), "[] announce kept-down"},
		{"of two that announce, the better rank", "a1=d+4: a2=d+3", "a2", with(keep), "[] announce kept-down"},
		{"without a brake nobody keeps it", "a1=d+ a2=d+", "a2", nil, "[] withdraw pool-down"},
	} {
		t.Run(tt.name, tt.run)
	}
}

func TestServicesShareTheWithdrawalBudget(t *testing.T) {
	for nodes, want := range map[string][]string{
		"a1=d+ a2=d":  {"[] withdraw pool-down", "[] announce brake"},
		"a1=d+ a2=r+": {"[a2:0] withdraw pool-down", "[a2:0] hold brake"},
	} {
		r := rule{nodes: nodes, self: "a1", set: with(budget(1), blame(DependsShared))}
		in := groupOf(r, r)
		in.Services[0].Groups, in.Services[1].Groups = nil, nil
		decisions := Decide(in).Decisions
		if diff := cmp.Diff(want, []string{brief(decisions[0]), brief(decisions[1])}); diff != "" {
			t.Errorf("%s: %s", nodes, diff)
		}
	}
}

func TestNodesOutsideTheOrderAreRankedByName(t *testing.T) {
	if got := activeNodes(on("a1=d c1=r+ b1=r+", order("a1")).inputs()); got != "b1" {
		t.Errorf("active on %s, want b1", got)
	}
}

func TestDNSCoverReleasesEveryDrainedNode(t *testing.T) {
	rule{nodes: "b1=r+ a1=r+", self: "a1", set: with(covered, announcers(2), withOverrides("drain a1")),
		want: "[b1:0] withdraw drained"}.run(t)
}

// Nodes of different versions must agree on the default order.
func TestAutoOrderIsStable(t *testing.T) {
	nodes := []Node{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "d"}, {Name: "e"}}
	if got := AutoOrder("atm", "", nodes); !slices.Equal(got, []string{"e", "d", "c", "a", "b"}) {
		t.Errorf("got %q", got)
	}
}
