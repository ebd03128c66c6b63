package takeover

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

type step struct {
	after  time.Duration // the previous step
	change func(*Input)
}

func confirm(in *Input)   { in.Stale.Confirmed = true }
func routeGone(in *Input) { in.Stale = Stale{} }
func unchanged(*Input)    {}

// Each case begins when the node is elected because a1's heartbeat is lost. The trace has a word for each step.
func TestNext(t *testing.T) {
	const second = time.Second
	for name, tt := range map[string]struct {
		steps []step
		want  string
	}{
		"silent host":          {[]step{{0, unchanged}, {second, confirm}, {9 * second, unchanged}, {second, unchanged}}, "T D1 D1 R"},
		"the route goes early": {[]step{{0, confirm}, {second, routeGone}}, "D1 R"},
		"second loss": {[]step{{0, func(in *Input) {
			in.Stale.Confirmed = true
			in.Stale.Level = 1
		}}}, "D2"},
		"the route outlives it":   {[]step{{0, confirm}, {10 * second, unchanged}, {second, unchanged}, {time.Hour, unchanged}}, "D1 R D1 D1"},
		"a loss long afterwards":  {[]step{{0, confirm}, {10 * second, unchanged}, {10 * second, unchanged}}, "D1 R R"},
		"partition":               {[]step{{0, func(in *Input) { in.Stale.SiteAlive = false }}, {second, confirm}}, "T R"},
		"second rank":             {[]step{{0, func(in *Input) { in.Rank = 1 }}, {second, confirm}}, "T R"},
		"the host still answers":  {[]step{{0, func(in *Input) { in.Answered = true }}, {time.Hour, unchanged}}, "T T"},
		"traffic arrives anyway":  {[]step{{0, unchanged}, {second, func(in *Input) { in.Selected = true }}}, "T R"},
		"no result in time":       {[]step{{0, unchanged}, {4 * second, unchanged}, {second, unchanged}}, "T T R"},
		"probes never reached it": {[]step{{0, func(in *Input) { in.Stale.Probed = false }}}, "R"},
		"it returns at rank 0": {[]step{
			{0, confirm}, {second, func(in *Input) {
				in.Stale = Stale{}
				in.Contending = true
			}}, {second, func(in *Input) { in.Contending = false }},
		}, "D1 D1 R"},
	} {
		in := Input{LossTime: 2 * second, Evidence: Evidence{
			PeerMissing: true, Stale: Stale{Node: "a1", Term: 1, Lifetime: 10 * second, Silent: true, Probed: true, SiteAlive: true},
		}}
		var m Machine
		var trace []string
		now := time.Unix(1e9, 0)
		for _, s := range tt.steps {
			now = now.Add(s.after)
			s.change(&in)
			m, _ = Next(m, &in, now)
			trace = append(trace, map[Mode]string{Regular: "R", Tentative: "T", Displacing: fmt.Sprint("D", m.Level)}[m.Mode])
		}
		if got := strings.Join(trace, " "); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
