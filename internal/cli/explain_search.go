package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
)

// printAttempts shows which nodes have been tried, what each attempt gave, and what comes next.
func printAttempts(p page, s *control.Service, now time.Time) {
	if len(s.Search) == 0 {
		return
	}
	tableOf(p, "RECOVERY ATTEMPT FAILED RESULT", s.Search, func(a control.Attempt) []string {
		when := "-"
		if !a.FailedAt.IsZero() {
			when = age(a.FailedAt, now) + " ago"
		}
		return []string{a.Node, attemptText(&a), when, cmp.Or(a.Result, "-")}
	})
	p.say("next: %s", nextAttemptText(s, now))
	fmt.Fprintln(p)
}

// printTriedPlaces shows where signs of a fault have appeared lately, which keeps rhid from repeating a move.
func printTriedPlaces(p page, s *control.Service, now time.Time) {
	if len(s.Tried) == 0 {
		return
	}
	tableOf(p, "TRIED SITE SIGN SINCE FORGOTTEN", s.Tried, func(place control.TriedPlace) []string {
		return []string{place.Node, cmp.Or(place.Site, "-"), signText(place.Sign), age(place.Since, now) + " ago", "in " + age(now, place.Until)}
	})
	fmt.Fprintln(p)
}

// sayTriedPlaces is the brief form of printTriedPlaces.
func sayTriedPlaces(p page, s *control.Service, now time.Time) {
	if len(s.Tried) == 0 {
		return
	}
	var places []string
	for _, place := range s.Tried {
		places = append(places, fmt.Sprintf("%s (%s)", place.Node, signText(place.Sign)))
	}
	last := slices.MaxFunc(s.Tried, func(a, b control.TriedPlace) int { return a.Until.Compare(b.Until) })
	p.say("Tried: %s. rhid forgets that within %s, or when you run rhid failback.", strings.Join(places, ", "), age(now, last.Until))
}

func signText(sign control.Sign) string {
	texts := map[control.Sign]string{
		control.SignBriefLosses:     "brief losses recur",
		control.SignLostFlows:       "some flows are lost",
		control.SignConntrackFull:   "the conntrack table is full",
		control.SignUnsteadyRouters: "the routers keep failing",
		control.SignUnsteadyServers: "the servers keep failing",
		control.SignTooManyErrors:   "the clients get too many errors",
		control.SignProxyStalls:     "the proxy stalls",
	}
	return cmp.Or(texts[sign], string(sign))
}

func attemptText(a *control.Attempt) string {
	text := string(a.State)
	switch a.State {
	case control.AttemptUntried:
		text = "not tried"
	case control.AttemptTrying:
		text = "announces"
	case control.AttemptSteppedDown:
		text = "stepped down"
	case control.AttemptFailed: // the state's own name is the text
	}
	if a.Backup {
		text += " as a backup"
	}
	if a.State == control.AttemptFailed && a.Round > 0 {
		text += fmt.Sprintf(", round %d", a.Round+1)
	}
	return text
}

func nextAttemptText(s *control.Service, now time.Time) string {
	steps := slices.DeleteFunc(slices.Clone(s.Search), func(a control.Attempt) bool { return a.Next == "" })
	timed := slices.DeleteFunc(slices.Clone(steps), func(a control.Attempt) bool { return a.NextAt.IsZero() })
	failed := slices.ContainsFunc(s.Search, func(a control.Attempt) bool { return a.State == control.AttemptFailed })
	switch {
	case len(timed) > 0:
		first := slices.MinFunc(timed, func(a, b control.Attempt) int { return a.NextAt.Compare(b.NextAt) })
		return fmt.Sprintf("%s in %s, unless the service recovers", stepText(&first), max(0, first.NextAt.Sub(now)).Round(time.Second))
	case len(steps) > 0:
		return stepText(&steps[0]) + " once the routes have settled"
	case s.Paths.Has(control.PathUnreachable):
		return "rhid tries no further node; after the repair, run rhid failback"
	case failed:
		return "the probes will show whether the last attempt works"
	default:
		return "a node that has stepped down is not tried again while the service works; after the repair, run rhid failback"
	}
}

func stepText(a *control.Attempt) string {
	actions := map[cluster.AttemptStep]string{
		cluster.StepDown:     "gives up its attempt",
		cluster.StepBackup:   "announces a backup route",
		cluster.StepHandover: "hands over to the next candidate",
		cluster.StepReturn:   "announces again",
		cluster.StepRetry:    "begins another round",
	}
	return a.Node + " " + cmp.Or(actions[cluster.AttemptStep(a.Next)], a.Next)
}
