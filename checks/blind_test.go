package checks

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// blindProbe is a probe on a host that is out of resources.
func blindProbe(context.Context) Result { return Blindf("no file descriptor left").Result("") }

// A host that runs out of descriptors withdraws nothing: under every rule its checks keep their states,
// report that they are blind, and resume once they can probe again.
func TestBlindCheckKeepsItsState(t *testing.T) {
	for name, rules := range map[string]Rules{
		"rise and fall": {}, "window": {Window: Window{Size: 4, Fail: 2}}, "link": {Link: Link{Size: 10, MaxLoss: 20}},
		"rate": {Rate: Rate{Over: time.Minute, Min: 90, MinSamples: 2}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newScript(good)
				s := specOf("a", p)
				s.Rules = rules
				r := startRunner(t, s)
				if ev := <-r.Events(); ev.State != Up || ev.Blind {
					t.Fatalf("%+v", ev)
				}
				elapse(20 * time.Second)
				p.set(blindProbe)
				ev := <-r.Events()
				if ev.State != Up || !ev.Blind || ev.Result.Cause != CauseInternal || !strings.Contains(ev.Why, "no file descriptor left") {
					t.Errorf("blind: %+v", ev)
				}
				elapse(time.Hour)
				st, _ := r.StatusOf("a")
				if st.State != Up || !st.Blind || st.Streak != 0 {
					t.Errorf("after an hour: %+v", st)
				}
				p.set(good)
				if ev := <-r.Events(); ev.State != Up || ev.Blind {
					t.Errorf("it sees again: %+v", ev)
				}
				p.set(bad)
				if ev := <-r.Events(); ev.State != Down || ev.Blind {
					t.Errorf("the target is down: %+v", ev)
				}
			})
		})
	}
}

// A check that is blind from the start stays unknown.
func TestCheckBlindFromStartStaysUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newScript(blindProbe)
		r := startRunner(t, specOf("a", p))
		if ev := <-r.Events(); ev.State != Unknown || !ev.Blind {
			t.Errorf("%+v", ev)
		}
		elapse(time.Minute)
		if st, _ := r.StatusOf("a"); st.State != Unknown {
			t.Errorf("%+v", st)
		}
	})
}
