// Package brake applies `max_withdrawals`, which limits how many services a node withdraws for a fault that all nodes share.
package brake

import (
	"slices"
	"time"

	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
)

// Capability: fitness.

// Limiter counts the services that this node has recently withdrawn for a fault that all nodes share, such as a failed database.
type Limiter struct {
	withdrawals []time.Time // the times of the withdrawals that count towards the limit
}

// Record counts one withdrawal towards the limit, and forgets those that have expired.
func (b *Limiter) Record(node *view.Node) {
	expired := func(at time.Time) bool { return node.Elapsed(at, timing.WithdrawalWindow) }
	if limit(node) > 0 {
		b.withdrawals = slices.DeleteFunc(append(b.withdrawals, node.Now), expired)
	}
}

// Budget decides how many more services this node may withdraw for a fault that all nodes share.
//
// The node withdraws at most `max_withdrawals` such services within WithdrawalWindow (1 min), and keeps the routes of the other services.
// The result is -1 if there is no limit.
//
// Without this rule, a failed dependency of the health checks would withdraw every service at once, although the
// services may still work.
//
// Script: max-withdrawals.
func (b *Limiter) Budget(node *view.Node, clock *timing.Clock) int {
	left := limit(node)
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

func limit(node *view.Node) int {
	if !node.Clustered() {
		return 0
	}
	return node.Config().Cluster.MaxWithdrawals
}
