package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
)

// printAlarms lists the leading alarms, the critical ones first, each with the alarms that it has caused. It lists the
// first few of each code and counts the rest, so that a fault that affects hundreds of services does not hide another.
func printAlarms(p page, alarms []control.Alarm, now time.Time) {
	drift := slices.ContainsFunc(alarms, func(a control.Alarm) bool { return a.Code == control.AlarmDigestDiffers })
	alarms = slices.SortedStableFunc(slices.Values(alarms), func(a, b control.Alarm) int { return alarmOrder(a.Code) - alarmOrder(b.Code) })
	followers := map[string][]control.Alarm{}
	for _, a := range alarms {
		followers[a.Follows] = append(followers[a.Follows], a)
	}
	counts := map[string]int{}
	listed := func(a *control.Alarm) bool {
		counts[a.Code]++
		return counts[a.Code] <= maxListedRows || p.wide()
	}
	for _, a := range followers[""] {
		if drift && a.Row().FromDrift {
			a.Detail += " (the configurations differ: see digest-differs)"
		}
		if listed(&a) {
			p.say("ALARM %s [%s]: %s", alarmSubject(&a, now), control.Severity(a.Code), a.Detail)
		}
		for _, follower := range followers[a.ID()] {
			if listed(&follower) {
				lines := wrap(alarmSubject(&follower, now)+": "+follower.Detail, max(0, p.columns-4), 0)
				fmt.Fprintln(p, "  -", strings.Join(lines, "\n    "))
			}
		}
		delete(followers, a.ID())
	}
	for _, code := range slices.Sorted(maps.Keys(counts)) {
		if counts[code] > maxListedRows && !p.wide() {
			p.say("%d more %s alarms: rhid status -o wide", counts[code]-maxListedRows, code)
		}
	}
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

func alarmSubject(a *control.Alarm, now time.Time) string {
	subject := a.What
	if a.Drill {
		subject += " (drill)"
	}
	subject += prefixed(" on ", a.Node)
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
