package journal

import (
	"slices"
	"sort"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/times"
)

// Period is a stretch of time, and what it is due to.
type Period struct {
	From    time.Time `json:"from,omitzero"`
	To      time.Time `json:"to,omitzero"`
	Seconds float64   `json:"seconds"`
	Cause   string    `json:"cause,omitempty"`
	Node    string    `json:"node,omitempty"` // of an outage: the node that failed, or else the one that was active

	Blame control.Blame `json:"blame,omitzero"` // of an outage: its cause as fields, unless no node has seen it
}

// contains reports whether a time lies in the period, which does not include its end.
func (p Period) contains(t time.Time) bool { return !t.Before(p.From) && t.Before(p.To) }

// periods are sorted, and do not overlap.
type periods []Period

// union merges the periods that overlap or touch. A merged period has the cause of its earliest part.
func union(lists ...[]Period) periods {
	all := slices.DeleteFunc(slices.Concat(lists...), func(p Period) bool { return !p.To.After(p.From) })
	slices.SortStableFunc(all, func(a, b Period) int { return a.From.Compare(b.From) })
	var joined periods
	for _, p := range all {
		if last := len(joined) - 1; last < 0 || p.From.After(joined[last].To) {
			joined = append(joined, p)
		} else if p.To.After(joined[last].To) {
			joined[last].To = p.To
		}
	}
	return joined
}

// unionByCause covers the same time as union, but merges only periods with the same cause. Where two overlap, the
// earlier one keeps the time.
func unionByCause(list []Period) (joined periods) {
	all := slices.Clone(list)
	slices.SortStableFunc(all, func(a, b Period) int { return a.From.Compare(b.From) })
	var end time.Time
	for _, p := range all {
		p.From = times.Max(p.From, end)
		if !p.To.After(p.From) {
			continue
		}
		if last := len(joined) - 1; last >= 0 && p.From.Equal(end) && p.Cause == joined[last].Cause {
			joined[last].To = p.To
		} else {
			joined = append(joined, p)
		}
		end = p.To
	}
	return joined
}

// overlapping returns the periods that share some time with p.
func (all periods) overlapping(p Period) periods {
	rest := all[sort.Search(len(all), func(i int) bool { return all[i].To.After(p.From) }):]
	return rest[:sort.Search(len(rest), func(i int) bool { return !rest[i].From.Before(p.To) })]
}

// includes reports whether a time lies in one of the periods, or at its edge.
func (all periods) includes(t time.Time) bool {
	i := sort.Search(len(all), func(i int) bool { return !all[i].To.Before(t) })
	return i < len(all) && !all[i].From.After(t)
}

// without returns the parts of all that lie outside others, with Seconds filled in.
func (all periods) without(others periods) periods {
	rest := periods{}
	for _, p := range all {
		from := p.From
		for _, cut := range others.overlapping(p) {
			rest = rest.appendPart(p, from, cut.From)
			from = cut.To
		}
		rest = rest.appendPart(p, from, p.To)
	}
	return rest
}

// within returns the parts of all that lie inside others, with Seconds filled in.
func (all periods) within(others periods) periods {
	parts := periods{}
	for _, p := range all {
		for _, other := range others.overlapping(p) {
			parts = parts.appendPart(p, times.Max(p.From, other.From), times.Min(p.To, other.To))
		}
	}
	return parts
}

// appendPart appends a part of p, unless it is shorter than the report's resolution of a millisecond.
func (all periods) appendPart(p Period, from, to time.Time) periods {
	p.From = from
	p.To = to
	p.Seconds = to.Sub(from).Round(time.Millisecond).Seconds()
	if p.Seconds <= 0 {
		return all
	}
	return append(all, p)
}

func (all periods) seconds() (sum float64) {
	for _, p := range all {
		sum += p.To.Sub(p.From).Seconds()
	}
	return sum
}
