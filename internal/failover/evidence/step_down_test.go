package evidence

import (
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/search"
	"rhid/internal/failover/timing"
	"rhid/services"
)

func forSearch(w *world) search.Evidence {
	e, _ := w.ForSearch(&w.own, &w.decision)
	w.CountServed(&e, nil)
	return e
}

func hasBeenTried(s *cluster.ServiceState) { s.Attempt = &cluster.Attempt{Tried: true} }

func portLostAt(node string) report {
	return finds(cluster.Path{
		Nodes: []string{node}, Service: cluster.ServiceLost, Port: 80, LostPorts: []uint16{80}, Suspect: true, Unreachable: true,
	})
}

func longActive(w *world) { inTurn(active, reach("a1"), wait(time.Minute))(w) }

func TestFaultOfOwnRoute(t *testing.T) {
	type fault struct {
		Reason           string
		Arrived, Certain bool
	}
	const from = "10.255.0.10/32 was unreachable here from "
	none := fault{}
	check(t, func(w *world) fault {
		f := forSearch(w).Fault
		return fault{f.Reason, f.Arrived, !f.CertainAt.IsZero()}
	},
		when("at rest", none, longActive, says("a2", reaching("a1"))),
		when("not confirmed", none, longActive, says("a2", suspects)),
		when("a neighbour is dark", fault{from + "a2", true, true}, longActive, says("a2", confirms)),
		when("… and this node too", fault{Reason: from + "a2"}, longActive, says("a2", confirms), mute("a3"), outage),
		when("… and its link is down", fault{from + "a2", false, true}, longActive, uplinkDown("a1"), lost, says("a2", confirms)),
		when("… but another reaches it", none, longActive, says("a2", confirms), says("b1", reaching("a1"))),
		when("… behind a silent router", none, longActive, says("a2", finds(cluster.Path{Unreachable: true}))),
		when("… at another node", none, longActive, says("a2", portLostAt("a3"))),
		when("… of a standby", none, steady("a3"), says("a2", confirms)),
		when("only this node is dark", fault{Reason: from + "a1"}, longActive, outage),
		when("another site is dark", none, longActive, uplinkUp("b1"), says("b1", confirms)),
		when("… and nothing arrives", fault{Reason: from + "b1"}, longActive, blip, says("b1", confirms)),
		when("… and has no router", none, longActive, blip, says("b1", confirms, noRouter)),
		when("… at one port", fault{"port 80 of " + from + "b1", true, true}, longActive, says("b1", portLostAt("a1"))),
	)
}

func TestDarkSiteThatAHandoverMayReach(t *testing.T) {
	dark := inTurn(longActive, says("a2", reaching("a1")), uplinkUp("b1"), says("b1", confirms))
	check(t, func(w *world) bool { return forSearch(w).Unreached != "" },
		when("a path leads there", true, dark),
		when("none does", false, dark, uplinkDown("b1")),
		when("its router forwards nothing", false, dark, says("b1", finds(cluster.Path{Unreachable: true}))),
		when("only service probes pass this host", true, dark, says("a2", finds(cluster.Path{Service: cluster.ServiceVerified}))),
		when("no probe is known to pass this host", false, dark, says("a2", losing)),
		when("this node is second", false, dark, activeAt(1)),
		when("its backup route has failed", true, dark, says("b1", hasBeenTried)),
		when("… and it is alone", false, dark, says("b1", hasBeenTried), dies("b2")),
		when("it has its own election", true, with("scope: site"), dark),
		when("… and active node", false, with("scope: site"), dark, announces("b2")),
	)
}

func TestServedPorts(t *testing.T) {
	type count struct {
		All, Site   int
		Works, Dark bool
	}
	both := inTurn(steady("a2"), says("b1", reaching("a2")))
	check(t, func(w *world) count { e := forSearch(w); return count{e.Served, e.SiteServed, e.Works, e.Dark} },
		when("no result", count{}, fromNothing),
		when("both sites", count{2, 1, true, false}, both),
		when("one node of a site decides", count{1, 0, false, true}, both, says("a3", confirms)),
		when("… even before it confirms", count{1, 0, false, false}, both, says("a3", suspects)),
		when("… unless its probes are filtered", count{2, 1, true, false}, both, says("a3", finds(cluster.Path{Suspect: true, Filtered: true}))),
		when("… or never passed", count{2, 1, true, false}, both, says("a3", losing)),
		when("a site without a path is no outage here", count{1, 1, true, false}, both, says("b1", confirms)),
		when("failing clients", count{1, 1, true, false}, both, says("b1", reaching("b1"), failing)),
		when("an unheard node has lost it", count{2, 1, false, false}, both, dies("b2"), losesUnheard("b2")),
	)
}

func TestBackupRouteCouldDrawTheProbes(t *testing.T) {
	closedAt := func(node string) step {
		return inTurn(steady(node), connect(node), portClosed(node), wait(timing.LossConfirm))
	}
	check(t, func(w *world) bool { return forSearch(w).DarkHere },
		when("a port is lost in another site", true, closedAt("b1")),
		when("… at the active node of this one", false, closedAt("a2")),
	)
}

func TestAttemptsThatComeFirst(t *testing.T) {
	cutOff := inTurn(steady("b2"), says("b2", reaching("b2")), outage)
	allDark := inTurn(says("a3", confirms), outage)
	check(t, func(w *world) int { return forSearch(w).Ahead },
		when("none", 0, cutOff),
		when("earlier standbys that agree", 2, cutOff, says("b1", losing), says("a3", losing)),
		when("… but not one that has been tried", 0, cutOff, says("a3", losing, hasBeenTried)),
		when("… or has no router", 0, cutOff, says("a3", losing, noRouter)),
		when("… or is drained", 0, cutOff, says("a3", losing), drained("a3")),
		when("with ECMP, a neighbour whose loss may be on its way", 1,
			with(ecmp), announces("b1", reaching("b1")), says("a3", reaching("b2")), cutOff),
		when("an active node in a dark site", 1, steady("a2"), outage),
		when("… unless it has been judged", 0, steady("a2"), outage, says("a2", stepsDown)),
		when("… or cannot serve", 0, steady("a2"), outage, says("a2", unhealthy)),
		when("a lone active node", 1, cutOff, uplinkUp("b2"), dies("b1")),
		when("… but no lone backup", 0, cutOff, uplinkUp("b2"), dies("b1"), says("b2", backup)),
		when("a backup before the active node", 1, announces("a2", backup), longActive, allDark),
		when("the active node before a handover", 0, announces("a2", stage(cluster.HandoverAwaitingProof)), longActive, allDark),
		when("… unless that was in use", 1, announces("a2", stage(cluster.HandoverAwaitingProof)), longActive, reach("a2"), allDark),
		when("the better rank", 1, announces("a2"), activeAt(1), reach("a1"), lost, wait(time.Minute), allDark),
	)
}

func TestWhenResultsCount(t *testing.T) {
	wantsWait := func(w *world) time.Duration {
		at := forSearch(w).SettledAt
		if at.IsZero() {
			return -1
		}
		return max(0, at.Sub(w.node.Now))
	}
	const stale = holdTime + timing.StaleRouteMargin
	check(t, wantsWait,
		when("at rest", time.Duration(0), longActive),
		when("a route is propagating", time.Duration(-1), active),
		when("… and has arrived", lossTime-timing.BGPPropagation, active, wait(timing.BGPPropagation)),
		when("it has not got to a router", 8*time.Second, active, func(w *world) { w.own.ExportedSince = time.Time{} }, wait(2*time.Second)),
		when("a peer has withdrawn", lossTime, announces("a2"), longActive, says("a2", noRoute)),
		when("this node has", timing.BGPPropagation, holds(handover.Backup), wait(time.Minute), standby),
		when("a loss has just ended", timing.RecoveryNoticed, longActive, says("a2", suspects), says("a2", reaching("a1"))),
		when("a silent node's route may remain", stale, announces("a2"), longActive, dies("a2")),
		when("… or an unroutable one's", stale, announces("b1"), longActive, uplinkDown("b1")),
		when("… which had none", time.Duration(0), longActive, uplinkDown("b1")),
		when("… or whose end the routers have shown", time.Duration(0),
			advertisedBy("b1"), withdrawn, longActive, uplinkDown("b1"), wait(time.Second), dies("b1")),
		when("a standby waits too", stale, announces("b1"), steady("a2"), outage, dies("b1")),
		when("… but not for a node that gets its packets", time.Duration(0),
			announces("b1"), steady("a2"), says("a2", reaching("a2")), outage, dies("b1")),
	)
	check(t, func(w *world) time.Duration { return forSearch(w).ConvergedAt.Sub(w.node.Now) },
		when("BGP", 35*time.Second, active),
		when("a longer convergence_time", 90*time.Second,
			configured(func(c *config.Config) { c.Cluster.ConvergenceTime = 90 * time.Second }), active),
		when("an IGP", timing.LSAInterval, with(viaKernel), active),
		when("a path has returned", 35*time.Second, longActive, uplinkDown("b1"), uplinkUp("b1")),
	)
}

func TestFitPeers(t *testing.T) {
	cutOff := func(s *cluster.ServiceState) {
		s.Fitness = services.Stuck
		s.Code = services.CodeCutOff
	}
	retrying := func(s *cluster.ServiceState) { s.Retrying = true }
	check(t, func(w *world) bool { return forSearch(w).Peers[0].Fit },
		when("ready", true, fromNothing),
		when("cut off", true, says("a2", cutOff)),
		when("stepped down", false, says("a2", stepsDown)),
		when("stopping", false, says("a2", stopping)),
		when("its export has timed out", false, says("a2", retrying)),
	)
}
