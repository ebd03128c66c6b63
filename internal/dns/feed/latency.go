package feed

import (
	"reflect"
	"time"

	"rhid/internal/dns/latency"
)

// latencyExchange is the latency state of one connection. Plans and measurements are
// large, so a plan is sent only when it changes, and measurements at most once a second.
type latencyExchange struct {
	sent    *latency.Plan
	report  *latency.Report
	askedAt time.Time
}

func (l *latencyExchange) prepare(u *update, plan *latency.Plan) {
	if !reflect.DeepEqual(plan, l.sent) {
		u.Latency = plan
	}
	l.sent = plan
	if plan == nil {
		l.report = nil
	} else if time.Since(l.askedAt) >= heartbeatInterval {
		u.WantLatency = true
		l.askedAt = time.Now()
	}
}

// complete gives the report the latest measurements.
func (l *latencyExchange) complete(u *update, report *Report) {
	if u.WantLatency {
		l.report = report.Latency
	}
	report.Latency = l.report
}
