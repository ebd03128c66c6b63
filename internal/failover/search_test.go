package failover

import (
	"maps"
	"net/netip"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/failover/override"
	"rhid/internal/failover/search"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

// missesSelf is a standby whose probes of atm are lost for good.
func missesSelf() cluster.ServiceState {
	state := healthyStandby()
	state.Paths = []cluster.Path{{VIP: atmVIP, Suspect: true, Unreachable: true}}
	return state
}

func drainSelf() cluster.Intent { return cluster.Intent{Kind: override.Drain, Subject: "node:self"} }

// handingOverRig is drained, and its probes still reach itself although its peer announces.
func handingOverRig(t *testing.T) *rig {
	t.Helper()
	r := activeRig(t)
	r.send(peerAnswers(), probesReach("self"), r.command(drainSelf()), r.says("peer", "atm", activeIn(2)))
	return r
}

// guardedRig has withdrawn to find out whether its route is needed.
func guardedRig(t *testing.T) *rig {
	t.Helper()
	r := handingOverRig(t)
	for waited := 0; r.published("atm").Handover != cluster.HandoverGuarded; waited++ {
		if r.wait(100 * time.Millisecond); waited > 600 {
			t.Fatalf("no guarded withdrawal: %+v", r.published("atm"))
		}
	}
	return r
}

func TestProbeRateFollowsTheRoutes(t *testing.T) {
	r := standbyRig(t)
	r.equal("at rest", r.rates[atmVIP], pathprobe.Steady)
	r.send(probesReach("far"), ReceivedRoutesChanged{atmVIP: nil})
	r.equal("after a route change", r.rates[atmVIP], pathprobe.Fast)
	r.wait(timing.FastProbing)
	r.equal("later", r.rates[atmVIP], pathprobe.Steady)
	r.equal("guarded", guardedRig(t).rates[atmVIP], pathprobe.Urgent)
	r.equal("without path probes", len(restingRig(t, threeNodes(atm("self, peer")), Options{}).rates), 0)
}

func TestHandoverIsPublishedUntilProbesReachTheSuccessor(t *testing.T) {
	r := handingOverRig(t)
	r.wantRoute("atm", worstRank)
	got := r.published("atm")
	r.equal("handover", []any{got.HandsOver, got.HandoverDetail}, []any{true, r.Service("atm").Plan.Reason.Evidence})
	r.send(probesReach("peer"))
	r.wait(time.Minute)
	r.wantRoute("atm", noRoute)
	got = r.published("atm")
	r.equal("afterwards", []any{got.HandsOver, got.Handover, got.HandoverDetail}, []any{false, cluster.HandoverNone, ""})
	r.equal("active", activeRig(t).published("atm").HandsOver, false)
}

func TestMoveIsUndoneUntilThisNodeFails(t *testing.T) {
	r := handingOverRig(t)
	steppedDown := activeIn(2)
	steppedDown.Fitness = services.Stuck
	steppedDown.Code = services.CodeSteppedDown
	r.send(r.says("peer", "atm", steppedDown))
	r.wantRoute("atm", bestRoute)
	r.equal("takes back", []any{r.published("atm").TakesBackFrom, r.published("atm").Term}, []any{"peer", uint64(3)})
	r.send(r.checksAre("", checks.Down))
	r.equal("after a failure", r.published("atm").TakesBackFrom, "")
}

func TestUnreachableNodeStepsDownUntilARepairOrCommand(t *testing.T) {
	command := func(i cluster.Intent) func(*rig) { return func(r *rig) { r.send(r.command(i)) } }
	for name, tt := range map[string]struct {
		then func(*rig)
		want services.Code
	}{
		"time passes":  {func(r *rig) { r.wait(time.Hour) }, services.CodeSteppedDown},
		"check passes": {func(r *rig) { r.send(r.checksAre("", checks.Up)) }, services.CodeSteppedDown},
		"fail-back":    {command(cluster.Intent{Kind: override.Failback, Subject: "cluster"}), services.CodeHealthy},
		"pin":          {command(cluster.Intent{Kind: override.Pin, Subject: "service:atm", Arg: "self"}), services.CodeHealthy},
		"check recovers": {func(r *rig) {
			r.send(r.checksAre("", checks.Down))
			r.send(r.checksAre("", checks.Up))
		}, services.CodeFailback},
		"session returns": {func(r *rig) { // the packets got to the host, so the network was not the cause
			r.send(session(false))
			r.send(session(true))
		}, services.CodeSteppedDown},
	} {
		t.Run(name, func(t *testing.T) {
			r := activeRig(t)
			r.send(probesReach("self"), r.says("peer", "atm", missesSelf()))
			r.wait(time.Second)
			r.wantCode("atm", services.CodeSteppedDown)
			r.send(r.says("peer", "atm", activeIn(2)))
			r.wait(time.Minute)
			tt.then(r)
			r.wantCode("atm", tt.want)
		})
	}
}

func TestStepDownIsStoredUntilItEnds(t *testing.T) {
	stored := func(r *rig) (last map[string]search.StepDown) {
		for i := range r.effects {
			if r.effects[i].StepDowns != nil {
				last = maps.Clone(r.effects[i].StepDowns)
			}
		}
		return last
	}
	r := activeRig(t)
	r.send(r.says("peer", "atm", missesSelf()))
	r.wait(time.Second)
	r = restingRig(t, threeNodes(atm("self, peer")), Options{PathProbes: true, StepDowns: stored(r)})
	r.wantCode("atm", services.CodeSteppedDown)
	r.equal("result", r.published("atm").LastAttempt().Result, "10.255.0.10/32 was unreachable here from peer")
	r.send(r.command(cluster.Intent{Kind: override.Failback, Subject: "cluster"}))
	if left := stored(r); left == nil || len(left) > 0 {
		t.Errorf("after a fail-back the stored step-downs are %v, want none", left)
	}
}

// seen is a report of the watcher on a service that lists no ports.
func seen(vip netip.Prefix, report clientwatch.Report, completed int) ClientsObserved {
	report.Ports = map[clientwatch.Port]clientwatch.PortReport{{}: {Completed: completed}}
	return ClientsObserved{vip: report}
}

func TestReloadEndsTheWatchOfARemovedVIP(t *testing.T) {
	r := restingRig(t, threeNodes(atm("self, peer")), Options{PathProbes: true, ClientWatch: true})
	r.equal("watched at rest", len(r.watched), 0)
	r.send(r.says("peer", "atm", missesSelf()))
	r.equal("watched", r.watched[atmVIP].Mode, clientwatch.Packets)
	r.send(r.reload(strings.Replace(threeNodes(atm("self, peer")), "10.255.0.10", "10.255.0.11", 1)))
	r.equal("watched after a change of the VIP", r.watched[atmVIP].Mode, clientwatch.Off)
}

func TestStepDownWaitsForASampleOfTheClients(t *testing.T) {
	for name, tt := range map[string]struct {
		sample Event
		wait   time.Duration
		want   services.Code
	}{
		"served":          {seen(atmVIP, clientwatch.Report{Packets: true}, 1), time.Hour, services.CodeHealthy},
		"quiet terminals": {seen(atmVIP, clientwatch.Report{Packets: true, Connections: true}, 0), time.Hour, services.CodeHealthy},
		"no clients":      {seen(atmVIP, clientwatch.Report{Packets: true}, 0), 0, services.CodeSteppedDown},
		"cut off":         {seen(atmVIP, clientwatch.Report{Connections: true}, 0), 0, services.CodeSteppedDown},
		"blind":           {seen(atmVIP, clientwatch.Report{Connections: true, Blind: "no packet socket"}, 0), 0, services.CodeSteppedDown},
		"no sample":       {ClientsObserved{}, time.Second, services.CodeSteppedDown},
	} {
		t.Run(name, func(t *testing.T) {
			r := restingRig(t, threeNodes(atm("self, peer")), Options{PathProbes: true, ClientWatch: true})
			r.send(seen(atmVIP, clientwatch.Report{Packets: true}, 1)) // of an earlier watch
			r.send(r.says("peer", "atm", missesSelf()))
			r.wait(timing.ClientSample - time.Second)
			r.wantCode("atm", services.CodeHealthy)
			r.send(tt.sample)
			r.wait(tt.wait)
			r.wantCode("atm", tt.want)
		})
	}
}

func TestBlindWatchIsReportedUntilItWorks(t *testing.T) {
	r := restingRig(t, threeNodes(atm("self, peer")), Options{PathProbes: true, ClientWatch: true})
	r.send(ClientWatchTested("no packet socket"))
	r.equal("the fault", r.Status(nil).WatchFault.Detail, "no packet socket")
	r.send(r.says("peer", "atm", missesSelf()))
	r.send(seen(atmVIP, clientwatch.Report{Packets: true}, 1))
	r.equal("the fault after a report with packets", r.Status(nil).WatchFault.Detail, "")
}

func TestTakeoverFromASilentNode(t *testing.T) {
	r := standbyRig(t)
	takeover := func() []any {
		state := r.published("atm")
		return []any{state.Tentative, state.Takeover, state.TookOverFrom}
	}
	r.send(r.becomes("peer", cluster.Dead))
	r.wantRoute("atm", worstRank)
	r.equal("while probes are answered", takeover(), []any{true, uint32(0), ""})
	r.send(probesLost())
	r.wantRoute("atm", bestRoute)
	r.equal("once they are lost", takeover(), []any{false, uint32(1), "peer"})
	r.send(r.becomes("peer", cluster.Alive))
	r.equal("while the peer contends", takeover(), []any{false, uint32(1), "peer"})
	demoted := activeIn(3)
	demoted.Fitness = services.Trial
	demoted.Rank = 2
	r.send(r.says("peer", "atm", demoted))
	r.equal("once it yields", takeover(), []any{false, uint32(0), "peer"})
}

func TestTakeoverAttributesEndWithTheStaleRoute(t *testing.T) {
	r := standbyRig(t)
	r.send(r.becomes("peer", cluster.Dead), probesLost())
	r.send(probesReach("self"))
	r.wait(r.node.Config().StaleRouteTime("peer") + timing.StaleRouteMargin)
	r.equal("level", r.published("atm").Takeover, uint32(0))
}

func TestNoTakeoverAttributesWithoutBGP(t *testing.T) {
	r := standbyRig(t, "via: [kernel]")
	r.send(r.becomes("peer", cluster.Dead), probesLost())
	r.wantRoute("atm", bestRoute)
	r.equal("level", r.published("atm").Takeover, uint32(0))
}

func TestBackupRouteForALostVIP(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(*rig)
		want   string
	}{
		"healthy":         {func(*rig) {}, worstRank},
		"without session": {func(r *rig) { r.send(session(false)) }, noRoute},
		"not settled":     {func(r *rig) { r.gossip.Certainty = cluster.Settling; r.send(ClusterObserved{r.gossip}) }, noRoute},
	} {
		t.Run(name, func(t *testing.T) {
			r := standbyRig(t)
			tt.before(r)
			r.send(probesLost())
			r.wait(2 * time.Second)
			r.wantRoute("atm", tt.want)
			r.equal("hands over", r.published("atm").HandsOver, false)
			r.wait(2 * time.Second)
			r.wantRoute("atm", noRoute) // it has served nobody
		})
	}
}
