package services

import "testing"

func TestRetryDisplacesNoActiveNode(t *testing.T) {
	standby := State{Fitness: Ready}
	active := State{Fitness: Ready, Announcing: true}
	retrying := State{Fitness: Ready, Announcing: true, Retrying: true}
	stuck := State{Fitness: Stuck, Announcing: true, Retrying: true}
	for name, tt := range map[string]struct {
		announcers int
		states     [3]State
		want       string
	}{
		"one announcer":         {1, [3]State{retrying, active, standby}, "[a:0 b:0]"},
		"two announcers":        {2, [3]State{retrying, active, active}, "[a:0 b:0 c:1]"},
		"between two":           {2, [3]State{active, retrying, active}, "[a:0 b:1 c:1]"},
		"one retry at a time":   {1, [3]State{retrying, retrying, active}, "[a:0 c:0]"},
		"no standby joins it":   {1, [3]State{retrying, standby, standby}, "[a:0]"},
		"its route has arrived": {1, [3]State{active, active, standby}, "[a:0]"},
		"a last resort":         {1, [3]State{stuck, {Fitness: Stuck, Announcing: true}, {Fitness: Out}}, "[a:0]"},
	} {
		order := []string{"a", "b", "c"}
		in := Inputs{Budget: -1, Self: "a", Services: []Service{{Name: "s", Order: order, Announcers: tt.announcers}}, Views: map[string]View{}}
		for i, node := range order {
			in.Nodes = append(in.Nodes, Node{Name: node})
			in.Views[node] = View{Alive: true, Services: map[string]State{"s": tt.states[i]}}
		}
		if got, want := brief(Decide(in).Decisions[0]), tt.want+" announce chosen"; got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestSteadyStateAssumesThatARetrySucceeds(t *testing.T) {
	retrying := edit("a1", func(s *State) { s.Retrying = true })
	if got := activeNodes(SteadyState(groupOf(on("a1=r+ a2=r+", retrying)))); got != "a1" {
		t.Errorf("active nodes: %s, want a1", got)
	}
}

func TestOnlyAnAnnouncerIsCalledActive(t *testing.T) {
	two := func(_ *Inputs, s *Service) { s.Announcers = 2 }
	for name, tt := range map[string]rule{
		"the winner announces":        {nodes: "a1=r+ a2=r b1=r", want: "a1 is active"},
		"the active node is lost":     {nodes: "a1=r+! a2=r b1=r", want: "a2 is elected"},
		"silent, but its route stays": {nodes: "a1=r+!? a2=r b1=r", want: "a1 is active"},
		"before a fail-back":          {nodes: "a1=r a2=r+ b1=r", want: "a1 is elected"},
		"as background":               {nodes: "a1=d a2=r b1=t", want: "said so; a2 is elected"},
		"two announce":                {nodes: "a1=r+ a2=r+ b1=r", set: with(two), want: "a1, a2 are active"},
		"one of two announces":        {nodes: "a1=r a2=r+ b1=r", set: with(two), want: "a2 is active, and a1 is elected"},
		"neither announces":           {nodes: "a1=r a2=r b1=r", set: with(two), want: "a1, a2 are elected"},
	} {
		tt.self = "b1"
		if got := tt.decide().Reason.Evidence; got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
