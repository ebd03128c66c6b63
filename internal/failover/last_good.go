package failover

import (
	"log/slog"

	"rhid/internal/failover/status"
)

// recordVerdict journals the plan of a service. For a failed one it adds the last good probe,
// from which the audit measures the outage.
func (e *Engine) recordVerdict(s *service) {
	event := status.Decided(s.Plan, e.node.Now)
	if s.isLocal() {
		event.LastGood = s.health.LastGood()
	}
	e.node.Record(slog.LevelInfo, event)
}
