package services

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// twoSites is four services on four nodes of two sites, each bound to one.
func twoSites() Inputs {
	nodes := []Node{{"a1", "A", 1}, {"a2", "A", 1}, {"b1", "B", 1}, {"b2", "B", 1}}
	return AllHealthy(nodes, []Service{
		{Name: "atm", Order: []string{"a1", "a2", "b1", "b2"}, Announcers: 1},
		{Name: "pos", Order: []string{"a2", "a1", "b2", "b1"}, Announcers: 1},
		{Name: "counter", Order: []string{"b1", "b2", "a1", "a2"}, Announcers: 1},
		{Name: "esign", Order: []string{"b2", "b1"}, Announcers: 1},
	})
}

func TestPredict(t *testing.T) {
	tests := []struct {
		fail []string
		want []string // each service's active nodes afterwards, with its flags
		full []string
	}{
		{nil, []string{"atm [a1]", "pos [a2]", "counter [b1]", "esign [b2]"}, []string{}},
		{[]string{"node:a1"}, []string{"atm [a2] moves", "pos [a2]", "counter [b1]", "esign [b2]"}, []string{}},
		{[]string{"service:pos@a2"}, []string{"atm [a1]", "pos [a1] moves", "counter [b1]", "esign [b2]"}, []string{}},
		{[]string{"site:A"},
			[]string{"atm [b1] moves last-site", "pos [b2] moves last-site", "counter [b1] last-site", "esign [b2]"}, []string{}},
		{[]string{"site:B"},
			[]string{"atm [a1] last-site", "pos [a2] last-site", "counter [a1] moves last-site", "esign [] moves lost"}, []string{}},
		{[]string{"site:A", "node:b1"},
			[]string{"atm [b2] moves last-site", "pos [b2] moves last-site", "counter [b2] moves last-site", "esign [b2]"}, []string{"b2: 3 of 1"}},
	}
	for _, tt := range tests {
		in := twoSites()
		var fs []Failure
		for _, text := range tt.fail {
			f, err := ParseFailure(text, in)
			if err != nil {
				t.Fatal(err)
			}
			fs = append(fs, f)
		}
		out := Predict(in, tt.fail, fs...)
		var got []string
		for _, e := range out.Services {
			line := e.Service + " ["
			for i, n := range e.After {
				if i > 0 {
					line += " "
				}
				line += n
			}
			line += "]"
			for word, is := range map[string]bool{" moves": e.Moves} {
				if is {
					line += word
				}
			}
			if e.OneSite {
				line += " last-site"
			}
			if e.Lost {
				line += " lost"
			}
			got = append(got, line)
		}
		if d := cmp.Diff(tt.want, got); d != "" {
			t.Errorf("%v (-want +got):\n%s", tt.fail, d)
		}
		if d := cmp.Diff(tt.full, out.Full); d != "" {
			t.Errorf("%v, over capacity (-want +got):\n%s", tt.fail, d)
		}
	}
}

func TestParseFailureErrors(t *testing.T) {
	for text, want := range map[string]string{
		"a1":             `"a1" is none of node:NAME, site:NAME, group:NAME and service:NAME@NODE`,
		"rack:a1":        `"rack:a1" is none of node:NAME, site:NAME, group:NAME and service:NAME@NODE`,
		"node:zz":        `"node:zz": there is no such node`,
		"site:Z":         `"site:Z": there is no such site`,
		"service:atm":    `"service:atm": there is no node ""; write service:NAME@NODE`,
		"service:zz@a1":  `"service:zz@a1": there is no such service`,
		"service:atm@zz": `"service:atm@zz": there is no node "zz"; write service:NAME@NODE`,
	} {
		if _, err := ParseFailure(text, twoSites()); err == nil || err.Error() != want {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

// Failing a service fails all of its parts.
func TestPredictParts(t *testing.T) {
	nodes := []Node{{Name: "a"}, {Name: "b"}}
	order := []string{"a", "b"}
	in := AllHealthy(nodes, []Service{
		{Name: "atm-ipv4", PartOf: "atm", Order: order, Announcers: 1}, {Name: "atm-ipv6", PartOf: "atm", Order: order, Announcers: 1},
		{Name: "pos", Order: order, Announcers: 1},
	})
	for text, want := range map[string][]bool{"service:atm@a": {true, true, false}, "service:atm-ipv6@a": {false, true, false}} {
		f, err := ParseFailure(text, in)
		if err != nil {
			t.Fatal(err)
		}
		var moves []bool
		for _, e := range Predict(in, []string{text}, f).Services {
			moves = append(moves, e.Moves)
		}
		if d := cmp.Diff(want, moves); d != "" {
			t.Errorf("%s moves (-want +got):\n%s", text, d)
		}
	}
}

// Simulate does not modify its input.
func TestSimulateCopies(t *testing.T) {
	in := twoSites()
	f := Failure{Kind: "service", Name: "atm", Node: "a1"}
	if d := Decide(Simulate(in, f)); ElectedNodes(d.Decisions[0])[0] != "a2" {
		t.Errorf("imagined failure has no effect: %v", ElectedNodes(d.Decisions[0]))
	}
	if d := Decide(in); ElectedNodes(d.Decisions[0])[0] != "a1" {
		t.Errorf("imagining a failure changed the inputs: %v", ElectedNodes(d.Decisions[0]))
	}
}

func FuzzParseFailure(f *testing.F) {
	for _, s := range []string{"node:a1", "site:A", "service:atm@b2", "service:@", "site:", ":", ""} {
		f.Add(s)
	}
	in := twoSites()
	f.Fuzz(func(t *testing.T, text string) {
		if fail, err := ParseFailure(text, in); err == nil {
			Predict(in, []string{text}, fail)
		}
	})
}

// SteadyState yields the final active nodes with their ranks and terms, and no pending handover.
func TestSteadyState(t *testing.T) {
	for _, tt := range []struct {
		name  string
		nodes string
		set   []setting
		want  string // the active nodes, with rank and term
	}{
		{"a cold start", "a1=r a2=r", nil, "a1:0:1"},
		{"the main node is back", "a1=r3 a2=r+4", nil, "a1:0:5"},
		{"… and takes nothing from a healthy holder", "a1=r3 a2=r+4", with(never), "a2:0:4"},
		{"two, of which one is new", "a1=r+2 a2=r", with(announcers(2)), "a1:0:2 a2:1:3"},
		{"nobody can serve", "a1=d+1 a2=d", nil, ""},
		{"… and the last holder is kept", "a1=d+1 a2=d", with(keep), "a1:0:1"},
		{"… whatever fails", "a1=d+1 a2=d", with(keep, blame(DependsLocal)), "a1:0:1"},
		{"one can serve, and nothing need be kept", "a1=d+1 a2=r", with(keep), "a2:0:2"},
		{"gossip lost the holder for good", "a1=r+1!? a2=r", nil, "a2:0:2"},
	} {
		in := SteadyState(rule{nodes: tt.nodes, self: "a1", set: tt.set}.inputs())
		var got []string
		for _, n := range in.Nodes {
			if st := in.Views[n.Name].Services["s"]; st.Announcing && in.Views[n.Name].Alive {
				got = append(got, fmt.Sprintf("%s:%d:%d", n.Name, st.Rank, st.Term))
			}
		}
		if text := strings.Join(got, " "); text != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, text, tt.want)
		}
	}
}

// One service leaves a host, which then has room for another.
func TestSteadyStateMayTakeSeveralMoves(t *testing.T) {
	in := AllHealthy([]Node{{"a", "", 1}, {"b", "", 1}, {"c", "", 1}, {"d", "", 1}}, []Service{
		{Name: "s1", Order: []string{"b", "a"}, Announcers: 1}, {Name: "s2", Order: []string{"c", "a", "d"}, Announcers: 1},
	})
	in.Views["a"].Services["s1"] = State{Fitness: Ready, Announcing: true, Exported: true, Converged: true}
	in.Views["c"].Services["s2"] = State{Fitness: Out}
	in.Views["d"].Services["s2"] = State{Fitness: Ready, Announcing: true, Exported: true, Converged: true}
	if now := ElectedNodes(Decide(in).Decisions[1]); now[0] != "d" {
		t.Errorf("%v have s2 before a has room", now)
	}
	then := SteadyState(in).Views
	if !then["a"].Services["s2"].Announcing || then["d"].Services["s2"].Announcing {
		t.Errorf("at rest s2 has not moved to the node that has room again")
	}
}

// Failover is deferred for a node with a lost heartbeat only if it would be elected.
func TestDeferredFailover(t *testing.T) {
	for nodes, want := range map[string]bool{"a1=r+!? a2=r": true, "a1=r+! a2=r": false, "a1=r+ a2=r": false, "a1=r+ a2=r!": false} {
		if got := (rule{nodes: nodes, self: "a2"}).decide().Defers(); got != want {
			t.Errorf("%s: %v", nodes, got)
		}
	}
}

// Only a withdrawal for a fault that other nodes share counts towards max_withdrawals.
func TestOnlySharedFaultsCountTowardsMaxWithdrawals(t *testing.T) {
	for _, tt := range []struct {
		nodes string
		on    Dependency
		want  bool
	}{
		{"a1=d+ a2=d", DependsAuto, true}, {"a1=d+ a2=d", DependsShared, true}, {"a1=d+ a2=d", DependsLocal, false},
		{"a1=d+ a2=r", DependsAuto, false}, {"a1=d+ a2=r", DependsShared, true}, {"a1=d+ a2=r", DependsLocal, false},
		{"a1=t+ a2=r", DependsShared, false},
	} {
		if d := (rule{nodes: tt.nodes, self: "a1", set: with(blame(tt.on))}).decide(); d.Counts != tt.want {
			t.Errorf("%s, %d: %v", tt.nodes, tt.on, d.Counts)
		}
	}
}

func TestOnlyANodeWhoseWaitEndsByItselfReturns(t *testing.T) {
	timed := edit("a1", func(s *State) { s.Soon = true })
	for name, tt := range map[string]struct {
		rule
		want bool
	}{
		"in a timed hold-down":    {rule{nodes: "a1=t a2=r+", set: with(timed)}, true},
		"waiting for an operator": {rule{nodes: "a1=t a2=r+"}, false},
		"starting":                {rule{nodes: "a1=u& a2=r+"}, true},
		"behind the active node":  {rule{nodes: "a2=r+ a1=t", set: with(timed)}, false},
	} {
		if got := tt.decide().Candidate("a1").Returns; got != tt.want {
			t.Errorf("%s: %t, want %t", name, got, tt.want)
		}
	}
}

func TestPredictPlacesAColocatedGroupOnce(t *testing.T) {
	in := twoSites()
	for i := range 2 {
		in.Services[i].Groups = []Group{{Name: "payments", Sites: []string{"A", "B"}}}
	}
	if diff := cmp.Diff([]Placement{{Group: "payments", Site: "B"}}, Predict(in, nil, Failure{Kind: "site", Name: "A"}).Groups); diff != "" {
		t.Error(diff)
	}
}

func TestCompareTellsRemovedFromLost(t *testing.T) {
	served := on("a1=r+ b1=r").inputs()
	down := on("a1=d b1=d").inputs()
	removed := on("a1=r b1=r").inputs()
	removed.Services = nil
	a1 := []string{"a1"}
	none := []string{}
	for name, tt := range map[string]struct {
		before, after Inputs
		want          Effect
	}{
		"removed":      {served, removed, Effect{Before: a1, After: none, Moves: true, Removed: true}},
		"lost":         {served, down, Effect{Before: a1, After: none, Moves: true, Lost: true}},
		"already down": {down, down, Effect{Before: none, After: none}},
	} {
		tt.want.Service = "s"
		if diff := cmp.Diff([]Effect{tt.want}, Compare(nil, tt.before, tt.after).Services); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestSteadyStateKeepsOnlyTheBackupRoutesOfCutOffNodes(t *testing.T) {
	cutOff := func(node string) setting { return edit(node, func(s *State) { s.Code = CodeCutOff }) }
	in := SteadyState(on("a1=r+ b1=k+ b2=k+", cutOff("b1")).inputs())
	got := map[string]bool{}
	for node, v := range in.Views {
		got[node] = v.Services["s"].Converged
	}
	if diff := cmp.Diff(map[string]bool{"a1": true, "b1": true, "b2": false}, got); diff != "" {
		t.Error(diff)
	}
	if elected := SteadyState(on("b1=k~", cutOff("b1")).inputs()).Views["b1"].Services["s"]; !elected.Converged {
		t.Errorf("as the elected node: %+v", elected)
	}
}

func TestSteadyStateHasNoDeferredFailover(t *testing.T) {
	if got := activeNodes(SteadyState(on("a1=r+!? a2=r").inputs())); got != "a2" {
		t.Errorf("active on %s, want a2", got)
	}
}

func TestGroupFollowsASuccessfulRetry(t *testing.T) {
	if got := activeNodes(SteadyState(groupOf(on("a1=r b1=r+"), on("a1=r b1=r+", unproven("a1"))))); got != "a1 a1" {
		t.Errorf("active on %s, want a1 a1", got)
	}
}
