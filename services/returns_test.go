package services

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSupersedes(t *testing.T) {
	const worstRank = 2
	silent := State{Announcing: true, Term: 1}
	paused := State{Announcing: true, Term: 1, PausedInTerm: 2}
	for name, tt := range map[string]struct {
		successor, other State
		want             bool
	}{
		"displaced the silent node":    {State{Announcing: true, Term: 2, TookOverFrom: "a1"}, silent, true},
		"displaced a third node":       {State{Announcing: true, Term: 2, TookOverFrom: "b1"}, silent, false},
		"has withdrawn since":          {State{Term: 2, TookOverFrom: "a1"}, silent, false},
		"the other has withdrawn":      {State{Announcing: true, Term: 2, TookOverFrom: "a1"}, State{Term: 1}, false},
		"the other has a new term":     {State{Announcing: true, Term: 1, TookOverFrom: "a1"}, silent, false},
		"began during the pause":       {State{Announcing: true, Term: 3}, paused, true},
		"began before the pause":       {State{Announcing: true, Term: 2}, paused, false},
		"only tentative in that pause": {State{Announcing: true, Term: 3, Rank: worstRank}, paused, false},
	} {
		if got := tt.successor.Supersedes("a1", &tt.other, worstRank); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}

func TestReturningNodeDoesNotDrawTheTrafficBack(t *testing.T) {
	tookOver := edit("a2", func(s *State) { s.TookOverFrom = "a1" })
	for _, tt := range []rule{
		{"it is held down", "a1=r+1 a2=r+2", "a1", with(tookOver), "[a2:0] withdraw failback-hold"},
		{"it counts as the later of two in hold-down", "a1=r+1 a2=t+2", "a1", with(tookOver), "[a2:0] withdraw failback-hold"},
		{"not for a node of another site's election", "a1=r+1 a2=r b1=r+2", "a1",
			with(perSite, edit("b1", func(s *State) { s.TookOverFrom = "a1" })), "[a1:0 b1:0] announce chosen"},
		{"not for a successor that is silent itself", "a1=r+1 a2=r+2!?", "a1", with(tookOver), "[a1:0] announce chosen"},
	} {
		t.Run(tt.name, tt.run)
	}
}

func handsOver(node string) setting { return edit(node, func(s *State) { s.HandsOver = true }) }

func steppedDown(node string) setting { return edit(node, func(s *State) { s.Code = CodeSteppedDown }) }

func TestMoveIsUndoneWhenTheSuccessorStepsDown(t *testing.T) {
	const undone, goesOn = "[a1:0] announce move-undone", "[b1:0] hold handover"
	drain := withOverrides("drain a1")
	waits := handsOver("a1")
	failed := steppedDown("a2")
	takesBack := edit("a1", func(s *State) { s.TakesBackFrom = "a2" })
	for _, tt := range []rule{
		{"in spite of the drain", "a1=r+1 a2=k2 b1=r", "a1", with(drain, waits, failed), undone},
		{"in spite of a pin", "a1=t+1 a2=k2 b1=r", "a1", with(withOverrides("pin b1"), waits, failed), undone},
		{"for as long as the node says so", "a1=r+3 a2=k2 b1=r", "a1", with(drain, takesBack), undone},
		{"not once the handover is complete", "a1=r+1 a2=k2 b1=r", "a1", with(drain, failed), goesOn},
		{"not for a failure in an earlier term", "a1=r+2 a2=k2 b1=r", "a1", with(drain, waits, failed), goesOn},
		{"not for a successor without a router", "a1=r+1 a2=k2 b1=r", "a1", with(drain, waits), goesOn},
		{"not for a successor that is down", "a1=r+1 a2=k2! b1=r", "a1", with(drain, waits, failed), goesOn},
		{"not to a node that is stuck", "a1=k+1 a2=k2 b1=r", "a1", with(waits, failed), goesOn},
		{"not to a silent node", "a1=r+1!? a2=k2 b1=r", "b1", with(drain, waits, failed), "[b1:0] announce chosen"},
		{"not for a service drained everywhere", "a1=r+1 a2=k2 b1=r", "a1", with(withOverrides("drain s"), waits, failed), "[] hold drained"},
	} {
		t.Run(tt.name, tt.run)
	}
}

func TestUndoneMoveStillShowsTheDrain(t *testing.T) {
	got := map[string]bool{}
	for _, command := range []string{"drain a1", "pin a2"} {
		d := rule{nodes: "a1=r+1 a2=k2", self: "a1", set: with(withOverrides(command), handsOver("a1"), steppedDown("a2"))}.decide()
		got[command] = d.Candidate("a1").IsDrained()
	}
	if diff := cmp.Diff(map[string]bool{"drain a1": true, "pin a2": false}, got); diff != "" {
		t.Error(diff)
	}
}

func displaced(node string) setting { return edit(node, func(s *State) { s.Displaced = true }) }

func TestVictimOfADrillReclaimsTheService(t *testing.T) {
	for _, tt := range []rule{
		{"with failback never", "a1=r+2 a2=r1", "a2", with(never, displaced("a2")), "[a2:0] announce chosen"},
		{"not while it is in hold-down", "a1=t+2 a2=t1", "a2", with(never, displaced("a2")), "[a1:0] withdraw failback-hold"},
		{"otherwise the order decides", "a1=r+2 a2=r1", "a2", with(displaced("a2")), "[a1:0] withdraw better-node"},
	} {
		t.Run(tt.name, tt.run)
	}
}

func TestDrilledTellsASimulatedFailureFromARealOne(t *testing.T) {
	for code, want := range map[Code]bool{CodeDrill: true, CodeCheckDown: false} {
		d := rule{nodes: "a1=d a2=r", self: "a2", set: with(edit("a1", func(s *State) { s.Code = code }))}.decide()
		if d.Drilled() != want || d.Candidate("a1").Drilled() != want {
			t.Errorf("%s: drilled %t, want %t", code, d.Drilled(), want)
		}
	}
}

func TestOnlyALiveStartingNodeIsExpectedToReturn(t *testing.T) {
	for says, want := range map[string]bool{"u&": true, "u": false, "d&": false, "u&!": false} {
		if got := (rule{nodes: "a1=" + says + " a2=r+", self: "a2"}).decide().Candidate("a1").Returns; got != want {
			t.Errorf("%s: returns %t, want %t", says, got, want)
		}
	}
}
