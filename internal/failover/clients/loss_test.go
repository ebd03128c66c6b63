package clients

import (
	"net/netip"
	"testing"
	"time"

	"rhid/internal/clientwatch"
	"rhid/internal/config"
)

// phase is a time in which the same report comes at intervals, and a background report in between.
type phase struct {
	length     time.Duration
	every      time.Duration
	event      counts
	background counts
	wholeVIP   bool // The path probes are lost too.
}

// stepsDownAfter plays phases at a port with connections whose service probes are lost. It returns when the node steps down, or 0.
func stepsDownAfter(in Situation, filter Filter, connections int, phases []phase) time.Duration {
	port := clientwatch.Port{Number: 8583}
	w, clock := watched(&config.Service{VIPs: service.VIPs, Ports: []int{8583}}, port, true)
	before := map[clientwatch.Port]clientwatch.Established{port: {All: connections}}
	for _, p := range phases {
		for at := time.Duration(0); at < p.length; at += once {
			seen := p.background
			if p.every > 0 && at%p.every == 0 {
				seen = p.event
			}
			if seen.Listener == clientwatch.MayListen {
				seen.Listener = clientwatch.Listens
			}
			clock.Now = clock.Now.Add(once)
			r := report(port, seen, connections > 0)
			r.Before = before
			before = nil
			w.Observe(address, r, clock.Now)

			age := clock.Now.Sub(w.began)
			in.Settled = age >= lossTime
			in.Suspected = []netip.Prefix{address}
			in.Losses = []Loss{{VIP: address, Ports: []uint16{8583}, Confirmed: in.Settled, Filter: filter}}
			if p.wholeVIP {
				in.Losses[0].Ports = nil
			}
			if len(w.Decide(clock, &in).Failed) > 0 {
				return age
			}
		}
	}
	return 0
}

func TestFailuresBehindAFilter(t *testing.T) {
	const second, minute = time.Second, time.Minute
	var (
		working  = counts{Working: 6}
		dropped  = counts{Failed: 1, Ignored: true}
		beside   = counts{Failed: 1, Ignored: true, Working: 6}
		busy     = phase{length: minute, background: working}
		quiet    = phase{length: minute, every: 30 * second, event: counts{Working: 1}}
		stream   = phase{length: minute, every: 200 * time.Millisecond, event: counts{Completed: 1, Working: 6}, background: working}
		known    = Filter{Ports: []uint16{8583}}
		searches = Situation{Searching: true}
	)
	fails := func(every time.Duration, event, background counts) phase {
		return phase{length: 10 * minute, every: every, event: event, background: background}
	}
	whole := func(p phase) phase {
		p.wholeVIP = true
		return p
	}
	for name, tt := range map[string]struct {
		in     Situation
		filter Filter
		idle   bool // The port has no connections.
		phases []phase
		within time.Duration // of the start of the last phase; 0 if the node must stay
	}{
		"a monitor":                 {phases: []phase{busy, fails(3*second, beside, working)}},
		"a monitor all along":       {phases: []phase{fails(3*second, beside, working)}},
		"a flood":                   {phases: []phase{busy, fails(once, counts{Failed: 999, Ignored: true, Working: 6}, working)}},
		"a rejected stranger":       {phases: []phase{busy, fails(second, counts{Refused: 1, Working: 6}, working)}},
		"beside quiet terminals":    {phases: []phase{quiet, {length: 9 * second, every: second, event: dropped}, quiet}},
		"before any terminal sends": {phases: []phase{fails(3*second, dropped, counts{})}},
		"beside idle terminals":     {phases: []phase{{length: minute}, fails(3*second, dropped, counts{})}},
		"after a few reconnections": {
			phases: []phase{{length: 6 * once, every: once, event: counts{Completed: 1}}, fails(once, beside, working)},
		},
		"long after a stream":  {phases: []phase{stream, busy, fails(once, beside, working)}},
		"a branch's way back":  {phases: []phase{busy, fails(once, counts{Stalled: 3, Failed: 1}, counts{})}},
		"a stream's way back":  {phases: []phase{stream, fails(once, counts{Failed: 1, Working: 6}, working)}},
		"path probes are lost": {phases: []phase{busy, whole(fails(once, beside, working))}},
		"as many as beside the stream": {
			phases: []phase{
				{length: minute, every: second, event: beside, background: counts{Completed: 1, Working: 6}}, fails(second, beside, working),
			},
		},
		"before the terminals reconnect": {filter: known, idle: true, phases: []phase{{length: 30 * second, every: second, event: dropped}}},
		"at the next node of a search":   {in: searches, phases: []phase{fails(once, beside, working)}},

		"new connections fail":       {phases: []phase{fails(200*time.Millisecond, beside, working)}, within: lossTime},
		"one a second fails":         {phases: []phase{fails(second, beside, working)}, within: lossTime},
		"the stream stops":           {phases: []phase{stream, fails(200*time.Millisecond, beside, working)}, within: lossTime},
		"its one client waits":       {phases: []phase{stream, fails(second, beside, working)}, within: lossTime},
		"the terminals are ignored":  {phases: []phase{quiet, fails(once, counts{Stalled: 1, Unacknowledged: 1}, counts{})}, within: second},
		"the terminals are rejected": {phases: []phase{busy, fails(second, counts{Refused: 6}, counts{})}, within: lossTime},
		"quiet ones are rejected":    {phases: []phase{quiet, fails(second, counts{Refused: 1}, counts{})}, within: quietPause},
		"every way back is lost":     {phases: []phase{busy, whole(fails(once, counts{Stalled: 6}, counts{}))}, within: lossTime},
		"the whole VIP is dropped":   {phases: []phase{quiet, whole(fails(second, dropped, counts{}))}, within: lossTime},
		"a stream beside idle ones":  {phases: []phase{{length: minute}, fails(second, dropped, counts{})}, within: lossTime},
		"the terminals cannot return": {
			filter: known, idle: true, phases: []phase{fails(3*second, dropped, counts{})}, within: quietPause + second,
		},
		"many cannot return": {filter: known, idle: true, phases: []phase{fails(200*time.Millisecond, dropped, counts{})}, within: lossTime},
		"the listener is gone": {
			phases: []phase{busy, fails(once, counts{Refused: 1, Working: 6, Listener: clientwatch.NoListener}, working)}, within: once,
		},
		"a search returns to the fault": {
			in: Situation{Searching: true, Returned: true}, filter: known, phases: []phase{fails(once, beside, working)}, within: lossTime,
		},
	} {
		connections := 6
		if tt.idle {
			connections = 0
		}
		var lastBegins time.Duration
		for _, p := range tt.phases[:len(tt.phases)-1] {
			lastBegins += p.length
		}
		got := stepsDownAfter(tt.in, tt.filter, connections, tt.phases)
		switch {
		case tt.within == 0 && got != 0:
			t.Errorf("%s: the node steps down after %s, want it to stay", name, got)
		case tt.within != 0 && (got <= lastBegins || got > lastBegins+tt.within):
			t.Errorf("%s: the node steps down after %s (0s is never), want it within %s after %s", name, got, tt.within, lastBegins)
		}
	}
}
