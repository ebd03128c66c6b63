package announce

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// When a target defers a change, the reconciler retries at the given time, applies the latest desired state, and
// counts no failure.
func TestDeferredChangeIsRetriedOnTime(t *testing.T) {
	withRig(t, func(r *rig) {
		r.set(Announce, 100, time.Second)
		r.resetTrace()
		r.bgp.set("put", &Later{At: time.Now().Add(2 * time.Second)})
		r.set(Announce, 200, time.Second)
		if st := r.status(); st.Attempts != 0 || st.Err == "" || st.Differs.IsZero() {
			t.Errorf("put off: %+v", st)
		}
		r.wantTrace("put off", "0s bgp put 10.255.0.10/32 failed")
		r.bgp.set("put", nil)
		synctest.Sleep(1500 * time.Millisecond)
		r.wantTrace("when it may", "1s bgp put 10.255.0.10/32 metric 200")
		if st := r.status(); st.Err != "" || !st.Settled() {
			t.Errorf("in the end: %+v", st)
		}
		r.bgp.set("remove", &Later{At: time.Now().Add(time.Minute)})
		r.set(Withdraw, 200, time.Second)
		r.resetTrace()
		r.set(Announce, 200, 2*time.Minute)
		r.wantTrace("a withdraw that is no longer wanted")
	})
}

// The status reports each repair of an external removal: what was lost, for how long, and how often.
func TestRepairsAreReported(t *testing.T) {
	withRig(t, func(r *rig) {
		r.set(Announce, 100, 5*time.Second)
		r.set(Announce, 200, 5*time.Second) // rhid's own change is no repair
		if st := r.Status()[0]; st.Local.Repairs != nil || st.Routes["bgp"].Repairs != nil {
			t.Errorf("repairs before anything was taken away: %+v", st)
		}
		changed := func(place Place) func() {
			return func() {
				r.bgp.changeExternally(func() {
					r.bgp.have[pfx(vip1)] = Route{}
					r.bgp.place[pfx(vip1)] = place
				})
			}
		}
		for i, tt := range []struct {
			what string
			do   func()
		}{
			{"gone", r.bgp.removeExternally},
			{"gone", r.bgp.removeExternally},
			{"changed", changed(Place{Name: "here", State: Present})},
			{"here: is another", changed(Place{Name: "here", State: Present, Why: "is another"})},
			{"frr: has lost it", func() { r.bgp.overridePlace(Place{Name: "frr", State: Pending, Why: "has lost it", Lost: true}) }},
		} {
			tt.do()
			synctest.Sleep(200 * time.Millisecond)
			r.bgp.overridePlace()
			synctest.Sleep(5 * time.Second)
			got := r.status().Repairs
			if got == nil || got.Count != i+1 || got.What != tt.what || got.Back.Before(got.Lost) ||
				got.Back.Sub(got.Lost) > 3*DefaultPace().ReadGap {
				t.Errorf("repair %d: %+v, want %s", i+1, got, tt.what)
			}
		}
		r.bgp.overridePlace(Place{Name: "here", State: Present, Why: "sent, not confirmed"})
		synctest.Sleep(time.Second)
		if got := r.status().Repairs; got.Count != 5 {
			t.Errorf("a new sentence passes for a repair: %+v", got)
		}
		r.set(Withdraw, 200, 5*time.Second)
		r.set(Announce, 200, 5*time.Second)
		if got := r.status().Repairs; got != nil {
			t.Errorf("announced anew: %+v", got)
		}
	})
}

// Target.Same may depend on more than Seen, such as new settings. Such a difference is corrected within a second,
// or immediately if the target sets Seen.Anew, as for a route that the local routing daemon has lost.
func TestHiddenDifference(t *testing.T) {
	for said, within := range map[bool]time.Duration{false: 1100 * time.Millisecond, true: 150 * time.Millisecond} {
		withRig(t, func(r *rig) {
			r.set(Announce, 100, 5*time.Second)
			r.resetTrace()
			r.bgp.changeExternally(func() {
				r.bgp.other = true
				r.bgp.anew = said
			})
			synctest.Sleep(within)
			if len(r.trace) != 1 || !strings.HasSuffix(r.trace[0], "bgp put 10.255.0.10/32 metric 100") {
				t.Errorf("said: %v: what follows is %q, want one put", said, r.trace)
			}
		})
	}
}

func TestPeriodicReadsFallOnThePhase(t *testing.T) {
	const phase = 370 * time.Millisecond
	withRigAt(t, phase, func(r *rig) {
		r.set(Announce, 100, 5*time.Second)
		if got := time.Duration(r.bgp.read.Nanosecond()); got != phase {
			r.t.Errorf("the last read was %v into its second, want %v", got, phase)
		}
	})
}

// Two periodic reads end less than a period apart if the second is quicker.
func TestEveryPeriodicReadIsCompared(t *testing.T) {
	for _, rest := range []time.Duration{5 * time.Second, 6 * time.Second} {
		withRig(t, func(r *rig) {
			r.bgp.readDelay.Store(int64(time.Millisecond))
			r.set(Announce, 100, rest)
			r.resetTrace()
			r.bgp.mu.Lock()
			r.bgp.other = true
			r.bgp.mu.Unlock()
			if synctest.Sleep(1010 * time.Millisecond); len(r.trace) == 0 {
				t.Errorf("after %s at rest, a difference was not corrected within a period", rest)
			}
		})
	}
}

// A failing read does not delay a withdrawal.
func TestWithdrawWithoutReading(t *testing.T) {
	withRig(t, func(r *rig) {
		r.set(Announce, 100, 5*time.Second)
		r.bgp.set("read", errTest)
		synctest.Sleep(5 * time.Second)
		r.resetTrace()
		r.set(Withdraw, 100, time.Second)
		r.wantTrace("withdraw", "0s bgp remove 10.255.0.10/32")
		r.bgp.set("read", nil)
		synctest.Sleep(2 * time.Second)
		wantLog(r, `level=ERROR msg="reading back failed" target=bgp error="made to fail"`,
			`level=INFO msg="reading back works again" target=bgp`)
	})
}

// wantLog compares the whole log.
func wantLog(r *rig, lines ...string) {
	r.t.Helper()
	if want, got := strings.Join(lines, "\n")+"\n", r.log.String(); got != want {
		r.t.Errorf("the log says\n%swant\n%s", got, want)
	}
}

// A failing withdrawal is retried with backoff, at least once a second, until it succeeds. It is logged only twice.
func TestWithdrawIsRetried(t *testing.T) {
	withRig(t, func(r *rig) {
		r.set(Announce, 100, 5*time.Second)
		r.bgp.set("remove", errTest)
		r.Set(one(Withdraw, 100), true)
		if n := r.bgp.countReads(60 * time.Second); n > 130 {
			t.Errorf("%d reads in a minute of failures", n)
		}
		if st := r.status(); st.Err == "" || st.Attempts < 60 || time.Since(st.Differs) < 59*time.Second {
			t.Errorf("status does not tell of the failing withdraw: %+v", st)
		}
		r.bgp.set("remove", nil)
		synctest.Sleep(1050 * time.Millisecond)
		r.bgp.wantRoutes("in the end")
		wantLog(r,
			`level=ERROR msg="operation failed; retrying" target=bgp operation=withdraw prefix=10.255.0.10/32 error="made to fail" failures=1`,
			`level=INFO msg="succeeded after failures" target=bgp operation=withdraw prefix=10.255.0.10/32 failures=64`)
	})
}

// A failing withdrawal is complete once another program removes the route.
func TestExternalRemovalCompletesWithdrawal(t *testing.T) {
	withRig(t, func(r *rig) {
		r.set(Announce, 100, 5*time.Second)
		r.bgp.set("remove", errTest)
		r.set(Withdraw, 100, 5*time.Second)
		r.bgp.removeExternally()
		synctest.Sleep(5 * time.Second)
		if st := r.status(); st.Err != "" || !st.Settled() {
			t.Errorf("nothing is left to do: %+v", st)
		}
		if n := r.bgp.countReads(10 * time.Second); n > 10 {
			t.Errorf("%d reads in 10 s of rest", n)
		}
	})
}

// A place's Since changes with its state or name, but not with its reason.
func TestSinceSurvivesChangeOfReason(t *testing.T) {
	withRig(t, func(r *rig) {
		r.set(Announce, 100, 5*time.Second)
		for _, tt := range []struct {
			place Place
			since time.Duration
		}{
			{Place{Name: "here", State: Pending}, 5 * time.Second},
			{Place{Name: "here", State: Pending, Why: "no session"}, 10 * time.Second},
			{Place{Name: "here", State: Present}, 5 * time.Second},
			{Place{Name: "there", State: Present}, 5 * time.Second},
		} {
			r.bgp.overridePlace(tt.place)
			synctest.Sleep(5 * time.Second)
			if got := r.status().Places[0]; time.Since(got.Since).Round(time.Second) != tt.since || got.Why != tt.place.Why {
				t.Errorf("%+v, want it so for %v", got, tt.since)
			}
		}
	})
}
