package failover

import (
	"strings"
	"testing"
	"time"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

func colocated(order string) string {
	return threeNodes(atm(order), pos(order), "groups: [{name: payments, services: [atm, pos], colocate: site}]")
}

func (r *rig) farTakesTheGroup() {
	r.send(r.says("far", "atm", activeIn(2)), r.says("far", "pos", activeIn(2)))
	r.wait(10 * time.Second)
}

func TestGroupLeavesWithAFailedMemberAndReturnsAfterAHoldDown(t *testing.T) {
	r := restingRig(t, colocated("self, far"), Options{})
	r.wantCode("pos", services.CodeHealthy)
	r.send(r.checksAre("web", checks.Down))
	r.wantRoute("pos", bestRoute)
	r.wait(timing.FaultSpread)
	r.equal("handover", r.published("pos").Handover, cluster.HandoverAwaitingSuccessor)
	r.farTakesTheGroup()
	r.wantRoute("pos", noRoute)
	r.wantCode("pos", services.CodeColocated)
	r.send(r.checksAre("web", checks.Up))
	r.wantCode("pos", services.CodeFailback)
	r.equal("unproven", r.published("atm").Unproven, false)
	r.wait(time.Minute)
	r.wantRoute("atm", bestRoute)
	r.wantRoute("pos", bestRoute)
}

func TestFailbackCommandEndsTheWaitForARecoveredMember(t *testing.T) {
	r := restingRig(t, colocated("self, far"), Options{})
	r.send(r.checksAre("web", checks.Down))
	r.farTakesTheGroup()
	r.send(r.checksAre("web", checks.Up))
	r.equal("recovering", r.published("atm").Recovering, true)
	r.send(r.command(cluster.Intent{Kind: "failback", Subject: "cluster"}))
	r.wantRoute("atm", bestRoute)
	r.wantRoute("pos", bestRoute)
}

func TestFailedMemberDemotesItsGroupOnlyIfTheWholeSiteLacksIt(t *testing.T) {
	r := restingRig(t, colocated("far, self, peer"), Options{})
	r.farTakesTheGroup()
	r.send(r.checksAre("web", checks.Down))
	r.wantCode("pos", services.CodeHealthy)
	r.send(r.says("peer", "atm", failedPeer))
	r.wantCode("pos", services.CodeColocated)
}

// Each site loses another member at once, and the nodes of this site hear of that in a different order.
func TestGroupDemotionKeepsTheOrderWithinASite(t *testing.T) {
	r := coldRig(t, colocated("far, peer, self"), Options{})
	r.farTakesTheGroup()
	r.send(r.checksAre("", checks.Up), session(true))
	r.wait(time.Hour)
	r.send(r.checksAre("web", checks.Down))
	r.send(r.says("far", "pos", failedPeer))
	r.wantRoute("pos", noRoute)
	r.send(r.says("peer", "atm", failedPeer), r.says("peer", "pos", peerState(services.Trial, services.CodeColocated)))
	r.wantRoute("pos", noRoute)
}

func TestMemberThatWasDownEverywhereDoesNotAttractItsGroup(t *testing.T) {
	for order, want := range map[string]bool{"far, self": true, "self, far": false} {
		r := restingRig(t, colocated(order), Options{})
		if want {
			r.farTakesTheGroup()
		}
		r.send(r.checksAre("web", checks.Down), r.says("far", "atm", failedPeer))
		r.wait(time.Hour)
		r.send(r.checksAre("web", checks.Up))
		r.wantRoute("atm", bestRoute)
		r.equal("unproven with the order "+order, r.published("atm").Unproven, want)
		r.wait(time.Minute)
		r.equal("unproven after the delay", r.published("atm").Unproven, false)
	}
}

func TestMemberIsUnprovenUntilItsRouteIsAccepted(t *testing.T) {
	r := coldRig(t, colocated("self, far"), Options{})
	r.routers = announce.Refused
	r.send(r.checksAre("", checks.Up), session(true))
	r.farTakesTheGroup()
	r.equal("unproven after a refusal", r.published("atm").Unproven, true)
	r.routers = announce.Pending
	r.wait(15 * time.Second)
	r.equal("and in the next attempt", r.published("atm").Unproven, true)
	r.routers = announce.Present
	r.wait(time.Hour)
	r.wantRoute("atm", bestRoute)
	r.equal("once it is accepted", r.published("atm").Unproven, false)
}

func TestCapacityCountsServicesThatHaveNotChanged(t *testing.T) {
	text := strings.Replace(threeNodes(atm("peer, self, far"), pos("peer, self, far")), "10.1.0.1}", "10.1.0.1, capacity: 1}", 1)
	r := coldRig(t, text, Options{})
	r.send(r.checksAre("", checks.Up), session(true), r.says("peer", "atm", failedPeer), r.says("peer", "pos", activeIn(1)))
	r.wait(time.Hour)
	r.send(r.says("peer", "pos", failedPeer))
	r.wantRoute("atm", bestRoute)
	r.wantRoute("pos", noRoute)
}
