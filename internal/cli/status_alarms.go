package cli

import (
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
)

// printAlarms lists the leading alarms, the critical ones first, each with the alarms that it has caused and with its
// advice. It lists the first few of each code and counts the rest, so that a fault that affects hundreds of services
// does not hide another. self is the node whose alarms name no node.
func printAlarms(p page, alarms []control.Alarm, self string, now time.Time) {
	list := alarmList{page: p, now: now}
	list.printAll(alarms, self)
}

// alarmList prints groups of alarms, and remembers what it has printed.
type alarmList struct {
	page

	adviceFirst bool // The advice comes before the alarms that the leading one has caused.

	now     time.Time
	drift   bool              // the nodes' configurations differ
	counts  map[string]int    // the groups of each code, including those that there was no room for
	advised map[string]string // for each advice, the alarm that it was printed with
}

func (l *alarmList) printAll(alarms []control.Alarm, self string) {
	l.counts = map[string]int{}
	l.advised = map[string]string{}
	l.drift = slices.ContainsFunc(alarms, func(a control.Alarm) bool { return a.Code == control.AlarmDigestDiffers })
	alarms = slices.SortedStableFunc(slices.Values(alarms), func(a, b control.Alarm) int { return alarmOrder(a.Code) - alarmOrder(b.Code) })
	for _, group := range control.GroupAlarms(alarms, self) {
		l.print(&group)
	}
	for _, code := range slices.Sorted(maps.Keys(l.counts)) {
		if l.counts[code] > maxListedRows && !l.wide() {
			l.say("%d more %s alarms: rhid status -o wide", l.counts[code]-maxListedRows, code)
		}
	}
}

// admit counts a group, and reports whether there is room for it.
func (l *alarmList) admit(g *control.AlarmGroup) bool {
	l.counts[g.Code]++
	return l.counts[g.Code] <= maxListedRows || l.wide()
}

func (l *alarmList) print(g *control.AlarmGroup) {
	if !l.admit(g) {
		return
	}
	details := l.details(g)
	if l.drift && g.Row().FromDrift {
		details += " (the configurations differ: see digest-differs)"
	}
	l.say("ALARM %s [%s]: %s", alarmSubject(g, l.now), control.Severity(g.Code), details)
	if l.adviceFirst {
		l.printAdvice(g)
	}
	for i := range g.Followers {
		if follower := &g.Followers[i]; l.admit(follower) {
			l.say("  - %s: %s", alarmSubject(follower, l.now), l.details(follower))
		}
	}
	if !l.adviceFirst {
		l.printAdvice(g)
	}
}

func (l *alarmList) printAdvice(g *control.AlarmGroup) {
	advice := g.FullAdvice()
	if first, repeated := l.advised[advice]; repeated && !l.wide() {
		l.say("  Advice: as for %s.", first)
		return
	}
	l.advised[advice] = g.Code + " " + g.Title()
	l.say("  Advice: %s", advice)
}

// details returns a group's details. The wide output spells out each node's own.
func (l *alarmList) details(g *control.AlarmGroup) string {
	if !l.wide() || !slices.ContainsFunc(g.Members, func(a control.Alarm) bool { return a.Detail != g.Detail }) {
		return g.Details()
	}
	each := make([]string, len(g.Members))
	for i := range g.Members {
		each[i] = g.Nodes[i] + ": " + g.Members[i].Detail
	}
	return strings.Join(each, "; ")
}

// alarmOrder returns the position of an alarm code in the list; lower numbers come first.
func alarmOrder(code string) int {
	switch severity := control.Severity(code); {
	case code == control.AlarmDigestDiffers: // the likely cause of other warnings
		return 1
	case severity == control.Critical:
		return 0
	case severity == control.Warning:
		return 2
	default:
		return 3
	}
}

func alarmSubject(a *control.AlarmGroup, now time.Time) string {
	subject := a.Title()
	if a.Drill {
		subject += " (drill)"
	}
	if !a.Since.IsZero() {
		subject += " for " + age(a.Since, now)
	}
	return a.Code + " " + subject
}

// printDifferences names the configuration keys that differ between nodes, until the alarm digest-differs does.
func printDifferences(p page, s control.Status) {
	if s.Cluster == nil || slices.ContainsFunc(s.Alarms, func(a control.Alarm) bool { return a.Code == control.AlarmDigestDiffers }) {
		return
	}
	for _, n := range s.Cluster.Nodes {
		if n.ConfigDiffers != "" {
			p.say("NOTE %s: %s", n.Name, n.ConfigDiffers)
		}
	}
}
