package failover

import (
	"rhid/cluster"
	"rhid/internal/failover/drill"
)

// Overrides returns the operator overrides that the elections go by.
func (e *Engine) Overrides() []cluster.Intent { return drill.Present(e.overrides.InForce(&e.node)) }

func (e *Engine) refreshOverrides() {
	e.node.Overrides = e.overrides.Refresh(&e.node)
	e.node.Recheck()
}

func (e *Engine) applyOverrides(s *service) {
	asked := s.applied.Take(&s.view)
	if h := &s.handover; asked.Move {
		h.retryRequested = h.state == cluster.HandoverBlocked || h.state == cluster.HandoverBackup && asked.Withdrawal
	}
	if asked.Failback && s.tracker.Trust() {
		s.applied.FailbackDone(asked)
		asked.RetryNodes = append(asked.RetryNodes, e.node.Self())
	}
	for _, node := range asked.RetryNodes {
		if s.resetExportTimer(node); node == e.node.Self() {
			s.Refusal.Reason = ""
		}
	}
}
