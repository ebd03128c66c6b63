package failover

import (
	"log/slog"
	"time"

	"rhid/checks"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
)

// recordVerdict journals the plan of a service. For a failed one it adds the last good probe,
// from which the audit measures the outage.
func (e *Engine) recordVerdict(s *service) {
	event := status.Decided(s.Plan, e.node.Now)
	if s.isLocal() {
		event.LastGood = e.lastGoodProbe(s)
	}
	e.node.Record(slog.LevelInfo, event)
}

// lastGoodProbe is zero unless s is down. It goes by the check that failed last: a pool may
// have served for days without the servers that failed earlier.
func (e *Engine) lastGoodProbe(s *service) time.Time {
	latest := &check{}
	consider := func(id string) checks.Member {
		if c := e.checks[id]; c.State == checks.Down && c.changed.After(latest.changed) {
			latest = c
		}
		return e.checkState(id)
	}
	if s.Outcome.State == checks.Down && !s.Outcome.Maintenance {
		for _, id := range s.Model.Members {
			consider(id)
		}
	} else if link := e.failedLink(s, model.EffectDown); link != nil {
		link.Judge(consider)
	}
	return latest.lastGood
}
