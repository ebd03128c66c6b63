package doctor

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
)

// This file puts each finding under its cause, by the same table as the alarms, and sorts the causes.

// maxEffects limits the effects of one cause: a dead node has some for each of its services.
const maxEffects = 500

// fact is a finding that does not stand for a single group of alarms.
type fact struct {
	control.Finding

	kind string // what the table of causes calls it, if that is not its code
}

// fault is a cause with its effects.
type fault struct {
	cause     control.Finding
	effects   []control.Finding
	repeatKey string // what it has in common with the same fault of other services or routers; "" if it stands alone
}

// WithoutDaemon puts each finding of a host on which rhid does not run under its cause.
func WithoutDaemon(node string, found []control.Finding) []control.Finding {
	return newClusterView(&control.Status{Node: node}, new(config.Config)).explain(found)
}

// explain returns the findings together with those of the alarms. Each effect comes after its cause, and has Follows.
func (v *clusterView) explain(found []control.Finding) (all []control.Finding) {
	alarms, facts := v.concludeFromAlarms(v.alarms())
	found = joinObstacles(found)
	for i := range found {
		facts = append(facts, fact{Finding: found[i]})
	}
	ids := map[string]int{}
	listed := map[string]int{}
	for _, f := range joinRepeats(v.findFaults(alarms, facts)) {
		if f.cause.Alarm != "" { // The checks have limited their own findings.
			if listed[f.cause.Code]++; listed[f.cause.Code] > maxPerCode && len(f.effects) == 0 {
				continue
			}
		}
		all = append(all, f.findings(ids)...)
	}
	return all
}

// findFaults links the alarms and the facts, and returns the root causes.
func (v *clusterView) findFaults(alarms []control.Alarm, facts []fact) (faults []fault) {
	symptoms := v.asSymptoms(alarms)
	owners := make([]int, len(alarms)) // A fact has a symptom for each of its nodes, of which the first stands for the others.
	for i := range owners {
		owners[i] = i
	}
	byID := map[string]*fact{}
	standIns := slices.Clone(alarms) // for GroupAlarms, which must not merge two facts
	for i := range facts {
		first := len(symptoms)
		standIn := control.Alarm{What: strconv.Itoa(i)}
		byID[standIn.ID()] = &facts[i]
		for _, symptom := range facts[i].symptoms() {
			symptoms = append(symptoms, symptom)
			standIns = append(standIns, standIn)
			owners = append(owners, first)
		}
	}
	var linked []control.Alarm
	for i, root := range rootsOfOwners(control.RootCauses(symptoms, v.self), owners) {
		if owners[i] == i {
			linked = append(linked, standIns[i])
			linked[len(linked)-1].Follows = ""
			if root != i {
				linked[len(linked)-1].Follows = standIns[root].ID()
			}
		}
	}
	findingOf := func(g *control.AlarmGroup) control.Finding {
		if own := byID[g.ID()]; own != nil {
			return own.Finding
		}
		return v.alarmFinding(g)
	}
	for _, group := range control.GroupAlarms(linked, v.self) {
		f := fault{cause: findingOf(&group), repeatKey: group.RepeatKey()}
		if byID[group.ID()] != nil {
			f.repeatKey = repeatKey(&f.cause)
		}
		for i := range group.Followers {
			f.effects = append(f.effects, findingOf(&group.Followers[i]))
		}
		faults = append(faults, f)
	}
	return faults
}

// symptoms returns the fact in the form of an alarm about each of its nodes.
func (f *fact) symptoms() (all []control.Alarm) {
	a := control.Alarm{Code: cmp.Or(f.kind, f.Code), Service: f.Service}
	a.Router = f.Router
	a.Cause = alarm.Cause(f.Cause)
	if f.Alarm == "" {
		a.Cause = alarm.Cause(cmp.Or(f.Cause, string(f.Severity)))
	}
	if f.Cause == causeNeverHeard { // It cannot be told from a dead node.
		a.Code = control.AlarmNodeDead
	}
	if f.About != "" && f.Code != alarm.SiteRouters {
		a.AffectedNode = f.About // No rule about a node must apply.
		return []control.Alarm{a}
	}
	for _, node := range f.AllNodes() {
		a.AffectedNode = node
		all = append(all, a)
	}
	return all
}

// rootsOfOwners makes one symptom of those with the same owner. It has a cause if any of them has one.
func rootsOfOwners(roots, owners []int) []int {
	joined := slices.Clone(owners)
	rootOf := func(i int) int {
		for joined[i] != i {
			i = joined[i]
		}
		return i
	}
	for i, root := range roots {
		if owner := owners[i]; joined[owner] == owner {
			joined[owner] = rootOf(root)
		}
	}
	result := make([]int, len(roots))
	for i := range result {
		result[i] = rootOf(i)
	}
	return result
}

// joinRepeats makes one fault of those that differ only in their service or router, such as a node's dead servers.
func joinRepeats(faults []fault) (joined []fault) {
	index := map[string]int{}
	for _, f := range faults {
		key := f.repeatKey
		if i, known := index[key]; known && key != "" {
			joined[i].effects = slices.Concat(joined[i].effects, []control.Finding{f.cause}, f.effects)
			continue
		}
		index[key] = len(joined)
		joined = append(joined, f)
	}
	return joined
}

// repeatKey is control.AlarmGroup.RepeatKey for a fact.
func repeatKey(f *control.Finding) string {
	key := fmt.Sprint(f.Severity, " ", f.Code, " ", f.Cause, " ", f.AllNodes())
	switch {
	case f.Router != "" || f.Cause == causeEveryPeer:
		return key + f.Correction
	case f.Service == "":
		return ""
	default:
		return key + strings.ReplaceAll(f.Correction, " "+Quote(f.Service), "")
	}
}

// findings returns the cause, which is as serious as its worst effect, and then the effects without their corrections.
// ids counts the IDs that have been given out.
func (f *fault) findings(ids map[string]int) []control.Finding {
	if len(f.effects) == 0 {
		return []control.Finding{f.cause}
	}
	f.cause.ID = cmp.Or(f.cause.Alarm, f.cause.Code+" on "+f.cause.Node)
	if ids[f.cause.ID]++; ids[f.cause.ID] > 1 {
		f.cause.ID += fmt.Sprintf(" (%d)", ids[f.cause.ID])
	}
	slices.SortStableFunc(f.effects, func(a, b control.Finding) int {
		return cmp.Or(severityOrder(a.Severity)-severityOrder(b.Severity), outages(&b)-outages(&a))
	})
	if worst := f.effects[0].Severity; severityOrder(worst) < severityOrder(f.cause.Severity) {
		f.cause.Severity = worst
	}
	all := []control.Finding{f.cause}
	for _, effect := range f.effects[:min(len(f.effects), maxEffects)] {
		effect.Follows = f.cause.ID
		effect.Correction = ""
		effect.Advice = ""
		effect.RunOn = ""
		all = append(all, effect)
	}
	return all
}

func severityOrder(s control.FindingSeverity) int {
	return slices.Index([]control.FindingSeverity{control.SeverityProblem, control.SeverityWarning, control.SeverityInfo}, s)
}

// outages is 1 for a finding which says that clients fail now, and otherwise 0.
func outages(f *control.Finding) int {
	if f.IsOutage() {
		return 1
	}
	return 0
}

// Conclude sorts the findings of a diagnosis, and sets OK. Of the causes of one severity, those that make clients fail now come first.
// Then come those that have raised alarms, because a finding without an alarm may have stood for weeks. The alarms that follow from an
// orderly stop do not count, because the operator knows of that stop.
func Conclude(d *control.Diagnosis) {
	qualifyEstimate(d)
	const ofEffect, ofOutage, ofAlarm = -1, 2, 1
	own := func(f *control.Finding) int { return max(ofOutage*outages(f), ofAlarm*min(1, len(f.Alarm))) }
	ofEffects := map[string]int{}
	for i := range d.Findings {
		if f := &d.Findings[i]; f.Follows != "" {
			ofEffects[f.Follows] = max(ofEffects[f.Follows], own(f))
		}
	}
	urgency := func(f *control.Finding) int {
		if f.Follows != "" {
			return ofEffect
		}
		worst := max(own(f), ofEffects[cmp.Or(f.ID, f.Alarm)])
		if isOrderlyStop := f.Code == control.FindingNodeAbsent && f.Cause != causeNeverHeard; isOrderlyStop && worst < ofOutage {
			return own(f)
		}
		return worst
	}
	slices.SortStableFunc(d.Findings, func(a, b control.Finding) int {
		return cmp.Or(severityOrder(a.Severity)-severityOrder(b.Severity), urgency(&b)-urgency(&a), cmp.Compare(a.Node, b.Node))
	})
	slices.Sort(d.Nodes)
	same := func(a, b control.Finding) bool { return reflect.DeepEqual(a, b) }
	d.Findings = append([]control.Finding{}, slices.CompactFunc(d.Findings, same)...)
	d.Nodes = append([]string{}, d.Nodes...)
	d.OK = len(d.Findings) == 0 || d.Findings[0].Severity != control.SeverityProblem
}
