package services

import (
	"strings"
	"testing"
)

func TestPreferences(t *testing.T) {
	ready := State{Fitness: Ready}
	active := State{Fitness: Ready, Announcing: true}
	less := func(s State, penalty int) State { s.Penalty = penalty; return s }
	failed := State{Fitness: Out, Code: CodeCheckDown}
	graded := Service{Announcers: 1, Preferences: map[string]int{"a": 110, "b": 100, "c": 100}}
	sticky := graded
	shared := Service{Preferences: map[string]int{"a": 2, "b": 2, "c": 1}}
	sticky.Sticky = true
	for name, c := range map[string]struct {
		service Service
		states  [3]State
		want    string
	}{
		"a small penalty":        {graded, [3]State{less(active, 9), ready, ready}, "a"},
		"a tie":                  {graded, [3]State{less(ready, 10), ready, active}, "c"},
		"a large penalty":        {graded, [3]State{less(active, 11), ready, ready}, "b"},
		"the least bad":          {graded, [3]State{less(active, 25), less(ready, 20), less(ready, 5)}, "c"},
		"all at the floor":       {graded, [3]State{less(ready, 200), less(active, 250), failed}, "b"},
		"no preemption":          {sticky, [3]State{less(active, 50), ready, ready}, "a"},
		"the best share":         {shared, [3]State{active, active, ready}, "a b"},
		"one of the best":        {shared, [3]State{failed, active, ready}, "b"},
		"none of the best":       {shared, [3]State{failed, failed, ready}, "c"},
		"all fail, and keep":     {Service{KeepDown: true}, [3]State{failed, failed, failed}, ""},
		"all fail, and announce": {Service{KeepDown: true, Always: true}, [3]State{{Fitness: Out}, failed, failed}, "b"},
		"one is not checked yet": {Service{KeepDown: true, Always: true}, [3]State{failed, failed, {}}, ""},
	} {
		c.service.Name = "s"
		c.service.Order = []string{"a", "b", "c"}
		in := Inputs{Services: []Service{c.service}, Views: map[string]View{}, Certainty: Settled, Budget: -1}
		for i, node := range c.service.Order {
			in.Nodes = append(in.Nodes, Node{Name: node})
			in.Views[node] = View{Alive: true, Services: map[string]State{"s": c.states[i]}}
		}
		var got []string
		for _, in.Self = range c.service.Order {
			if Decide(in).Decisions[0].Verdict == Announce {
				got = append(got, in.Self)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %q announce, want %q", name, got, c.want)
		}
	}
}
