package failover

import (
	"net/netip"
	"testing"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/drill"
	"rhid/internal/failover/override"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

func TestShiftIsSampledAndEndsWithItsTarget(t *testing.T) {
	r := standbyRig(t)
	source := activeIn(1)
	source.Share = 70
	shift := cluster.Intent{Kind: override.Shift, Subject: "service:atm", Arg: "self", Schedule: services.Schedule{Percent: 30}}
	r.send(r.command(shift), r.says("peer", "atm", source))
	r.wantRoute("atm", bestRoute)
	r.equal("sampling", r.sampling, map[netip.Prefix]int{atmVIP: 30})
	r.wait(time.Minute)
	r.send(ProbesChanged{{Kind: pathprobe.Sampled, VIP: atmVIP}: {Sample: pathprobe.Sample{Expected: 30, Answered: pathprobe.SampleSize}}})
	r.equal("contradicted", r.published("atm").Shift.Unshared != "", true)

	r.effects = nil
	r.send(r.checksAre("", checks.Down))
	ended := r.effects[0].EndedShifts
	if len(ended) != 1 || !override.Same(ended[0].Override, r.gossip.Intents[0]) {
		t.Errorf("ended %+v", ended)
	}
	r.send(r.checksAre("", checks.Up))
	r.wait(r.node.Config().Stop.DrainTime + margin)
	r.wantRoute("atm", noRoute)
}

func TestOnlyAStandbyOffersARamp(t *testing.T) {
	const ramp = "failback: {ramp: 90s}"
	r := standbyRig(t, ramp)
	r.equal("standby", r.published("atm").Shift, services.ShiftProgress{Percent: 10})
	r.equal("active", activeRig(t, ramp).published("atm").Shift, services.ShiftProgress{})
}

func (r *rig) startsDrill() Event {
	const data = `{"id":"1","subject":"node:self","rto":60000000000,"victims":{"self":null}}`
	return r.command(cluster.Intent{Kind: drill.Kind, Subject: "cluster", Data: data, For: time.Minute, Left: time.Minute})
}

func TestDrillFailsItsVictimAndIsReported(t *testing.T) {
	r := activeRig(t, "failback: {mode: never}", "all_down: withdraw")
	r.send(r.startsDrill())
	r.wait(time.Second)
	r.wantCode("atm", services.CodeDrill)
	r.wantRoute("atm", noRoute)
	r.send(r.says("peer", "atm", activeIn(2)))
	r.equal("running", r.RunningDrill() != nil, true)
	r.wait(time.Minute)

	r.gossip.Intents = nil
	r.send(ClusterObserved{r.gossip})
	r.wantRoute("atm", bestRoute)
	r.equal("term of the returning victim", r.published("atm").Term, uint64(1))
	r.send(r.says("peer", "atm", healthyStandby()))
	r.wait(10 * time.Second)
	r.equal("reports", len(collected(r, func(e *Effects) *drill.Record { return e.FinishedDrill })), 1)
}

func TestDrillBeginsOnlyOnceTheNodeHasSettled(t *testing.T) {
	r := activeRig(t)
	r.gossip.Certainty = cluster.Settling
	r.send(r.startsDrill())
	r.equal("running while it settles", r.RunningDrill() != nil, false)
	r.gossip.Certainty = cluster.Settled
	r.send(ClusterObserved{r.gossip})
	r.equal("running", r.RunningDrill() != nil, true)
}

func TestDrillPlannerKnowsWhatIsReachable(t *testing.T) {
	reachable := func(r *rig) bool { return r.DrillPlanner().Services["atm"].Reachable }
	r := standbyRig(t)
	r.equal("announced", reachable(r), true)
	r.send(probesLost())
	r.wait(time.Second)
	r.equal("lost", reachable(r), false)
	r.equal("not announced", reachable(coldRig(t, threeNodes(atm("self, peer")), Options{})), false)
}

func TestFailoverIsJournalledByTheNewActiveNode(t *testing.T) {
	r := standbyRig(t)
	r.send(r.says("peer", "atm", failedPeer))
	r.equal("failovers", r.failovers(), []string{"atm"})
}

func TestFailedRetryIsNoFailover(t *testing.T) {
	timedOut := activePeer
	refused := activePeer
	timedOut.Retrying = true
	timedOut.Places = 0
	refused.Refused = true
	for name, tt := range map[string]struct {
		attempt cluster.ServiceState
		want    int
	}{"after a timeout": {timedOut, 1}, "after a refusal": {refused, 1}, "a successful one": {activePeer, 2}} {
		r := standbyRig(t)
		stuck := peerState(services.Stuck, services.CodeNotExported)
		for _, state := range []cluster.ServiceState{stuck, tt.attempt, stuck} {
			r.send(r.says("peer", "atm", state))
		}
		r.equal(name, len(r.failovers()), tt.want)
	}
}

func (r *rig) failovers() []string {
	var got []string
	for _, effects := range r.effects {
		for _, entry := range effects.Journal {
			if entry.Event.Kind == control.EventFailover {
				got = append(got, entry.Event.Service)
			}
		}
	}
	return got
}

func TestDrainedSiteWithdrawsOnceDNSCoversIt(t *testing.T) {
	r := restingRig(t, threeNodes("  - {name: www, order: [self], check: web}", "  - {name: www-b, order: [far], check: web}", `
dns:
  zones:
    - zone: example
      nameservers: {ns: [192.0.2.53]}
      names: [{name: www, services: [www, www-b], answers: [{address: 192.0.2.1, site: a}, {address: 192.0.2.2, site: b}]}]
`), Options{})
	r.send(r.command(drainSelf()), r.says("far", "www-b", failedPeer))
	r.wait(time.Hour)
	r.equal("as the last site", r.Service("www").Plan.Verdict, services.Announce)
	r.send(r.says("far", "www-b", activeIn(1)))
	r.wait(time.Hour)
	r.equal("once the other serves", r.Service("www").Plan.Verdict, services.Withdraw)
}
