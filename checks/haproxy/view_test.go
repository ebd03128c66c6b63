package haproxy

import (
	"strings"
	"testing"
	"time"

	"rhid/checks"
)

func TestProbeWithoutStatistics(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	runs := proxySigns{pid: 7, ranAt: now, listens: true}
	with := func(change func(*proxySigns)) proxySigns {
		signs := runs
		change(&signs)
		return signs
	}
	stopped := with(func(s *proxySigns) { s.ranAt = time.Time{} })
	gone := with(func(s *proxySigns) { s.pid = 0 })
	queued := with(func(s *proxySigns) { s.waitingSince = now.Add(-2 * time.Second) })
	foreign := with(func(s *proxySigns) { s.portsAreForeign = true })
	const timeout, refused = checks.CauseTimeout, checks.CauseRefused
	for name, tt := range map[string]struct {
		cause             checks.Cause
		signs             []proxySigns
		idle, serversDown bool
		want, says        string
	}{
		"filled":                  {cause: timeout, signs: []proxySigns{runs}, want: "warns", says: "stats maxconn"},
		"filled, without clients": {cause: timeout, signs: []proxySigns{runs}, idle: true, want: "fails", says: "stats maxconn"},
		"filled, a client comes": {
			cause: timeout, signs: []proxySigns{runs, with(func(s *proxySigns) { s.hasClient = true }), runs}, idle: true, want: "warns",
		},
		"filled, and then hung":    {cause: timeout, signs: []proxySigns{runs, stopped}, want: "no proxy"},
		"filled, and then full":    {cause: timeout, signs: []proxySigns{runs, queued}, want: "full"},
		"filled, with no servers":  {cause: timeout, signs: []proxySigns{runs}, serversDown: true, want: "fails", says: "DOWN"},
		"hung":                     {cause: timeout, signs: []proxySigns{stopped}, want: "no proxy"},
		"spinning":                 {cause: timeout, signs: []proxySigns{queued}, want: "no proxy"},
		"replaced":                 {cause: refused, signs: []proxySigns{stopped}, want: "warns", says: "restart HAProxy"},
		"replaced, and reloaded":   {cause: refused, signs: []proxySigns{runs, gone}, want: "warns"},
		"replaced, and killed":     {cause: refused, signs: []proxySigns{runs, {}}, want: "no proxy"},
		"stopping gracefully":      {cause: refused, signs: []proxySigns{{pid: 7, ranAt: now}}, want: "no proxy"},
		"killed behind a listener": {cause: refused, signs: []proxySigns{gone}, want: "no proxy", says: "have listeners"},
		"behind another program":   {cause: refused, signs: []proxySigns{foreign, runs}, want: "no proxy"},
	} {
		t.Run(name, func(t *testing.T) {
			var view lastView
			reading := checks.Result{OK: true}
			if tt.serversDown {
				reading = checks.Result{Cause: checks.CauseAnswer, Detail: "the backend is DOWN"}
			}
			load := clientLoad{open: 1}
			if tt.idle {
				load = clientLoad{total: 1000}
			}
			view.regain(&reading, load, now)
			var res checks.Result
			for _, signs := range tt.signs {
				res = view.explain(checks.Result{Cause: tt.cause, NoProxy: true}, signs, now)
			}
			if got := classifyWithoutStatistics(res); got != tt.want || !strings.Contains(res.Detail, tt.says) {
				t.Errorf("got %s (%s), want %s with %q", got, res.Detail, tt.want, tt.says)
			}
		})
	}
}

func classifyWithoutStatistics(res checks.Result) string {
	switch {
	case res.NoProxy:
		return "no proxy"
	case !res.OK:
		return "fails"
	case res.Full:
		return "full"
	case res.LostView:
		return "warns"
	default:
		return "passes"
	}
}
