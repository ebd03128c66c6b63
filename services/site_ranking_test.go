package services

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// groupOf returns a colocated group of the services m1, m2 and so on, which prefers the sites in
// alphabetical order. The first member describes the nodes, and the overrides.
func groupOf(members ...rule) Inputs {
	in := members[0].inputs()
	group := Group{Name: "payments"}
	for _, n := range in.Nodes {
		group.Sites = append(group.Sites, n.Site)
	}
	slices.Sort(group.Sites)
	in.Services = nil
	group.Sites = slices.Compact(group.Sites)
	for i, m := range members {
		own := m.inputs()
		s := own.Services[0]
		s.Name = fmt.Sprint("m", i+1)
		s.Groups = []Group{group}
		in.Services = append(in.Services, s)
		for node, v := range own.Views {
			in.Views[node].Services[s.Name] = v.Services["s"]
		}
	}
	return in
}

func on(nodes string, set ...setting) rule { return rule{nodes: nodes, set: set} }

func unproven(node string) setting { return edit(node, func(s *State) { s.Unproven = true }) }

func justFailed(node string) setting { return edit(node, func(s *State) { s.JustFailed = true }) }
func recovering(node string) setting { return edit(node, func(s *State) { s.Recovering = true }) }

func damped(node string) setting { return edit(node, func(s *State) { s.Code = CodeDamped }) }

func TestHealthyMemberFollowsOnlyAStableOne(t *testing.T) {
	toB := overridden(Intent{Kind: Pin, From: "A", Site: "B"})
	routeGone := edit("a1", func(s *State) { s.Witness = RouteGone })
	healthy := on("a1=r+ b1=r b2=r")
	for name, tt := range map[string]struct {
		first, second rule
		want          string
		split         bool
	}{
		"it follows an old failure":      {healthy, on("a1=d b1=r+ b2=r"), "b1 b1", false},
		"it waits after a new one":       {healthy, on("a1=d b1=r b2=r", justFailed("a1")), "a1 b1", false},
		"also before gossip tells of it": {healthy, on("a1=r+ b1=r b2=r", routeGone), "a1 b1", false},
		"and after one in a third site":  {on("a1=r+ b1=r c1=r"), on("a1=d b1=d c1=r", justFailed("b1")), "a1 c1", false},
		"but not against an operator":    {on("a1=r+ b1=r", toB), on("a1=d b1=r+", justFailed("a1")), "b1 b1", false},
		"nor once it has moved":          {on("a1=r+ b1=r+"), on("a1=d b1=r+", justFailed("a1")), "b1 b1", false},
		"it does not move twice":         {on("a1=d a2=r b1=r"), on("a1=d a2=d b1=r", justFailed("a1")), "b1 b1", false},
		"it avoids a relapse":            {healthy, on("a1=d b1=r+ b2=d", recovering("b1")), "a1 b1", true},
		"also its own":                   {on("a1=r+ b1=r", recovering("b1")), on("a1=d b1=r+"), "a1 b1", true},
		"one stable node suffices":       {healthy, on("a1=d b1=t b2=r+", recovering("b1")), "b1 b2", false},
		"a member that left waits":       {healthy, on("a1=t b1=r+ b2=r", recovering("a1")), "b1 b1", false},
		"damping does not drive it away": {healthy, on("a1=t+ b1=r b2=r", damped("a1"), recovering("a1")), "a1 a1", false},
		"a fail-back moves all members":  {on("a1=r b1=r+ b2=r"), on("a1=r b1=r+ b2=d", justFailed("b2")), "a1 a1", false},
	} {
		in := groupOf(tt.first, tt.second)
		placement := Decide(in).Decisions[0].Placement
		if got := activeNodes(in); got != tt.want || (placement.Split != "") != tt.split {
			t.Errorf("%s: active on %s with %+v, want %s and split %v", name, got, placement, tt.want, tt.split)
		}
	}
}

func TestSteadyStateEndsTheWaitOfHealthyMembers(t *testing.T) {
	in := groupOf(on("a1=r+ b1=r"), on("a1=d b1=r+", justFailed("a1")))
	if got := activeNodes(SteadyState(in)); got != "b1 b1" {
		t.Errorf("active on %s, want b1 b1", got)
	}
}

func TestSiteRanking(t *testing.T) {
	freeze := overridden(Intent{Kind: Freeze})
	aToC := overridden(Intent{Kind: Pin, From: "A", Site: "C"})
	for name, tt := range map[string]struct {
		members []rule
		want    string
	}{
		"a site switch moves the group":            {[]rule{on("a1=r+ b1=r c1=r", aToC)}, "c1"},
		"it stays when the old site shuts down":    {[]rule{on("a1=d b1=r c1=r+", aToC)}, "c1"},
		"a switch of another site leaves it":       {[]rule{on("a1=d b1=r+ c1=r", aToC)}, "b1"},
		"a backup route is no arrival":             {[]rule{on("a1=d b1=r+ c1=r+", aToC, ranked("c1", 3))}, "b1"},
		"a switch to a site outside the group":     {[]rule{on("a1=r+ b1=r", aToC)}, "a1"},
		"a freeze keeps the site with most routes": {[]rule{on("a1=r+ b1=r+", freeze), on("a1=r b1=r+")}, "b1 b1"},
		"without it the preferred site wins":       {[]rule{on("a1=r+ b1=r+"), on("a1=r b1=r+")}, "a1 a1"},
		"failback never keeps the earlier site":    {[]rule{on("a1=r+2 b1=r+1", never)}, "b1"},
		"the victim of a drill reclaims it":        {[]rule{on("a1=r b1=r+", never, displaced("a1"))}, "a1"},
		"not while it is in hold-down":             {[]rule{on("a1=t b1=t+", displaced("a1"))}, "b1"},
		"a hold-down does not drive it away":       {[]rule{on("a1=r+ b1=r"), on("a1=t b1=r")}, "a1 a1"},
		"a hold-down keeps it from coming":         {[]rule{on("a1=r b1=r+"), on("a1=t b1=r+")}, "b1 b1"},
		"an unproven member is tried alone":        {[]rule{on("a1=r b1=r+"), on("a1=r b1=r+", unproven("a1"))}, "b1 a1"},
		"not in a site that would lose anyway":     {[]rule{on("a1=r+ b1=r"), on("a1=r+ b1=r", unproven("b1"))}, "a1 a1"},
		"a proven node beside it suffices":         {[]rule{on("a1=r a2=r b1=r+"), on("a1=r a2=r b1=r+", unproven("a2"))}, "a1 a1"},
	} {
		if got := activeNodes(groupOf(tt.members...)); got != tt.want {
			t.Errorf("%s: active on %s, want %s", name, got, tt.want)
		}
	}
}

func TestSplitNamesWhatEachSiteLacks(t *testing.T) {
	inB, inA := on("a1=d b1=r"), on("a1=r b1=d")
	in := groupOf(inB, inB, inB, inB, inB, inA)
	slices.Reverse(in.Services)
	want := &Placement{Group: "payments", Site: "B", Split: "site A cannot serve m1, m2, m3 and 2 more; site B cannot serve m6"}
	if diff := cmp.Diff(want, Decide(in).Decisions[0].Placement); diff != "" {
		t.Error(diff)
	}
}

func TestNodesOutsideTheSiteAreExplained(t *testing.T) {
	soon := func(node string) setting { return edit(node, func(s *State) { s.Soon = true }) }
	d := Decide(groupOf(on("b1=r+ b2=r c1=r c2=t a1=t a2=t a3=d", soon("a1"), soon("c2")))).Decisions[0]
	got := map[string]string{}
	for _, c := range d.Candidates {
		got[c.Node] = fmt.Sprint(c.Reason.Code, " returns:", c.Returns)
	}
	want := map[string]string{
		"b1": "healthy returns:false", "b2": "better-node returns:false", "c1": "colocated returns:false", "c2": "failback-hold returns:false",
		"a1": "failback-hold returns:true", "a2": "failback-hold returns:false", "a3": "pool-down returns:false",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestSiteSwitchesApplyInLogicalOrder(t *testing.T) {
	in := on("a1=r+ b1=r c1=r", overridden(Intent{Kind: Pin, From: "A", Site: "B"}, Intent{Kind: Pin, From: "B", Site: "C"})).inputs()
	slices.Reverse(in.Intents)
	if got := activeNodes(in); got != "c1" {
		t.Errorf("active on %s, want c1", got)
	}
}

func TestFailureOfAPlainGroupSparesTheStandbys(t *testing.T) {
	in := groupOf(on("a1=r+ a2=r b1=r"), on("a1=r+ a2=r b1=r"))
	in.Services[1].Groups = append(in.Services[1].Groups, Group{Name: "cards"})
	if got := activeNodes(Simulate(in, Failure{Kind: "group", Name: "cards"})); got != "a1 a2" {
		t.Errorf("active on %s, want a1 a2", got)
	}
}
