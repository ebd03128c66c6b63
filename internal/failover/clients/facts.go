package clients

import (
	"slices"
	"time"

	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
	"rhid/internal/sys/times"
)

// This file records what the reports of package clientwatch have shown about the clients' packets, and when. The code here does not read
// the results (such as served or failing) that verdicts.go derives from these facts.
//
// Capability: clients.

// vipFacts is what the packet capture has shown of a VIP as a whole since the watch began.
type vipFacts struct {
	reported    bool // At least one report has arrived.
	blind       bool // The latest report says that the packets could not be captured.
	connections bool // The VIP has established connections that a move would reset.
	unlisted    bool // Packets have arrived for a port that the service does not list.

	packetAt time.Time // When the latest packet arrived, from a client or a probe.
	// When a packet last arrived after a pause of timing.RecoveryNoticed or more. It is zero if a probe has arrived since.
	gapEndedAt time.Time

	terminals terminals
}

// portFacts is what the packet capture has shown of one port of a VIP. A UDP request counts as a handshake.
type portFacts struct {
	latest clientwatch.PortReport
	recent []handshakes // the clients' handshakes within the last loss_time, one entry for each report that had any

	completedAt time.Time // When a handshake last completed.
	refusedAt   time.Time // When this host last refused a handshake, with a reset or an ICMP error.
	fullAt      time.Time // When the accept queue was last full.
	arrivals    arrivals  // When packets have arrived. This is recorded only for a TCP port in the service's `ports`.

	workedAt time.Time // When a report last had a working connection.
	streams  streams

	// Each of the next fields is a series of failures without a success between them. A completed handshake or UDP request clears all three.
	failedHandshakes   failures // the failed handshakes that may be this host's fault; see ownFailures
	stalledConnections failures
	ignoredConnections failures // the connections that have stalled because this host does not answer them
}

// handshakes counts the handshakes of one report.
type handshakes struct {
	at        time.Time
	all       int
	completed int
}

// arrivals records when the packets of clients and of probes have arrived at a port.
type arrivals struct {
	lastAt   time.Time // When any packet last arrived. It is zero if none has arrived in this watch.
	probedAt time.Time // When a probe last arrived.

	busy          bool // The port was busy when its last packet arrived, or before the watch.
	connections   int  // The number of connections that the port had before the watch.
	withoutProbes bool // Clients' packets have arrived at a time when no probes arrived.
}

// busyClients is the number of connections, or of handshakes within seconds, that makes a port busy. If no packet arrives at a busy port
// for loss_time, the packets are assumed to be dropped on their way.
const busyClients = 3

// failures is a run of failures without a success between them.
type failures struct {
	first  time.Time
	last   time.Time
	proven bool // The failures show a real fault, and not just a port scan or a lost packet.
}

// record adds a report to the facts about a VIP. It reports whether one of the facts that [Watch.Decide] or [Watch.Listeners] reads has
// changed, such as the presence of connections or of a listener.
func (w *Watch) record(v *vip, r *clientwatch.Report, now time.Time) (changed bool) {
	blind := r.Blind != ""
	changed = !v.seen.reported || v.seen.blind != blind || v.seen.connections != r.Connections
	v.seen.reported = true
	v.seen.blind = blind
	v.seen.connections = r.Connections
	v.seen.recordPackets(r, w.began, now)
	v.seen.terminals.record(r, now)
	for _, counts := range r.Ports {
		if counts.Completed+counts.Working > 0 {
			w.hasWorked = true
		}
	}
	for key, p := range v.ports {
		counts := discountUnlisted(key, r.Ports[key])
		if counts.Listener != p.seen.latest.Listener {
			changed = true
		}
		failed := w.ownFailures(v, key, counts)
		ignored := counts.Ignored && key.Number != 0
		p.seen.streams.record(counts, failed, now, w.lossTime)
		p.seen.recordHandshakes(counts, failed, ignored, now, w.lossTime)
		p.seen.recordConnections(counts, ignored && !w.hasWorked, now, w.lossTime)
		if key.Number != 0 && !key.UDP {
			p.seen.recordArrivals(r.Senders[key], r.Before[key], now)
		}
	}
	return changed
}

func (f *vipFacts) recordPackets(r *clientwatch.Report, began, now time.Time) {
	if r.Packets {
		silence := now.Sub(times.Max(began, f.packetAt))
		if silence >= timing.RecoveryNoticed {
			f.gapEndedAt = now
		}
		f.packetAt = now
	}
	f.unlisted = f.unlisted || r.Senders[clientwatch.Port{}]&clientwatch.Clients != 0
	for _, senders := range r.Senders {
		if senders&clientwatch.Probes != 0 {
			f.gapEndedAt = time.Time{}
		}
	}
}

// discountUnlisted ignores the refused connections at the ports that the service's configuration does not list (counted as port 0), because
// such a port may be closed on purpose.
func discountUnlisted(key clientwatch.Port, counts clientwatch.PortReport) clientwatch.PortReport {
	if key.Number == 0 {
		counts.Refused = 0
	}
	return counts
}

// ownFailures returns how many handshakes of a report may have failed because of this host. If the host has answered the SYN of a failed
// handshake, the sender is a scanner, or a client without a return path. That is no reason to reset the connections of all other clients,
// unless no reply from this host is seen to reach any client.
func (w *Watch) ownFailures(v *vip, key clientwatch.Port, counts clientwatch.PortReport) int {
	mayBeDropped := counts.Ignored || counts.Direct || key.UDP
	nothingReturns := v.hasLostPathProbes() && !w.hasWorked
	if mayBeDropped || nothingReturns || !v.seen.connections {
		return counts.Failed + counts.Refused
	}
	return counts.Refused
}

// recordHandshakes adds the handshakes of a report. The argument failed is the number that may have failed because of this host. A single
// handshake is enough to count the port as failing if this host has refused it (with a reset or an ICMP error), or has not answered it at
// all.
func (f *portFacts) recordHandshakes(r clientwatch.PortReport, failed int, ignored bool, now time.Time, lossTime time.Duration) {
	listenerIsBack := f.latest.Listener == clientwatch.NoListener && r.Listener == clientwatch.Listens
	if listenerIsBack {
		f.forgetFailedHandshakes()
	}
	f.latest = r
	f.recent = slices.DeleteFunc(f.recent, func(a handshakes) bool { return now.Sub(a.at) >= lossTime })
	if all := r.Completed + r.Failed + r.Refused; all > 0 {
		f.recent = append(f.recent, handshakes{at: now, all: all, completed: r.Completed})
	}
	if r.QueueFull {
		f.fullAt = now
	}
	switch {
	case r.Completed > 0:
		f.completedAt = now
		f.forgetFailedHandshakes()
		f.forgetStalls()
	case r.Refused > 0:
		f.refusedAt = now
		f.failedHandshakes.add(now, true)
	case failed > 0:
		f.failedHandshakes.add(now, ignored)
	}
}

// recordConnections adds a report's established connections. The argument isConclusive means that a single stalled connection is enough to
// count the port as failing.
func (f *portFacts) recordConnections(r clientwatch.PortReport, isConclusive bool, now time.Time, lossTime time.Duration) {
	// A healthy server may leave some messages unanswered. So clients that wait for an answer show a hung server only if the server's accept
	// queue is full too.
	processHangs := r.Waiting > 0 && f.wasFull(now, lossTime)
	if r.Working > 0 {
		f.workedAt = now
		f.forgetStalls()
		return
	}
	hostIgnores := processHangs || f.isIgnoredSinceBeforeWatch(r)
	if r.Stalled > 0 || hostIgnores {
		f.stalledConnections.add(now, isConclusive && r.Stalled > 0)
	}
	if r.Unacknowledged > 0 || hostIgnores {
		f.ignoredConnections.add(now, isConclusive && r.Unacknowledged > 0)
	}
}

// isIgnoredSinceBeforeWatch reports whether a port with a listening socket leaves the data of several connections unacknowledged, and
// nothing has worked at that port in this watch. This sign does not wait for retransmissions, because the fault may be older than the
// watch. The clients have then backed off, and their next retransmission may be seconds away.
func (f *portFacts) isIgnoredSinceBeforeWatch(r clientwatch.PortReport) bool {
	nothingHasWorked := f.workedAt.IsZero() && f.completedAt.IsZero()
	return r.Unanswered > 1 && r.Listener == clientwatch.Listens && nothingHasWorked
}

func (f *portFacts) forgetFailedHandshakes() { f.failedHandshakes = failures{} }

func (f *portFacts) forgetStalls() {
	f.stalledConnections = failures{}
	f.ignoredConnections = failures{}
}

// wasFull reports whether the accept queue has been full within the last loss_time.
func (f *portFacts) wasFull(now time.Time, lossTime time.Duration) bool {
	return now.Sub(f.fullAt) < lossTime
}

// recordArrivals records whether clients' packets and probes arrive at a port, and whether the port is busy. It must be called after
// recordHandshakes, whose counts it reads.
func (f *portFacts) recordArrivals(senders clientwatch.Senders, before clientwatch.Established, now time.Time) {
	if f.latest.Sampled { // Only a sample of this busy port's packets was captured, so assume that clients have sent some.
		senders |= clientwatch.Clients
	}
	a := &f.arrivals
	a.connections += before.All
	if senders&clientwatch.Probes != 0 {
		a.probedAt = now
		a.withoutProbes = false
	} else if senders != 0 && now.Sub(a.probedAt) >= timing.RecoveryNoticed {
		a.withoutProbes = true
	}
	allWereBusy := before.Active == before.All && before.Active >= minSilent
	busy := allWereBusy || max(before.Active, f.latest.Working, len(f.recent)) >= busyClients
	if senders != 0 {
		a.lastAt = now
		a.busy = busy
	} else if busy {
		a.busy = true
	}
}

func (f *failures) hasBegun() bool { return !f.first.IsZero() }

// add records a failure in a run, which is a series of failures without a success. The run proves a fault once it has lasted for
// ClientFailure, or has one conclusive failure. Until then, a pause of more than ClientRetry starts a new run.
func (f *failures) add(now time.Time, conclusive bool) {
	expired := !f.proven && now.Sub(f.last) > timing.ClientRetry
	if !f.hasBegun() || expired {
		f.first = now
	}
	f.last = now
	if conclusive || now.Sub(f.first) >= timing.ClientFailure {
		f.proven = true
	}
}
