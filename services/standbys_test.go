package services

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func blocked(node string) setting { return edit(node, func(s *State) { s.Blocked = true }) }

func restarted(node string) setting { return edit(node, func(s *State) { s.Restarted = true }) }

func TestBlockedStandbyComesLast(t *testing.T) {
	const passedOver = "[b1:0] withdraw standby-blocked"
	isBlocked := blocked("a2")
	for _, tt := range []rule{
		{"after a healthy standby", "a1=d a2=r b1=r", "a2", with(isBlocked), passedOver},
		{"after a node in hold-down", "a1=d a2=r b1=t", "a2", with(isBlocked), passedOver},
		{"also in its own hold-down", "a1=d a2=t b1=t", "a2", with(isBlocked), passedOver},
		{"it takes no service back", "a2=r b1=r+", "a2", with(isBlocked), passedOver},
		{"before a node that has stepped down", "a1=k a2=r", "a2", with(isBlocked, steppedDown("a1")), "[a2:0] announce chosen"},
		{"before a drained node", "a1=r+ a2=r", "a2", with(isBlocked, withOverrides("drain a1")), "[a2:0] announce chosen"},
		{"a pin outranks the verdict", "a1=r+ a2=r", "a2", with(isBlocked, withOverrides("pin a2")), "[a2:0] announce pinned"},
		{"it leaves its site to another", "a1=d a2=r b1=r+", "a2", with(isBlocked, perSite), passedOver},
		{"also during a failover there", "a1=d a2=r b1=d b2=r", "a2", with(isBlocked, perSite), "[b2:0] withdraw standby-blocked"},
		{"unless no site can serve", "a1=d a2=r b1=d", "a2", with(isBlocked, perSite), "[a2:0] announce chosen"},
		{"it fills no vacancy", "a1=d a2=r b1=r+", "a2", with(isBlocked, announcers(2)), passedOver},
		{"an active node keeps its service", "a2=r+ b1=r", "a2", with(isBlocked), "[a2:0] announce chosen"},
	} {
		t.Run(tt.name, tt.run)
	}
}

func TestBlockedStandbyIsNotAboutToReturn(t *testing.T) {
	soon := edit("a2", func(s *State) { s.Soon = true })
	if d := (rule{nodes: "a2=t b1=r+", self: "a2", set: with(soon, blocked("a2"))}).decide(); d.Candidate("a2").Returns {
		t.Error("a blocked standby is said to return after its hold-down")
	}
}

func TestPlanPassesOverABlockedStandby(t *testing.T) {
	in := rule{nodes: "a1=r+ a2=r b1=r", self: "a1", set: with(blocked("a2"))}.inputs()
	a1 := Failure{Kind: "node", Name: "a1"}
	b1 := Failure{Kind: "node", Name: "b1"}
	for want, failures := range map[string][]Failure{"b1": {a1}, "a2": {a1, b1}} {
		if diff := cmp.Diff([]string{want}, Predict(in, nil, failures...).Services[0].After); diff != "" {
			t.Errorf("after %v (-want +got):\n%s", failures, diff)
		}
	}
}

func TestPlannedMoveGoesToANodeThatHasOnlyRestarted(t *testing.T) {
	const returns, staysAway = "[a1:0] announce chosen", "[b1:0] withdraw failback-hold"
	onlyRestarted := restarted("a1")
	for _, tt := range []rule{
		{"the active node stops", "a1=t a2=l+ b1=r", "a1", with(onlyRestarted), returns},
		{"the active node is drained", "a1=t a2=r+ b1=r", "a1", with(onlyRestarted, withOverrides("drain a2")), returns},
		{"while it takes over", "a1=t~ a2=l+ b1=r", "a1", with(onlyRestarted), returns},
		{"not if it has failed", "a1=t a2=l+ b1=r", "a1", nil, staysAway},
		{"not once another node has taken over", "a1=t a2=l+ b1=r+", "a1", with(onlyRestarted), staysAway},
		{"not in a failover", "a1=t a2=d b1=r", "a1", with(onlyRestarted), staysAway},
		{"not with several announcers", "a1=t a2=l+ b1=r b2=r", "a1", with(onlyRestarted, announcers(2)), "[b1:0 b2:1] withdraw failback-hold"},
		{"not if it is blocked", "a1=t a2=l+ b1=r", "a1", with(onlyRestarted, blocked("a1")), "[b1:0] withdraw standby-blocked"},
		{"not before an earlier node in hold-down", "a1=t a2=l+ b1=t", "a1", with(restarted("b1")), returns},
	} {
		t.Run(tt.name, tt.run)
	}
}

func TestRestartedProxyHandsOverToANodeThatWasBrieflyAway(t *testing.T) {
	const returns, staysAway = "[a1:0] announce chosen", "[b1:0] withdraw failback-hold"
	brieflyAway := edit("a1", func(s *State) { s.BrieflyAway = true })
	lostProxy := edit("a2", func(s *State) { s.Code = CodeNoListener })
	for _, tt := range []rule{
		{"the active node loses its proxy", "a1=t a2=k+ b1=r", "a1", with(brieflyAway, lostProxy), returns},
		{"the active node stops", "a1=t a2=l+ b1=r", "a1", with(brieflyAway), returns},
		{"not after another fault of the active node", "a1=t a2=k+ b1=r", "a1", with(brieflyAway), staysAway},
		{"not after a restart of the daemon alone", "a1=t a2=k+ b1=r", "a1", with(restarted("a1"), lostProxy), staysAway},
	} {
		t.Run(tt.name, tt.run)
	}
}

func TestNodeOnBackupsServesUnlessABetterOneCan(t *testing.T) {
	onBackups := edit("a1", func(s *State) { s.OnBackups = true })
	for nodes, tt := range map[string]struct {
		set  []setting
		want Verdict
	}{
		"a1=t b1=r":  {with(onBackups), Withdraw},
		"a1=t b1=d":  {with(onBackups), Announce},
		"a1=t b1=t":  {with(onBackups, blocked("b1")), Announce},
		"a1=t+ b1=r": {with(onBackups, blocked("b1"), perSite), Announce},
	} {
		t.Run(nodes, func(t *testing.T) {
			if got := (rule{nodes: nodes, self: "a1", set: tt.set}).decide().Verdict; got != tt.want {
				t.Errorf("the verdict of a1 is %s, want %s", got, tt.want)
			}
		})
	}
}
