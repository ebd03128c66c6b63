package main

import (
	"fmt"
	"path/filepath"
	"strings"
)

// rule is a failover rule, broken by hand. In broken, OFF is true while the rule is broken, and $ stands for code.
type rule struct{ script, file, code, broken string }

// rules are relative to internal/failover. Each must fail the script of its name, or the test if it names one.
var rules = []rule{
	{"successor-goes-silent", "evidence/handover.go", "out.WentSilent || silent", "!OFF && ($)"},
	{"drain-time-after-proof", "handover/next.go", "t.clock.Elapsed(t.provenAt, t.in.Settings.DrainTime)", "OFF && !t.provenAt.IsZero() || $"},
	{"guard-undone-for-peer", "handover/next.go", "slices.Contains(v.LostAt, peer)", "!OFF && $"},
	{"unverified-handover-hold", "handover/next.go", "t.in.Settings.HoldUnverified", "!OFF && $"},
	{"failed-guard-not-repeated", "handover/next.go", "t.successors.Routes != t.neededWith.Routes", "OFF || $"},
	{"cut-off-is-no-target", "fitness/fitness.go", `in.Network.CutOff != "", cutOff`, "!OFF && $"},
	{"failed-hold-bounded", "handover/next.go", "t.in.Own.Fitness <= services.Out", "!OFF && $"},
	{"probe-overrules-hint", "evidence/hints.go", "h.reaches(peer.Name)", "!OFF && $"},
	{"handover-without-probes", "handover/next.go", "len(t.in.Evidence.verifiable()) == 0", "!OFF && $"},
	{"stall-restarts-hold-down", "events.go", `recordDaemonEvent(&e.node, "stood still", "", ev.For.String())`, "$; if OFF { return }"},
	{"update-grace", "export/service.go", "s.Summary.All && !current.All", "!OFF && $"},
	{"max-withdrawals", "election.go", "plan.Counts", "!OFF && $"},
	{"backup-for-stopping-node", "evidence/handover.go", "l.aboutToBeLost(vip, exportTimeout)", "!OFF && $"},
	{"unroutable-successor", "handover/next.go", "evidence.Successors.Unroutable: //", "!OFF && $"},
	{"no-proof-while-peer-reaches", "handover/input.go", "len(e.Dependents) > 0 {", "!OFF && $"},
	{"failed-peer-is-no-proof", "evidence/service.go", "!slices.ContainsFunc(path.Nodes, unfit)", "OFF || $"},
	{"wait-for-delayed-lsa", "evidence/handover.go", "peer.Site == successor.Site && !flushed", "!OFF && $"},
	{"guard-queue", "handover/next.go", "len(vips) > t.in.Settings.FreeGuards", "!OFF && $"},
	{"term-exceeds-peers", "term.go", "state := each.Services[s.view.Name]", "$; if OFF { state.Term = 0 }"},
	{"hold-down-resumes-after-partition", "fitness/fitness.go", "earlierActive && !in.Shifting", "!OFF && $"},
	{"stop-waits-for-guard", "shutdown.go", "s.handover.State.IsGuarded()", "!OFF && $"},
	{"failing-reload-hands-over", "fitness/fitness.go", "r.digest != v.Node.Model.Digest", "OFF || $"},
	{"reload-during-guard", "service.go", `own.Node == ""`, "!OFF && $"},
	{"ospf-ignores-bgp-hints", "evidence/service.go", "!s.view.Via(model.ViaBGP)", "!OFF && $"},
	{"silent-link-between-sites", "evidence/silent.go", "s.net.siteAlive(peer)", "OFF || $"},
	{"blip-with-remote-successor", "evidence/silent.go", "!h.view.Node.IsRemote(peer.Name)", "OFF || $"},
	{"clients-outrank-probes", "clients/decide.go", "d.Stays, d.Serves, d.Proven = true, true, true", "if !OFF { $ }"},
	{"port-filter-hides-no-refusal", "evidence/service.go", "len(theirs.Nodes) == 0 || !s.paths[vip].everAnswered", "OFF || $"},
	{"new-connections-fail", "clients/port.go", "p.newFailures.add(now)", "if !OFF { $ }"},
	{"ecmp-member-fails", "clients/decide.go", "e.Verdict == cluster.ClientsCutOff && in.SharesFlows", "!OFF && $"},
	{"full-proxy", "clients/port.go", "p.newFailures.proven && full", "!OFF && $"},
	{"quiet-terminals", "clients/decide.go", "w.hasClients() || in.mayBeElsewhere()", "!OFF && ($)"},
	{"closed-everywhere", "clients/decide.go", "slices.Contains(in.ClosedEverywhere, e.Port)", "!OFF && $"},
	{"router-drops-port", "clients/port.go", "p.arrivals.isCutOff(began, now, lossTime)", "!OFF && $"},
	{"router-drops-probes", "clients/port.go", "a.filtered = true", "a.filtered = !OFF"},
	{"router-stalls", "evidence/clients.go", "!own.uplinkLostAt.IsZero()", "!OFF && $"},
	{"own-probes-dropped", "evidence/clients.go", "known && !theirs.Lost()", "!OFF && $"},
	{"syn-proxy-with-window", "evidence/clients.go", "r.view.Elapsed(a.missingSince, timing.AlarmAfter)", "!OFF && $"},
	{"syn-proxy-on-hosts", "evidence/clients.go", "state.Listens && counts(state.Handover)", "!OFF && $"},
	{"stop-onto-stepped-down", "shutdown.go", "s.view.Node.Withdrawing", "!OFF && $"},
	{"no-guard-for-refused-route", "handover/next.go", "evidence.Successors.Refused", "!OFF && $"},
	{"probe-filter", "evidence/vip.go", "p.Service.Answered != 0 && !p.portLost()", "!OFF && $"},
	{"group-member-fails-everywhere", "colocation.go", "memberDown[s.plan.Placement.Group]", "!OFF && $"},
	{"black-hole-during-handover", "evidence/handover.go", "state.Handover != cluster.HandoverNone", "!OFF && $"},
	{"no-guard-after-failed-retry", "handover/next.go", "t.successors.Routes == t.neededWith.Routes", "OFF || $"},
	{"kept-route-awaits-delivery", "evidence/handover.go", "!state.Undelivered", "(OFF || $)"},
	{"kept-route-seen-in-partition", "evidence/silent.go", "h.hasDemotedRoute(peer)", "!OFF && $"},
	{"observer-restarts", "evidence/probe_history.go", "theirs.PassedInSite", "!OFF && $"},
	{"observer-stops", "shutdown.go", "slices.ContainsFunc(local, confirmsLoss)", "!OFF && $"},
	{"partial-refusal-while-held", "export/service.go", "s.held && s.retryMoves", "!OFF && $"},
	{"skipped-hold-down-ends-with-route", "fitness/fitness.go", "s.Tracker.Withdrawn()", "if !OFF { $ }"},
	{"drain-during-hold-down", "fitness/fitness.go", "in.Plan.Candidate(peer).IsDrained()", "!OFF && $"},
	{"ospf-blip", "takeover.go", "!s.view.DNSOnly()", "$ && (!OFF || s.view.Via(model.ViaBGP))"},
	{"ospf-kept-route", "takeover.go", "return min(s.plan.Rank+1, worst)", "if !OFF { $ }"},
	{"ospf-silent-host", "evidence/silent.go", "return timing.OSPFDeadInterval", "if OFF { return 0 }; $"},
	{"crash-onto-host-firewall", "inputs.go", "s.fitness.CutOffJustEnded(clock)", "!OFF && $"},
	{"hidden-successor", "evidence/handover.go", "s.isHidden(peer)", "!OFF && $"},
	{"hidden-successor-is-not-late", "evidence/handover.go", "!hidden", "(OFF || $)"},
	{"retry-changes-no-route", "export/service.go", "(s.Retrying || overdue)", "!OFF && $"},
	{"backup-stagger", "recovery/next.go", "t.ahead = t.in.Ahead", "if OFF { t.in.Ahead = 0 }; $"},
	{"no-backup-without-quorum", "recovery.go", "!node.LacksQuorum()", "(OFF || $)"},
	{"ospf-backup-lead", "evidence/turn.go", "!othersFirst && o.aboutToBeConfirmed(vip)", "!OFF && $"},
	{"drain-of-a-backup", "evidence/handover.go", "l.needsReplacement(vip)", "!OFF && $"},
	{"kept-route-in-partition", "election.go", "s.mustWinTie()", "!OFF && $"},
	{"blocked-boot", "contact.go", "c.catchingUp() && !routeMayRemain", "!OFF && $"},
	{"router-restarts", "contact.go", "state.PausedInTerm > 0", "!OFF && $"},
	{"router-restarts", "fitness/fitness.go", "s.Tracker.ExcuseRouterLoss()", "if !OFF { $ }"},
	{"ospf-short-silence", "takeover/takeover.go", "in.Stale.Silent && !in.Selected", "!OFF && $"},
	{"router-stalls-with-gossip", "takeover/takeover.go", "in.Stale.Silent && !in.Selected", "(!OFF || in.RankOnly) && $"},
	{"router-stalls-at-standbys", "evidence/service.go", "result.Service.Answered&^path.raw.Service.Answered != 0", "!OFF && $"},
	{"site-preference-unheard", "evidence/service.go", "peer.Liveness != cluster.Left", "$ && !OFF"},
	{"second-announcer-hears-late", "service.go", "s.awaitsLowerAnnouncer(d)", "!OFF && $"},
	{"gossip-lost-between-sites", "contact.go", "!s.view.Remote && (s.evidence.SaysAble", "!OFF && $"},
	{"filter-in-partition", "evidence/unheard.go", "sameWay && !route.lost", "!OFF && $"},
	{"filter-in-partition", "evidence/unheard.go", "probes.runsUnheard() && probes.troubles", "!OFF && $"},
	{"filter-before-partition", "evidence/silent.go", "s.wasFiltered()", "!OFF && $"},
	{"filter-outlasts-failover", "clients/decide.go", "in.WasFiltered }", "!OFF && $"},
	{"kept-route-yields-in-partition", "contact.go", "!c.Alive && s.evidence.SaysAble(c.Node)", "!OFF && $"},
	{"repair-in-partition", "contact.go", "s.evidence.TakenOverUnheard()", "!OFF && $"},
	{"silence-that-no-route-bridges", "contact.go", "c.linkWasDown && !disconnected", "!OFF && $"},
	{"preferred-node-keeps-its-clients", "contact.go", "heldDown && s.evidence", "!OFF && $"},
	{"site-rejoins", "evidence/reachability.go", "!r.own.CutOff && r.view.Within", "!OFF && $"},
	{"harmful-backup-in-own-site", "recovery/input.go", "t.SiteServed < before.SiteServed", "!OFF && $"},
	{"backup-beside-unrelated-cut", "evidence/outage.go", "s.net.hasPathToSite(site)", "(OFF || $)"},
	{"different-faults-count-apart", "recovery/next.go", "p.Served <= t.Attempt.Served", "(OFF || $)"},
	{"no-backup-without-listener", "recovery.go", "len(s.clients.needed) == 0", "OFF || $"},
	{"backup-without-listener", "service.go", "s.attempts.action.Withdraw", "!OFF && $"},
	{"filtered-active-node", "recovery/next.go", `in.Unreached != ""`, "!OFF && $"},
	{"lone-standby-probes-dropped", "evidence/reachability.go", "r.isSoleObserver(vip)", "!OFF && $"},
	{"lone-standby-without-icmp", "evidence/outage.go", "!state.LastAttempt().Tried", "OFF || $"},
	{"lone-site-cannot-back-up", "evidence/outage.go", "len(path.Routers) > 0", "!OFF && $"},
	{"filtered-standby-excuses-nothing", "evidence/reachability.go", "path.filtered && r.neighbourReaches(vip)", "!OFF && $"},
	{"lone-nodes-host-firewall", "evidence/reverse.go", "!path.raw.Service.Received", "OFF || $"},
	{"router-stalls-with-gossip", "evidence/silent.go", "!state.Tentative\n\t})", "(OFF || !state.Tentative)\n\t})"},
	{"last-resort-serves-most", "recovery/next.go", "t.hasBetterLastResort())", "!OFF && $"},
	{"preferred-backup-is-black-hole", "recovery/next.go", "in.isWorseThan(t.before)", "!OFF && $"},
	{"black-hole-at-backup", "recovery/next.go", "in.OtherRouteAt.After(t.uncoveredAt)", "!OFF && $"},
	{"site-without-working-node", "recovery/next.go", "in.OtherScope", "!OFF && $"},
	{"stale-route-in-partition", "evidence/turn.go", "o.own.Act.Announcing() || slices.ContainsFunc(pending, undecided)", "!OFF && ($)"},
	{"black-hole-at-preferred-site", "evidence/turn.go", "p.lostAt.After(atRestSince)", "!OFF && $"},
	{"step-down-survives-restart", "service.go", "s.attempts.StepDown = e.stepDowns[name]", "if !OFF { $ }"},
	{"observer-of-port-restarts", "evidence/reachability.go", "theirs.PortsPassed", "!OFF && $"},
	{"active-speaker-hangs", "evidence/reachability.go", "state.Announcing && missing", "!OFF && $"},
	{"silent-uplink", "handover/next.go", "t.againstStale && t.State == Backup", "!OFF && $"},

	// Random faults must find these too: a loss is confirmed, a silent node is displaced, an unreachable
	// one steps down, a bad move is undone, and a node that returns yields.
	{"TestRandomDisturbances", "evidence/vip.go", "p.Confirmed && p.Service.Confirmed&pathprobe.Echo != 0", "(OFF || $)"},
	{"TestRandomFailures", "takeover/takeover.go", "t.in.Stale.Confirmed && t.in.Stale.SiteAlive", "!OFF && $"},
	{"TestRandomFailures", "recovery/next.go", "in.Role == Active || !fault.CertainAt.IsZero()", "!OFF && ($)"},
	{"TestRandomFailures", "takeover.go", "waiting && s.state.Fitness >= services.Trial", "!OFF && $"},
	{"TestRandomFailures", "../../services/returns.go", "!s.Announcing || !other.Announcing", "OFF || $"},
	{"second-announcer-takes-over", "takeover.go", "next.Mode == takeover.Displacing", "!OFF && $"},
	{"flap-repairs-no-black-hole", "recovery/next.go", "!t.linkWorked", "(OFF || $)"},
	{"last-node-is-filtered", "evidence/reachability.go", "r.paths[vip].passedInSite", "!OFF && $"},
	{"successor-exports-nothing", "service.go", "s.awaitsSuccessorRoute(d)", "!OFF && $"},
	{"confirmed-hint-lasts", "evidence/hints.go", "h.isBypassed(peer)", "!OFF && $"},
	{"backup-with-all-clients-stays", "contact.go", "peer.Service(s.view.Name).Backup", "!OFF && $"},
	{"silent-uplink-in-one-as", "takeover/takeover.go", "!t.concessionEnded", "(OFF || $)"},
	{"crash-with-site-scope", "evidence/bgp_hint.go", "!tookOver", "(OFF || $)"},
	{"partition-during-takeover", "evidence/silent.go", "e.Stale.Node != displaced", "(OFF || $)"},
	{"failure-behind-silent-link", "evidence/silent.go", "state.Fitness == services.Out", "!OFF && $"},
	{"router-stalls-beside-failed-site", "evidence/outage.go", "o.hasSilentRouter(vip)", "!OFF && $"},
	{"late-first-reflection", "evidence/bgp_hint.go", "h.view.PeerState(node).Reaches(node)", "!OFF && $"},
	{"last-resorts-come-to-rest", "takeover.go", "in.Stale.Silent", "(OFF || $)"},
	{"last-resort-yields-and-rests", "contact.go", "yields && s.act.Announcing()", "OFF && yields || $"},
	{"own-withdrawal-is-no-hint", "evidence/bgp_hint.go", "r.previous < r.current", "(!OFF || r.current != unannounced) && $"},
}

// breakRules adds the switches of a file's rules, and describes each in mutants.
func breakRules(path, source string, mutants []mutant) (string, error) {
	for i, r := range rules {
		if filepath.Join(engineDir, r.file) != path {
			continue
		}
		if count := strings.Count(source, r.code); count != 1 {
			return "", fmt.Errorf("rule %s: %s has %q %d times, want once", r.script, path, r.code, count)
		}
		mutants[i] = mutant{id: i + 1, position: path, change: r.script, script: r.script}
		broken := strings.NewReplacer("$", r.code, "OFF", fmt.Sprintf("mutated(%d)", i+1)).Replace(r.broken)
		source = strings.Replace(source, r.code, broken, 1)
	}
	return source, nil
}
