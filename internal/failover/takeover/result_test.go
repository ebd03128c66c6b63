package takeover

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/failover/timing"
)

// outcome is what the engine reads of a transition.
type outcome struct {
	Mode            Mode
	Level           uint32
	From, Displaced string
	Concedes        bool
	Wait            time.Duration // until the deadline; 0 for never
}

func play(steps []step) outcome {
	in := Input{LossTime: 2 * time.Second, Evidence: Evidence{
		PeerMissing: true, Stale: Stale{Node: "a1", Term: 1, Lifetime: 10 * time.Second, Silent: true, Probed: true, SiteAlive: true},
	}}
	var m Machine
	var deadline time.Time
	now := time.Unix(1e9, 0)
	for _, s := range steps {
		now = now.Add(s.after)
		s.change(&in)
		m, deadline = Next(m, &in, now)
	}
	return outcome{m.Mode, m.Level, m.From, m.Displaced(), m.Concedes, max(deadline.Sub(now), 0)}
}

func TestResultAndDeadline(t *testing.T) {
	const second = time.Second
	yields := func(in *Input) {
		in.Stale.Confirmed = true
		in.Stale.Yields = true
	}
	partition := func(in *Input) {
		in.Stale.Confirmed = true
		in.Stale.SiteAlive = false
	}
	steppedDown := func(in *Input) {
		in.Stale.Confirmed = true
		in.Stale.Silent = false
	}
	answered := func(in *Input) { in.Stale.Confirmed = false }
	displacing := outcome{Mode: Displacing, Level: 1, Displaced: "a1", Wait: 10 * second}
	for name, tt := range map[string]struct {
		steps []step
		want  outcome
	}{
		"waits for loss_time and a rejoin": {[]step{{0, unchanged}}, outcome{Mode: Tentative, Wait: 5 * second}},
		"no wait for a superseded route":   {[]step{{0, func(in *Input) { in.Stale.Superseded = true }}}, outcome{}},
		"no wait for a live peer":          {[]step{{0, func(in *Input) { in.Stale.Silent = false }}}, outcome{}},
		"the wait ends with the silence":   {[]step{{0, unchanged}, {second, func(in *Input) { in.PeerMissing = false }}}, outcome{}},
		"a peer announces meanwhile":       {[]step{{0, unchanged}, {second, func(in *Input) { in.PeerAnnounces = true }}}, outcome{}},
		"displaces for the hold time":      {[]step{{0, confirm}}, displacing},
		"displaces a node that steps down": {[]step{{0, steppedDown}}, displacing},
		"… but only once":                  {[]step{{0, steppedDown}, {10 * second, unchanged}, {second, unchanged}}, outcome{}},
		"… in each term": {
			[]step{{0, steppedDown}, {10 * second, unchanged}, {second, func(in *Input) { in.Stale.Term++ }}}, displacing,
		},
		"names a node that yields": {
			[]step{{0, yields}}, outcome{Mode: Displacing, Level: 1, From: "a1", Displaced: "a1", Wait: 10 * second},
		},
		"still names it afterwards":        {[]step{{0, yields}, {second, routeGone}}, outcome{From: "a1"}},
		"the sign of life was outdated":    {[]step{{0, yields}, {second, partition}}, outcome{Concedes: true, Wait: timing.Turn}},
		"loses the first rank":             {[]step{{0, confirm}, {second, func(in *Input) { in.Rank = 1 }}}, outcome{}},
		"concedes in a partition":          {[]step{{0, partition}}, outcome{Concedes: true, Wait: timing.Turn}},
		"… unless nobody answers for long": {[]step{{0, partition}, {0, unchanged}, {3 * second, unchanged}, {10 * second, answered}}, outcome{}},
		"… for good if a host answers":     {[]step{{0, partition}, {second / 4, answered}, {time.Minute, unchanged}}, outcome{Concedes: true}},
		"… until the silent node speaks":   {[]step{{0, partition}, {second, routeGone}}, outcome{}},
		"… even if its site is heard": {
			[]step{{0, partition}, {second, func(in *Input) {
				in.Stale.SiteAlive = true
				in.Stale.Confirmed = false
			}}},
			outcome{Concedes: true, Wait: 9 * second},
		},
		"concedes nothing while tentative": {
			[]step{{0, func(in *Input) { in.Stale.SiteAlive = false }}}, outcome{Mode: Tentative, Wait: 5 * second},
		},
	} {
		if diff := cmp.Diff(tt.want, play(tt.steps)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestRankOnlyRouteIsUnselectedUntilProbesReturn(t *testing.T) {
	in := Input{RankOnly: true, Evidence: Evidence{PeerMissing: true, Stale: Stale{Node: "a1", Silent: true, Probed: true}}}
	var m Machine
	var got []bool
	selected := func(in *Input) { in.Selected = true }
	notSelected := func(in *Input) { in.Selected = false }
	for _, change := range []func(*Input){unchanged, confirm, selected, notSelected} {
		change(&in)
		m, _ = Next(m, &in, time.Unix(1e9, 0))
		got = append(got, m.Unselected)
	}
	if diff := cmp.Diff([]bool{true, true, false, false}, got); diff != "" {
		t.Error(diff)
	}
}

// As a partition ends, a node may hear of the other side's route before it finds that side alive.
func TestOnlyTheLaterNodeConcedes(t *testing.T) {
	for _, earlier := range []bool{false, true} {
		in := Input{Evidence: Evidence{Stale: Stale{Node: "b1", Silent: true}}, Earlier: earlier}
		if next, _ := Next(Machine{elected: true}, &in, time.Unix(1e9, 0)); next.Concedes == earlier {
			t.Errorf("earlier: %v, concedes: %v", earlier, next.Concedes)
		}
	}
}

func TestRouteInAPartitionIsUnselectedWhileTheOtherMayRemain(t *testing.T) {
	stale := Stale{Node: "a1", Silent: true, Probed: true, Confirmed: true, Lifetime: time.Minute}
	in := Input{Evidence: Evidence{PeerMissing: true, Stale: stale}}
	var m Machine
	var got []bool
	for _, seconds := range []int64{1, 60, 61} {
		m, _ = Next(m, &in, time.Unix(seconds, 0))
		got = append(got, m.Unselected)
	}
	if diff := cmp.Diff([]bool{true, true, false}, got); diff != "" {
		t.Error(diff)
	}
}
