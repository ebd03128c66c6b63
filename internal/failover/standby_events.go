package failover

import (
	"log/slog"

	"rhid/internal/api/control"
	"rhid/internal/failover/status"
	"rhid/services"
)

// recordStandbyHealth journals that a standby failed or recovered, which does not change its verdict.
func (e *Engine) recordStandbyHealth(s *service, previous services.Code) {
	failed := control.IsFault(s.Plan.Reason.Code)
	if s.Plan.Verdict != services.Withdraw || failed == control.IsFault(previous) {
		return
	}
	if !failed && s.Plan.Reason.Code == services.CodeStopping {
		return
	}
	event := status.Decided(s.Plan, e.node.Now)
	event.What = control.StandbyRecovered
	if failed {
		event.What = control.StandbyFailed
	}
	e.node.Record(slog.LevelInfo, event)
}
