package web

import (
	"cmp"
	"slices"
	"strings"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
)

// alarmLine is one line of the alarm list: an alarm with its repeats on other nodes, and for other services, routers or servers.
type alarmLine struct {
	*control.AlarmGroup

	Hosts    []string // its nodes, unless its subject names them or the cluster has only one
	Likewise []string // the subjects of the repeats
	Drift    bool     // different configurations may be the cause

	page *view
}

// alarmSection holds the faults with one code and cause, so that hundreds of them hide neither other faults nor the services.
type alarmSection struct {
	Code   string
	Cause  alarm.Cause
	Worst  alarm.Severity // of its faults, with the alarms that they have caused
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
	if s.Worst == alarm.Critical {
		return "red"
	}
	return "amber"
}

// groupAlarms lists the faults of the whole cluster by code and cause, the most urgent first.
// The headline chooses among those faults and the signs.
func (v *view) groupAlarms() {
	alarms := v.clusterAlarms()
	raised := rankFaults(alarms, v.Node)
	v.faults = raised
	if signs := v.tables().Signs(alarms); signs != nil {
		v.faults = rankFaults(slices.Concat(alarms, signs), v.Node)
	}
	v.Raised = len(raised)
	for i := range raised {
		f := &raised[i]
		at := slices.IndexFunc(v.Alarms, func(s alarmSection) bool { return s.Code == f.Code && s.Cause == f.Cause && s.Worst == f.Worst })
		if at < 0 {
			at = len(v.Alarms)
			v.Alarms = append(v.Alarms, alarmSection{Code: f.Code, Cause: f.Cause, Worst: f.Worst})
		}
		line := v.newAlarmLine(&f.AlarmGroup, f.Repeats)
		line.Drift = v.Differences != nil && f.Row().FromDrift
		if len(v.Hosts) == 1 {
			line.Hosts = nil
		}
		v.Alarms[at].Alarms = append(v.Alarms[at].Alarms, line)
	}
}

// tables returns the parts of the page in which the report looks for faults that have no alarm.
func (v *view) tables() *report.Tables {
	t := &report.Tables{Now: v.Now, Status: &v.Status, Explained: v.explained, Servers: v.allServers, Early: v.early}
	for i := range v.Hosts {
		t.Nodes = append(t.Nodes, v.Hosts[i].Node)
	}
	for _, h := range v.Reports {
		t.Reports = append(t.Reports, report.NodeReport{Local: h.Local, Node: h.Node})
	}
	return t
}

// rankFaults returns the faults behind some alarms, the most urgent first.
func rankFaults(alarms []control.Alarm, self string) []control.Fault {
	faults := control.Faults(alarms, self)
	slices.SortStableFunc(faults, func(a, b control.Fault) int {
		return cmp.Or(cmp.Compare(b.Worst.Rank(), a.Worst.Rank()), cmp.Compare(impactOf(&b), impactOf(&a)))
	})
	return faults
}

// isLostSite reports whether an alarm says that no node of a site responds.
func isLostSite(a *control.Alarm) bool {
	return a.Code == control.AlarmNodeDead && a.Cause == alarm.CauseSiteLost
}

// groupsOf returns the leading alarms of a fault, and those that they have caused.
func groupsOf(f *control.Fault) []control.AlarmGroup {
	return slices.Concat([]control.AlarmGroup{f.AlarmGroup}, f.Repeats, f.Followers)
}

// impactOf returns the worst condition into which a fault puts a service. A fault for which services move reduces their redundancy.
// A lost site leaves none against the loss of another site.
func impactOf(f *control.Fault) (worst alarm.Condition) {
	if isLostSite(&f.Alarm) {
		worst = alarm.NoStandby
	}
	for _, g := range groupsOf(f) {
		worst = max(worst, g.Row().Headline)
		if movesServices(g.Code) {
			worst = max(worst, alarm.ReducedRedundancy)
		}
	}
	return worst
}

// movesServices reports whether the services of a node move to another for an alarm or a sign.
func movesServices(code string) bool {
	return alarm.CausesFailover(code) || code == report.SignNodeStopped || code == report.SignNodeStopping
}

// Sites returns the sites that the alarm says are lost.
func (a alarmLine) Sites() []string { return a.page.sitesLostIn(a.AlarmGroup) }

func (v *view) newAlarmLine(g *control.AlarmGroup, repeats []control.AlarmGroup) alarmLine {
	line := alarmLine{AlarmGroup: g, Hosts: g.Nodes, page: v}
	if len(g.Members) == 1 && (control.Shared(g.Code) || slices.Contains(g.Nodes, g.What)) {
		line.Hosts = nil
	}
	for i := range repeats {
		subject := cmp.Or(repeats[i].Subject(), strings.Join(repeats[i].Nodes, ", "))
		if !slices.Contains(line.Likewise, subject) {
			line.Likewise = append(line.Likewise, subject)
		}
	}
	return line
}

// followerLines returns a line for each code and cause among the alarms that this one has caused.
func (a alarmLine) followerLines() (lines []alarmLine) {
	var kinds [][]control.AlarmGroup
	for _, g := range a.Followers {
		at := slices.IndexFunc(kinds, func(kind []control.AlarmGroup) bool { return kind[0].Code == g.Code && kind[0].Cause == g.Cause })
		if at < 0 {
			at = len(kinds)
			kinds = append(kinds, nil)
		}
		kinds[at] = append(kinds[at], g)
	}
	for _, kind := range kinds {
		lines = append(lines, a.page.newAlarmLine(&kind[0], kind[1:]))
	}
	return lines
}

// ListedFollowers returns the alarms that this one has caused, as far as the page has room for them.
func (a alarmLine) ListedFollowers() []alarmLine {
	lines := a.followerLines()
	return lines[:min(len(lines), maxFollowers)]
}

// OmittedFollowers counts the lines that ListedFollowers leaves out.
func (a alarmLine) OmittedFollowers() int { return max(0, len(a.followerLines())-maxFollowers) }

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
			if h.Node == v.Node || known[a.ID()] {
				continue
			}
			if !a.Since.IsZero() {
				a.Since = a.Since.Add(h.behind)
			}
			all = append(all, a)
		}
	}
	return v.withoutEndedOutages(all)
}

// advise returns the catalogue's advice for an alarm in one language.
func advise(lang, code string, cause alarm.Cause) string {
	row := alarm.Lookup(code).For(cause)
	if lang == "zh" {
		return alarm.Plain(row.Chinese.Advice)
	}
	return alarm.Plain(row.English.Advice)
}
