package haproxy

import (
	"cmp"
	"fmt"
	"time"

	"rhid/checks"
)

// This file decides what a probe without statistics means for a proxy that has not stalled. It has no clock and no I/O.
//
// The statistics are only lost if HAProxy runs and listens. The check then repeats its last reading with a warning. If the socket is
// there and does not answer, the proxy must have clients, because it may be about to hang. A socket that is gone says nothing about the
// proxy, so the check then needs neither clients nor an earlier reading.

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
	socket      string
	socketFault socketFault

	pid        int       // a process of HAProxy that still exists; 0 if none is known
	ranAt      time.Time // when it was last seen to run since it went silent
	isFindable bool      // HAProxy's processes can be found without the socket, so a pid of 0 means that it has exited.

	listens         bool      // Some port of the services has a listener.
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
	hasFailed    bool           // The latest answer was a failure.
	load         clientLoad
	lastClientAt time.Time

	isLost          bool // HAProxy works, but its statistics cannot be read.
	isSocketGone    bool // The socket cannot be used, although HAProxy was seen to live.
	portsAreForeign bool
}

// regain takes a result with statistics.
func (v *lastView) regain(res *checks.Result, load clientLoad, now time.Time) {
	if load.open > 0 || (load.total > 0 && load.total != v.load.total && v.reading != nil) {
		v.lastClientAt = now
	}
	// A single failure may be the last answer of a worker that a reload stops. It must not stand for as long as the socket is lost.
	isSingleFailure := !res.OK && !res.Confirmed && !v.hasFailed
	*v = lastView{reading: v.reading, hasFailed: !res.OK, load: load, lastClientAt: v.lastClientAt}
	if res.Inconclusive || isSingleFailure {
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
	isRefused := lacksSocket(&res)
	v.updateLoss(&signs, isRefused, now)
	if !v.isLost {
		switch {
		case res.Cause == checks.CauseRefused && signs.listens:
			res.Detail += "; the service's ports have listeners, so if it does run, it may lack the line: " + socketLine(signs.socket)
		case res.Cause == checks.CauseInternal && !signs.listens:
			res.Detail = "nothing listens at the service's ports, so HAProxy probably does not run; " + res.Detail
		}
		return res
	}
	res.Detail = describeLostView(&signs, v.isSocketGone)
	res.NoProxy = false
	res.PID = signs.pid
	if signs.hasClient || wasExcused {
		v.lastClientAt = now
	}
	if !v.isSocketGone && (v.reading == nil || now.Sub(v.lastClientAt) >= clientMemory) {
		return res
	}
	return v.repeatReading(res.Detail, signs, now)
}

// updateLoss decides whether only the statistics are lost.
func (v *lastView) updateLoss(signs *proxySigns, isRefused bool, now time.Time) {
	v.portsAreForeign = v.portsAreForeign || signs.portsAreForeign
	ownsPorts := signs.listens && !v.portsAreForeign
	mayHaveReloaded := v.isSocketGone && !signs.isFindable // A reload replaces the known process.
	v.isSocketGone = ownsPorts && isRefused && (signs.pid != 0 || mayHaveReloaded)
	runs := ownsPorts && !isRefused && now.Sub(signs.ranAt) < longestSleep
	// A process that began to ignore its clients together with the socket is spinning.
	wasFull := v.reading != nil && v.reading.Full
	ignoresClients := signs.clientsHaveWaited(shortestStall, now) && !v.isLost && !wasFull && !v.isSocketGone
	v.isLost = (v.isSocketGone || runs) && !ignoresClients
}

func (v *lastView) repeatReading(why string, signs proxySigns, now time.Time) checks.Result {
	last := cmp.Or(v.reading, &checks.Result{OK: true})
	res := checks.Result{
		OK: last.OK, Cause: last.Cause, Detail: why, LostView: true, LostSocket: v.isSocketGone, PID: signs.pid,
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

func describeLostView(signs *proxySigns, isSocketGone bool) string {
	if isSocketGone {
		return signs.socketFault.describe(signs.socket)
	}
	return fmt.Sprintf("HAProxy runs, but does not answer at %s, probably because other programs hold all its statistics sessions; "+
		"find them with ss -xp, and close them or raise stats maxconn", signs.socket)
}
