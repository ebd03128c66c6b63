package checks

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func answerWith(res Result) func(context.Context) Result {
	return func(context.Context) Result { return res }
}

// startConfirmedCheck returns a runner whose check is up, and whose results are confirmed.
func startConfirmedCheck(t *testing.T) (*Runner, *script) {
	t.Helper()
	p := newScript(answerWith(Result{OK: true, Confirmed: true}))
	r := startRunner(t, specOf("a", p))
	<-r.Events()
	return r, p
}

func TestConfirmedResultsCountAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := startConfirmedCheck(t)
		for _, res := range []Result{
			{OK: true, Confirmed: true, Degraded: true, OnBackups: true},
			{Cause: CauseAnswer, Confirmed: true},
			{OK: true, Confirmed: true},
		} {
			elapse(1100 * time.Millisecond)
			p.set(answerWith(res))
			changed := time.Now()
			event := <-r.Events()
			if took := time.Since(changed); took > ConfirmedInterval || (event.State == Up) != res.OK || event.OnBackups != res.OnBackups {
				t.Errorf("%+v: after %v the event is %+v", res, took, event)
			}
		}
	})
}

func TestExtraProbesDoNotCountTowardsFall(t *testing.T) {
	hangs := func(ctx context.Context) Result {
		<-ctx.Done()
		return Result{Cause: CauseTimeout}
	}
	for name, fault := range map[string]func(context.Context) Result{"refuses": bad, "hangs": hangs} {
		for offset := 10 * time.Millisecond; offset < time.Second; offset += ConfirmedInterval {
			synctest.Test(t, func(t *testing.T) {
				r, p := startConfirmedCheck(t)
				elapse(offset)
				p.set(fault)
				began := time.Now()
				event := <-r.Events()
				if took := time.Since(began); event.State != Down || took < 2*time.Second || took > 3800*time.Millisecond {
					t.Errorf("a proxy that %s from %v after a slot is %s after %v", name, offset, event.State, took)
				}
				p.set(answerWith(Result{OK: true, Confirmed: true}))
				began = time.Now()
				if first := <-r.Events(); first.State != Down || !first.Rising {
					t.Errorf("a proxy that %s has this event at its first success: %+v", name, first)
				}
				if <-r.Events(); time.Since(began) < time.Second {
					t.Errorf("a proxy that %s is up again after %v, without two successes", name, time.Since(began))
				}
			})
		}
	}
}

func TestExtraProbesStayOutOfTheStatistics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := startConfirmedCheck(t)
		before, _ := r.StatusOf("a")
		elapse(10 * time.Second)
		if after, _ := r.StatusOf("a"); after.Runs-before.Runs != 10 {
			t.Errorf("%d runs in 10 s, want one for each interval", after.Runs-before.Runs)
		}
	})
}

func TestFailureAfterBlindResultsBeginsWithItsOwnResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := startConfirmedCheck(t)
		p.set(answerWith(Result{Cause: CauseInternal, Blind: true}))
		<-r.Events()
		elapse(time.Hour)
		p.set(bad)
		began := time.Now()
		event := <-r.Events()
		for event.State != Down {
			event = <-r.Events()
		}
		if event.Onset.Sub(began).Abs() > time.Second {
			t.Errorf("the failure began at %v, and its onset is %v", began, event.Onset)
		}
	})
}
