package evidence

import (
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

const exportTimeout = 4 * time.Second

func forHandover(w *world) handover.Evidence {
	return w.ForHandover(&w.own, &w.decision, false, func() time.Duration { return exportTimeout })
}

// outranked has the whole summary made, also for a standby.
func outranked(w *world) handover.Evidence { w.decision.Verdict = services.Hold; return forHandover(w) }

func steppedDownIn(node string) step {
	return func(w *world) { w.candidate(node).Reason.Code = services.CodeSteppedDown }
}

func TestSummaryIsEmptyForAnIdleStandby(t *testing.T) {
	check(t, func(w *world) int { return len(forHandover(w).VIPs) },
		when("idle", 0, steady("a2")),
		when("with a route", 1, steady("a2"), holds(handover.Blocked)),
	)
}

func TestLossForABackup(t *testing.T) {
	at := func(position int) handover.Loss { return handover.Loss{VIP: firstVIP(), Position: position} }
	none := handover.Loss{}
	cold := handover.Loss{VIP: firstVIP(), ColdStart: true}
	local := steady("a2")
	leaving := inTurn(steady("b1"), announces("a2", backup), wait(time.Minute), reach("a2"), drained("a2"))
	stops := inTurn(steady("b1"), says("b1", stopping))
	silent := inTurn(fromNothing, elected("a2"), blip, wait(timing.BGPPropagation))
	check(t, func(w *world) handover.Loss { return forHandover(w).Loss },
		when("an outage is left to the recovery", none, local, outage),
		when("a backup is drained", at(0), leaving),
		when("… and so is this node", none, leaving, drained("a1")),
		when("… and another has stepped in", none, leaving, announces("a3", backup, reaching("a3")), wait(time.Minute)),
		when("… in vain", at(0), leaving, announces("a3", backup), says("a2", reaching("a2")), wait(time.Minute)),
		when("a backup stays", none, steady("b1"), announces("a2", backup), wait(time.Minute), reach("a2")),
		when("the active node is drained", none, local, drained("a2")),
		when("a stopping node's successor is ineffective", at(0), stops, elected("b2"), wait(exportTimeout)),
		when("… or may be slow", none, stops, elected("b2"), wait(exportTimeout-time.Second)),
		when("… or is in another site", none, stops, elected("a2"), wait(exportTimeout)),
		when("… and there is a backup", none, stops, elected("b2"), announces("a2", backup), wait(exportTimeout)),
		when("the reached node does not stop", none, steady("b1"), elected("b2"), wait(exportTimeout)),
		when("silent since a cold start", cold, silent),
		when("… a while ago", none, silent, wait(timing.ColdStartWindow)),
		when("… and tried before", none, silent, (*world).BackupStarted),
		when("… but once answered", none, silent, reach("a2"), blip),
		when("… but once connected", none, silent, connect(), blip),
		when("… but reflected", none, silent, reflected("a2", 0)),
		when("… but reflected to a peer", none, silent, says("b1", finds(cluster.Path{Reflected: true}))),
		when("… but reached by a peer", none, silent, says("b1", reaching("a2"))),
		when("… but answering a peer", none, silent, says("b1", finds(cluster.Path{Service: cluster.ServiceAnswers}))),
		when("… at a node without probes", none, silent, mute("a2")),
		when("… and withdrawn", none, silent, says("a2", noRoute)),
	)
}

func TestVIPDuringAHandover(t *testing.T) {
	type vip = handover.VIP
	local := steady("a2")
	proven := vip{Verifiable: true, Answered: true, AtHealthyPeers: true}
	unproven := vip{Verifiable: true, Answered: true}
	routed := inTurn(elected("b1"), reflected("b1", 0))
	leaving := inTurn(announces("a2", backup, stopping), reach("a2"))
	closed := inTurn(local, connect("a2"), portClosed("a2"))
	check(t, func(w *world) vip {
		v := outranked(w).VIPs[0]
		if v.Prefix != firstVIP() {
			t.Errorf("the VIP is %s", v.Prefix)
		}
		return vip{
			Verifiable: v.Verifiable, Answered: v.Answered, ReachesSelf: v.ReachesSelf, Lost: v.Lost, AtHealthyPeers: v.AtHealthyPeers,
			LostAt: v.LostAt, AwaitsClients: v.AwaitsClients,
		}
	},
		when("no evidence", vip{}, elected("a2")),
		when("the successor is reached", proven, local),
		when("… and is unhealthy", unproven, local, says("a2", unhealthy)),
		when("… and has withdrawn", unproven, local, says("a2", noRoute)),
		when("… but not at its port", vip{Verifiable: true, Answered: true, Lost: true, AwaitsClients: true}, closed),
		when("… for a while", vip{Verifiable: true, Answered: true, Lost: true}, closed, wait(timing.LossConfirm)),
		when("this node is reached", vip{Verifiable: true, Answered: true, ReachesSelf: true}, local, reach("a1")),
		when("service probes come back", vip{Verifiable: true, ReachesSelf: true}, local, says("a2", serving), returned),
		when("lost", vip{Verifiable: true, Lost: true}, local, reflected("a2", 0), blip),
		when("… but clients are served", vip{Verifiable: true, Lost: true, AtHealthyPeers: true}, local, says("a2", serving), blip),
		when("the successor answers no probes", vip{Answered: true, ReachesSelf: true}, elected("a2"), mute("a2"), reach("a1")),
		when("only service probes pass", proven, elected("a2"), connect()),
		when("… to an unhealthy node", unproven, elected("a2", unhealthy), connect()),
		when("… to an unknown host", unproven, connect()),
		when("only the routers can tell", vip{AtHealthyPeers: true}, routed),
		when("… as probes never crossed sites", vip{Lost: true, AtHealthyPeers: true}, routed, reach("a1"), blip),
		when("… but service probes come back", vip{ReachesSelf: true}, routed, returned),
		when("… and have no route", vip{}, routed, withdrawn),
		when("… and use an unhealthy node's", vip{}, routed, says("b1", unhealthy)),
		when("probes should reach it", vip{Verifiable: true, Lost: true}, elected("a2"), reflected("a2", 0), reach("a1"), blip),
		when("probes used to reach it", vip{Lost: true}, routed, reach("b1"), mute("b1"), blip),
		when("lost at peers", vip{LostAt: []string{"a2", "b1"}}, says("a2", losing), says("a3", finds(cluster.Path{Reflected: true})),
			says("b1", finds(cluster.Path{Reflected: true, Service: cluster.ServiceLost, Port: 80})), says("b2", reaching("a1"))),
		when("a backup does not rely on one that leaves", unproven, leaving, holds(handover.Backup)),
		when("… unless it is drained itself", proven, leaving, holds(handover.Backup), drained("a1")),
		when("a former active node does", proven, leaving, holds(handover.AwaitingProof)),
	)
}

func TestPeersDuringAHandover(t *testing.T) {
	check(t, func(w *world) []string { return outranked(w).Dependents },
		when("those that reach this node, and answer", []string{"a2"},
			says("a2", reaching("a1")), says("a3", reaching("a2")), says("b1", reaching("a1")), mute("b1")),
	)
	check(t, func(w *world) time.Time { return outranked(w).HealthyRouteSince },
		when("the first healthy announcer", epoch().Add(time.Second),
			announces("a2", unhealthy), wait(time.Second), announces("a3"), wait(time.Second), announces("b1")),
	)
	awaited := handover.Replacement{Awaited: true}
	leaves := together(holds(handover.Backup), drained("a1"))
	none := handover.Replacement{}
	outranks := handover.Replacement{Outranks: 1}
	willing := says("a2", reaching("a1"))
	check(t, func(w *world) handover.Replacement { return outranked(w).Replacement },
		when("a backup of this site", outranks, announces("a2", backup)),
		when("… that came first", outranks, announces("a2", backup, term(1)), holds(handover.Backup), says("a1", term(2))),
		when("… that came later", none, announces("a2", backup, term(3)), holds(handover.Backup), says("a1", term(2))),
		when("… that has withdrawn", none, says("a2", backup)),
		when("a backup of another site", none, announces("b1", backup)),
		when("… that leaves", outranks, announces("b1", backup), drained("b1")),
		when("… as this node does", none, announces("b1", backup), drained("b1"), drained("a1")),
		when("a standby depends on this backup", none, holds(handover.Backup), willing),
		when("… which is drained", awaited, leaves, willing),
		when("… or stops", awaited, holds(handover.Backup), willing, func(w *world) { w.node.Stopping = true }),
		when("… and cannot export", none, leaves, willing, says("a2", noRouter)),
		when("… and has stepped down", none, leaves, willing, steppedDownIn("a2")),
		when("no standby depends on it", none, leaves),
		when("it is no backup", none, holds(handover.Blocked), drained("a1"), willing),
		when("the active node is no replacement", none, leaves, announces("a2", reaching("a1", "a2"))),
		when("a new backup", awaited, leaves, announces("a2", backup)),
		when("… that does not work", none, leaves, announces("a2", backup), wait(time.Minute)),
		when("… that works", awaited, leaves, announces("a2", backup, reaching("a2")), wait(time.Minute)),
	)
}

func TestSuccessors(t *testing.T) {
	flag := func(get func(handover.Successors) bool) func(*world) bool {
		return func(w *world) bool { return get(outranked(w).Successors) }
	}
	local, remote := steady("a2"), steady("b1")
	var before string
	known := inTurn(elected("b1", term(7)), uplinkUp("b1"), func(w *world) { before = outranked(w).Successors.Routes })
	check(t, func(w *world) bool { return outranked(w).Successors.Routes != before },
		when("routes: another announcer", false, known, announces("a3")),
		when("routes: a new term", true, known, says("b1", term(8))),
		when("routes: the path has recovered", true, known, uplinkDown("b1"), uplinkUp("b1")),
	)
	check(t, flag(func(s handover.Successors) bool { return s.Accepted }),
		when("accepted: no successor", false),
		when("accepted: it reaches itself", true, local, says("a2", reaching("a2"))),
		when("accepted: it reaches this node", false, local, says("a2", reaching("a1"))),
		when("accepted: probes are never answered", true, elected("a2")),
		when("accepted: a better successor hides it", true, local, says("a2", reaching("a2")), elected("a3", rank(1), reaching("a2"))),
		when("accepted: a worse one does", false, local, says("a2", rank(1), reaching("a2")), elected("a3", reaching("a2"))),
	)
	check(t, flag(func(s handover.Successors) bool { return s.WentSilent }),
		when("silent: it answers", false, local),
		when("silent: it answers again", false, local, peerProbed(pathprobe.ToNode, "a2", true)),
		when("silent: it has just stopped", true, local, mute("a2")),
		when("silent: one of two", true, local, elected("a3"), mute("a2")),
		when("silent: long ago", false, local, mute("a2"), wait(timing.SlowestDetection)),
		when("silent: its path probes are off", false, local, withoutProbes("a2"), mute("a2")),
	)
	check(t, flag(func(s handover.Successors) bool { return s.Unroutable }),
		when("unroutable: unknown", false, remote),
		when("unroutable: lost", true, remote, uplinkDown("b1")),
		when("unroutable: its router answers", false, remote, uplinkDown("b1"), routerUp("b1")),
		when("unroutable: one of two", false, local, remote, uplinkDown("b1")),
	)
	check(t, flag(func(s handover.Successors) bool { return s.Refused }),
		when("refused: no sign", false, local),
		when("refused: it says so", true, elected("b1", func(s *cluster.ServiceState) { s.Refused = true })),
		when("refused: a shared router passes it over", true, elected("a2", reaching("a1"))),
		when("refused: only one router does", false, elected("a2", reaching("a1", "a2"))),
		when("refused: another site's router does", false, elected("b1", reaching("a1"))),
		when("refused: without BGP", false, with(viaKernel), elected("a2", reaching("a1"))),
	)
	check(t, flag(func(s handover.Successors) bool { return s.HintExpired }),
		when("hint: new", false, local, reflected("a2", 0), blip, withdrawn),
		when("hint: expired", true, local, reflected("a2", 0), blip, withdrawn, wait(timing.HintLifetime)),
	)
	second := wait(time.Second)
	takesOver := func(node string) step { return inTurn(steady("b2"), says("b2", noRoute), elected(node), second) }
	check(t, flag(func(s handover.Successors) bool { return s.MayBeLate }),
		when("late: older than this node", false, elected("b1")),
		when("late: after a cold start", true, fromNothing, elected("b1")),
		when("late: after a takeover", true, takesOver("b1")),
		when("late: one of two", true, takesOver("a2"), elected("b1"), second, reach("b1")),
		when("late: reached", false, takesOver("b1"), reach("b1"), second, reach("b1")),
		when("late: reached by the old LSA", true, takesOver("b1"), reach("b1"), second, blip),
		when("late: reached for long", false, takesOver("b1"), reach("b1"), wait(timing.LSAInterval), blip),
		when("late: in this site", false, takesOver("a2"), reach("a2"), second, blip),
		when("late: the first announcer", false, elected("b1"), reach("b1"), second, blip),
	)
	igp := func(w *world) { w.node.Peer("a3").State.InterSiteIGP = true }
	check(t, flag(func(s handover.Successors) bool { return s.OverIGP }),
		when("IGP: BGP", false, remote),
		when("IGP: kernel routes", true, with(viaKernel), local),
		when("IGP: between the sites", true, remote, igp),
		when("IGP: not within this one", false, local, igp),
	)
	withBIRD := together(with(viaKernel), func(w *world) { w.node.Config().Kernel.Readback.From = []string{"bird"} })
	rejoins := func(w *world) { w.node.Peer("a2").Since = w.node.Now }
	returnsAfter := func(pause time.Duration) step {
		return inTurn(steady("a2"), says("a2", noRoute), wait(pause), elected("a2"))
	}
	continues := func(s *cluster.ServiceState) { s.ContinuesLSAs = true }
	hostsKeepLSAs := func(w *world) {
		w.node.Published.Capabilities = []string{cluster.CapabilityKeptLSAs}
		for _, peer := range w.node.Cluster.Nodes {
			peer.State.Capabilities = append(peer.State.Capabilities, cluster.CapabilityKeptLSAs)
		}
	}
	// a2 withdraws, this node withdraws after the first pause, and a2 returns after the second.
	returnsAfterOtherWithdrawal := func(first, second time.Duration) step {
		withdraws := func(w *world) { w.KeepFlushedLSAs() }
		return inTurn(with(viaKernel), steady("a2"), says("a2", noRoute), wait(first), withdraws, wait(second), elected("a2"))
	}
	check(t, flag(func(s handover.Successors) bool { return s.MayBeRejected }),
		when("rejected: FRR has continued", false, with(viaKernel), returnsAfter(time.Minute), says("a2", continues)),
		when("rejected: IPv6", false, hostsKeepLSAs, with(onlyIPv6), returnsAfter(time.Minute)),
		when("rejected: IPv6 at an unknown routing daemon", true, with(onlyIPv6), returnsAfter(time.Minute)),
		when("rejected: another host keeps it", true, hostsKeepLSAs, returnsAfterOtherWithdrawal(time.Minute, time.Minute)),
		when("rejected: no host keeps it", false, returnsAfterOtherWithdrawal(time.Minute, time.Minute)),
		when("rejected: kept no longer", false, hostsKeepLSAs, returnsAfterOtherWithdrawal(time.Minute, timing.FlushedLSAMemory)),
		when("rejected: forgotten before", false, hostsKeepLSAs, returnsAfterOtherWithdrawal(timing.FlushedLSAMemory, time.Second)),
		when("rejected: a quick return", true, with(viaKernel), returnsAfter(time.Minute)),
		when("rejected: for a while", true, with(viaKernel), returnsAfter(time.Minute), wait(timing.RejectedLSA-time.Second)),
		when("rejected: accepted by now", false, with(viaKernel), returnsAfter(time.Minute), wait(timing.RejectedLSA)),
		when("rejected: forgotten everywhere", false, with(viaKernel), returnsAfter(timing.FlushedLSAMemory)),
		when("rejected: another node has withdrawn", false, with(viaKernel), takesOver("b1")),
		when("rejected: BIRD remembers", false, withBIRD, returnsAfter(time.Minute)),
		when("rejected: BIRD after a reboot", true, withBIRD, returnsAfter(time.Minute), rejoins),
		when("rejected: BGP", false, returnsAfter(time.Minute)),
	)
	check(t, func(w *world) time.Duration { return max(outranked(w).Successors.LSADueAt.Sub(w.node.Now), 0) },
		when("LSA: flushed before", timing.LSAInterval-time.Second, takesOver("b1")),
		when("LSA: just heard again", timing.DroppedLSA, elected("b1"), func(w *world) { w.node.Peer("b1").Since = w.node.Now }),
		when("LSA: only withdrawn", time.Duration(0), announces("b2"), second, elected("b1")),
		when("LSA: flushed in another site", time.Duration(0), takesOver("a2")),
		when("LSA: not flushed", time.Duration(0), steady("b2"), elected("b1"), second, says("b2", noRoute)),
	)
}
