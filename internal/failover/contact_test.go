package failover

import (
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

// margin exceeds the time that rig.send lets pass.
const margin = 50 * time.Millisecond

func someHostAnswers() Event {
	return ProbesChanged{{VIP: atmVIP}: {Lost: true, Service: pathprobe.ServiceResult{Answered: pathprobe.Echo()}}}
}

// cutOffRig was active, and has lost its peer, its session and its route.
func cutOffRig(t *testing.T) *rig {
	t.Helper()
	r := activeRig(t)
	r.send(probesReach("self"))
	r.send(r.becomes("peer", cluster.Dead), session(false), probesLost())
	return r
}

func TestRouteThatMayStillServeIsKept(t *testing.T) {
	for name, probes := range map[string]Event{"without probes": peerAnswers(), "while they return": probesReach("self")} {
		t.Run(name, func(t *testing.T) {
			r := activeRig(t)
			r.send(probes, r.becomes("peer", cluster.Dead), session(false))
			r.wantRoute("atm", bestRoute)
			r.equal("term at the loss", r.published("atm").PausedInTerm, uint64(1))
		})
	}
}

func TestNodeListensAfterItsSessionReturns(t *testing.T) {
	r := cutOffRig(t)
	r.wait(time.Minute)
	r.send(session(true))
	r.wait(timing.Listen/2 - margin)
	r.wantCode("atm", services.CodeSettling)
	r.equal("announcing", r.published("atm").Announcing, false)
	r.wait(margin)
	r.wantRoute("atm", bestRoute)
}

func TestNodeListensLongerWhileAnotherHostAnswers(t *testing.T) {
	r := cutOffRig(t)
	r.send(session(true), someHostAnswers())
	r.wait(r.node.Config().Cluster.WitnessHold - margin)
	r.equal("announcing", r.published("atm").Announcing, false)
	r.wait(margin)
	r.equal("announcing after witness_hold", r.published("atm").Announcing, true)
}

func TestReturningNodeIsAStandbyInHoldDown(t *testing.T) {
	r := cutOffRig(t)
	r.send(session(true))
	r.send(r.becomes("peer", cluster.Alive), r.says("peer", "atm", activeIn(2)))
	r.wait(timing.Listen)
	r.wantCode("atm", services.CodeFailback)
	r.equal("announcing", r.published("atm").Announcing, false)
}

func TestBootListensOnlyForAnUnheardPeer(t *testing.T) {
	for liveness, want := range map[cluster.Liveness]bool{cluster.Alive: true, cluster.Left: true, cluster.Unknown: false} {
		r := coldRig(t, threeNodes(atm("self, peer")), Options{})
		r.send(r.says("peer", "atm", healthyStandby()), r.becomes("peer", liveness), r.checksAre("", checks.Up), session(true))
		r.equal("announcing at once", r.published("atm").Announcing, want)
		r.wait(2 * time.Second)
		r.wantRoute("atm", bestRoute)
	}
}

func TestBootWaitsOnlyForAnEarlierNodeThatHasJustStarted(t *testing.T) {
	for age, want := range map[time.Duration]string{0: noRoute, time.Hour: bestRoute} {
		r := coldRig(t, threeNodes(atm("peer, self")), Options{})
		unchecked := r.changes("peer", func(n *cluster.NodeView) {
			n.Since = r.node.Now.Add(-age)
			n.State.Services["atm"] = peerState(services.Unknown, services.CodeNotChecked)
		})
		r.send(unchecked, r.checksAre("", checks.Up), session(true))
		r.wait(time.Second)
		r.wantRoute("atm", want)
	}
}

// The audit measures outages by these events, so the return from an absence may hide a loss only for a short time.
func TestLossThatOutlastsAReturnIsJournaled(t *testing.T) {
	r := restingRig(t, threeNodes(atm("self, far")), Options{PathProbes: true})
	r.send(peerAnswers(), probesReach("self"), r.becomes("far", cluster.Dead), session(false))
	r.send(session(true))
	r.send(probesLost())
	isJournaled := func() bool {
		return slices.ContainsFunc(r.journal, func(line string) bool { return strings.Contains(line, control.ProbesLost) })
	}
	r.wait(timing.Rejoin)
	r.equal("journaled during the return", isJournaled(), false)
	r.wait(r.node.Config().Cluster.LossTime + margin)
	r.equal("journaled afterwards", isJournaled(), true)
}

// Another site may serve the clients until the routers use the routes of a new OSPF adjacency, so that time is no outage.
func TestLossIsNotJournaledWhileAnAdjacencyIsNew(t *testing.T) {
	r := restingRig(t, threeNodes(atm("self, far", "via: [kernel]", "scope: site")), Options{PathProbes: true})
	r.send(peerAnswers(), probesReach("self"), r.becomes("far", cluster.Dead), RoutingDaemonsObserved{{IPv4: true, Reason: "no neighbour"}})
	r.send(RoutingDaemonsObserved{})
	r.send(probesLost())
	isJournaled := func() bool {
		return slices.ContainsFunc(r.journal, func(line string) bool { return strings.Contains(line, control.ProbesLost) })
	}
	r.wait(timing.DroppedLSA - margin)
	r.equal("journaled during the return", isJournaled(), false)
	r.wait(margin)
	r.equal("journaled afterwards", isJournaled(), true)
}

func TestFaultOfTheOwnLinkIsNoGapOfTheLine(t *testing.T) {
	uplink := func(node string, passes bool) Event {
		result := pathprobe.Result{Lost: true}
		if passes {
			result = pathprobe.Result{Nodes: []string{node}}
		}
		return ProbesChanged{{Kind: pathprobe.ToUplink, Node: node}: result}
	}
	tests := map[string]struct {
		events []Event
		gaps   int
	}{
		"the line":                   {[]Event{uplink("far", false), uplink("far", true)}, 1},
		"the own link, noticed last": {[]Event{uplink("far", false), uplink("self", false), uplink("far", true), uplink("self", true)}, 0},
		"the own link, back first":   {[]Event{uplink("self", false), uplink("far", false), uplink("self", true), uplink("far", true)}, 0},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			r := activeRig(t)
			r.send(uplink("self", true), uplink("far", true))
			for _, event := range tt.events {
				r.wait(100 * time.Millisecond)
				r.send(event)
			}
			r.equal("gaps", r.network.Lines["b"].Gaps, tt.gaps)
		})
	}
}

// The active node does not step down while its client watch has no sample. An unheard standby need not wait for that.
func TestUnheardStandbyLearnsThatALossHasLasted(t *testing.T) {
	r := restingRig(t, threeNodes(atm("self, peer")), Options{PathProbes: true, ClientWatch: true})
	r.send(peerAnswers(), probesReach("self"), r.becomes("peer", cluster.Dead))
	r.send(probesLost())
	saysUnable := func() bool {
		answers := collected(r, func(e *Effects) *pathprobe.Unheard { return e.Unheard })
		return answers[len(answers)-1].Troubles.MayHave(pathprobe.Unable, "atm")
	}
	r.wait(timing.ClientVerdict - margin)
	r.equal("unable at first", saysUnable(), false)
	r.wait(margin)
	r.equal("unable afterwards", saysUnable(), true)
	r.wantCode("atm", services.CodeHealthy)
}

// With OSPF, or a router that sends no routes to the hosts, only the service probes show a node with a wrong key that another serves.
func TestLockedOutNodeLeavesAnAnsweringVIPAlone(t *testing.T) {
	d := &driver{Engine: New(newModel(t, overBGP), Options{}, time.Unix(1e9, 0)), t: t}
	alone := viewWithPeer(cluster.Unknown, cluster.ServiceState{})
	alone.Problems = []cluster.Problem{{Code: cluster.ProblemWrongKey}}
	echo := pathprobe.Echo()
	d.feed(d.healthy(), ClusterObserved{alone}, SessionsObserved{"10.1.0.254": {Established: true, IPv4: true}},
		ProbesChanged{{VIP: atmVIP}: {Lost: true, Service: pathprobe.ServiceResult{Answered: echo}}})
	d.expect(time.Minute, services.Withdraw)
	d.expect(time.Hour, services.Withdraw)
	d.feed(ProbesChanged{{VIP: atmVIP}: {Lost: true, Confirmed: true, Service: pathprobe.ServiceResult{Lost: echo, Confirmed: echo}}})
	d.expect(0, services.Announce)
}
