//go:build integration

package twodc

import (
	"fmt"
	"os"
	"slices"
	"time"

	"rhid/internal/test/lab"
)

// load is a set of clients that connect to a service continuously.
type load struct {
	service string
	probes  []*lab.Prober
	from    time.Time // since when all of them have been served
}

// maxInFlight limits a client's concurrent connections, so that a busy machine is not overloaded.
const maxInFlight = 8

// load starts clients and waits until they are served: branch-b's BIRD needs up to 5 s to learn a route.
func (d *dc) load(service string, every time.Duration, clients ...string) *load {
	d.t.Helper()
	var probes []*lab.Prober
	for _, c := range clients {
		probes = append(probes, d.Node(c).ProbeAtMost(serviceOf(service).addr(), every, maxInFlight))
	}
	return d.loadOf(service, probes...)
}

// loadOf is load for clients that are already running.
func (d *dc) loadOf(service string, probes ...*lab.Prober) *load {
	d.t.Helper()
	l := &load{service: service, probes: probes}
	for _, p := range l.probes {
		d.waitServed(p, "the holder")
	}
	l.from = time.Now()
	return l
}

// waitServed waits until a client has been served without a loss for a while.
func (d *dc) waitServed(p *lab.Prober, by string) {
	d.t.Helper()
	const calm = 300 * time.Millisecond
	d.until("the client is served, by "+by, func() string {
		attempts := p.Attempts()
		if len(attempts) == 0 || time.Since(attempts[len(attempts)-1].Start) > calm {
			return "it is not served at all"
		}
		last := attempts[len(attempts)-1].Start
		for _, a := range slices.Backward(attempts) {
			if isLost(a) {
				return fmt.Sprintf("%s before the last connection: %+v", last.Sub(a.Start), a)
			}
			if last.Sub(a.Start) > calm {
				return ""
			}
		}
		return "it has only begun"
	})
}

// attempts returns the connections made since all clients were served.
func (l *load) attempts() []lab.Attempt {
	var all []lab.Attempt
	for _, p := range l.probes {
		all = append(all, p.Attempts()...)
	}
	return slices.DeleteFunc(all, func(a lab.Attempt) bool { return a.Start.Before(l.from) })
}

// connects returns how many connections must succeed to show that none is lost: 10,000 with RHID_FULL.
func connects() int {
	if os.Getenv("RHID_FULL") != "" {
		return 10_000
	}
	return 3000
}

// connections waits until the clients have made count connections.
func (d *dc) connections(l *load, count int) {
	d.t.Helper()
	d.WaitFor(fmt.Sprintf("%d connections", count), 3*time.Minute, func() bool {
		time.Sleep(100 * time.Millisecond)
		return len(l.attempts()) > count
	})
}

// lostPacket is the minimum duration of a connection whose SYN was lost.
const lostPacket = 900 * time.Millisecond

// isLost reports whether a connection failed or needed a retransmission. Slowness alone is not a loss on a busy machine.
func isLost(a lab.Attempt) bool { return a.Error != "" || a.Resent > 0 }

// noneLost stops a load and fails the test for each lost connection; see losses.
func (d *dc) noneLost(what string, l *load) {
	d.t.Helper()
	for _, miss := range d.losses(what, l) {
		d.t.Error(miss)
	}
}

// losses stops a load and returns its lost connections. It excuses those that straddle a route change, because
// anycast sends their packets to two hosts, but no more per change than were in progress at once.
func (d *dc) losses(what string, l *load) (misses []string) {
	d.t.Helper()
	for _, p := range l.probes {
		p.Stop()
	}
	lost := 0
	between := 0
	turns := d.fib[l.service].turns()
	all := l.attempts()
	for _, a := range all {
		switch {
		case !isLost(a), a.Error == "" && a.Took < lostPacket:
		case d.straddles(a, turns):
			between++
		default:
			if lost++; lost < 6 {
				d.t.Logf("%s: lost at %s: %+v", what, a.Start.Sub(d.fib[l.service].began), a)
			}
		}
	}
	if lost > 0 || between > len(turns)*max(len(l.probes), underWay(all)) {
		return []string{fmt.Sprintf("%s: %d of %d connections were lost, and %d more that were under way when a route changed; %s; turns %v",
			what, lost, len(all), between, d.fib[l.service], d.fib[l.service].since(turns))}
	}
	d.t.Logf("%s: 0 of %d connections lost; %d were under way when a route changed", what, len(all), between)
	return nil
}

// straddles reports whether a connection was in progress at a route change. One that began much earlier was
// already lost, because a connection takes only milliseconds.
func (d *dc) straddles(a lab.Attempt, turns []time.Time) bool {
	const (
		observerLag = 20 * time.Millisecond  // maximum delay in observing a route change
		open        = 100 * time.Millisecond // longest duration of a connection without loss
	)
	return slices.ContainsFunc(turns, func(at time.Time) bool {
		if a.ResetByMove(at) {
			return true
		}
		before := at.Sub(a.Start)
		return before >= 0 && before-d.pauses.Within(a.Start, at) < open && !a.Start.Add(a.Took).Before(at.Add(-observerLag))
	})
}

// underWay returns the peak number of concurrent successful connections.
func underWay(all []lab.Attempt) (most int) {
	var begins, ends []time.Time
	for _, a := range all {
		if !isLost(a) {
			begins = append(begins, a.Start)
			ends = append(ends, a.Start.Add(a.Took))
		}
	}
	slices.SortFunc(begins, time.Time.Compare)
	slices.SortFunc(ends, time.Time.Compare)
	ended := 0
	for i, at := range begins {
		for ends[ended].Before(at) {
			ended++
		}
		most = max(most, i+1-ended)
	}
	return most
}
