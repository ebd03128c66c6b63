package main

// evidenceRules are the rules of the packages observed and evidence, and those of clients about strangers.
var evidenceRules = []rule{
	{"strangers-behind-filter", "clients/verdicts.go", "!w.failuresConfirmLoss(v, key, now)", "!OFF && $"},
	{"new-loss-behind-filter", "clients/loss.go", "!hasWorked && failedAt.After(since)", "!OFF && $"},
	{"stream-stops-behind-filter", "clients/stream.go", "justEnded && failedAtOnce", "!OFF && $"},

	{"probe-filter", "observed/path.go", "p.Service.Answered != 0 && !p.PortLost()", "!OFF && $"},
	{"TestRandomDisturbances", "observed/path.go", "p.Confirmed && p.Service.Confirmed&pathprobe.Echo != 0", "(OFF || $)"},
	{"new-observer-clears-no-step-down", "observed/peer_route.go", "route.beganUnheard(&state)", "!OFF && $"},
	{"observer-restarts", "observed/restart.go", "theirs.PassedInSite", "!OFF && $"},
	{"observer-of-port-restarts", "observed/restart.go", "theirs.PortsPassed", "!OFF && $"},

	{"boot-beside-dead-peer", "evidence/loss.go", "result.Service.Answered&^path.Raw.Service.Answered != 0", "!OFF && $"},
	{"lone-standby-probes-dropped", "evidence/loss.go", "j.isSoleObserver(vip)", "!OFF && $"},
	{"active-speaker-hangs", "evidence/loss.go", "state.Announcing && missing", "!OFF && $"},
	{"last-node-is-filtered", "evidence/loss.go", "path.PassedInSite", "!OFF && $"},
	{"failed-peer-is-no-proof", "evidence/destination.go", "!slices.ContainsFunc(path.Nodes, unfit)", "OFF || $"},
	{"clients-end-step-down", "evidence/clients.go", "own.SteppedDown && s.LacksObserver(vip)", "!OFF && $"},
	{"other-scope-hides-no-outage", "evidence/clients.go", "s.servesAnotherScope(peer, vip)", "!OFF && $"},
	{"new-observer-clears-no-step-down", "evidence/step_down.go", "report.Service == cluster.ServiceVerified", "OFF || $"},

	{"silent-link-between-sites", "evidence/silent_host.go", "s.siteAlive(peer)", "OFF || $"},
	{"blip-with-remote-successor", "evidence/silent_host.go", "!j.countsAsSitePeer(peer.Name)", "!OFF && $"},
	{"kept-route-seen-in-partition", "evidence/silent_host.go", "j.hasDemotedRoute(peer)", "!OFF && $"},
	{"ospf-short-silence", "evidence/silent_host.go", "!state.Tentative && !state.Backup", "(OFF || $)"},
	{"partition-during-takeover", "evidence/silent_host.go", "e.Stale.Node != displaced", "(OFF || $)"},
	{"failure-behind-silent-link", "evidence/silent_host.go", "state.Fitness == services.Out", "!OFF && $"},
	{"replaced-route-defers-nothing", "evidence/silent_host.go", "silent.superseded && j.own.Act.Verdict", "!OFF && $"},

	{"successor-goes-silent", "evidence/handover.go", "out.WentSilent || wentSilent", "!OFF && ($)"},
	{"kept-route-awaits-delivery", "evidence/handover.go", "!state.Undelivered", "(OFF || $)"},
	{"hidden-successor", "evidence/handover.go", "s.isHiddenSuccessor(peer, successors)", "!OFF && $"},
	{"hidden-successor-is-not-late", "evidence/handover.go", "!hidden", "(OFF || $)"},
	{"guard-beside-filter", "evidence/handover.go", "!onlyFiltered", "(OFF || $)"},

	{"ospf-backup-lead", "evidence/backup_routes.go", "!othersFirst && s.aboutToBeConfirmed(vip)", "!OFF && $"},
	{"site-rejoins", "evidence/backup_routes.go", "!j.own.CutOff && j.view.Within", "!OFF && $"},
	{"backup-beside-unrelated-cut", "evidence/backup_routes.go", "s.net.HasPathToSite(site)", "(OFF || $)"},
	{"cut-off-node-fills-vacancy", "evidence/backup_routes.go", "j.hasVacancy()", "!OFF && $"},
	{"stale-route-in-partition", "evidence/turns.go", "announcing || slices.ContainsFunc(pending, j.mayBeHiddenByStaleRoute)", "!OFF && ($)"},
	{"black-hole-at-preferred-site", "evidence/turns.go", "p.LostAt.After(atRestSince)", "!OFF && $"},
	{"router-stalls-for-good", "evidence/turns.go", "mayBeDark(report) && report.Suspect", "(OFF && mayBeDark(report) || $)"},

	{"probe-overrules-hint", "evidence/hints.go", "j.facts.Reaches(peer.Name)", "!OFF && $"},
	{"site-preference-unheard", "evidence/bgp_hint.go", "peer.Liveness != cluster.Left", "$ && !OFF"},
	{"crash-with-site-scope", "evidence/bgp_hint.go", "!j.tookOverWithinSite(peer)", "(OFF || $)"},
	{"late-first-reflection", "evidence/bgp_hint.go", "j.view.PeerState(node).Reaches(node)", "!OFF && $"},

	{"syn-proxy-with-window", "evidence/listeners.go", "j.view.Elapsed(j.arrivals.missingSince, timing.AlarmAfter)", "!OFF && $"},
	{"syn-proxy-on-hosts", "evidence/listeners.go", "return report.Proxied", "$ && !OFF"},

	{"backup-for-stopping-node", "evidence/rare_backups.go", "j.aboutToBeLost(d, vip, exportTimeout)", "!OFF && $"},
	{"black-hole-during-handover", "evidence/rare_backups.go", "state.Handover != cluster.HandoverNone", "!OFF && $"},
	{"drain-of-a-backup", "evidence/rare_backups.go", "j.needsReplacement(d, vip)", "!OFF && $"},
	{"silent-uplink-three-sites", "evidence/rare_backups.go", "!peer.Service(j.view.Name).Backup", "OFF || $"},

	{"filter-in-partition", "evidence/lost_gossip.go", "sameWay && !silent.lost", "!OFF && $"},
	{"filter-in-partition", "observed/service.go", "probes.RunsUnheard()", "!OFF && $"},
	{"filter-before-partition", "evidence/lost_gossip.go", "s.wasFiltered()", "!OFF && $"},
	{"unheard-node-asks-its-clients", "evidence/lost_gossip.go", "s.SaysAble(peer.Name) && s.view", "!OFF && $"},
	{"able-node-is-not-superseded", "evidence/lost_gossip.go", "peer.State != nil && !s.SaysAble(peer.Name)", "$ || OFF"},

	{"port-filter-hides-no-refusal", "evidence/probe_filter.go", "len(theirs.Nodes) == 0 || !s.canProbe", "OFF || $"},
	{"port-filter-hides-no-refusal", "evidence/probe_filter.go", "ReachesSince, timing.LossConfirm)", "$ || OFF && s.sitePeerReaches(vip)"},
	{"new-observer-beside-port-filter", "evidence/probe_filter.go", "s.canProbe(active, vip)", "((!OFF || s.path(vip).EverAnswered) && $)"},
	{"filtered-standby-excuses-nothing", "evidence/probe_filter.go", "proven := verdict.filtered", "$ && !OFF"},
	{"own-probes-dropped", "evidence/probe_filter.go", "sameRouters(peer.Name)", "!OFF && $"},
	{"own-probes-dropped-behind-filter", "evidence/probe_filter.go", "s.path(theirs.VIP).RouteLost()", "!OFF && $"},
	{"own-probes-dropped-without-path-probes", "evidence/probe_filter.go", "theirs.Service.Answered()", "!OFF && $"},

	{"router-stalls", "evidence/stalled_router.go", "!ownLostAt.IsZero()", "!OFF && $"},
	{"stall-ends-probe-by-probe", "evidence/stalled_router.go", "wasSilent && s.view.Within", "!OFF && $"},
	{"router-stalls-beside-failed-site", "evidence/stalled_router.go", "!s.hasSilentRouter(vip)", "OFF || $"},
	{"router-stalls-for-good", "evidence/stalled_router.go", "sitePeerIsNext ||", "!OFF && $"},

	{"wait-for-delayed-lsa", "evidence/ospf.go", "peer.Site == successor.Site && !flushedAt", "!OFF && $"},
	{"wait-for-rejected-lsa", "evidence/ospf.go", "!route.FlushedAt.IsZero()", "!OFF && $"},
	{"kept-lsa-needs-no-wait", "evidence/ospf.go", "successor.Service(s.view.Name).ContinuesLSAs", "!OFF && $"},
	{"lan-returns-beside-rejected-lsa", "evidence/ospf.go", "return s.mayBeRejected(successor)", "if OFF { return false }; $"},
	{"lan-returns-without-successors-route", "evidence/ospf.go", "s.lanRoutesChangedLately(vip)", "!OFF && $"},
	{"lan-returns-beside-rejected-lsa-unheard", "evidence/ospf.go", "!route.FlushedAt.IsZero() &&",
		"(!OFF || !route.AnnouncingSince.IsZero()) && $"},
	{"ospf-ignores-bgp-hints", "evidence/ospf.go", "s.view.Via(model.ViaBGP)", "OFF || $"},
	{"ospf-silent-host", "evidence/ospf.go", "return s.view.Node.Config().RouteLifetime(", "if OFF && !s.usesBGP() { return 0 }; $"},
	{"new-route-is-no-kernel-hint", "evidence/kernel_hint.go", "!onItsWay", "(OFF || $)"},
	{"lan-loses-route-and-probes-briefly", "evidence/kernel_hint.go", "s.facts.Reaches(peer.Name)", "!OFF && $"},

	{"lone-standby-without-icmp", "evidence/lone_node.go", "!backupDrewNothing", "OFF || $"},
	{"lone-site-cannot-back-up", "evidence/lone_node.go", "len(report.Routers) > 0", "!OFF && $"},
	{"lone-nodes-host-firewall", "evidence/lone_node.go", "!path.Raw.Service.Received", "OFF || $"},

	{"ecmp-member-fails-unheard", "evidence/several_announcers.go", "j.SaysAble(peer.Name)", "!OFF && $"},

	{"half-dead-bond-without-successor", "evidence/indirect.go", "slices.ContainsFunc(successors, isWorthTrying)", "(OFF || $)"},
	{"load-fills-every-conntrack-table", "evidence/partial_loss.go", "verdict.fullTable,", "mutatedValue(OFF, sign{}, verdict.fullTable),"},
	{"every-host-drops-briefly", "evidence/indirect.go", "!g.moveFailed", "(OFF || $)"},
	{"servers-crash-in-a-loop", "proxy_servers.go", "isDue || keepsFailing", "isDue || (!OFF && keepsFailing)"},
	{"servers-go-with-the-gateway", "proxy_servers.go", "return !isOwnFault", "return !OFF && !isOwnFault"},
	{"line-keeps-going-silent", "evidence/silent_host.go", "!replaced && !j.isObsolete(peer)", "(!OFF || j.usesBGP()) && $"},
	{"route-keeps-vanishing", "evidence/flapping_route.go", "series.count < diversionLimit", "OFF || $"},
	{"shared-servers-restart", "rejoin.go", "return s.sharedOutage", "$ && !OFF"},
}
