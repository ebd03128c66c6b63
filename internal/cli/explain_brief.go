package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/prose"
	"rhid/services"
)

// printAnswer prints who serves a service, why, and what to do.
func printAnswer(p page, e *control.Explanation, now time.Time) {
	s := &e.Service
	p.say("%s", describeState(s))
	if why := describeChoice(e); why != "" {
		p.say("Why there: %s.", why)
	}
	if s.Shift != nil {
		p.say("shift: %s", shiftText(s.Shift))
	}
	printPlacement(p, e.Decision.Placement)
	alarms := alarmList{page: p, now: now, command: "rhid explain", adviceFirst: true}
	alarms.printAll(e.Alarms, "this node")
}

// describeChoice says why a service is where it is. It returns "" if it is nowhere, because its state then says why.
func describeChoice(e *control.Explanation) string {
	candidates := e.Decision.Candidates
	i := slices.IndexFunc(candidates, func(c services.Candidate) bool { return c.Place == 0 })
	if i < 0 || len(e.Service.Holders) == 0 {
		return ""
	}
	isPinned := func(c services.Candidate) bool { return c.Chosen && c.Holds && c.Reason.Code == services.CodePinned }
	mainNode := candidates[i].Node
	switch role := candidateRole(&e.Service, &candidates[i]); {
	case slices.ContainsFunc(candidates, isPinned):
		return "an operator override keeps it there; see rhid status"
	case role == control.RoleActive && len(e.Service.Holders) == 1:
		return mainNode + " is its main node"
	case role == control.RoleActive: // The others have their own lines if anything but the configuration makes them active.
		return ""
	case role == control.RoleFailed:
		return "it has failed at its main node, " + mainNode
	case role == control.RoleStandby:
		return "its main node, " + mainNode + ", could serve it, but is not elected"
	default:
		return "its main node, " + mainNode + ", is " + roleText(role)
	}
}

// briefing prints what printAnswer has left out and an operator can act on, and each fact only once.
type briefing struct {
	page
	*control.Explanation

	shown shownEvidence
}

func printBriefing(p page, e *control.Explanation, now time.Time) {
	b := briefing{page: p, Explanation: e, shown: shownEvidence{e.Service.Summary}}
	for i := range e.Alarms {
		b.shown = append(b.shown, e.Alarms[i].Detail)
	}
	hasNextStep := slices.ContainsFunc(e.Service.Search, func(a control.Attempt) bool { return a.Next != "" })
	hasGivenUp := len(e.Service.Search) > 0 && len(e.Service.Holders) > 0 && e.Service.Paths.Has(control.PathUnreachable)
	if hasNextStep || hasGivenUp {
		p.say("Next: %s.", nextAttemptText(&e.Service, now))
	}
	sayTriedPlaces(p, &e.Service, now)
	isCritical := func(a control.Alarm) bool { return control.Severity(a.Code) == control.Critical }
	if e.Service.State != control.StateDown || !slices.ContainsFunc(e.Alarms, isCritical) { // The alarm of an outage has its evidence.
		b.printEvidence()
	}
	b.printNodes()
	b.printFailingChecks()
}

// printEvidence prints what the state rests on. Equal results from several sites share a line.
func (b *briefing) printEvidence() {
	all := b.Service.Evidence
	hasSeveralVIPs := slices.ContainsFunc(all, func(e control.Evidence) bool { return e.VIP != all[0].VIP })
	var sites sharedLines
	for _, e := range all {
		if b.shown.has(e.Detail) {
			continue
		}
		if hasSeveralVIPs {
			e.Detail = e.VIP.String() + ": " + e.Detail
		}
		sites.add(e.Detail, e.Site)
	}
	for _, detail := range sites.texts {
		b.say("Evidence%s: %s", prefixed(" from ", prose.Join(", ", sites.subjects[detail]...)), detail)
	}
}

// printNodes lists the nodes in the order of the election. Successive nodes that are in the same state share a line.
func (b *briefing) printNodes() {
	candidates := b.Decision.Candidates
	if len(candidates) == 0 {
		return
	}
	fmt.Fprintln(b)
	b.say("Nodes, the best first:")
	states := make([]string, len(candidates))
	for i := range candidates {
		states[i] = b.describeNode(&candidates[i])
	}
	var names []string
	for i, state := range states {
		names = append(names, candidates[i].Node)
		if i+1 < len(states) && states[i+1] == state {
			continue
		}
		b.say("  %s: %s", strings.Join(names, ", "), state)
		b.shown = append(b.shown, state)
		names = nil
	}
}

// describeNode returns a node's role, and the reason for it unless an alarm has given that.
func (b *briefing) describeNode(c *services.Candidate) string {
	s := &b.Service
	role := roleText(candidateRole(s, c))
	if role == string(report.RoleStopped) {
		return role + "; " + stoppedNote
	}
	hasAlarm := slices.ContainsFunc(b.Alarms, func(a control.Alarm) bool {
		return a.AffectedNode == c.Node && (a.Code == control.AlarmSteppedDown || a.Code == control.AlarmCannotServe)
	})
	if hasAlarm {
		return role + "; see the alarm"
	}
	parts := []string{role, describeReason(c)}
	for _, h := range s.Handovers {
		if h.Node == c.Node {
			parts = append(parts, h.Obstacle())
		}
	}
	for _, r := range s.Readiness {
		matters := s.Roles[c.Node] == control.RoleStandby || r.State == control.StandbyBlocked
		switch {
		case r.Node != c.Node || !matters:
		case r.State == control.StandbyReady || b.shown.has(r.Detail):
			parts = append(parts, string(r.State))
		default:
			parts = append(parts, string(r.State)+": "+r.Detail)
		}
	}
	return prose.Join("; ", parts...)
}

// describeReason returns what keeps a node from being an ordinary active node or standby, and what would end that.
func describeReason(c *services.Candidate) string {
	code := c.Reason.Code
	finding := cmp.Or(c.Reason.Briefly(), strings.ReplaceAll(string(code), "-", " "))
	saidElsewhere := []services.Code{services.CodeHealthy, services.CodeChosen, services.CodeBlocked}
	switch {
	case slices.Contains(saidElsewhere, code), code == services.CodeBetterNode && c.InLine:
		return ""
	case code == services.CodeDrained:
		return "rhid undrain ends the drain"
	case code == services.CodeDrill:
		return "a drill simulates its failure"
	case code == services.CodeFailback, code == services.CodeDamped:
		return finding + "; rhid failback ends the hold-down"
	default:
		return finding + prefixed("; eligible when ", c.Remedy)
	}
}

// printFailingChecks adds the faults that have not cost this node its role, such as one dead server of a pool.
func (b *briefing) printFailingChecks() {
	for i := range b.Checks {
		c := &b.Checks[i]
		if (c.State != checks.Up || c.Degraded) && !b.shown.has(c.Why) {
			b.say("Health check %s is %s on this node: %s", c.ID, stateWithFlags(c.State, c.Degraded, c.Maintenance), c.Why)
		}
	}
}
