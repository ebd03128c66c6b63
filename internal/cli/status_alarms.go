package cli

import (
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/sys/prose"
)

// maxFollowerLines is the number of a fault's effects with one code above which they share a line.
const maxFollowerLines = 3

// printAlarms lists the faults, the critical ones first, each with the alarms that it has caused and with its advice. self is the node
// whose alarms name no node.
func printAlarms(p page, alarms []control.Alarm, self string, now time.Time) {
	list := alarmList{page: p, now: now, command: "rhid status"}
	list.printAll(alarms, self)
}

// alarmList prints faults, and remembers what it has printed.
type alarmList struct {
	page

	command     string // that prints the list, and that the advice therefore leaves out
	adviceFirst bool   // The advice comes before the alarms that the leading one has caused.

	now     time.Time
	drift   bool              // the nodes' configurations differ
	counts  map[string]int    // the faults of each code, including those that there was no room for
	advised map[string]string // for each advice, the alarm that it was printed with
}

// printAll lists the first few faults of each code and counts the rest, so that hundreds of them do not hide another.
func (l *alarmList) printAll(alarms []control.Alarm, self string) {
	l.counts = map[string]int{}
	l.advised = map[string]string{}
	l.drift = slices.ContainsFunc(alarms, func(a control.Alarm) bool { return a.Code == control.AlarmDigestDiffers })
	alarms = slices.SortedStableFunc(slices.Values(alarms), func(a, b control.Alarm) int { return alarmOrder(a.Code) - alarmOrder(b.Code) })
	for _, fault := range control.Faults(alarms, self) {
		if l.counts[fault.Code]++; l.counts[fault.Code] <= maxListedRows || l.wide() {
			l.print(&fault)
		}
	}
	for _, code := range slices.Sorted(maps.Keys(l.counts)) {
		if l.counts[code] > maxListedRows && !l.wide() {
			l.say("%d more %s alarms: rhid status -o wide", l.counts[code]-maxListedRows, code)
		}
	}
}

func (l *alarmList) print(f *control.Fault) {
	details := l.details(&f.AlarmGroup)
	if l.drift && f.Row().FromDrift {
		details += " (the configurations differ: see digest-differs)"
	}
	l.say("ALARM %s [%s]: %s", alarmSubject(&f.AlarmGroup, l.now), f.Worst, details)
	if l.wide() {
		l.printEach(f.Repeats)
	} else if f.Repeats != nil {
		l.say("  Likewise: %s", listSubjects(f.Repeats))
	}
	if l.adviceFirst {
		l.printAdvice(&f.AlarmGroup)
	}
	l.printFollowers(f.Followers)
	if !l.adviceFirst {
		l.printAdvice(&f.AlarmGroup)
	}
}

func (l *alarmList) printFollowers(followers []control.AlarmGroup) {
	var codes []string
	byCode := map[string][]control.AlarmGroup{}
	for _, g := range followers {
		if byCode[g.Code] == nil {
			codes = append(codes, g.Code)
		}
		byCode[g.Code] = append(byCode[g.Code], g)
	}
	for _, code := range codes {
		groups := byCode[code]
		if len(groups) <= maxFollowerLines || l.wide() {
			l.printEach(groups)
			continue
		}
		l.printEach(groups[:1])
		l.say("    Likewise: %s", listSubjects(groups[1:]))
	}
}

func (l *alarmList) printEach(groups []control.AlarmGroup) {
	for i := range groups {
		l.say("  - %s: %s", alarmSubject(&groups[i], l.now), l.details(&groups[i]))
	}
}

func listSubjects(groups []control.AlarmGroup) string {
	var subjects []string
	for i := range groups {
		subject := groups[i].Subject()
		if subject == "" {
			subject = groups[i].Title()
		}
		if !slices.Contains(subjects, subject) {
			subjects = append(subjects, subject)
		}
	}
	return prose.List(subjects, maxListedRows)
}

func (l *alarmList) printAdvice(g *control.AlarmGroup) {
	advice := alarm.AdviceFor(l.command, g.FullAdvice())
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
