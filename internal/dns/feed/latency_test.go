package feed

import (
	"testing"
	"testing/synctest"
	"time"

	"rhid/internal/dns/latency"
)

func (r *recorder) ApplyLatency(*latency.Plan) { r.plans.Add(1) }

func (r *recorder) LatencyReport() *latency.Report {
	return &latency.Report{Counters: latency.Counters{Answered: r.latencyReports.Add(1)}}
}

func TestLatencyDataIsSentOnlyWhenNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, r := connectInMemory(t)
		expect := func(when string, plans, reports uint64, inStatus bool) {
			t.Helper()
			synctest.Wait()
			if got := p.Status().Latency; r.plans.Load() != plans || r.latencyReports.Load() != reports || (got != nil) != inStatus {
				t.Errorf("%s: %d plans, %d reports and status %v; want %d and %d", when, r.plans.Load(), r.latencyReports.Load(), got, plans, reports)
			}
		}
		<-time.After(time.Minute)
		expect("off", 0, 0, false)
		for range 3 {
			p.PublishLatency(&latency.Plan{})
			expect("equal plans", 1, 1, true)
		}
		p.PublishLatency(&latency.Plan{Settings: latency.Settings{Rounds: 3}})
		expect("a new plan", 2, 1, true)
		<-time.After(heartbeatInterval)
		expect("a heartbeat", 2, 2, true)
		p.PublishLatency(nil)
		<-time.After(time.Minute)
		expect("off again", 2, 2, false)
	})
}
