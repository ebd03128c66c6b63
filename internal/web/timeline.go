package web

import (
	"cmp"
	"slices"
	"time"

	"rhid/internal/api/control"
)

// timelineWindow is the maximum span of the timeline.
const timelineWindow = 6 * time.Hour

// track holds the periods in which a node was active for a service. An empty Node stands for the outages.
type track struct {
	Service, Node string
	First         bool // first track of its service
	Bars          []bar
}

// bar is one period, positioned in percent of the timeline's width.
type bar struct {
	control.Held

	X, Width float64
}

// timeline lays out the recorded history of active nodes for each listed service.
func (v *view) timeline(held []control.Held) {
	start := v.Now
	for _, h := range held {
		for _, t := range []time.Time{h.From, h.To} {
			if !t.IsZero() && t.Before(start) {
				start = t
			}
		}
	}
	if oldest := v.Now.Add(-timelineWindow); start.Equal(v.Now) || start.Before(oldest) {
		start = oldest
	}
	whole := v.Now.Sub(start)
	for i := range time.Duration(4) {
		v.Ticks = append(v.Ticks, start.Add(i*whole/4))
	}
	for i := range v.Services {
		name := v.Services[i].Service.Name
		begin := len(v.Tracks)
		for _, h := range held {
			from := h.From
			to := cmp.Or(h.To, v.Now)
			if h.Service != name || to.Before(start) {
				continue
			}
			if from.Before(start) {
				from = start
			}
			if to.Before(from) { // it began after the snapshot, or the node's clock is ahead
				from = to
			}
			at := begin + slices.IndexFunc(v.Tracks[begin:], func(t track) bool { return t.Node == h.Node })
			if at < begin {
				at = len(v.Tracks)
				v.Tracks = append(v.Tracks, track{Service: name, Node: h.Node})
			}
			percent := func(d time.Duration) float64 { return 100 * float64(d) / float64(whole) }
			v.Tracks[at].Bars = append(v.Tracks[at].Bars, bar{Held: h, X: percent(from.Sub(start)), Width: percent(to.Sub(from))})
		}
		if mine := v.Tracks[begin:]; len(mine) > 0 {
			slices.SortFunc(mine, func(a, b track) int { return cmp.Compare(v.column(a.Node), v.column(b.Node)) })
			mine[0].First = true
		}
	}
}

// column returns a node's column in the map. An empty or unknown name sorts last.
func (v *view) column(node string) int {
	for i := range v.Hosts {
		if v.Hosts[i].Name == node {
			return i
		}
	}
	return len(v.Hosts)
}
