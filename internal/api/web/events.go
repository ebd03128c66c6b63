package web

import (
	"cmp"
	"slices"
	"strings"

	"rhid/internal/alarm"
	"rhid/internal/api/control"
)

// events merges the events of all nodes on the local clock. Membership and cluster-wide alarm events come
// from this node only, to avoid duplicates.
func (v *view) events() {
	for _, h := range v.Reports {
		for _, e := range h.Events {
			onlyFromThatNode := e.Node == h.Node && !control.Shared(e.Code) && (e.Kind != "node" || e.Subject == h.Node)
			if h.Node == v.Node || onlyFromThatNode {
				e.Time = e.Time.Add(h.behind)
				if e.What == "ends" || e.What == control.ProbesAnswered {
					e.Detail = "" // it describes the fault that is over
				}
				v.Events = append(v.Events, e)
			}
		}
	}
	slices.SortStableFunc(v.Events, func(a, b control.Event) int { return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(b.Seq, a.Seq)) })
	v.Events = v.Events[:min(len(v.Events), maxEvents)]
}

// describeEvent returns an event and its cause as a sentence, from its codes. The sentence has the key
// event.KIND.WHAT.CODE, or else event.KIND.WHAT. An event of a newer release appears in the daemon's own words.
func (c catalogue) describeEvent(e control.Event) string {
	key := e.Kind + "." + e.What
	sentence := c.lookup("event", key+"."+e.Code)
	if sentence == "" {
		sentence = cmp.Or(c.lookup("event", key), c["event.other"])
		if reason := c.causeOf(e); reason != "" {
			sentence = c.format("page.because", sentence, reason)
		}
	}
	var cause alarm.Cause
	if e.Alarm != nil {
		cause = e.Alarm.Cause
	}
	// One pass replaces all placeholders, so that a name which looks like one stays as it is.
	return strings.NewReplacer(
		"{node}", e.Node, "{subject}", e.Subject, "{service}", cmp.Or(e.Service, e.Subject), "{what}", e.What,
		"{alarm}", c.alarmTitle(e.Code, cause),
	).Replace(sentence)
}

// causeOf returns the clause that says why an event has happened, or "".
func (c catalogue) causeOf(e control.Event) string {
	switch e.Kind {
	case "check":
		return c.lookup("cause", e.Code)
	case "service", control.EventFailover:
		return c.lookup("because", e.Code)
	default:
		return ""
	}
}
