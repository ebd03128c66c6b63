package haproxy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/checks"
)

func TestProbeWithoutStatistics(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	runs := proxySigns{socket: "/run/h.sock", pid: 7, ranAt: now, listens: true}
	with := func(change func(*proxySigns)) proxySigns {
		signs := runs
		change(&signs)
		return signs
	}
	stopped := with(func(s *proxySigns) { s.ranAt = time.Time{} })
	gone := with(func(s *proxySigns) { s.pid = 0 })
	queued := with(func(s *proxySigns) { s.waitingSince = now.Add(-2 * time.Second) })
	foreign := with(func(s *proxySigns) { s.portsAreForeign = true })
	const timeout, refused, denied = checks.CauseTimeout, checks.CauseRefused, checks.CauseInternal
	const line = "stats socket /run/h.sock u"
	for name, tt := range map[string]struct {
		cause             checks.Cause
		signs             []proxySigns
		idle, serversDown bool
		unread            bool
		want, says        string
	}{
		"filled":                  {cause: timeout, signs: []proxySigns{runs}, want: "warns", says: "stats maxconn"},
		"filled, without clients": {cause: timeout, signs: []proxySigns{runs}, idle: true, want: "fails", says: "stats maxconn"},
		"filled, a client comes": {
			cause: timeout, signs: []proxySigns{runs, with(func(s *proxySigns) { s.hasClient = true }), runs}, idle: true, want: "warns",
		},
		"filled, and then hung":              {cause: timeout, signs: []proxySigns{runs, stopped}, want: "no proxy"},
		"filled, and then full":              {cause: timeout, signs: []proxySigns{runs, queued}, want: "full"},
		"filled, with no servers":            {cause: timeout, signs: []proxySigns{runs}, serversDown: true, want: "fails", says: "DOWN"},
		"hung":                               {cause: timeout, signs: []proxySigns{stopped}, want: "no proxy"},
		"spinning":                           {cause: timeout, signs: []proxySigns{queued}, want: "no proxy"},
		"replaced":                           {cause: refused, signs: []proxySigns{stopped}, want: "warns", says: "restart HAProxy"},
		"replaced, and reloaded":             {cause: refused, signs: []proxySigns{runs, gone}, want: "warns"},
		"replaced, and killed":               {cause: refused, signs: []proxySigns{runs, {}}, want: "no proxy"},
		"stopping gracefully":                {cause: refused, signs: []proxySigns{{pid: 7, ranAt: now}}, want: "no proxy"},
		"killed behind a listener":           {cause: refused, signs: []proxySigns{gone}, want: "no proxy", says: "have listeners"},
		"gone, without clients":              {cause: refused, signs: []proxySigns{runs}, idle: true, want: "warns", says: line},
		"gone before any reading":            {cause: refused, signs: []proxySigns{runs}, unread: true, want: "warns", says: line},
		"gone, and full at the start":        {cause: refused, signs: []proxySigns{queued}, unread: true, want: "full", says: line},
		"gone, with no servers":              {cause: refused, signs: []proxySigns{runs}, serversDown: true, want: "fails", says: "DOWN"},
		"gone, and killed behind a listener": {cause: refused, signs: []proxySigns{runs, {listens: true, isFindable: true}}, want: "no proxy"},
		"denied":                             {cause: denied, signs: []proxySigns{runs}, unread: true, want: "warns", says: line},
		"denied, and killed":                 {cause: denied, signs: []proxySigns{runs, {}}, want: "no proxy", says: "nothing listens"},
		"filled before any reading":          {cause: timeout, signs: []proxySigns{runs}, unread: true, want: "fails"},
		"behind another program":             {cause: refused, signs: []proxySigns{foreign, runs}, want: "no proxy"},
	} {
		t.Run(name, func(t *testing.T) {
			var view lastView
			reading := checks.Result{OK: true}
			if tt.serversDown {
				reading = checks.Result{Cause: checks.CauseAnswer, Confirmed: true, Detail: "the backend is DOWN"}
			}
			load := clientLoad{open: 1}
			if tt.idle {
				load = clientLoad{total: 1000}
			}
			if !tt.unread {
				view.regain(&reading, load, now)
			}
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

func TestOnlyARepeatedFailureOutlastsTheSocket(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	for failures, want := range []string{"warns", "warns", "fails"} {
		var view lastView
		view.regain(&checks.Result{OK: true}, clientLoad{}, now)
		for range failures {
			view.regain(&checks.Result{Cause: checks.CauseAnswer}, clientLoad{}, now)
		}
		res := view.explain(checks.Result{Cause: checks.CauseRefused, NoProxy: true}, proxySigns{pid: 7, listens: true}, now)
		if got := classifyWithoutStatistics(res); got != want {
			t.Errorf("after %d failures: got %s, want %s", failures, got, want)
		}
	}
}

func TestInspectSocket(t *testing.T) {
	dir := t.TempDir()
	stale := filepath.Join(dir, "stale")
	if err := os.WriteFile(stale, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for socket, want := range map[string]socketFault{
		stale:                              socketIsStale,
		filepath.Join(dir, "absent"):       socketIsAbsent,
		filepath.Join(dir, "gone", "sock"): directoryIsAbsent,
		filepath.Join(stale, "sock"):       directoryIsAbsent,
	} {
		if got := inspectSocket(socket, checks.CauseRefused); got != want {
			t.Errorf("%s: got %q, want %q", socket, got.describe(socket), want.describe(socket))
		}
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
