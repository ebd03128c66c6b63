package journal

import (
	"slices"
	"time"
)

// Period is a stretch of time, and what it is due to.
type Period struct {
	From    time.Time `json:"from,omitzero"`
	To      time.Time `json:"to,omitzero"`
	Seconds float64   `json:"seconds"`
	Cause   string    `json:"cause,omitempty"`
}

// periods are sorted, and do not overlap.
type periods []Period

// union merges the periods that overlap or touch. A merged period has the cause of its earliest part.
func union(all []Period) (joined periods) {
	all = slices.DeleteFunc(slices.Clone(all), func(p Period) bool { return !p.To.After(p.From) })
	slices.SortStableFunc(all, func(a, b Period) int { return a.From.Compare(b.From) })
	for _, p := range all {
		if last := len(joined) - 1; last < 0 || p.From.After(joined[last].To) {
			joined = append(joined, p)
		} else if p.To.After(joined[last].To) {
			joined[last].To = p.To
		}
	}
	return joined
}

// without returns the parts of all that lie outside others, with Seconds filled in.
func (all periods) without(others periods) periods {
	rest := periods{}
	keep := func(p Period) {
		p.Seconds = p.To.Sub(p.From).Round(time.Millisecond).Seconds()
		if p.Seconds > 0 {
			rest = append(rest, p)
		}
	}
	for _, p := range all {
		for _, cut := range others {
			if cut.To.After(p.From) && cut.From.Before(p.To) {
				keep(Period{From: p.From, To: cut.From, Cause: p.Cause})
				p.From = cut.To
			}
		}
		keep(p)
	}
	return rest
}

func (all periods) seconds() (sum float64) {
	for _, p := range all {
		sum += p.To.Sub(p.From).Seconds()
	}
	return sum
}
