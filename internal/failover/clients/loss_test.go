package clients

import (
	"net/netip"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
)

// phase is a time in which the same report comes at intervals, and a background report in between.
type phase struct {
	length     time.Duration
	every      time.Duration
	event      counts
	background counts
	wholeVIP   bool // The path probes are lost too.
	passedHere bool // A node whose probes had passed here has lost them.
	restarts   bool // The watch begins again.
}

// stepsDownAfter plays phases at a port with connections whose service probes are lost. It returns when the node steps down, or 0.
func stepsDownAfter(in Situation, loss Loss, connections int, phases []phase) time.Duration {
	port := clientwatch.Port{Number: 8583}
	conf := &config.Service{VIPs: service.VIPs, Ports: []int{8583}}
	w, clock := watched(conf, port, true)
	began := clock.Now
	in.Announcing = true
	in.Suspected = service.VIPs
	loss.VIP = address
	before := map[clientwatch.Port]clientwatch.Established{port: {All: connections}}
	for _, p := range phases {
		if p.restarts {
			w.Set(clientwatch.Off, conf, clock.Now, lossTime)
			w.Set(clientwatch.Packets, conf, clock.Now, lossTime)
			loss.Filter.Ports = []uint16{8583}
		}
		loss.PassedHere = p.passedHere
		loss.Ports = []uint16{8583}
		if p.wholeVIP {
			loss.Ports = nil
		}
		in.Losses = []Loss{loss}
		w.Decide(clock, &in)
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

			age := clock.Now.Sub(began)
			in.Settled = age >= lossTime
			in.Losses[0].Confirmed = in.Settled
			if len(w.Decide(clock, &in).Failed) > 0 {
				return age
			}
		}
	}
	return 0
}

// The first four groups of cases are the rows of the table in the manual's page on failures.
func TestFailuresWhileProbesAreLost(t *testing.T) {
	const second, minute = time.Second, time.Minute
	var (
		port      = []cluster.ServicePort{{VIP: address, Port: 8583}}
		working   = counts{Working: 6}
		dropped   = counts{Failed: 1, Ignored: true}
		beside    = counts{Failed: 1, Ignored: true, Working: 6}
		busy      = phase{length: minute, background: working}
		quiet     = phase{length: minute, every: 30 * second, event: counts{Working: 1}}
		connects  = phase{length: once, every: once, event: counts{Completed: 1}}
		stream    = phase{length: minute, every: 200 * time.Millisecond, event: counts{Completed: 1, Working: 6}, background: working}
		known     = Loss{Filter: Filter{Ports: []uint16{8583}}, FilterCameWithService: true}
		allDrop   = Situation{Standbys: Standbys{NoneAccepts: port}}
		successor = failedBefore(Standbys{}, port)

		otherPort = cluster.ServicePort{VIP: address, Port: 443}
		otherVIP  = cluster.ServicePort{VIP: netip.MustParsePrefix("192.0.2.99/32"), Port: 8583}
		asUDP     = cluster.ServicePort{VIP: address, Port: 8583, UDP: true}
	)
	fails := func(every time.Duration, event, background counts) phase {
		return phase{length: 2 * minute, every: every, event: event, background: background}
	}
	monitor := fails(3*second, beside, working)
	whole := func(p phase) phase {
		p.wholeVIP = true
		return p
	}
	for name, tt := range map[string]struct {
		in     Situation
		loss   Loss
		idle   bool // The port has no connections.
		phases []phase
		within time.Duration // of the start of the last phase; 0 if the node must stay
	}{
		// A new connection has completed.
		"a monitor":                  {phases: []phase{connects, busy, monitor}},
		"a flood":                    {phases: []phase{connects, busy, fails(once, counts{Failed: 999, Ignored: true, Working: 6}, working)}},
		"a rejected stranger":        {phases: []phase{connects, busy, fails(second, counts{Refused: 1, Working: 6}, working)}},
		"beside idle terminals":      {phases: []phase{connects, {length: minute}, fails(3*second, dropped, counts{})}},
		"long after a stream":        {phases: []phase{stream, busy, fails(once, beside, working)}},
		"a stream's way back":        {phases: []phase{stream, fails(once, counts{Failed: 1, Working: 6}, working)}},
		"path probes are lost":       {phases: []phase{connects, busy, whole(fails(once, beside, working))}},
		"the watch begins again":     {phases: []phase{connects, busy, {length: minute, restarts: true}, monitor}},
		"the stream stops":           {phases: []phase{stream, fails(200*time.Millisecond, beside, working)}, within: lossTime},
		"its one client waits":       {phases: []phase{stream, fails(second, beside, working)}, within: lossTime},
		"it stops, and all drop":     {in: allDrop, phases: []phase{stream, fails(second, beside, working)}, within: lossTime},
		"the terminals are rejected": {phases: []phase{connects, busy, fails(second, counts{Refused: 6}, counts{})}, within: lossTime},
		"quiet ones are rejected":    {phases: []phase{connects, quiet, fails(second, counts{Refused: 1}, counts{})}, within: quietPause},
		"every way back is lost":     {phases: []phase{connects, busy, whole(fails(once, counts{Stalled: 6}, counts{}))}, within: lossTime},
		"the whole VIP is dropped":   {phases: []phase{connects, quiet, whole(fails(second, dropped, counts{}))}, within: lossTime},
		"the terminals are ignored": {
			phases: []phase{connects, quiet, fails(once, counts{Stalled: 1, Unacknowledged: 1}, counts{})}, within: second,
		},
		"the listener is gone": {
			phases: []phase{connects, busy, fails(once, counts{Refused: 1, Working: 6, Listener: clientwatch.NoListener}, working)}, within: once,
		},
		"bursts do not make quiet terminals busy": {
			phases: []phase{
				connects, {length: minute + once, every: 30 * second, event: working}, {length: 30 * second, every: second, event: dropped},
			},
		},
		"as many as beside the stream": {
			phases: []phase{
				{length: minute, every: second, event: beside, background: counts{Completed: 1, Working: 6}}, fails(second, beside, working),
			},
		},
		"another standby loses its probes": {
			phases: []phase{connects, busy, {length: minute, every: minute, event: beside, passedHere: true}}, within: once,
		},

		// The host drops or refuses new connections, and none has completed.
		"at once":               {phases: []phase{fails(200*time.Millisecond, beside, working)}, within: lossTime},
		"late, beside busy":     {phases: []phase{busy, fails(minute, beside, working)}, within: once},
		"late, beside quiet":    {phases: []phase{quiet, fails(minute, dropped, counts{})}, within: once},
		"late, beside idle":     {phases: []phase{{length: 10 * minute}, fails(minute, dropped, counts{})}, within: once},
		"late, and refused":     {phases: []phase{busy, fails(minute, counts{Refused: 1, Working: 6}, working)}, within: once},
		"the host answers them": {phases: []phase{busy, fails(once, counts{Failed: 9, Working: 6}, working)}},
		"a branch's way back":   {phases: []phase{busy, fails(once, counts{Stalled: 3, Failed: 1}, counts{})}},
		"nothing gets back":     {phases: []phase{whole(fails(second, counts{Failed: 1}, counts{}))}, within: lossTime},

		// Every standby drops them too.
		"the terminals stay": {in: allDrop, phases: []phase{fails(once, beside, working)}},
		"there are none":     {in: allDrop, idle: true, phases: []phase{fails(second, dropped, counts{})}, within: lossTime},
		"they fail too": {
			in: allDrop, phases: []phase{monitor, fails(once, counts{Stalled: 6, Unacknowledged: 6}, counts{})}, within: second,
		},

		// Nobody has tried.
		"nobody tries": {phases: []phase{busy, quiet, {length: 10 * minute}}},

		// The loss has come with the service.
		"before the terminals reconnect": {loss: known, idle: true, phases: []phase{{length: 30 * second, every: second, event: dropped}}},
		"other clients are served":       {in: successor, phases: []phase{fails(once, beside, working)}},
		"many cannot return":             {loss: known, idle: true, phases: []phase{fails(2*once, dropped, counts{})}, within: lossTime},
		"the peer names no port":         {in: failedBefore(Standbys{}, nil), phases: []phase{monitor}},
		"another port had failed": {
			in: failedBefore(Standbys{}, cluster.FailedPorts{otherPort}), phases: []phase{monitor}, within: lossTime,
		},
		"another VIP had failed": {
			in: failedBefore(Standbys{}, cluster.FailedPorts{otherVIP}), phases: []phase{monitor}, within: lossTime,
		},
		"UDP had failed": {in: failedBefore(Standbys{}, cluster.FailedPorts{asUDP}), phases: []phase{monitor}, within: lossTime},
		"the port has worked at one of two": {
			in: failedBefore(Standbys{}, nil, cluster.FailedPorts{otherPort}), phases: []phase{monitor}, within: lossTime,
		},
		"the terminals cannot return": {
			in: successor, idle: true, phases: []phase{fails(3*second, dropped, counts{})}, within: quietPause + second,
		},
		"every other node drops them": {
			in: failedBefore(allDrop.Standbys, port), idle: true, phases: []phase{fails(second, dropped, counts{})},
		},
		"this node has failed before": {in: Situation{HasFailed: true}, loss: known, phases: []phase{monitor}, within: lossTime},
		"a standby accepts them": {
			in: failedBefore(Standbys{OneAccepts: port}, port), phases: []phase{monitor}, within: lossTime,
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
		got := stepsDownAfter(tt.in, tt.loss, connections, tt.phases)
		switch {
		case tt.within == 0 && got != 0:
			t.Errorf("%s: the node steps down after %s, want it to stay", name, got)
		case tt.within != 0 && (got <= lastBegins || got > lastBegins+tt.within):
			t.Errorf("%s: the node steps down after %s (0s is never), want it within %s after %s", name, got, tt.within, lastBegins)
		}
	}
}

// failedBefore is the situation of a node whose predecessors have dropped the new connections to some ports.
func failedBefore(standbys Standbys, failures ...cluster.FailedPorts) Situation {
	return Situation{NewConnectionsFailed: true, EarlierFailures: failures, Standbys: standbys}
}

func TestOnlyARecentFailureConfirmsANewLoss(t *testing.T) {
	port := clientwatch.Port{Number: 8583}
	for age, wantMove := range map[time.Duration]bool{timing.ClientRetry: true, timing.ClientRetry + once: false} {
		dropped := period{once, counts{Failed: 1, Ignored: true, Working: 6}}
		w, clock := watched(service, port, true, dropped, period{age, counts{Working: 6}})
		in := Situation{Announcing: true, Settled: true, Suspected: service.VIPs, Losses: []Loss{{VIP: address, Ports: []uint16{8583}}}}
		w.Decide(clock, &in)
		clock.Now = clock.Now.Add(once)
		w.Observe(address, report(port, counts{Working: 6}, true), clock.Now)
		in.Losses[0].Confirmed = true
		if got := w.Decide(clock, &in); (len(got.Failed) > 0) != wantMove {
			t.Errorf("an attempt was dropped %s before the loss: %+v, want a move: %t", age, got, wantMove)
		}
	}
}

func TestOldFailureIsNotPublishedWithANewLoss(t *testing.T) {
	port := clientwatch.Port{Number: 8583}
	dropped := period{once, counts{Failed: 1, Ignored: true, Working: 6}}
	w, clock := watched(service, port, true, dropped, period{time.Minute, counts{Working: 6}})
	loss := Loss{VIP: address, Ports: []uint16{8583}, Confirmed: true}
	got := w.Decide(clock, &Situation{Announcing: true, Settled: true, Suspected: service.VIPs, Losses: []Loss{loss}})
	if len(got.Failed) > 0 {
		t.Errorf("an attempt that was dropped a minute ago moves the service before the next report: %+v", got)
	}
}
