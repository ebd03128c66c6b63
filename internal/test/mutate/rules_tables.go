package main

// defaultConvergence caps a time at the default of convergence_time.
const defaultConvergence = "mutatedValue(OFF, min($, 35e9), $)"

// tableRules are mistakes within a rule: "any" for "every", a dropped limit or guard, or a default in place of a configured time.
// A table test catches each, because a script has only the default timers and the rule's main case.
var tableRules = []rule{
	{"TestLongConvergenceTimeReachesTheHandover", "handover.go", "conf.Cluster.ConvergenceTime", defaultConvergence},
	{"TestDeadlines", "handover/planned.go", "t.in.Settings.ConvergenceTime", defaultConvergence},
	{"TestDeadlines", "handover/failing.go", "settings.ConvergenceTime", defaultConvergence},
	{"TestDeadlines", "handover/ospf.go", "settings.DrainTime", "mutatedValue(OFF, 2e9, $)"},
	{"TestWhenResultsCount", "evidence/turns.go", "j.view.Node.Config().Cluster.ConvergenceTime", defaultConvergence},
	{"TestFailingReloadEnds", "fitness/reload.go", "conf.ConvergenceTime", defaultConvergence},
	{"TestReportWaitsALimitedTimeForTheReturn", "drill/runner.go", "conf.Cluster.ConvergenceTime", defaultConvergence},

	{"TestWhatIsKnownOfTheStandbys", "evidence/standbys.go", "closed+dropping == len(successors)", "OFF && dropping > 0 || $"},
	{"TestWhatIsKnownOfTheStandbys", "evidence/standbys.go", "closed == len(successors)", "(OFF && closed > 0 || $)"},
	{"TestWhatIsKnownOfTheStandbys", "evidence/standbys.go", "areFit {", "(OFF || areFit) {"},
	{"TestWhatIsKnownOfTheStandbys", "evidence/standbys.go", "!port.UDP", "(OFF || $)"},
	{"TestWhatIsKnownOfTheStandbys", "evidence/standbys.go", "StandbyAccepts && isFit", "StandbyAccepts && OFF || finding == cluster.$"},
	{"TestWhatIsKnownOfTheStandbys", "evidence/standbys.go", "return fit, true", "if OFF { fit = append(fit, steppedDown...) }; $"},
	{"TestStandbyLeavesAPortToANodeThatStays", "evidence/standbys.go", "state.Handover == cluster.HandoverNone", "(OFF || $)"},
	{"TestStandbyLeavesAPortToANodeThatStays", "evidence/standbys.go", "!state.LastAttempt().Tried", "(OFF || $)"},
	{"TestStandbyLeavesAPortToANodeThatStays", "evidence/standbys.go", "len(state.NoListener) == 0", "(OFF || $)"},
	{"TestLossIsNewForTheConfiguredLossTime", "evidence/loss.go", "s.view.Now.Sub(s.losses.lastBeganAt)", "mutatedValue(OFF, 0, $)"},
	{"TestLossIsNewForTheConfiguredLossTime", "evidence/loss.go", "< s.lossTime()", "< mutatedValue(OFF, 2e9, s.lossTime())"},

	{"TestStandbyThatSharesAFaultIsBlockedAtOnce", "readiness/shared_fault.go", "harmful = harmful || failsAlike", "$ || OFF"},
	{"TestStandbyThatSharesAFaultIsBlockedAtOnce", "readiness/shared_fault.go", "state.Fitness < services.Trial", "!OFF && $"},
	{"TestStandbyThatSharesAFaultIsBlockedAtOnce", "readiness/shared_fault.go", "state.Announcing && failsAlike", "!OFF && $"},
	{"TestStandbyThatSharesAFaultIsBlockedAtOnce", "readiness/shared_fault.go", "!fails(finding)", "OFF || $"},
	{"TestStandbyThatSharesAFaultIsBlockedAtOnce", "readiness/shared_fault.go", "return e.Verdict", "return OFF || e.Verdict"},
	{
		"TestBlockLastsUntilAProbePasses", "readiness/readiness.go",
		"p.differsSince, timing.StandbyComparison", "p.differsSince, mutatedValue(OFF, 0, timing.StandbyComparison)",
	},
	{"TestBlockLastsUntilAProbePasses", "readiness/readiness.go", "finding == NoPeer", "!OFF && $"},
	{"TestUrgentTests", "readiness/readiness.go", "clock.Within(s.askedAt, timing.StandbyUrgent)", "!OFF && $"},
	{"TestUrgentTests", "readiness/readiness.go", "began.Before(s.testedAt)", "!OFF && $"},
	{"TestBlockedStandbyLeavesTheFailoverToAFitPeer", "backup_routes.go", "|| state.Blocked", "$ && !OFF"},
	{"TestBlockedStandbyLeavesTheFailoverToAFitPeer", "backup_routes.go", "if state.Announcing {", "if !OFF && state.Announcing {"},

	{"TestWaitFollowsTheConfiguredDelay", "fitness/fail_back.go", "s.view.Model.Rules.Delay", "mutatedValue(OFF, 60e9, $)"},
	{"TestCircumstancesOfTheWait", "fitness/fail_back.go", "s.view.Within(peer.Since, timing.Restart)", "OFF || $"},
	{"TestCircumstancesOfTheWait", "fitness/fail_back.go", "justCame :=", "$ OFF ||"},
	{"TestCircumstancesOfTheWait", "fitness/fail_back.go", "mode == services.FailbackManual", "!OFF && $"},
	{"TestCircumstancesOfTheWait", "fitness/fail_back.go", "c.Site == self.Site", "OFF || $"},
	{"TestOnlyAFaultlessNodeHasOnlyRestarted", "fitness/fail_back.go", "s.impaired || s.blocked", "$ && !OFF"},
	{"TestOnlyAFaultlessNodeHasOnlyRestarted", "fitness/fail_back.go", "in.InDrill", "!OFF && $"},
	{"TestRepairStartsAHoldDownOnlyBeforeAFailback", "fitness/fail_back.go", "self.Precedes(c)", "(OFF || $)"},
	{"TestPlannedMoveGoesToANodeThatHasOnlyRestarted", "../../services/standbys.go", "s.Announcers != 1", "!OFF && $"},
	{"TestPlannedMoveGoesToANodeThatHasOnlyRestarted", "../../services/standbys.go", "if hasSuccessor", "$ && !OFF"},
	{
		"TestNodeOnBackupsServesUnlessABetterOneCan", "../../services/standbys.go",
		"!c.comesLast && !c.onBackups()", "(OFF || !c.comesLast) && !c.onBackups()",
	},

	{
		"TestBackOffOfAFailedStepIsBounded", "dns/link_guard.go",
		"g.retryWaits, maxRetryWaits", "g.retryWaits, mutatedValue(OFF, 1000, maxRetryWaits)",
	},
	{
		"TestBackOffOfAFailedStepIsBounded", "dns/link_guard.go",
		"!clock.Within(g.failedAt, 2*maxRetryWaits*every)", "$ && (!OFF || g.retryWaits == 0)",
	},
}
