package web

import (
	"cmp"
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/times"
)

const (
	timelineWindow = 6 * time.Hour // the maximum span of the timeline
	shortestGap    = time.Second   // A shorter time without records is not marked, because the nodes' clocks differ too.
)

// track holds the periods in which a node was active for a service. An empty Node stands for the outages.
type track struct {
	Service, Node string
	First         bool // first track of its service
	Bars          []bar
	Total         time.Duration // of the bars
}

// bar is one period, positioned in percent of the timeline's width.
type bar struct {
	control.Held

	X, Width float64
	Length   time.Duration
	Behind   bool // another node had a route with a better rank meanwhile
}

// reconcile returns the periods in which nodes have announced the services, and corrects those that have not ended by the present state.
// The journal of a node that was stopped or cut off may lack a peer's withdrawal, or its change of rank.
func (v *view) reconcile(held []control.Held) []control.Held {
	held = slices.DeleteFunc(held, func(h control.Held) bool { return h.Node == "" })
	for i := range held {
		h := &held[i]
		e := v.explained[h.Service]
		if e == nil || !h.To.IsZero() {
			continue
		}
		at := slices.IndexFunc(e.Service.Holders, func(holder control.Holder) bool { return holder.Node == h.Node })
		column := v.column(h.Node)
		switch {
		case at >= 0:
			h.Rank = min(h.Rank, e.Service.Holders[at].Rank)
		case e.Service.Roles[h.Node] == control.RoleActive: // The routers still have the route of a silent node.
		case column < len(v.Hosts) && v.Hosts[column].isGone() && v.Hosts[column].Since.After(h.From):
			h.To = v.Hosts[column].Since
		default:
			h.To = v.Now
		}
	}
	return held
}

// timeline lays out the recorded history of active nodes and the outages for each listed service.
func (v *view) timeline(held []control.Held) {
	periods := map[string][]control.Held{}
	for _, h := range held {
		periods[h.Service] = append(periods[h.Service], h)
	}
	for i := range v.summary.Outages {
		outage := outageRow{Outage: &v.summary.Outages[i]}.period()
		periods[outage.Service] = append(periods[outage.Service], outage)
	}
	start := v.timelineStart(periods)
	for i := range time.Duration(4) {
		v.Ticks = append(v.Ticks, start.Add(i*v.Now.Sub(start)/4))
	}
	for _, gap := range v.summary.Unobserved {
		if gap.To.Sub(times.Max(gap.From, start)) >= shortestGap {
			v.Gaps = append(v.Gaps, v.barOf(control.Held{From: times.Max(gap.From, start), To: gap.To}, start))
		}
	}
	for i := range v.Services {
		v.Tracks = append(v.Tracks, v.tracksOf(periods[v.Services[i].Service.Name], start)...)
	}
}

// timelineStart returns the time of the oldest change, but at most timelineWindow ago. A period whose beginning is
// not recorded begins with the records.
func (v *view) timelineStart(periods map[string][]control.Held) time.Time {
	oldest := v.Now.Add(-timelineWindow)
	firstRecord := v.Now
	if gaps := v.summary.Unobserved; len(gaps) > 0 && !gaps[0].From.After(oldest) {
		firstRecord = gaps[0].To
	}
	start := v.Now
	for _, ofService := range periods {
		for _, h := range ofService {
			for _, t := range []time.Time{cmp.Or(h.From, firstRecord), h.To} {
				if !t.IsZero() && t.Before(start) {
					start = t
				}
			}
		}
	}
	if start.Equal(v.Now) {
		return oldest
	}
	return times.Max(start, oldest)
}

// BlameOf returns the cause of the outage that a bar stands for. It is zero for the bar of a node.
func (v *view) BlameOf(b bar) control.Blame {
	for i := 0; b.Node == "" && i < len(v.summary.Outages); i++ {
		if o := &v.summary.Outages[i]; o.Service == b.Service && o.LastGood.Equal(b.From) {
			return o.Blame
		}
	}
	return control.Blame{}
}

// tracksOf returns the tracks of one service, in the order of the map's columns.
func (v *view) tracksOf(periods []control.Held, start time.Time) (tracks []track) {
	for _, h := range periods {
		if cmp.Or(h.To, v.Now).Before(start) {
			continue
		}
		at := slices.IndexFunc(tracks, func(t track) bool { return t.Node == h.Node })
		if at < 0 {
			at = len(tracks)
			tracks = append(tracks, track{Service: h.Service, Node: h.Node})
		}
		for _, b := range v.barsOf(h, periods, start) {
			tracks[at].Bars = append(tracks[at].Bars, b)
			tracks[at].Total += b.Length
		}
	}
	slices.SortFunc(tracks, func(a, b track) int { return cmp.Compare(v.column(a.Node), v.column(b.Node)) })
	if len(tracks) > 0 {
		tracks[0].First = true
	}
	return tracks
}

// barsOf splits a period where the route of a better node begins or ends. A route is a backup only while there is a
// better one: whatever its rank, the only route of a service has all its clients.
func (v *view) barsOf(h control.Held, periods []control.Held, start time.Time) (bars []bar) {
	end := cmp.Or(h.To, v.Now)
	rest := h
	add := func(until time.Time, isBehind bool) {
		if until.After(times.Max(rest.From, start)) {
			b := v.barOf(control.Held{Service: h.Service, Node: h.Node, From: rest.From, To: until}, start)
			b.Behind = isBehind
			bars = append(bars, b)
			rest.From = until
		}
	}
	if h.Rank > 0 {
		better := slices.DeleteFunc(slices.Clone(periods), func(other control.Held) bool {
			return other.Node == "" || other.Node == h.Node || other.Rank >= h.Rank || !other.From.Before(end)
		})
		slices.SortFunc(better, func(a, b control.Held) int { return a.From.Compare(b.From) })
		for _, other := range better {
			add(other.From, false)
			add(times.Min(cmp.Or(other.To, v.Now), end), true)
		}
	}
	if bars == nil || rest.From.Before(end) {
		bars = append(bars, v.barOf(rest, start))
	}
	return bars
}

// barOf places a period on a timeline that begins at start.
func (v *view) barOf(h control.Held, start time.Time) bar {
	to := times.Min(cmp.Or(h.To, v.Now), v.Now)
	from := times.Min(times.Max(h.From, start), to) // It may have begun after the snapshot, or the node's clock may be ahead.
	percent := func(d time.Duration) float64 { return 100 * float64(d) / float64(v.Now.Sub(start)) }
	return bar{Held: h, X: percent(from.Sub(start)), Width: percent(to.Sub(from)), Length: to.Sub(from)}
}

// HasShortHistory reports whether this node has started within timelineWindow. It knows the time before only as far as its
// stored journal and its peers have it.
func (v *view) HasShortHistory() bool { return v.Now.Sub(v.Started) < timelineWindow }

// column returns a node's column in the map. An empty or unknown name sorts last.
func (v *view) column(node string) int {
	for i := range v.Hosts {
		if v.Hosts[i].Name == node {
			return i
		}
	}
	return len(v.Hosts)
}
