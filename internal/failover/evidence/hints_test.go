package evidence

import (
	"net/netip"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
	"rhid/services"
)

const (
	abstains = services.Abstains
	gone     = services.RouteGone
	seen     = services.SeesRoute
)

func witness(node string) func(*world) services.Witness {
	return func(w *world) services.Witness { return w.PeerRoute(node).Witness }
}

func advertisedBy(node string) step { return inTurn(elected(node), reflected(node, 0)) }

func TestBGPHintAboutALivePeer(t *testing.T) {
	route := advertisedBy("a2")
	blocked := says("b1", stage(cluster.HandoverBlocked))
	hold := configured(func(c *config.Config) { c.Cluster.UnverifiedHandover = "hold" })
	check(t, witness("a2"),
		when("nothing is known", abstains),
		when("reflected", seen, route),
		when("withdrawn", gone, route, withdrawn),
		when("faster than the probes", gone, route, reach("a2"), withdrawn),
		when("refuted by a probe", abstains, route, reach("a2"), withdrawn, wait(timing.HintRefute)),
		when("not refuted by a lost probe", gone, route, reach("a2"), blip, withdrawn, wait(timing.HintRefute)),
		when("expires where probes can tell", abstains, route, reach("a2"), blip, withdrawn, wait(timing.HintLifetime)),
		when("lasts without probes", gone, route, withdrawn, active, wait(time.Minute)),
		when("lasts if the peer answers none", gone, route, reach("a2"), blip, mute("a2"), withdrawn, wait(time.Minute)),
		when("lasts if the peer is down", gone, route, reach("a2"), blip, withdrawn, dies("a2"), wait(time.Minute)),
		when("lasts while the peer leaves", gone, route, withdrawn, says("a2", rank(worstRank))),
		when("ends at another rank", abstains, route, withdrawn, says("a2", rank(1))),
		when("ends when the peer's route is hidden", abstains, route, withdrawn, says("a2", unexported)),
		when("lasts when the peer confirms it", gone, route, withdrawn, says("a2", unexported, undelivered)),
		when("hidden by this node's route", abstains, route, active, withdrawn),
		when("not hidden by a worse one", gone, route, reach("a2"), activeAt(1), withdrawn),
		when("hidden by its rank of a moment ago", abstains, route, active, activeAt(1), withdrawn),
		when("… also if it has just withdrawn", abstains, route, active, standby, withdrawn),
		when("hidden at any rank if the metrics are equal", abstains, with(ecmp), route, activeAt(worstRank), withdrawn),
		when("not hidden by an older rank", gone, route, active, activeAt(1), wait(timing.LossConfirm), withdrawn),
		when("not hidden by an earlier announcement", gone, route, active, standby, activeAt(1), withdrawn),
		when("another site may be preferred", abstains, route, reach("b1"), reflected("b1", 1)),
		when("… unless probes cannot tell", gone, route, reflected("b1", 1)),
		when("… or its withdrawal has failed", gone, route, reach("b1"), blocked, reflected("b1", 1)),
		when("… which it was allowed to try", abstains, hold, route, reach("b1"), blocked, reflected("b1", 1)),
		when("its own site is no preference", gone, route, reach("b1"), reflected("a3", 1)),
		when("BGP says nothing about OSPF", abstains, with(viaKernel), route),
	)
	check(t, witness("b1"),
		when("a distant route is left to the probes", abstains, advertisedBy("b1"), reach("b1"), activeAt(1), withdrawn),
		when("… if they pass", gone, advertisedBy("b1"), activeAt(1), withdrawn),
	)
}

func TestRouteThatNeverArrives(t *testing.T) {
	type hint struct {
		Witness services.Witness
		Pending bool
	}
	none := hint{}
	pending := hint{Pending: true}
	missing := hint{Witness: gone}
	reflects := inTurn(session(true), reflected("a3", 1), withdrawn)
	expected := inTurn(reflects, announces("a2"))
	almost := wait(acceptTimeout - time.Millisecond)
	refused := func(w *world) { w.own.Export.Refused = "filtered" }
	check(t, func(w *world) hint { return hint{w.PeerRoute("a2").Witness, w.PeerRoute("a2").Pending} },
		when("none is announced", none, reflects),
		when("it still has time", pending, expected, almost),
		when("its time is up", missing, expected, wait(acceptTimeout)),
		when("this node's takeover changes nothing", missing, expected, wait(acceptTimeout), active),
		when("it arrives late", hint{Witness: seen}, expected, wait(acceptTimeout), reflected("a2", 0)),
		when("probes arrive", none, expected, reach("a2")),
		when("probes arrived until now", pending, expected, reach("a2"), wait(time.Minute), blip, almost),
		when("an equal route may hide it", none, expected, reflected("a3", 0)),
		when("a worse one cannot", pending, expected, reflected("a3", 1)),
		when("this node's route hides it for now", pending, expected, active, reflected("a1", 0), wait(time.Minute)),
		when("… and no longer", missing, expected, active, standby, wait(acceptTimeout)),
		when("another site was preferred until now", pending, expected, reach("b1"), reflected("b1", 1), wait(time.Minute), withdrawn, almost),
		when("both have the worst rank", none, reflects, holds(handover.Backup), announces("a2", rank(worstRank))),
		when("only this node has", pending, expected, holds(handover.Backup)),
		when("this node's route is refused too", none, expected, refused),
		when("the peer's state is stale", none, unsynced("a2"), expected),
		when("the router reflects nothing", none, session(true), announces("a2")),
		when("a new session restarts the wait", pending, expected, almost, session(true), almost),
		when("a lost session ends the verdict", pending, expected, wait(acceptTimeout), session(false)),
		when("the session stays down", none, expected, session(false), wait(acceptTimeout)),
	)
	check(t, func(w *world) []string { _, misses := w.Published(); return misses },
		when("not before accept_timeout", []string{}, advertisedBy("a2"), withdrawn, almost),
		when("sorted", []string{"a2", "a3"}, func(w *world) { n := w.node.Cluster.Nodes; n[0], n[1] = n[1], n[0] },
			expected, announces("a3"), wait(acceptTimeout), wait(acceptTimeout)),
		when("only at shared routers", []string{}, advertisedBy("b1"), withdrawn, wait(acceptTimeout)),
	)
}

func TestKernelHint(t *testing.T) {
	route := func(keys string) step { return inTurn(with(keys), announces("a2"), kernelHas(1)) }
	installed := route(viaKernel)
	removed := inTurn(kernelHas(0), wait(timing.SPFSettle))
	alone := inTurn(func(w *world) { w.net.ApplyKernelRoutes(observed.KernelRoutes{}) }, wait(timing.SPFSettle))
	hold := func(w *world) { w.node.Config().Kernel.WitnessHold = time.Second }
	partly := inTurn(route(viaKernel+", "+twoVIPs), kernelHas(2), kernelHas(1), wait(timing.SPFSettle))
	check(t, witness("a2"),
		when("installed", seen, installed),
		when("between two SPF runs", abstains, installed, kernelHas(0)),
		when("removed", gone, installed, removed),
		when("removed, IPv6", gone, route(onlyIPv6), removed),
		when("never installed", abstains, with(viaKernel), announces("a2"), removed),
		when("the local daemon has no neighbours", abstains, installed, alone),
		when("… for IPv6", abstains, route(onlyIPv6), alone),
		when("two peers announce", abstains, installed, announces("a3")),
		when("… but one has left", seen, installed, announces("a3"), becomes("a3", cluster.Left)),
		when("it outlasts the heartbeat", abstains, installed, dies("a2")),
		when("… and counts for witness_hold", seen, installed, hold, dies("a2")),
		when("it goes with the heartbeat", gone, installed, removed, dies("a2")),
		when("this node's route hides it", abstains, installed, active),
		when("a takeover keeps the loss", gone, installed, removed, active, announces("a3")),
		when("… until the hint expires", abstains, installed, removed, active, wait(timing.HintLifetime)),
		when("… or the peer withdraws", abstains, installed, removed, active, says("a2", noRoute)),
		when("a standby's hint lasts", gone, installed, removed, wait(time.Minute)),
		when("it gets time to return", abstains, installed, removed, active, standby, wait(time.Second)),
		when("… and does not", gone, installed, removed, active, standby, wait(timing.IGPPropagation)),
		when("one VIP of two is left", seen, partly),
		when("… which is no loss after a takeover", abstains, partly, active),
		when("OSPF says nothing about BGP", abstains, route("")),
	)
	check(t, witness("a3"), when("it is the second announcer", abstains, installed, announces("a3")))
	check(t, witness("b1"), when("the announcer comes after standbys", seen, with(viaKernel), announces("b1"), kernelHas(1)))
}

func TestHintAboutASilentPeer(t *testing.T) {
	local := inTurn(advertisedBy("a2"), reach("a2"), dies("a2"))
	check(t, witness("a2"),
		when("the loss is not confirmed", seen, local, blip),
		when("it is", abstains, local, lost),
		when("the router has noticed", gone, local, withdrawn, lost),
		when("the loss ends by itself", seen, local, lost, reach("a2")),
		when("this node ends it", abstains, local, lost, activeAt(1), reach("a1")),
		when("another peer ends it", abstains, local, lost, announces("a3", rank(1)), reach("a3")),
		when("it returns, and goes silent again", seen, local, lost, activeAt(1), reach("a1"), becomes("a2", cluster.Alive), dies("a2")),
		when("nothing is assumed in this site", abstains, steady("a2"), dies("a2")),
	)
	remote := inTurn(steady("b1"), dies("b1"))
	check(t, witness("b1"),
		when("another site's route is assumed to remain", seen, remote),
		when("… until its loss is confirmed", abstains, remote, lost),
		when("… or another node announces", abstains, remote, announces("a2", rank(1))),
		when("… or has replaced it", abstains, remote, announces("a2"), says("a2", noRoute)),
		when("… if probes can tell", abstains, announces("b1"), dies("b1")),
		when("… which service probes can", seen, announces("b1"), connect(), dies("b1")),
		when("… also with OSPF", seen, with(viaKernel), remote),
	)
}

func TestOwnRoute(t *testing.T) {
	vips := []netip.Prefix{firstVIP()}
	const missed = "no router sends its route to a2: a link that is down or flaps, an import filter, no policy (RFC 8212), dampening"
	misses := says("a2", func(s *cluster.ServiceState) { s.Misses = []string{"a1"} })
	nextHop := func(only ...string) step {
		return configured(func(c *config.Config) {
			c.Sites[0].Routers[0].NextHop, c.Sites[0].Routers[0].Services = netip.MustParseAddr("10.9.9.9"), only
		})
	}
	elsewhere := func(w *world) { // the route of another service
		w.net.ApplyReceived(netip.MustParsePrefix("10.255.0.20/32"), []observed.ReceivedRoute{{Router: ownRouter, Node: "a2"}})
	}
	check(t, func(w *world) OwnRoute { return w.OwnRoute(true) },
		when("reached", OwnRoute{Reached: vips}, elsewhere, misses, reach("a1"), reflected("a1", 0)),
		when("routed to a peer", OwnRoute{RoutedToPeer: vips}, reflected("a2", 0)),
		when("routed to another site", OwnRoute{RoutedToPeer: vips, SitePreference: true}, reach("b1"), reflected("b1", 0)),
		when("missed by a peer", OwnRoute{MissedByPeer: missed}, elsewhere, misses),
		when("… whose routes no longer arrive", OwnRoute{}, reflected("a2", 0), withdrawn, misses),
		when("… after a reload", OwnRoute{MissedByPeer: missed + ", or no route to the next hop 10.9.9.9"}, elsewhere, nextHop(), misses),
		when("… with another service's next hop", OwnRoute{MissedByPeer: missed}, nextHop("pos"), elsewhere, misses),
	)
	check(t, func(w *world) OwnRoute { return w.OwnRoute(false) }, when("not in doubt", OwnRoute{}, reach("b1"), reflected("b1", 0)))
}
