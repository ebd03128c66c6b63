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

// A node that says neither p nor n has no router.
func TestLastRouteGoesToAProxyThatRuns(t *testing.T) {
	const announces, holds, withdraws = "[] announce kept-down", "[] hold kept-down", "[] withdraw pool-down"
	for _, tt := range []rule{
		{"the first such node takes it", "a1=d+$n a2=dp b1=dp", "a2", with(keep), announces},
		{"a later one does not", "a1=d+$n a2=dp b1=dp", "b1", with(keep), withdraws},
		{"the old node waits for the export", "a1=d+$n a2=d~$p", "a1", with(keep), holds},
		{"but not for convergence", "a1=d+n a2=d=$p", "a1", with(keep), withdraws},
		{"a node that has begun goes on", "a1=d+n a2=dp b1=d~$p", "b1", with(keep), announces},
		{"it does not return", "a1=dp a2=d+$p", "a1", with(keep), withdraws},
		{"it stays if no proxy runs", "a1=d+$n a2=dn", "a1", with(keep), announces},
		{"a node that offers nothing is passed over", "a1=d+$n a2=d b1=dp", "b1", with(keep), announces},
		{"so is a drained one", "a1=d+$n a2=dp b1=dp", "b1", with(keep, withOverrides("drain a2")), announces},
		{"so is a dead one", "a1=d+$n a2=dp! b1=dp", "b1", with(keep), announces},
		{"it does not leave a node that says neither", "a1=d+$ a2=dp", "a2", with(keep), withdraws},
		{"nor go there", "a1=d+$n a2=d", "a1", with(keep), announces},
		{"a site without a proxy leaves it to another", "a1=d+$n a2=dn b1=d+$p", "a1", with(keep, perSite), withdraws},
		{"but prefers its own", "a1=d+$n a2=dp b1=d+$p", "a1", with(keep, perSite), holds},
		{"it needs all_down keep", "a1=d+n a2=dp", "a2", nil, withdraws},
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
