package services

import "testing"

// edit changes what a node says.
func edit(node string, change func(*State)) setting {
	return func(in *Inputs, _ *Service) {
		state := in.Views[node].Services["s"]
		change(&state)
		in.Views[node].Services["s"] = state
	}
}

func TestRampRules(t *testing.T) {
	shiftable := func(_ *Inputs, s *Service) { s.Shiftable = true }
	offers := func(node string) setting { return edit(node, func(s *State) { s.Shift.Percent = 10 }) }
	weighted := edit("a2", func(s *State) { s.Share = 90 })
	for _, tt := range []rule{
		{"the target waits for the source's weight", "a1=r a2=r+", "a1", with(shiftable, offers("a1")), "[a1:0 a2:0] withdraw handover"},
		{"… and then joins", "a1=r a2=r+", "a1", with(shiftable, offers("a1"), weighted), "[a1:0 a2:0] announce chosen"},
		{"another node's offer starts no ramp", "a1=r a2=r+ b1=r", "a1", with(shiftable, offers("b1")), "[a1:0] announce chosen"},
	} {
		t.Run(tt.name, tt.run)
	}
}
