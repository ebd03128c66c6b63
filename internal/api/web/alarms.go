package web

import (
	"cmp"
	"slices"
	"time"

	"rhid/internal/alarm"
	"rhid/internal/api/control"
)

// alarmLine is one line of the alarm list.
type alarmLine struct {
	control.Alarm

	Now   time.Time // on the same clock as Since
	Hosts []string  // nodes that raise it; empty if it is cluster-wide

	Followers []alarmLine // the alarms that this one has caused

	Drift bool // different configurations may be the cause
}

// alarmGroup holds the alarms of one code, so that hundreds of them hide neither other alarms nor the services.
type alarmGroup struct {
	Code   string
	Alarms []alarmLine
}

// Listed returns the alarms that the page has room for.
func (g alarmGroup) Listed() []alarmLine { return g.Alarms[:min(len(g.Alarms), maxAlarms)] }

// Omitted counts the alarms that Listed leaves out.
func (g alarmGroup) Omitted() int { return len(g.Alarms) - len(g.Listed()) }

// OnlyDrill reports whether a drill alone causes every alarm of the group.
func (g alarmGroup) OnlyDrill() bool {
	return !slices.ContainsFunc(g.Alarms, func(a alarmLine) bool { return !a.Drill })
}

// Colour returns the style sheet's class: red if traffic may be lost, and amber otherwise.
func (g alarmGroup) Colour() string {
	if control.Severity(g.Code) == control.Critical {
		return "red"
	}
	return "amber"
}

// groupAlarms lists the alarms of all nodes by code, worst first.
func (v *view) groupAlarms() {
	for _, a := range nestFollowers(v.mergeAlarms(), v.Node) {
		i := slices.IndexFunc(v.Alarms, func(g alarmGroup) bool { return g.Code == a.Code })
		if i < 0 {
			i = len(v.Alarms)
			v.Alarms = append(v.Alarms, alarmGroup{Code: a.Code})
		}
		v.Alarms[i].Alarms = append(v.Alarms[i].Alarms, a)
		v.Raised++
	}
	slices.SortStableFunc(v.Alarms, func(a, b alarmGroup) int {
		first, second := alarm.Lookup(a.Code), alarm.Lookup(b.Code)
		return cmp.Or(cmp.Compare(second.Severity.Rank(), first.Severity.Rank()), cmp.Compare(second.Headline, first.Headline))
	})
}

// nestFollowers moves each alarm with a known cause into the Followers of that cause, and returns the remaining alarms.
func nestFollowers(all []alarmLine, self string) (leading []alarmLine) {
	linked := make([]control.Alarm, len(all))
	for i := range all {
		linked[i] = all[i].Alarm
		if len(all[i].Hosts) > 0 {
			linked[i].Node = all[i].Hosts[0]
		}
	}
	control.LinkAlarms(linked, self)
	followers := map[string][]alarmLine{}
	for i := range all {
		all[i].Advice = linked[i].Advice
		followers[linked[i].Follows] = append(followers[linked[i].Follows], all[i])
	}
	for i := range all {
		if id := linked[i].ID(); linked[i].Follows == "" {
			all[i].Followers = followers[id]
			leading = append(leading, all[i])
			delete(followers, id)
		}
	}
	return leading
}

// ListedFollowers returns the followers that the page has room for.
func (a alarmLine) ListedFollowers() []alarmLine {
	return a.Followers[:min(len(a.Followers), maxFollowers)]
}

// OmittedFollowers counts the followers that ListedFollowers leaves out.
func (a alarmLine) OmittedFollowers() int { return len(a.Followers) - len(a.ListedFollowers()) }

// mergeAlarms makes one line of an alarm that several nodes raise.
func (v *view) mergeAlarms() []alarmLine {
	var merged []alarmLine
	index := map[[3]string]int{}
	add := func(a control.Alarm, node string, now time.Time) {
		key := [3]string{a.Code, a.What, a.Detail}
		i, known := index[key]
		if !known {
			i = len(merged)
			index[key] = i
			merged = append(merged, alarmLine{Alarm: a, Now: now, Drift: v.Differences != nil && a.Row().FromDrift})
		}
		if !control.Shared(a.Code) && len(v.Hosts) > 1 {
			merged[i].Hosts = append(merged[i].Hosts, node)
		}
	}
	for _, a := range v.Status.Alarms {
		add(a, v.Node, v.Now)
	}
	for _, h := range v.Reports {
		for _, a := range h.Alarms {
			if h.Node != v.Node && !control.Shared(a.Code) { // older releases share fewer codes
				add(a, h.Node, h.Clock(v.Now))
			}
		}
	}
	return merged
}
