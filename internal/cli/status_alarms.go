package cli

import (
	"maps"
	"slices"
	"time"

	"rhid/internal/api/control"
)

// printAlarms lists the first alarms of each code and counts the rest, so that one
// fault that affects hundreds of services does not hide another.
func printAlarms(p page, alarms []control.Alarm, now time.Time) {
	counts := map[string]int{}
	for _, a := range alarms {
		if counts[a.Code]++; counts[a.Code] > many && !p.wide() {
			continue
		}
		subject := a.What
		if a.Drill {
			subject += " (drill)"
		}
		if a.Node != "" {
			subject += " on " + a.Node
		}
		if !a.Since.IsZero() {
			subject += " for " + age(a.Since, now)
		}
		p.say("ALARM %s %s: %s", a.Code, subject, a.Detail)
	}
	for _, code := range slices.Sorted(maps.Keys(counts)) {
		if counts[code] > many && !p.wide() {
			p.say("%d more %s alarms: rhid status -o wide", counts[code]-many, code)
		}
	}
}
