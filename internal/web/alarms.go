package web

import (
	"cmp"
	"slices"

	"rhid/internal/alarm"
	"rhid/internal/api/control"
)

// alarmLine is one line of the alarm list: an alarm, or the same alarm on several nodes.
type alarmLine struct {
	*control.AlarmGroup

	Hosts []string // its nodes, unless its subject names them or the cluster has only one
	Drift bool     // different configurations may be the cause
}

// alarmSection holds the alarms with one code and cause, so that hundreds of them hide neither other alarms nor the services.
type alarmSection struct {
	Code   string
	Cause  alarm.Cause
	Alarms []alarmLine
}

// Listed returns the alarms that the page has room for.
func (s alarmSection) Listed() []alarmLine { return s.Alarms[:min(len(s.Alarms), maxAlarms)] }

// Omitted counts the alarms that Listed leaves out.
func (s alarmSection) Omitted() int { return len(s.Alarms) - len(s.Listed()) }

// OnlyDrill reports whether a drill alone causes every alarm of the section.
func (s alarmSection) OnlyDrill() bool {
	return !slices.ContainsFunc(s.Alarms, func(a alarmLine) bool { return !a.Drill })
}

// Colour returns the style sheet's class: red if traffic may be lost, and amber otherwise.
func (s alarmSection) Colour() string {
	if control.Severity(s.Code) == control.Critical {
		return "red"
	}
	return "amber"
}

// groupAlarms lists the alarms of all nodes by code and cause, worst first.
func (v *view) groupAlarms() {
	all := v.clusterAlarms()
	control.LinkAlarms(all, v.Node)
	groups := control.GroupAlarms(all, v.Node)
	v.Raised = len(groups)
	for i := range groups {
		g := &groups[i]
		at := slices.IndexFunc(v.Alarms, func(s alarmSection) bool { return s.Code == g.Code && s.Cause == g.Cause })
		if at < 0 {
			at = len(v.Alarms)
			v.Alarms = append(v.Alarms, alarmSection{Code: g.Code, Cause: g.Cause})
		}
		line := newAlarmLine(g)
		line.Drift = v.Differences != nil && g.Row().FromDrift
		if len(v.Hosts) == 1 {
			line.Hosts = nil
		}
		v.Alarms[at].Alarms = append(v.Alarms[at].Alarms, line)
	}
	slices.SortStableFunc(v.Alarms, func(a, b alarmSection) int {
		first, second := alarm.Lookup(a.Code), alarm.Lookup(b.Code)
		return cmp.Or(cmp.Compare(second.Severity.Rank(), first.Severity.Rank()), cmp.Compare(second.Headline, first.Headline))
	})
}

func newAlarmLine(g *control.AlarmGroup) alarmLine {
	line := alarmLine{AlarmGroup: g, Hosts: g.Nodes}
	if len(g.Members) == 1 && (control.Shared(g.Code) || slices.Contains(g.Nodes, g.What)) {
		line.Hosts = nil
	}
	return line
}

// ListedFollowers returns the alarms that this one has caused, as far as the page has room for them.
func (a alarmLine) ListedFollowers() (lines []alarmLine) {
	for i := range min(len(a.Followers), maxFollowers) {
		lines = append(lines, newAlarmLine(&a.Followers[i]))
	}
	return lines
}

// OmittedFollowers counts the followers that ListedFollowers leaves out.
func (a alarmLine) OmittedFollowers() int { return max(0, len(a.Followers)-maxFollowers) }

// clusterAlarms returns the alarms of the status, and those in the peers' reports that it lacks, on the local clock.
func (v *view) clusterAlarms() []control.Alarm {
	all := slices.Clone(v.Status.Alarms)
	known := map[string]bool{}
	for i := range all {
		known[all[i].ID()] = true
	}
	for _, h := range v.Reports {
		for _, a := range h.Alarms {
			a.Node = h.Node
			if h.Node == v.Node || control.Shared(a.Code) || known[a.ID()] { // older releases share fewer codes
				continue
			}
			if !a.Since.IsZero() {
				a.Since = a.Since.Add(h.behind)
			}
			all = append(all, a)
		}
	}
	return all
}

// advise returns the catalogue's advice for an alarm in one language.
func advise(lang, code string, cause alarm.Cause) string {
	row := alarm.Lookup(code).For(cause)
	if lang == "zh" {
		return alarm.Plain(row.Chinese.Advice)
	}
	return alarm.Plain(row.English.Advice)
}
