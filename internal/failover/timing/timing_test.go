package timing

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestInequalities(t *testing.T) {
	for _, tt := range []struct {
		shorter, longer time.Duration
		otherwise       string
	}{
		{FollowUp, SPFSettle, "the node would lag behind its own shortest rule"},
		{SPFSettle, LossConfirm, "a kernel hint would be slower than the probes that it is ahead of"},
		{LossConfirm, Turn, "a later standby would step in while an earlier one confirms the loss"},
		{LossConfirm, GuardGrace, "a guarded withdrawal would be undone on an unconfirmed loss"},
		{GuardGrace, BGPPropagation, "standbys would step in before a failed guarded withdrawal is undone"},
		{GuardQueueRetry, GuardGrace, "a free place for a guarded withdrawal would stay unused for a whole one"},
		{BGPPropagation, IGPPropagation, "a service on both backends would get too little time"},
		{IGPPropagation, LSAInterval, "a delayed LSA would get less time than a prompt one"},
		{IGPPropagation, FastProbing, "probing would slow down before a new route carries traffic"},
		{LSAInterval, GuardTimeout, "the watch would end before a delayed LSA shows the outcome"},
		{HintRefute, HintLifetime, "a hint would expire before a probe can refute it"},
		{HintRefute, FastProbing, "the refuting probe would be sent at the slow rate"},
		{LSAInterval + 2*IGPPropagation, ColdStartWindow, "a cold-start backup could not conclude in time"},
		{GuardTimeout, SlowestDetection, "a silent successor would be trusted sooner than an answering one"},
		{LossConfirm, ClientSample, "a missing sample would count for more than one without progress"},
		{ClientFailure, ClientRetry, "no run of failures would last long enough to count"},
		{SilentServerSpread, OnBackups, "a standby would yield before the active node has seen the same servers fail"},
		{OnBackups + SilentServerSpread, SlowProxy, "a site peer that is slow to notice would shorten the active node's wait"},
		{FollowUp, HoldDownStagger, "two nodes would end their hold-downs without having seen each other's"},
		{Rejoin, RoundBackoff, "the next round would begin before the nodes agree on the last"},
		{RoundBackoff, MaxRoundBackoff, "the back-off would not grow"},
		{SessionSetup, Ready, "a starting node would have no time for a second session"},
		{OutageAfter, AlarmAfter, "an outage would be reported later than a shortage"},
		{UpdateGrace, AlarmAfter, "a rank change would raise an alarm"},
		{ChainJoin, AlarmAfter, "waiting for the chain would raise an alarm"},
		{MinRetention, CountInterval, "the first count of a retaining node would be rate-limited away"},
		{DrillLead, MinDrill, "a drill would end before it has begun"},
		{DrillLead, DrillClockTolerance, "a node that learns of a drill in time would count as late"},
		{DrillReturn, DrillEndTTL, "the cause of an abort would expire before the report is written"},
	} {
		if tt.shorter >= tt.longer {
			t.Errorf("%v must be less than %v, or %s", tt.shorter, tt.longer, tt.otherwise)
		}
	}
}

func TestClockKeepsTheEarliestFutureDeadline(t *testing.T) {
	now := time.Unix(1e9, 0)
	c := At(now)
	if c.Elapsed(time.Time{}, 0) || c.Within(time.Time{}, time.Hour) || !c.Elapsed(now, 0) || !c.Deadline().IsZero() {
		t.Errorf("a zero start or a past deadline has set %v", c.Deadline())
	}
	if !c.Within(now, time.Minute) || c.Elapsed(now, time.Second) || c.Elapsed(now, time.Hour) || !c.Deadline().Equal(now.Add(time.Second)) {
		t.Errorf("the deadline is %v, want a second from now", c.Deadline())
	}
	if c.Recheck(); !c.Deadline().Equal(now.Add(FollowUp)) || !c.TakeRecheck() || c.TakeRecheck() {
		t.Errorf("a recheck must be due at the follow-up time, and be taken once")
	}
}

func TestQueueFiresInOrder(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	start := time.Unix(1e9, 0)
	var q Queue
	var fired []time.Time
	timers := make([]Timer, 50)
	due := make([]time.Time, 50)
	for range 500 {
		i := r.IntN(len(timers))
		if due[i] = start.Add(time.Duration(r.IntN(1000))); r.IntN(4) == 0 {
			due[i] = time.Time{}
		}
		timers[i].Fire = func() { fired = append(fired, due[i]) }
		q.Set(&timers[i], due[i])
	}
	want := slices.SortedFunc(slices.Values(due), time.Time.Compare)
	want = slices.DeleteFunc(want, time.Time.IsZero)
	middle := want[len(want)/2]
	if q.FireDue(middle); !q.Next().After(middle) {
		t.Errorf("after firing at %v the next timer is due at %v", middle, q.Next())
	}
	if q.FireDue(start.Add(time.Hour)); !slices.Equal(fired, want) || !q.Next().IsZero() {
		t.Errorf("fired %v, want %v", fired, want)
	}
}
