package cli

import (
	"fmt"
	"time"

	"rhid/internal/api/control"
)

const shadowNotice = "SHADOW MODE: nothing is announced or verified; this is what rhid would do"

// printShadow shows the agreement of each service, and the disagreements. Unless list is set, a long list of
// services that agree is only counted.
func printShadow(p page, shadow *control.Shadow, list bool, now time.Time) {
	var rows [][]string
	for _, s := range shadow.Services {
		alwaysAgreed := s.Agreement == control.Agrees && s.Disagreements == 0
		if alwaysAgreed && !list && len(shadow.Services) > maxListedRows {
			continue
		}
		agreement := string(s.Agreement)
		actual := listOrDash(s.Actual)
		note := prefixed("seen by ", s.SeenBy) + s.Detail
		if s.Agreement == control.Unseen {
			agreement = "cannot be seen"
			actual = "?"
		}
		rows = append(rows, []string{
			s.Name, listOrDash(s.Would), actual, agreement, age(s.Since, now), fmt.Sprint(s.Moves), fmt.Sprint(s.Disagreements), note,
		})
	}
	tableIfAny(p, "SERVICE WOULD-USE ACTUAL AGREEMENT SINCE MOVES DISAGREED NOTE", rows)
	if n := len(shadow.Services) - len(rows); n > 0 {
		p.say("%d of %d services agree, and have never disagreed: rhid status services", n, len(shadow.Services))
	}
	fmt.Fprintln(p)
	printDisagreements(p, shadow, list)
}

func printDisagreements(p page, shadow *control.Shadow, list bool) {
	var rows [][]string
	for i, d := range shadow.Disagreements {
		to := "now"
		if !d.To.IsZero() {
			to = timestamp(d.To)
		}
		if list || d.To.IsZero() || i >= len(shadow.Disagreements)-maxListedRows {
			rows = append(rows, []string{d.Service, timestamp(d.From), to, listOrDash(d.Would), listOrDash(d.Actual), d.Reason})
		}
	}
	if len(rows) == 0 {
		return
	}
	table(p, "DISAGREEMENT FROM TO WOULD-USE ACTUAL WHY-HERE", rows)
	if n := len(shadow.Disagreements) - len(rows) + shadow.Omitted; n > 0 {
		p.say("and %d earlier: rhid events --kind shadow", n)
	}
	fmt.Fprintln(p)
}
