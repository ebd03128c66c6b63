package spotcheck

import (
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
	"rhid/internal/sys/times"
)

const (
	// clientPause is how long a port must serve no client before the clients count as failing, or as unable to reach this host. It is longer
	// than the pause of a client that comes every 5 s.
	clientPause = 6 * time.Second
	// failureLife is how long the result "failing" remains after the last failure, unless a client is served.
	failureLife = time.Minute
	// firstLook is how long a node must have watched a port before the absence of packets means anything.
	firstLook = time.Second
	// failureLag is the longest time between the report of a busy port's last success and the report of its first failure. A handshake needs
	// a moment to fail, so the failure comes one or two reports later.
	failureLag = 2*clientwatch.LookInterval + clientwatch.LookInterval/2

	// After a client has been served, the port counts as served for three times the usual pause between its clients, but at least for
	// minSuccessLife and at most for maxSuccessLife. A busy port that falls silent is therefore unverified soon, and a quiet one stays up
	// between its clients.
	minSuccessLife = 12 * time.Second
	maxSuccessLife = 2 * time.Minute
	// firstPause is the pause between clients that is assumed until the real pauses have been measured.
	firstPause = 10 * time.Second
)

// port holds what has been seen of the clients of one port that no service probe can test, and the result that follows.
type port struct {
	gap          Gap
	gapSince     time.Time
	isLookedAt   bool
	watchedSince time.Time // When the first report came.

	// These fields record the clients that were served. A UDP request counts as a handshake.
	completed  series    // the latest steady series of completed handshakes
	unmixed    series    // the handshakes that have completed since the last failure
	workedAt   time.Time // When an established connection last carried data.
	pacedAt    time.Time // When usualPause was last renewed.
	usualPause time.Duration
	rhythm     rhythm // the pace of the completed handshakes

	// These fields record the clients that failed.
	dropped    failures // The host has refused or ignored these handshakes.
	unfinished failures // The host has answered these SYNs, and no acknowledgement has followed.
	stalls     series   // reports in which connections got no answer, and none worked
	symptom    cluster.ClientSymptom

	// These describe the port at its latest reports.
	arrivedAt      time.Time // When any packet, of a client or a probe, last arrived.
	fullAt         time.Time // When the accept queue was last full.
	closedSince    time.Time // Since when the port has lacked a listener.
	hasConnections bool
	vipIsUnused    bool // No port of the VIP had a connection when a handshake last failed here.
	lacksListener  bool

	check    cluster.SpotCheck // the result, as it is published
	isProven bool              // The result is an outage, and it comes from this port's packet counts, not from Gap.Watched.
	deadline time.Time         // when the result may change without a report

	wasLockedOut bool // This was the result of isLockedOut at the last Update.
}

// setGap stores what the probes and health checks now say about the port. When the probes are newly lost, the earlier successes no longer
// show that the port works.
func (p *port) setGap(gap Gap) {
	if gap.ProbesLost && !p.gap.ProbesLost {
		p.completed = series{}
		p.rhythm = rhythm{}
		p.workedAt = time.Time{}
	}
	p.gap = gap
}

// record adds a report, whose counts for this port are given.
func (p *port) record(r *clientwatch.Report, counts *clientwatch.PortReport, now time.Time) {
	if p.watchedSince.IsZero() {
		p.watchedSince = now
	}
	failed := counts.Failed + counts.Refused
	if r.Senders[p.gap.Port] != 0 || counts.Sampled || failed+counts.Completed+counts.Working > 0 {
		p.arrivedAt = now
	}
	if counts.QueueFull {
		p.fullAt = now
	}
	if p.lacksListener && counts.Listener == clientwatch.Listens {
		p.forgetFailedHandshakes()
	}
	if !p.lacksListener {
		p.closedSince = now
	}
	p.lacksListener = counts.Listener == clientwatch.NoListener
	if failed > 0 {
		p.vipIsUnused = !r.Connections
	}
	switch {
	case counts.Working > 0:
		p.hasConnections = true
	case failed > 0:
		p.hasConnections = counts.Connected
	}
	p.recordFailures(p.withoutJunk(*counts), now)
	p.recordSuccesses(counts, now)
}

// forgetFailedHandshakes clears the port's failures when a listener returns. It does not wait for a client to succeed, because the next
// client may be minutes away.
func (p *port) forgetFailedHandshakes() {
	p.dropped = failures{}
	p.unfinished = failures{}
	p.isProven = false
}

// withoutJunk leaves out the datagrams that have reached the server and got no answer, unless the probes are lost too. The health checks
// show that the server answers a proper request, so those datagrams may come from a scanner.
func (p *port) withoutJunk(counts clientwatch.PortReport) *clientwatch.PortReport {
	if !p.gap.ProbesLost {
		counts.Failed -= counts.Silent
	}
	return &counts
}

func (p *port) recordFailures(counts *clientwatch.PortReport, now time.Time) {
	stalled := counts.Working == 0 && (counts.Unacknowledged > 0 || counts.Stalled > 1) // One terminal may have a fault of its own.
	if stalled {
		p.stalls.add(1, now, failurePause)
	}
	if counts.Failed+counts.Refused > 0 {
		p.unmixed = series{}
	} else if counts.Stalled == 0 {
		return
	}
	if counts.Ignored || p.gap.Port.UDP {
		p.dropped.add(counts.Failed+counts.Refused, counts.Repeated, now)
	} else {
		p.dropped.add(counts.Refused, 0, now)
		p.unfinished.add(counts.Failed, counts.Repeated, now)
	}
	p.symptom = p.symptomOf(counts)
}

// symptomOf says how the clients of a report fail.
func (p *port) symptomOf(counts *clientwatch.PortReport) cluster.ClientSymptom {
	switch {
	case p.lacksListener:
		return cluster.SymptomNoListener
	case counts.Misaddressed > 0:
		return cluster.SymptomWrongSource
	case p.gap.Port.UDP:
		return cluster.SymptomUnanswered
	case p.dropped.run.count > 0 || counts.Unacknowledged > 0:
		return cluster.SymptomDropped
	default:
		return cluster.SymptomNoReturn
	}
}

func (p *port) recordSuccesses(counts *clientwatch.PortReport, now time.Time) {
	if counts.Completed+counts.Working == 0 {
		return
	}
	if pause := now.Sub(p.pacedAt); p.pacedAt.IsZero() {
		p.pacedAt = now
	} else if pause >= time.Second {
		p.usualPause = max(min(pause, maxSuccessLife), p.usualPause*4/5)
		p.pacedAt = now
	}
	p.stalls = series{}
	if counts.Working > 0 {
		p.workedAt = now
		p.isProven = p.isProven && p.failsBesideConnections(now)
	}
	if counts.Completed > 0 {
		p.completed.add(counts.Completed, now, streamPause)
		p.unmixed.add(counts.Completed, now, streamPause)
		p.rhythm.add(now)
		p.dropped.end(now, &p.unmixed)
		p.unfinished.end(now, &p.unmixed)
		p.isProven = false
	}
}

// renew evaluates the port. It updates the published number and duration of the failures if the port's result has changed.
func (p *port) renew(clock *timing.Clock, l *loss) {
	own := timing.At(clock.Now)
	verdict := p.judge(&own, l)
	p.isProven = p.hasFailed(&own, l)
	p.deadline = own.Deadline()
	clock.WakeAt(p.deadline)

	check := cluster.SpotCheck{ClientEvidence: p.check.ClientEvidence, OneWay: p.gap.OneWay}
	if verdict != p.check.Verdict || verdict == "" {
		check.ClientEvidence = cluster.ClientEvidence{VIP: p.gap.VIP, Port: p.gap.Port.Number, UDP: p.gap.Port.UDP, Verdict: verdict}
		p.count(&check, l, clock.Now)
	}
	switch {
	case verdict == cluster.ClientsFailing:
		check.Symptom = p.symptom
	case p.gap.Full && !p.gap.MayHang:
		check.Symptom = cluster.SymptomFull
	case p.lacksListener && p.gap.ProbesLost:
		check.Symptom = cluster.SymptomNoListener
	}
	p.check = check
}

// count fills in how many handshakes have failed, and since when.
func (p *port) count(check *cluster.SpotCheck, l *loss, now time.Time) {
	since := now
	switch {
	case check.IsOutage():
		check.Attempts = p.dropped.handshakes + p.unfinished.handshakes
		for _, first := range []time.Time{p.dropped.run.first, p.unfinished.run.first, p.stalls.first} {
			since = times.MinNonZero(since, first)
		}
		// At a busy port, the outage is counted from the last success. Otherwise its duration would leave out the time that it took to notice the
		// first failure.
		if since.Sub(p.completed.last) <= failureLag {
			since = times.MinNonZero(since, p.completed.last)
		}
	case check.IsFailure() && l != nil:
		since = times.Max(l.since, p.arrivedAt)
	}
	check.Seconds = now.Sub(since).Round(clientwatch.Interval).Seconds()
}

// judge returns the result for the port's clients, or "" if they have shown nothing recently. Its only side effect is to set the time at
// which the clock asks for the next evaluation.
func (p *port) judge(clock *timing.Clock, l *loss) cluster.ClientVerdict {
	failing := p.hasFailed(clock, l)
	switch {
	case p.gap.Watched == cluster.ClientsFailing, p.gap.Watched == cluster.ClientsOverloaded:
		return p.gap.Watched
	case p.gap.Full, failing && p.wasFull():
		return cluster.ClientsOverloaded
	case failing:
		return cluster.ClientsFailing
	}
	if verdict := p.success(clock); verdict != "" {
		return verdict
	}
	if p.isCutOff(clock, l) {
		return cluster.ClientsCutOff
	}
	return ""
}

// hasFailed reports whether clients come and none is served. The result remains until a client is served, or until clients stop coming.
//
// Failed handshakes may come from an unwanted sender, such as a scanner, so they do not count in two cases. First, a new connection has
// completed although the port's probes are lost. Second, the port has established connections and has lost no probes. In both cases the
// failures do count if a steady stream of successes has turned into a stream of failures. If the host answers the SYNs, the handshakes may
// be a SYN flood, so they count only if a client has retransmitted. A port that the service is not known to use never counts as failing,
// because it may be closed on purpose.
func (p *port) hasFailed(clock *timing.Clock, l *loss) bool {
	if p.gap.Port.Number == 0 || p.gap.MayBeUnrelated {
		return false
	}
	if p.isProven {
		lastFailure := times.Max(p.stalls.last, times.Max(p.dropped.run.last, p.unfinished.run.last))
		return clock.Within(lastFailure, failureLife)
	}
	if p.dropsBusyClients(clock) {
		return true
	}
	now := clock.Now
	connectionsFail := p.stalls.span() >= minFailureSpan && now.Sub(p.stalls.last) <= failurePause
	handshakesFail := p.dropped.isLasting(now) || (p.unfinished.isLasting(now) && p.unfinished.repeated)
	mayBeStrangers := p.hasConnections && !p.gap.HasFailed
	if p.gap.ProbesLost && !p.gap.Port.UDP {
		// While probes are lost, package clients evaluates the handshakes that the host drops. If it has no result yet, it may be waiting for the
		// first clients of a new active node, so those handshakes do not count here either.
		awaitsClients := p.gap.Watched == cluster.ClientsUnknown && p.dropped.run.count > 0
		mayBeStrangers = l.hasConnected() || awaitsClients
	}
	suspect := connectionsFail || (handshakesFail && !mayBeStrangers) || p.failsBesideConnections(now)
	return suspect && clock.Elapsed(times.Max(p.watchedSince, p.completed.last), clientPause)
}

// failsBesideConnections reports whether new clients fail in a way that counts even while established connections work. That is so if the
// listener is missing, the accept queue is full, or clients that used to connect regularly now fail.
func (p *port) failsBesideConnections(now time.Time) bool {
	for _, f := range []*failures{&p.dropped, &p.unfinished} {
		// While package clients watches the port, that package notices when steady successes turn into failures, and does so more precisely.
		followsStream := p.gap.Watched == "" && p.followsStream(f)
		if f.isLasting(now) && (followsStream || p.lacksListener || p.wasFull()) {
			return true
		}
	}
	return p.dropsRegularClients(now)
}

// dropsRegularClients reports whether clients that used to connect at some pace, however slow, are now dropped instead. The failures must
// have begun when a client was due, some client must have retransmitted, and there must be no sign of unwanted senders, such as scanners.
func (p *port) dropsRegularClients(now time.Time) bool {
	f := &p.dropped
	mayBeStrangers := p.gap.ProbesLost || !f.repeated || f.between.count > 0
	return !mayBeStrangers && f.isLasting(now) && p.rhythm.isBrokenBy(f.run.first, now)
}

// followsStream reports whether a steady stream of new connections has turned into a stream of failures.
func (p *port) followsStream(f *failures) bool {
	return p.completed.isStream() && f.fresh.count >= minStream && f.fresh.first.Sub(p.completed.last) <= streamPause
}

// wasFull reports whether the accept queue has been full while the handshakes failed.
func (p *port) wasFull() bool {
	lastFailure := times.Max(p.dropped.run.last, p.unfinished.run.last)
	return !p.fullAt.IsZero() && lastFailure.Sub(p.fullAt) < clientPause
}

// success returns ClientsServed if a client was served recently, and "" if none was.
//
// Older connections do not show that a new client can connect. If they are all that has worked, and lost probes or dropped handshakes
// suggest that new clients fail, the result is unknown.
func (p *port) success(clock *timing.Clock) cluster.ClientVerdict {
	last := times.Max(p.completed.last, p.workedAt)
	if !clock.Within(last, min(max(3*p.usualPause, minSuccessLife), maxSuccessLife)) {
		return ""
	}
	isDropped := p.gap.Port.Number != 0 && p.dropped.isLasting(clock.Now)
	switch {
	case p.gap.Port.Number == 0:
		return cluster.ClientsServed
	case isDropped && clock.Elapsed(last, minSuccessLife):
		return ""
	case p.completed.count == 0 && (p.gap.ProbesLost || isDropped):
		return cluster.ClientsUnknown
	default:
		return cluster.ClientsServed
	}
}

// isCutOff reports whether the probes of a TCP port used to pass and no longer arrive, and no client arrives either.
//
// If the probes arrive, the host's firewall drops them, and any client would be seen. If clients have worked in spite of the loss, the
// cause is a filter against probes, and only package clients can tell that a busy port has fallen silent.
func (p *port) isCutOff(clock *timing.Clock, l *loss) bool {
	if !p.gap.ProbesLost || p.gap.Port.UDP || p.gap.Port.Number == 0 || !clock.Elapsed(p.watchedSince, firstLook) {
		return false
	}
	silence := clientPause
	if (p.hasConnections || l.hadConnections(p.gap.Port)) && !p.gap.OthersPass {
		// A new filter may drop all probes while the terminals are merely idle, so wait longer.
		silence = timing.ClientSilence
	}
	isSuspect := p.gap.Watched == cluster.ClientsCutOff || l.mayConcernClients(clock, silence)
	return isSuspect && !clock.Within(p.arrivedAt, silence)
}
