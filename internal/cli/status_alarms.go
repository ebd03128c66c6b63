package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/api/report"
)

// printAlarms lists the leading alarms, the critical ones first, each with those that follow from it. It lists
// the first of each code and counts the rest, so that one fault that affects hundreds of services does not hide another.
func printAlarms(p page, alarms []control.Alarm, now time.Time) {
	drift := slices.ContainsFunc(alarms, func(a control.Alarm) bool { return a.Code == control.AlarmDigestDiffers })
	urgency := func(a control.Alarm) int {
		if a.Code == control.AlarmDigestDiffers { // the likely cause of others
			return 1
		}
		return map[string]int{control.Critical: 0, control.Warning: 2, control.Info: 3}[control.Severity(a.Code)]
	}
	alarms = slices.SortedStableFunc(slices.Values(alarms), func(a, b control.Alarm) int { return urgency(a) - urgency(b) })
	followers := map[string][]control.Alarm{}
	for _, a := range alarms {
		followers[a.Follows] = append(followers[a.Follows], a)
	}
	counts := map[string]int{}
	listed := func(a *control.Alarm) bool {
		counts[a.Code]++
		return counts[a.Code] <= many || p.wide()
	}
	for _, a := range followers[""] {
		if drift && report.MayFollowFromDrift(a.Code) {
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
		if counts[code] > many && !p.wide() {
			p.say("%d more %s alarms: rhid status -o wide", counts[code]-many, code)
		}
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

// printDifferences names the keys during the grace period of digest-differs.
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
