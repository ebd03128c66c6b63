package haproxy

import (
	"testing"
	"time"
)

// proxyPhase is a time in which a proxy runs, or does not.
type proxyPhase struct {
	length time.Duration
	runs   bool
}

func stalls(count int, stopped, running time.Duration) (phases []proxyPhase) {
	for range count {
		phases = append(phases, proxyPhase{length: stopped}, proxyPhase{length: running, runs: true})
	}
	return phases
}

// stallScene has a client for each sample, until the proxy gives way.
type stallScene struct {
	phases                                    []proxyPhase
	moveIsFree, noClients, isFull, unreadable bool
}

// play returns when the proxy has begun to give way, each time, and whether it still does at the end.
func (s stallScene) play() (verdicts []time.Duration, givesWay bool) {
	rule := stallRule{singleStallCounts: s.moveIsFree}
	start := time.Unix(1_000_000, 0)
	now := start
	waiting := 0
	for _, phase := range s.phases {
		for end := now.Add(phase.length); now.Before(end); now = now.Add(sampleInterval) {
			if !s.noClients && len(verdicts) == 0 {
				waiting++
			}
			if phase.runs && !s.isFull {
				waiting = 0
			}
			gaveWay := rule.givesWay(now)
			if phase.runs && !s.unreadable {
				rule.endStall()
			} else {
				rule.observe(proxySample{at: now, waiting: waiting, hasRun: phase.runs, isAsked: true, isUnreadable: s.unreadable})
			}
			if rule.givesWay(now) && !gaveWay {
				verdicts = append(verdicts, now.Sub(start))
			}
		}
	}
	return verdicts, rule.givesWay(now)
}

func TestStallRule(t *testing.T) {
	const ms = time.Millisecond
	starved := stalls(30, 2*time.Second, 200*ms)
	for name, tt := range map[string]struct {
		stallScene
		first      time.Duration // 0 for never
		stillFails bool
	}{
		"hung, and a move is free":  {stallScene{phases: stalls(1, 9*time.Second, 0), moveIsFree: true}, StallTime, true},
		"hung, and a move resets":   {stallScene{phases: stalls(1, 9*time.Second, 0)}, stallBudget, true},
		"hung without clients":      {stallScene{phases: stalls(1, 9*time.Second, 0), moveIsFree: true, noClients: true}, 0, false},
		"hung without statistics":   {stallScene{phases: stalls(1, 9*time.Second, 0), moveIsFree: true, unreadable: true}, StallTime, true},
		"a hang that ends":          {stallScene{phases: stalls(1, 2*time.Second, time.Second), moveIsFree: true}, StallTime, false},
		"stalls a minute apart":     {stallScene{phases: stalls(20, time.Second, time.Minute), moveIsFree: true}, 0, false},
		"two seconds a minute":      {stallScene{phases: stalls(20, 2*time.Second, time.Minute)}, 0, false},
		"a busy scheduler":          {stallScene{phases: stalls(500, 200*ms, 50*ms), moveIsFree: true}, 0, false},
		"starved":                   {stallScene{phases: starved}, 3250 * ms, true},
		"starved, a move is free":   {stallScene{phases: starved, moveIsFree: true}, StallTime, true},
		"starved by short stalls":   {stallScene{phases: stalls(30, 900*ms, 100*ms), moveIsFree: true}, 3450 * ms, true},
		"starved with long pauses":  {stallScene{phases: stalls(30, 2*time.Second, 3*time.Second)}, 6050 * ms, true},
		"starved, and then healthy": {stallScene{phases: append(starved, proxyPhase{calmAfterSeries, true})}, 3250 * ms, false},
		"full without statistics":   {stallScene{phases: stalls(60, 900*ms, 50*ms), moveIsFree: true, isFull: true, unreadable: true}, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			verdicts, givesWay := tt.play()
			if tt.first == 0 && len(verdicts) > 0 {
				t.Errorf("the proxy gives way at %v", verdicts)
			}
			if tt.first != 0 && (len(verdicts) != 1 || verdicts[0] != tt.first) {
				t.Errorf("the proxy gives way at %v, want once at %v", verdicts, tt.first)
			}
			if givesWay != tt.stillFails {
				t.Errorf("at the end, givesWay is %t", givesWay)
			}
		})
	}
}

func TestPauseOfTheHostIsNoStall(t *testing.T) {
	rule := stallRule{singleStallCounts: true}
	now := time.Unix(1_000_000, 0)
	for _, gap := range []time.Duration{0, sampleInterval, 5 * time.Second, sampleInterval} {
		now = now.Add(gap)
		rule.observe(proxySample{at: now, waiting: 3})
	}
	if rule.givesWay(now) {
		t.Error(rule.why)
	}
}
