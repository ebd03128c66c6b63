package failover

import (
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/failover/timing"
)

func TestBrakeLimitsWithdrawalsInAWindow(t *testing.T) {
	r := restingRig(t, withCluster("max_withdrawals: 1", threeNodes(atm("self, peer"), pos("self, peer"))), Options{})
	r.equal("budget at rest", r.Inputs().Budget, 1)
	r.send(r.checksAre("", checks.Down), r.says("peer", "atm", failedPeer), r.says("peer", "pos", failedPeer))
	r.wait(timing.WithdrawalWindow - time.Second)
	r.wantRoute("atm", noRoute)
	r.wantRoute("pos", worstRank)
	r.wait(time.Second)
	r.wantRoute("pos", noRoute)
	r.equal("budget after the second withdrawal", r.Inputs().Budget, 0)
}

func TestPlannedWithdrawalIsNotCounted(t *testing.T) {
	r := restingRig(t, withCluster("max_withdrawals: 1", threeNodes(atm("self, peer"))), Options{})
	r.send(r.command(drainSelf()), r.says("peer", "atm", activeIn(2)))
	r.wait(10 * time.Second)
	r.wantRoute("atm", noRoute)
	r.equal("budget", r.Inputs().Budget, 1)
	r.equal("budget without a limit", activeRig(t).Inputs().Budget, -1)
}
