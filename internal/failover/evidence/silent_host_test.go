package evidence

import (
	"testing"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/takeover"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

func TestEvidenceForAnElectedNode(t *testing.T) {
	type evidence = takeover.Evidence
	check(t, func(w *world) evidence { e := w.ForTakeover(""); e.Stale = takeover.Stale{}; return e },
		when("at rest", evidence{}),
		when("a candidate is missing", evidence{PeerMissing: true}, becomes("a2", cluster.Left), dies("b1")),
		when("… that announced", evidence{PeerMissing: true}, announces("b1"), dies("b1")),
		when("… in another election", evidence{}, with("scope: site"), dies("b1")),
		when("no candidate", evidence{}, says("b1", func(s *cluster.ServiceState) { s.Fitness = services.Unknown }), dies("b1")),
		when("a peer is active", evidence{PeerAnnounces: true}, announces("a2")),
		when("… but a silent one answers", evidence{PeerMissing: true, Answered: true}, steady("b1"), dies("b1"), announces("a2")),
		when("a backup is not", evidence{}, announces("a2", backup)),
		when("nor a tentative node", evidence{}, announces("a2", tentative)),
		when("nor a last resort", evidence{}, announces("a2", stepsDown)),
		when("a backup answers", evidence{PeerAnnounces: true, Answered: true}, announces("a2", backup), reach("a2")),
		when("some host answers", evidence{Answered: true}, onlyEcho),
		when("this node answers", evidence{Selected: true, Answered: true}, reach("a1")),
		when("a service probe comes back", evidence{Selected: true}, returned),
	)
}

func TestStaleRoute(t *testing.T) {
	type stale = takeover.Stale
	const lifetime = holdTime + timing.StaleRouteMargin
	silent := func(node string, s stale) stale {
		s.Node = node
		s.Silent = true
		s.Yields = true
		s.Lifetime = lifetime
		return s
	}
	local, remote := inTurn(steady("a2"), dies("a2")), inTurn(announces("b1"), dies("b1"))
	unconfirmed := silent("a2", stale{Probed: true, SiteAlive: true})
	confirmed := silent("a2", stale{Probed: true, SiteAlive: true, Confirmed: true})
	superseded := silent("a2", stale{Probed: true, SiteAlive: true, Superseded: true})
	steppedDown := stale{Node: "a2", Lifetime: lifetime, Confirmed: true, SiteAlive: true}
	noHoldTimer := func(w *world) {
		w.net.ApplySessions(map[string]observed.Session{ownRouter: {Established: true, NoHoldTimer: true}})
	}
	check(t, func(w *world) stale { return w.ForTakeover("").Stale },
		when("a live peer", stale{}, steady("a2")),
		when("a silent standby", stale{}, dies("a2")),
		when("its route is gone", stale{}, advertisedBy("a2"), withdrawn, dies("a2")),
		when("a short loss", unconfirmed, local, blip),
		when("a confirmed loss", confirmed, local, lost),
		when("echo requests were lost only now", unconfirmed, local, pathLost(pathprobe.ServiceResult{Lost: pathprobe.Echo()})),
		when("a new firewall", unconfirmed, local, newFirewall, lost),
		when("a lost port", confirmed, announces("a2"), connect(), dies("a2"), portClosed()),
		when("never probed", silent("a2", stale{SiteAlive: true}), announces("a2"), dies("a2"), lost),
		when("this node's link is down", silent("a2", stale{Probed: true}), local, connect(), uplinkDown("a1"), portClosed()),
		when("no hold timer", silent("a2", stale{Probed: true, SiteAlive: true, Permanent: true}), noHoldTimer, local, blip),
		when("the last of its site", unconfirmed, local, dies("a3")),
		when("replaced by this node", superseded, local, active),
		when("replaced by a peer for a while", superseded, local, announces("b1"), says("b1", noRoute)),
		when("not by takeover attributes, which confirm the loss", confirmed, local, announces("a3", level(1))),
		when("… also after that node has withdrawn", confirmed, local, announces("a3", level(1)), says("a3", noRoute, level(0))),
		when("… until the route must have expired", unconfirmed,
			local, announces("a3", level(1)), says("a3", noRoute, level(0)), wait(lifetime)),
		when("not by another election", unconfirmed, with("scope: site"), local, announces("b1")),
		when("another node of its site lives", silent("b1", stale{SiteAlive: true}), remote),
		when("its router answers", silent("b1", stale{SiteAlive: true}), routerUp("b1"), remote, dies("b2")),
		when("a partition is ending", silent("b1", stale{}), remote, dies("b2"), routerDown("b1"), routerUp("b1")),
		when("… and it stays silent", silent("b1", stale{SiteAlive: true}),
			remote, dies("b2"), routerDown("b1"), routerUp("b1"), wait(timing.Rejoin)),
		when("a partition", silent("b1", stale{}), remote, dies("b2"), routerDown("b1")),
		when("the latest term counts", silent("a3", stale{Term: 3, Level: 1, SiteAlive: true}),
			together(announces("a2", term(1)), announces("a3", term(3), level(1)), announces("b1", term(2)), dies("a2"), dies("a3"), dies("b1"))),
		when("stepped down", steppedDown, announces("a2", stepsDown)),
		when("… and cannot withdraw", steppedDown, uplinkDown("a2"), says("a2", stepsDown, func(s *cluster.ServiceState) { s.Left = "r" })),
		when("… and has withdrawn", stale{}, says("a2", stepsDown)),
		when("… and can tell its routers", stale{}, uplinkUp("a2"), announces("a2", stepsDown)),
	)
}

func TestMayBePaused(t *testing.T) {
	silent := inTurn(advertisedBy("a2"), dies("a2"))
	check(t, func(w *world) bool { return w.MayBePaused(w.node.Peer("a2")) },
		when("silent", true, silent),
		when("alive", false, silent, becomes("a2", cluster.Alive)),
		when("after the hold time", false, silent, wait(holdTime)),
		when("replaced", false, silent, active),
		when("its route is gone", false, silent, withdrawn),
		when("with OSPF", true, with(viaKernel), silent),
		when("… after the dead interval", false, with(viaKernel), silent, wait(new(config.OSPF).Dead()+timing.Rejoin)),
		when("… replaced without a loss", false, with(viaKernel), silent, active),
		when("… or only tied after one", true, with(viaKernel), steady("a2"), dies("a2"), outage, active),
	)
}

func TestLinkJustFailed(t *testing.T) {
	check(t, func(w *world) bool { return w.LinkJustFailed() },
		when("the uplink is lost", true, uplinkDown("a1")),
		when("the router is lost", true, routerDown("a1")),
		when("for longer than a session lasts", false, uplinkDown("a1"), wait(holdTime)),
		when("the router forwards nothing", true, newFirewall),
		when("only echo requests are", false, uplinkUp("a1"), routerDown("a1")),
		when("neither was ever answered", false, peerProbed(pathprobe.ToUplink, "a1", false), peerProbed(pathprobe.ToRouter, "a1", false)),
	)
}
