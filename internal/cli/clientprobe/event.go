package clientprobe

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/checks"
)

// The values of ProbeEvent.Kind.
const (
	KindReachable = "reachable" // the first short connection succeeded
	KindOutage    = "outage"
	KindRecovered = "recovered"
	KindHolding   = "holding" // every held connection is open
	KindLost      = "lost"    // a held connection ended
	KindSummary   = "summary"
)

// ProbeEvent is one line of output.
type ProbeEvent struct {
	Time       time.Time     `json:"time,omitzero"`
	Kind       string        `json:"kind"`
	Connection int           `json:"connection,omitempty"`
	Cause      string        `json:"cause,omitempty"`
	Detail     string        `json:"detail,omitempty"`
	Duration   checks.Millis `json:"duration_ms,omitempty"` // of the outage, the lost connection or the run
	Summary    *ProbeSummary `json:"summary,omitempty"`
}

// ProbeSummary is the result of a run.
type ProbeSummary struct {
	Target        string         `json:"target"`
	Attempts      int            `json:"attempts"`
	Failed        map[string]int `json:"failed"` // by cause
	Slowest       checks.Millis  `json:"slowest_ms"`
	Outages       int            `json:"outages"`
	LongestOutage checks.Millis  `json:"longest_outage_ms"`
	TotalOutage   checks.Millis  `json:"total_outage_ms"`
	Down          bool           `json:"down"` // the last attempt failed
	HeldOpened    int            `json:"held_opened"`
	HeldLost      map[string]int `json:"held_lost"` // by cause
}

// OK reports that no short connection failed and no held one was lost.
func (s ProbeSummary) OK() bool { return s.Outages == 0 && len(s.HeldLost) == 0 }

func (s ProbeSummary) String() string {
	short := fmt.Sprintf("%d tried, %s", s.Attempts, countByCause(s.Failed, "failed"))
	if s.Slowest > 0 {
		short += ", slowest success " + s.Slowest.Rounded()
	}
	outages := "none"
	if s.Outages > 0 {
		outages = fmt.Sprintf("%d, longest %v, total %v", s.Outages, rounded(s.LongestOutage), rounded(s.TotalOutage))
	}
	if s.Down {
		outages += ", still down at the end"
	}
	return fmt.Sprintf("short connections: %s\noutages:           %s\nheld connections:  %d opened, %s",
		short, outages, s.HeldOpened, countByCause(s.HeldLost, "lost"))
}

func (e ProbeEvent) String() string {
	text := e.Kind
	switch e.Kind {
	case KindOutage:
		text = "outage: " + e.Cause
	case KindRecovered:
		text = fmt.Sprintf("recovered after %v", rounded(e.Duration))
	case KindHolding:
		text = "all held connections are open"
	case KindLost:
		text = fmt.Sprintf("held connection %d lost after %v: %s", e.Connection, rounded(e.Duration), e.Cause)
	case KindSummary:
		return fmt.Sprintf("\n%s, probed for %v\n%v", e.Summary.Target, rounded(e.Duration), e.Summary)
	}
	if e.Detail != "" {
		text += " (" + e.Detail + ")"
	}
	return e.Time.Format("2006-01-02 15:04:05.000 -0700") + "  " + text
}

func rounded(m checks.Millis) time.Duration { return time.Duration(m).Round(time.Millisecond) }

// countByCause returns, for example, "3 failed (2 reset, 1 timeout)".
func countByCause(counts map[string]int, verb string) string {
	if len(counts) == 0 {
		return "0 " + verb
	}
	total := 0
	var parts []string
	for _, cause := range slices.Sorted(maps.Keys(counts)) {
		total += counts[cause]
		parts = append(parts, fmt.Sprintf("%d %s", counts[cause], cause))
	}
	return fmt.Sprintf("%d %s (%s)", total, verb, strings.Join(parts, ", "))
}
