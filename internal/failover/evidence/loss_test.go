package evidence

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

// published returns the result for the first VIP, without the VIP.
func published(w *world) cluster.Path {
	paths, _ := w.Published()
	if len(paths) != 1 || paths[0].VIP != w.view.VIPs()[0] {
		w.t.Fatalf("published %+v, want a result for the first VIP", paths)
	}
	paths[0].VIP = netip.Prefix{}
	return paths[0]
}

func TestPublishedServiceProbes(t *testing.T) {
	type path = cluster.Path
	a2 := []string{"a2"}
	verified := finds(path{Nodes: a2, Service: cluster.ServiceVerified})
	refused := func(confirmed pathprobe.PortSet) step {
		return probed(pathprobe.Result{Nodes: a2, Service: pathprobe.ServiceResult{Lost: port80, Refused: port80, Confirmed: confirmed}})
	}
	unknown := path{Nodes: a2}
	only80 := []uint16{80}
	closed := path{Nodes: a2, Service: cluster.ServiceLost, Port: 80, LostPorts: only80, Unanswered: only80}
	otherPort := func(w *world) {
		saved := Paths{}
		w.SavePaths(saved)
		w.view.Model.Conf.Ports = []int{443}
		w.Configure(saved)
	}
	check(t, published,
		when("one VIP of two has a result", unknown, with(twoVIPs), reach("a2"), reflected("a2", 0)),
		when("verified", path{Nodes: a2, Service: cluster.ServiceVerified}, connect("a2")),
		when("only echo", path{Service: cluster.ServiceAnswers, Unanswered: only80}, onlyEcho),
		when("reflected", path{Reflected: true}, blip, reflected("a2", 0)),
		when("a route from outside the cluster", path{}, blip, reflected("", -1)),
		when("refused for now", unknown, refused(pathprobe.PortSet{})),
		when("refused for good", path{Nodes: a2, Service: cluster.ServiceRefused, Port: 80, Unanswered: only80}, refused(port80)),
		when("a port that never worked", unknown, portClosed("a2")),
		when("a port that did", closed, connect("a2"), portClosed("a2")),
		when("… before a reload", closed, connect("a2"), with(""), portClosed("a2")),
		when("… that changed the ports", unknown, with(""), connect("a2"), otherPort, portClosed("a2")),
		when("… before it was forgotten", unknown, connect("a2"), portClosed("a2"), (*world).ForgetPaths),
		when("… and still did then", closed, connect("a2"), (*world).ForgetPaths, portClosed("a2")),
		when("… for a peer of this site", closed, says("a3", verified), portClosed("a2")),
		when("… for another site", unknown, says("b1", verified), portClosed("a2")),
		when("… for another site, at this node", closed, says("b1", verified), active, standby, portClosed("a2")),
		when("… for a peer with other files", unknown, func(w *world) { w.node.Peer("a3").State.Digest = "x" }, says("a3", verified),
			portClosed("a2")),
	)
}

func TestJudgementOfALoss(t *testing.T) {
	type path = cluster.Path
	innocent := path{}
	suspect := path{Suspect: true}
	unreachable := path{Suspect: true, Unreachable: true}
	local := steady("a2")
	remote := steady("b1")
	confirm := wait(timing.LossConfirm)
	open := func(w *world) { peerKnows(between("a", "b"))(w) }
	unanswered := inTurn(announces("b2"), wait(time.Minute), open)
	young := func(s *cluster.ServiceState) { s.Young = true }
	cold := inTurn(says("b1", reaching("b2")), open, wait(timing.BGPPropagation), outage)
	ownIPv6 := func(r pathprobe.Result) step {
		target := pathprobe.Target{Kind: pathprobe.ToUplink, Node: "a1", VIP: netip.MustParsePrefix("::/0")}
		return func(w *world) { w.net.ApplyPeerProbe(target, r) }
	}
	passes := ownIPv6(pathprobe.Result{Nodes: []string{"a1"}})
	dropped := ownIPv6(pathprobe.Result{Lost: true})
	judgement := func(w *world) path {
		p := published(w)
		p.Confirmed = false
		p.LostPorts = nil
		p.Unanswered = nil
		return p
	}
	check(t, judgement,
		when("just lost", suspect, local, lost),
		when("not for loss_time", suspect, local, blip, confirm),
		when("confirmed", unreachable, local, outage),
		when("with a path to the site", path{Suspect: true, SiteReached: true}, remote, uplinkUp("b1"), lost),
		when("a closed port", path{Nodes: []string{"a2"}, Service: cluster.ServiceLost, Port: 80, Suspect: true, Unreachable: true},
			local, connect("a2"), portClosed("a2"), confirm),
		when("service probes come back", innocent, local, returned, confirm),
		when("this node's link is down", innocent, local, uplinkDown("a1"), outage),
		when("… and a port is lost", path{Nodes: []string{"a2"}, Service: cluster.ServiceLost, Port: 80},
			local, connect("a2"), uplinkDown("a1"), portClosed("a2")),
		when("only echo requests were lost for loss_time", suspect, local,
			probed(pathprobe.Result{Lost: true, Service: pathprobe.ServiceResult{Confirmed: pathprobe.Echo()}}), confirm),
		when("a new firewall", innocent, local, newFirewall, outage),
		when("… for IPv6", innocent, with(onlyIPv6), local, passes, dropped, lost),
		when("… for IPv6, and an IPv4 VIP", suspect, local, passes, dropped, lost),
		when("… for IPv4, and an IPv6 VIP", suspect, with(onlyIPv6), local, passes, newFirewall, lost),
		when("nobody announces", innocent, local, says("a2", noRoute), outage),
		when("a route has left the routers", suspect, local, says("a2", unexported), lost),
		when("… or has yet to get there", innocent, local, says("a2", noRoute), says("a2", unexported), lost),
		when("this node's route is not exported", innocent, active, reach("a1"), func(w *world) { w.own.Export.Places = 0 }, lost),
		when("a silent node may serve", path{Reflected: true}, local, announces("b1"), reflected("b1", 0), dies("b1"), blip),
		when("a silent node's route is unknown", suspect, local, announces("a3"), dies("a3"), lost),
		when("the announcer answers no probes", innocent, local, mute("a2"), outage),
		when("… or has its path probes off", innocent, local, withoutProbes("a2"), outage),
		when("a standby answers none", suspect, local, mute("a3"), lost),
		when("no peer does", innocent, active, reach("a1"), mute("a2"), mute("a3"), mute("b1"), mute("b2"), lost),
		when("never answered", innocent, unanswered, outage),
		when("… or forgotten", innocent, local, lost, (*world).ForgetPaths),
		when("… except in another site", unreachable, unanswered, says("b1", reaching("b2")), outage),
		when("… and in this one", path{Filtered: true, SoleObserver: true},
			unanswered, says("b1", reaching("b2")), says("a3", reaching("b2")), outage),
		when("… at a cold start", suspect, fromNothing, announces("b2"), cold),
		when("… of a young node", suspect, announces("b2", young), cold),
		when("… a while ago", unreachable, fromNothing, announces("b2"), cold, wait(timing.LSAInterval)),
		when("… when this node joins later", unreachable, announces("b2"), cold),
		when("this node serves clients", path{Suspect: true, Filtered: true}, local, func(w *world) { w.own.Serving = true }, outage),
		when("the peer does", path{Suspect: true, Filtered: true}, local, says("a2", serving), outage),
		when("… but another's clients fail", unreachable, local, says("a2", serving), says("b1", failing), outage),
		when("… perhaps only those of its site", path{Suspect: true, Unreachable: true, PassedInSite: true},
			remote, says("b1", serving, losing), says("a2", losing), outage),
		when("… whose probes pass", unreachable, remote, says("b1", serving), says("b2", reaching("b1")), outage),
		when("… whose probes are lost too", path{Suspect: true, Filtered: true}, remote, says("b1", serving), says("b2", losing), outage),
		when("a guarded withdrawal is running", suspect, local, says("a3", stage(cluster.HandoverGuarded)), outage),
		when("… since the loss was confirmed", unreachable, local, outage, says("a3", stage(cluster.HandoverGuarded))),
		when("a takeover is running", suspect, local, announces("a3", tentative), wait(lossTime), outage),
		when("… for too long", unreachable, local, announces("a3", tentative), wait(lossTime+timing.Rejoin), outage),
		when("a route is new", suspect, local, announces("a3"), outage),
		when("a rank has improved", suspect, says("a2", rank(1)), local, says("a2", rank(0)), outage),
		when("a rank has got worse", unreachable, local, says("a2", rank(1)), outage),
		when("takeover attributes are new", suspect, local, says("a2", level(1)), outage),
	)
}

// The active node decides by this, because a node that knows of served clients reports nothing as unreachable.
func TestLossIsConfirmedAlthoughClientsAreServed(t *testing.T) {
	local := inTurn(steady("a2"), connect("a2"), says("a2", serving))
	check(t, func(w *world) [2]bool { return [2]bool{published(w).Confirmed, published(w).Unreachable} },
		when("not for loss_time", [2]bool{}, local, blip),
		when("for loss_time", [2]bool{true, false}, local, portClosed("a2"), wait(time.Minute)),
	)
}

func TestLossBesideANeighbourThatReachesTheService(t *testing.T) {
	lostHere := inTurn(steady("a2"), says("a3", reaching("a2")), outage, wait(timing.LossConfirm), wait(time.Second))
	check(t, func(w *world) bool { return published(w).Unreachable },
		when("only this node's probes are dropped", false, lostHere),
		when("… also once the neighbour's come back to it", false, lostHere, says("a3", reaching("a3"))),
		when("they have passed again since", true, lostHere, reach("a2"), says("a3", suspects), outage),
		when("the routers may send them to different members", true, with(ecmp), announces("b1"), lostHere),
	)
}

func TestLossBehindASilentRouter(t *testing.T) {
	all := port80.With(pathprobe.Echo())
	stall := inTurn(steady("a2"), connect("a2"), newFirewall, pathLost(pathprobe.ServiceResult{Lost: all, Confirmed: all}))
	check(t, func(w *world) bool { return published(w).Suspect },
		when("it forwards nothing", false, stall),
		when("it has just begun to", false, stall, uplinkUp("a1")),
		when("the loss outlasts that", true, stall, uplinkUp("a1"), wait(timing.LossConfirm)),
	)
}

func TestFilteredProbes(t *testing.T) {
	local := steady("a2")
	check(t, func(w *world) bool { return published(w).Filtered },
		when("echo requests pass", true, local, onlyEcho),
		when("path probes pass too", false, local, connect("a2")),
		when("clients are served behind a closed port", true, steady("b1"), connect("b1"), says("b1", serving), portClosed("b1"),
			wait(timing.LossConfirm)),
		when("… for a moment", false, steady("b1"), connect("b1"), says("b1", serving), portClosed("b1")),
		when("the VIP is not local there", false, with("vip: {bind: never}"), local, onlyEcho),
		when("nobody announces", false, local, onlyEcho, says("a2", noRoute)),
		when("the announcer is silent", false, local, dies("a2"), onlyEcho),
		when("… and replaced", true, local, dies("a2"), steady("a3"), onlyEcho),
		when("it answers no path probes", false, local, withoutProbes("a2"), onlyEcho),
		when("the route is new", false, announces("b1"), onlyEcho),
		when("the filter is older", true, steady("b1"), onlyEcho, announces("a2")),
	)
}

func TestUnreachableSince(t *testing.T) {
	check(t, func(w *world) time.Time { return w.UnreachableSince },
		when("suspected", time.Time{}, steady("a2"), lost, says("a3", suspects)),
		when("found here", epoch().Add(time.Minute+timing.LossConfirm), steady("a2"), outage, wait(time.Second)),
		when("found by a peer", epoch(), says("a3", confirms), wait(time.Second)),
	)
}

func TestColdStart(t *testing.T) {
	settling := func(c cluster.Certainty) step { return func(w *world) { w.node.Cluster.Certainty = c } }
	check(t, func(w *world) bool { return w.summary.ColdStarting },
		when("nobody announces yet", false, fromNothing),
		when("a peer begins", true, fromNothing, announces("a2")),
		when("this node begins", true, active),
		when("a while ago", false, fromNothing, announces("a2"), wait(timing.ColdStartWindow)),
		when("it was running", false, announces("a2")),
		when("… and moves", false, announces("a2"), says("a2", noRoute), announces("a3")),
		when("… while this node settled", false, settling(cluster.Settling), announces("a2"), settling(cluster.Settled)),
	)
}

func TestCutOff(t *testing.T) {
	type result struct {
		Reason string
		MayTry bool
	}
	const reason = "its probes of 10.255.0.10/32 do not reach b1, which is reachable from its own site"
	no := result{}
	yes := result{Reason: reason}
	works := inTurn(steady("b1"), says("b1", reaching("b1")))
	drain := func(w *world) { w.node.Overrides = []services.Intent{{Kind: services.Drain, Node: "b1"}} }
	check(t, func(w *world) result { return result{w.summary.CutOff, w.summary.MayTry} },
		when("reached", no, works),
		when("no result", no, announces("b1", reaching("b1"))),
		when("lost", yes, works, outage),
		when("the second VIP is", yes, works, outage, with("vips: [10.255.0.11/32, 10.255.0.10/32]")),
		when("a port is", yes, works, connect("b1"), portClosed("b1"), wait(timing.LossConfirm)),
		when("just lost", no, works, lost),
		when("not for loss_time", no, works, blip, wait(time.Second)),
		when("lost again", yes, works, func(w *world) { w.own.CutOff = true }, blip),
		when("an operator asks for a move", result{reason, true}, works, outage, drain),
		when("reached at a backup", yes, works, announces("a2", backup), reach("a2")),
		when("reached at this backup", yes, works, holds(handover.Backup), reach("a1")),
		when("reached at this node, which has withdrawn", no, works, reach("a1")),
		when("this node hands over", no, works, outage, holds(handover.Blocked)),
		when("this node stops", no, works, outage, func(w *world) { w.node.Stopping = true }),
		when("the announcer is a backup", no, works, outage, says("b1", backup)),
		when("… of another election", no, with("scope: site"), works, outage),
		when("… is impaired", no, works, outage, says("b1", stuck)),
		when("… has just gone silent", no, works, announces("a2", backup), reach("a2"), mute("b1")),
		when("… does not reach itself", no, works, outage, says("b1", losing)),
		when("… or its port", no, works, outage, says("b1", finds(cluster.Path{Nodes: []string{"b1"}, Service: cluster.ServiceLost}))),
		when("… but its neighbour does", yes, works, outage, says("b1", losing), says("b2", reaching("b1"))),
		when("… is contradicted by its neighbour", no, works, outage, says("b2", losing)),
		when("… but not by another site", yes, works, outage, says("a2", losing)),
		when("… is in this site", no, steady("a2"), says("a2", reaching("a2")), outage),
	)
}

func TestProbeRate(t *testing.T) {
	rate := func(doubted bool) func(*world) pathprobe.Rate {
		return func(w *world) pathprobe.Rate {
			rate, changed := w.UpdateProbeRate(&w.own, &w.decision, doubted, false)
			if _, again := w.UpdateProbeRate(&w.own, &w.decision, doubted, false); changed != (rate != pathprobe.Off) || again {
				t.Errorf("rate %v: changed is %t, and then %t", rate, changed, again)
			}
			return rate
		}
	}
	local := steady("a2")
	check(t, rate(false),
		when("nobody announces", pathprobe.Off, fromNothing),
		when("this node does", pathprobe.Steady, active),
		when("a new route has no result", pathprobe.Fast, elected("a2")),
		when("… for a while", pathprobe.Steady, elected("a2"), wait(timing.FastProbing)),
		when("it is reached", pathprobe.Steady, elected("a2"), reach("a2")),
		when("another node is", pathprobe.Fast, elected("a2"), reach("a3")),
		when("a new loss", pathprobe.Fast, local, blip),
		when("a new loss of a port", pathprobe.Fast, local, connect("a2"), portClosed("a2")),
		when("an old loss", pathprobe.Steady, local, blip, wait(timing.FastProbing), lost),
		when("a hint", pathprobe.Fast, local, reflected("a2", 0), withdrawn),
		when("an old hint", pathprobe.Steady, advertisedBy("a2"), withdrawn, wait(timing.FastProbing)),
		when("a silent announcer", pathprobe.Fast, local, dies("a2")),
		when("… that is replaced", pathprobe.Steady, local, dies("a2"), elected("a3"), reach("a3")),
		when("a guarded withdrawal", pathprobe.Urgent, func(w *world) { w.own.Handover = handover.Guarded }),
	)
	check(t, rate(true), when("its own route is in doubt", pathprobe.Fast, local, (*world).RoutesChanged))
}

func TestExportOfAPeerIsReportedOnce(t *testing.T) {
	newlyExported := func(w *world) []string {
		together(announces("a3"), says("b2", unexported))(w)
		exported, _ := w.TrackPeers()
		return exported
	}
	check(t, newlyExported,
		when("beside an older one", []string{"a3"}, announces("a2")),
		when("not while it is stale", []string{}, unsynced("a3")),
		when("not while it is down", []string{}, dies("a3")),
	)
}

func TestLeadsToAnotherHost(t *testing.T) {
	check(t, (*world).LeadsToAnotherHost,
		when("this node answers", false, reach("a1")),
		when("another does", true, reach("a2")),
		when("only a router can tell", true, blip, reflected("a2", 0)),
		when("… and the probes contradict it", false, reach("a2"), blip, reflected("a2", 0)),
	)
}

func TestMayBeServedElsewhere(t *testing.T) {
	peerRoute := reflected("a2", 0)
	accepts := pathLost(pathprobe.ServiceResult{Answered: port80})
	fails := pathLost(pathprobe.ServiceResult{Lost: port80, Confirmed: port80})
	check(t, (*world).MayBeServedElsewhere,
		when("nothing is known", false, blip),
		when("a port accepts connections", true, accepts),
		when("a router has a peer's route", true, lost, peerRoute),
		when("… whose port has never worked", true, fails, peerRoute),
		when("… whose port has only just failed", true, accepts, pathLost(pathprobe.ServiceResult{Lost: port80}), peerRoute),
		when("… whose port has failed for good", false, accepts, fails, peerRoute),
	)
}

func TestLeadsToHeardAnnouncer(t *testing.T) {
	check(t, (*world).LeadsToHeardAnnouncer,
		when("an announcer is reached", true, steady("a2")),
		when("… and is unheard", false, steady("a2"), dies("a2")),
		when("no path probe is answered", true, announces("a2"), blip),
		when("… and the route is tentative", false, announces("a2", tentative), blip),
	)
}

func TestHasAllClients(t *testing.T) {
	check(t, func(w *world) bool { return w.HasAllClients(&w.own, "a1", time.Second) },
		when("every probe arrives", true, longActive, says("b1", reaching("a1"))),
		when("one goes elsewhere", false, longActive, says("b1", reaching("b1"))),
		when("… or has never passed", true, longActive, says("b1", losing)),
		when("none has ever passed", false, active, blip, wait(time.Minute)),
	)
}

func TestAnnouncementThatBeganUnheard(t *testing.T) {
	for name, tt := range map[string]struct {
		news   report
		missed bool
	}{
		"it is the same": {term(1), false},
		"a new term":     {term(2), true},
		"a restart":      {func(s *cluster.ServiceState) { s.Young = true }, true},
	} {
		w := newWorld(t, parseModel(t, ""))
		inTurn(announces("a2", term(1)), dies("a2"))(w)
		together(becomes("a2", cluster.Alive), says("a2", tt.news))(w)
		if _, missed := w.TrackPeers(); (len(missed) > 0) != tt.missed {
			t.Errorf("%s: missed %v, want one: %t", name, missed, tt.missed)
		}
	}
}

// A peer's heartbeat can return before its new state does.
func TestAnnouncementThatIsLearnedAfterTheHeartbeat(t *testing.T) {
	w := newWorld(t, parseModel(t, ""))
	inTurn(announces("a2", term(1)), dies("a2"), together(becomes("a2", cluster.Alive), unsynced("a2")))(w)
	says("a2", term(2))(w)
	if _, missed := w.TrackPeers(); len(missed) != 1 {
		t.Errorf("missed %v, want a2", missed)
	}
}

// A peer's new state can also arrive first, for example through a third node, while the peer still counts as dead.
func TestAnnouncementThatIsLearnedBeforeThePeerIsAlive(t *testing.T) {
	w := newWorld(t, parseModel(t, ""))
	inTurn(announces("a2", term(1)), dies("a2"), says("a2", term(2)))(w)
	w.TrackPeers()
	becomes("a2", cluster.Alive)(w)
	if _, missed := w.TrackPeers(); len(missed) != 1 {
		t.Errorf("missed %v, want a2", missed)
	}
}

// The journal names the first VIP that is lost, which must not depend on chance.
func TestOwnPathsFollowTheConfiguredOrder(t *testing.T) {
	const vips = "10.255.0.14/32, 10.255.0.11/32, 10.255.0.15/32, 10.255.0.12/32, 10.255.0.10/32, 10.255.0.13/32"
	check(t, func(w *world) string {
		var order []string
		for report := range w.OwnPaths {
			order = append(order, report.VIP.String())
		}
		return strings.Join(order, ", ")
	}, when("six VIPs", vips, with("vips: ["+vips+"]")))
}

// A peer without path probes never answers them, so they are lost until its withdrawal has spread.
func TestLossAfterAPeerWithoutProbesHasWithdrawn(t *testing.T) {
	replaced := inTurn(withoutProbes("a2"), announces("a2"), steady("a3"), says("a2", noRoute))
	check(t, func(w *world) bool { return judge{&w.Analyser, &w.own}.routesSettled() },
		when("its route may remain", false, replaced),
		when("its route has gone", true, replaced, wait(timing.BGPPropagation)),
	)
}
