package failover

import (
	"slices"
	"time"

	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
)

// brake applies max_withdrawals: a fault that all nodes share may withdraw only so many services a minute.
// Script: max-withdrawals.
type brake struct {
	withdrawals []time.Time // that count towards the limit
}

func (b *brake) record(node *view.Node) {
	expired := func(at time.Time) bool { return node.Elapsed(at, timing.WithdrawalWindow) }
	if brakeLimit(node) > 0 {
		b.withdrawals = slices.DeleteFunc(append(b.withdrawals, node.Now), expired)
	}
}

// budget returns how many more services may be withdrawn; -1 is no limit.
func (b *brake) budget(node *view.Node, clock *timing.Clock) int {
	left := brakeLimit(node)
	if left == 0 {
		return -1
	}
	for _, at := range b.withdrawals {
		if clock.Within(at, timing.WithdrawalWindow) {
			left--
		}
	}
	return max(0, left)
}

func brakeLimit(node *view.Node) int {
	if !node.Clustered() {
		return 0
	}
	return node.Config().Cluster.MaxWithdrawals
}
