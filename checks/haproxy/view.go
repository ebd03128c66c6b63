package haproxy

import (
	"fmt"
	"time"

	"rhid/checks"
)

// This file decides what a probe without statistics means for a proxy that has not stalled. It has no clock and no I/O.
//
// The statistics are only lost if HAProxy runs and listens. The check then repeats its last reading with a warning, provided that the
// proxy has clients. Without any, nothing would show a later hang, so the failure stands.

const (
	// clientMemory is how long a proxy counts as having clients. It outlasts the pause between clients that are a minute apart.
	clientMemory = 3 * time.Minute
	// longestSleep is how long a HAProxy that works may use no CPU time. It wakes at least for each health check of a server.
	longestSleep = 3 * time.Second
)

// clientLoad is the clients of a check's backends in one reading.
type clientLoad struct{ open, total uint64 }

func loadOf(backends []portBackend) (load clientLoad) {
	for _, b := range backends {
		load.open += max(b.sum.sessions, b.frontend.sessions)
		load.total += b.sum.counters.sessions
	}
	return load
}

// proxySigns is what the kernel shows of a proxy that has not answered.
type proxySigns struct {
	socket string

	pid   int       // a process that has answered earlier, and still exists; 0 if there is none
	ranAt time.Time // when it was last seen to run since it went silent

	listens         bool      // Each port of the services has a listener.
	hasClient       bool      // A connection has been accepted there.
	portsAreForeign bool      // Another program has accepted it, so the ports say nothing about HAProxy.
	waitingSince    time.Time // since when clients have been in the accept queues; zero if none is
}

func (s *proxySigns) clientsHaveWaited(length time.Duration, now time.Time) bool {
	return !s.waitingSince.IsZero() && now.Sub(s.waitingSince) >= length
}

// lastView remembers the last reading of a check, for the time in which there is no other.
type lastView struct {
	reading      *checks.Result // the last conclusive result with statistics; nil before the first
	load         clientLoad
	lastClientAt time.Time

	isLost          bool // HAProxy works, but its statistics cannot be read.
	isSocketGone    bool // The socket refuses, although HAProxy was seen to live. A reload replaces the process, and not the socket.
	portsAreForeign bool
}

// regain takes a result with statistics.
func (v *lastView) regain(res *checks.Result, load clientLoad, now time.Time) {
	if load.open > 0 || (load.total > 0 && load.total != v.load.total && v.reading != nil) {
		v.lastClientAt = now
	}
	*v = lastView{reading: v.reading, load: load, lastClientAt: v.lastClientAt}
	if res.Inconclusive {
		return
	}
	if v.reading == nil {
		v.reading = new(checks.Result)
	}
	*v.reading = *res
}

// explain returns the result of a probe that has got no statistics.
func (v *lastView) explain(res checks.Result, signs proxySigns, now time.Time) checks.Result {
	if res.OK { // HAProxy has run out of open files.
		v.isLost = true
		return res
	}
	wasExcused := v.isLost && now.Sub(v.lastClientAt) < clientMemory
	isRefused := res.Cause == checks.CauseRefused
	v.updateLoss(&signs, isRefused, now)
	if !v.isLost {
		if isRefused && signs.listens && !v.portsAreForeign {
			res.Detail += "; the service's ports have listeners, so if it does run, restart it to get its socket back"
		}
		return res
	}
	res.Detail = describeLostView(signs.socket, isRefused)
	res.NoProxy = false
	res.PID = signs.pid
	if signs.hasClient || wasExcused {
		v.lastClientAt = now
	}
	if v.reading == nil || now.Sub(v.lastClientAt) >= clientMemory {
		return res
	}
	return v.repeatReading(res.Detail, signs, now)
}

// updateLoss decides whether only the statistics are lost.
func (v *lastView) updateLoss(signs *proxySigns, isRefused bool, now time.Time) {
	v.portsAreForeign = v.portsAreForeign || signs.portsAreForeign
	ownsPorts := signs.listens && !v.portsAreForeign
	v.isSocketGone = ownsPorts && isRefused && (signs.pid != 0 || v.isSocketGone)
	runs := ownsPorts && !isRefused && now.Sub(signs.ranAt) < longestSleep
	// A process that began to ignore its clients together with the socket is spinning.
	wasFull := v.reading != nil && v.reading.Full
	ignoresClients := signs.clientsHaveWaited(shortestStall, now) && !v.isLost && !wasFull
	v.isLost = (v.isSocketGone || runs) && !ignoresClients
}

func (v *lastView) repeatReading(why string, signs proxySigns, now time.Time) checks.Result {
	last := v.reading
	res := checks.Result{
		OK: last.OK, Cause: last.Cause, Detail: why, LostView: true, PID: signs.pid,
		OnBackups: last.OnBackups, Degraded: last.OnBackups, ClientFailures: last.ClientFailures,
	}
	switch {
	case !res.OK:
		res.Detail += "; its last answer was: " + last.Detail
	case signs.clientsHaveWaited(StallTime, now):
		res.Degraded = true
		res.Full = true
		res.MayHang = true
		res.Detail = "clients wait in the accept queue, so HAProxy is probably full; " + why
	}
	return res
}

func describeLostView(socket string, isRefused bool) string {
	if isRefused {
		return fmt.Sprintf("HAProxy runs, but has lost its socket %s, as when a second HAProxy was started with the same file; "+
			"a reload does not bring it back, so drain this node and restart HAProxy", socket)
	}
	return fmt.Sprintf("HAProxy runs, but does not answer at %s, probably because other programs hold all its statistics sessions; "+
		"find them with ss -xp, and close them or raise stats maxconn", socket)
}
