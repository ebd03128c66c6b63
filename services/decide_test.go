package services

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// view returns a live node with the given fitness for service "s".
func view(r Fitness) View {
	code := CodeHealthy
	if r == Trial {
		code = CodeFailback
	}
	return View{Alive: true, Services: map[string]State{"s": {Fitness: r, Reason: Reason{Code: code, Evidence: "said so"}}}}
}

// brief formats a decision as one line: the elected nodes by rank, then the verdict.
func brief(d Decision) string {
	var chosen []string
	for _, c := range d.Candidates {
		if c.Chosen {
			chosen = append(chosen, fmt.Sprintf("%s:%d", c.Node, c.Rank))
		}
	}
	return fmt.Sprintf("%v %s %s", chosen, d.Verdict, d.Reason.Code)
}

func TestDecide(t *testing.T) {
	tests := []struct {
		name       string
		order      []string
		announcers int
		views      map[string]View
		want       string
	}{
		{"alone and ready", []string{"a"}, 1, map[string]View{"a": view(Ready)}, "[a:0] announce chosen"},
		{"alone and on trial serves all the same", []string{"a"}, 1, map[string]View{"a": view(Trial)}, "[a:0] announce chosen"},
		{"alone and out", []string{"a"}, 1, map[string]View{"a": view(Out)}, "[] withdraw said"},
		{"alone and not checked yet", []string{"a"}, 1, map[string]View{"a": {Alive: true}}, "[] undecided not-checked"},
		{"not in the order", []string{"b"}, 1, map[string]View{"a": view(Ready), "b": view(Ready)}, "[b:0] withdraw not-in-order"},
		{"first in the order", []string{"a", "b"}, 1, map[string]View{"a": view(Ready), "b": view(Ready)}, "[a:0] announce chosen"},
		{"second in the order", []string{"b", "a"}, 1, map[string]View{"a": view(Ready), "b": view(Ready)}, "[b:0] withdraw better-node"},
		{"first is absent", []string{"b", "a"}, 1, map[string]View{"a": view(Ready)}, "[a:0] announce chosen"},
		{"first is only on trial", []string{"b", "a"}, 1, map[string]View{"a": view(Ready), "b": view(Trial)}, "[a:0] announce chosen"},
		{"all on trial: the order decides", []string{"b", "a"}, 1, map[string]View{"a": view(Trial), "b": view(Trial)},
			"[b:0] withdraw failback-hold"},
		{"warm standby", []string{"b", "a", "c"}, 2,
			map[string]View{"a": view(Ready), "b": view(Ready), "c": view(Ready)}, "[b:0 a:1] announce chosen"},
		{"plain anycast", []string{"b", "a", "c"}, 0, map[string]View{"a": view(Ready), "b": view(Ready), "c": view(Ready)},
			"[b:0 a:1 c:2] announce chosen"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			for n, v := range tt.views {
				if s := v.Services["s"]; s.Fitness == Out {
					v.Services["s"] = State{Fitness: Out, Code: "said", Evidence: "so"}
					tt.views[n] = v
				}
			}
			plan := Decide(Inputs{
				Budget: -1, Self: "a", Nodes: []Node{{Name: "a"}, {Name: "b"}, {Name: "c"}},
				Services: []Service{{Name: "s", Order: tt.order, Announcers: tt.announcers}}, Views: tt.views,
			})
			if got := brief(plan.Decisions[0]); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

// Capacity goes to the services with the highest priority. It never keeps a node from its main service, or leaves
// a service without an active node.
func TestDecideCapacity(t *testing.T) {
	views := map[string]View{"a": {Alive: true, Services: map[string]State{}}, "b": {Alive: true, Services: map[string]State{}}}
	for _, s := range []string{"own", "x", "y", "z"} {
		views["a"].Services[s] = State{Fitness: Ready}
		if s == "z" {
			views["b"].Services[s] = State{Fitness: Ready}
		}
	}
	plan := Decide(Inputs{
		Budget: -1, Self: "a", Nodes: []Node{{Name: "a", Capacity: 1}, {Name: "b"}}, Views: views,
		Services: []Service{
			{Name: "own", Order: []string{"a", "b"}, Announcers: 1},
			{Name: "x", Order: []string{"b", "a"}, Announcers: 1, Priority: 1},
			{Name: "y", Order: []string{"b", "a"}, Announcers: 1, Priority: 5},
			{Name: "z", Order: []string{"c", "a", "b"}, Announcers: 1},
		},
	})
	var got []string
	for _, d := range plan.Decisions {
		got = append(got, d.Service+" "+brief(d))
	}
	want := []string{
		"own [a:0] announce chosen",
		"x [a:0] announce chosen", // full, and no other node can serve
		"y [a:0] announce chosen",
		"z [b:0] withdraw better-node", // full, and b can serve
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
}

// unexportedOf compares only the exported fields of a candidate.
var unexportedOf = cmpopts.IgnoreUnexported(Candidate{})

// FuzzDecide checks the election's invariants on arbitrary inputs.
func FuzzDecide(f *testing.F) {
	f.Add(uint64(1), uint64(2))
	f.Add(uint64(7), uint64(99))
	f.Fuzz(func(t *testing.T, a, b uint64) {
		in := randomInputs(rand.New(rand.NewPCG(a, b)))
		plan := Decide(in)
		for i, d := range plan.Decisions {
			checkDecision(t, in, in.Services[i], d)
		}
		shuffled := in
		shuffled.Nodes = slices.Clone(in.Nodes)
		slices.Reverse(shuffled.Nodes)
		if d := cmp.Diff(plan, Decide(shuffled), unexportedOf); d != "" {
			t.Errorf("the order of nodes matters:\n%s", d)
		}
		for _, n := range in.Nodes {
			other := in
			other.Self = n.Name
			for i, d := range Decide(other).Decisions {
				if diff := cmp.Diff(plan.Decisions[i].Candidates, d.Candidates, unexportedOf); diff != "" {
					t.Errorf("%s sees other candidates for %s than %s:\n%s", n.Name, d.Service, in.Self, diff)
				}
			}
		}
	})
}

func randomInputs(r *rand.Rand) Inputs {
	in := Inputs{Budget: r.IntN(3) - 1, Certainty: Settled, Self: "n0", Views: map[string]View{}}
	for i := range 1 + r.IntN(6) {
		name := fmt.Sprintf("n%d", i)
		in.Nodes = append(in.Nodes, Node{Name: name, Site: string(rune('A' + r.IntN(2))), Capacity: r.IntN(3)})
		in.Views[name] = View{Alive: r.IntN(4) > 0, Lost: r.IntN(2) > 0, Services: map[string]State{}}
	}
	for i := range 1 + r.IntN(8) {
		s := Service{
			Name: fmt.Sprintf("s%d", i), Announcers: r.IntN(4), Priority: r.IntN(3),
			PerSite: r.IntN(3) == 0, Sticky: r.IntN(3) == 0, KeepDown: r.IntN(3) == 0,
		}
		for _, j := range r.Perm(len(in.Nodes))[:1+r.IntN(len(in.Nodes))] {
			s.Order = append(s.Order, in.Nodes[j].Name)
		}
		in.Services = append(in.Services, s)
		for _, n := range in.Nodes {
			st := State{Fitness: Fitness(r.IntN(6)), Term: uint64(r.IntN(4)), Announcing: r.IntN(2) > 0} //nolint:gosec // small
			st.Exported = st.Announcing && r.IntN(2) > 0
			st.Converged = st.Exported && r.IntN(2) > 0
			st.Witness = Witness(r.IntN(4)) //nolint:gosec // small
			st.Overdue = r.IntN(4) == 0
			in.Views[n.Name].Services[s.Name] = st
		}
	}
	for i := range r.IntN(5) {
		n := in.Nodes[r.IntN(len(in.Nodes))]
		w := Intent{Clock: uint64(i + 1), Service: in.Services[r.IntN(len(in.Services))].Name, Node: n.Name} //nolint:gosec // small
		switch r.IntN(6) {
		case 0:
			w.Service = ""
		case 1:
			w.Node = ""
		case 2:
			w.Service = ""
			w.Node = ""
			w.Site = n.Site
		case 3:
			w.Kind = Pin
		case 4:
			w = Intent{Clock: w.Clock, Kind: Freeze}
		}
		in.Intents = append(in.Intents, w)
	}
	return in
}

// checkDecision checks the invariants for one node and service. If any node can serve, one is elected. A fitter
// node never yields to one that is drained, stuck or out. A node that can serve never withdraws before its
// successor's route has converged.
func checkDecision(t *testing.T, in Inputs, s Service, d Decision) {
	t.Helper()
	left := Unknown
	right := Ready
	ranks := map[string]int{}
	taken := false
	for _, c := range d.Candidates {
		group := ""
		if s.PerSite {
			group = c.Site
		}
		switch {
		case c.Chosen:
			if c.Rank != ranks[group] {
				t.Errorf("%s: rank %d where %d is next", s.Name, c.Rank, ranks[group])
			}
			ranks[group]++
			right = min(right, c.Fitness)
			st := in.Views[c.Node].Services[s.Name]
			taken = taken || (st.Announcing && st.Converged && st.Witness != RouteGone)
			if c.Fitness < Stuck {
				t.Errorf("%s: chose %s, which is %s", s.Name, c.Node, c.Fitness)
			}
		default:
			left = max(left, c.Fitness)
		}
	}
	if left >= Stuck && len(ranks) == 0 {
		t.Errorf("%s: nobody is chosen, though one is %s", s.Name, left)
	}
	if !s.PerSite && left >= Trial && len(ranks) > 0 && right < Trial {
		t.Errorf("%s: one that is %s announces, and one that is %s does not", s.Name, right, left)
	}
	i := candidateIndex(d.Candidates, in.Self)
	if i < 0 || !in.Views[in.Self].Services[s.Name].Announcing {
		return
	}
	if self := d.Candidates[i]; self.Usable() && d.Verdict == Withdraw && !taken {
		t.Errorf("%s: %s can serve and leaves before another has its route in the routers: %s", s.Name, in.Self, d.Reason)
	}
}

func BenchmarkDecide(b *testing.B) {
	in := Inputs{Budget: -1, Self: "n0", Views: map[string]View{}}
	for i := range 64 {
		name := fmt.Sprintf("n%d", i)
		in.Nodes = append(in.Nodes, Node{Name: name})
		in.Views[name] = View{Alive: true, Services: map[string]State{}}
	}
	for i := range 1000 {
		s := Service{Name: fmt.Sprintf("s%d", i), Announcers: 1}
		for j := range 4 {
			n := in.Nodes[(i+j)%64].Name
			s.Order = append(s.Order, n)
			in.Views[n].Services[s.Name] = State{Fitness: Ready}
		}
		in.Services = append(in.Services, s)
	}
	for b.Loop() {
		Decide(in)
	}
}

// If a node has capacity for one more service, the higher priority gets it, and the other service moves on to its next node.
func TestDecidePriority(t *testing.T) {
	all := map[string]State{"p": {Fitness: Ready}, "q": {Fitness: Ready}}
	plan := Decide(Inputs{
		Budget: -1, Self: "a", Nodes: []Node{{Name: "a", Capacity: 1}, {Name: "b"}},
		Views: map[string]View{"a": {Alive: true, Services: all}, "b": {Alive: true, Services: all}},
		Services: []Service{
			{Name: "p", Order: []string{"gone", "a", "b"}, Announcers: 1, Priority: 1},
			{Name: "q", Order: []string{"gone", "a", "b"}, Announcers: 1, Priority: 5},
		},
	})
	got := []string{brief(plan.Decisions[0]), brief(plan.Decisions[1])}
	if d := cmp.Diff([]string{"[b:0] withdraw better-node", "[a:0] announce chosen"}, got); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
}
