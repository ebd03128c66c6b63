package clients

import (
	"cmp"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
	"rhid/internal/sys/times"
)

// This file derives the results for a VIP and its ports from the recorded facts.
//
// Capability: clients.

// renewVerdicts evaluates a VIP and each of its ports, and reports whether any result has changed.
func (w *Watch) renewVerdicts(v *vip, now time.Time) (changed bool) {
	cutOff := v.seen.isCutOff(now, w.lossTime)
	fellSilent := !v.seen.blind && v.seen.terminals.haveFallenSilent(now)
	changed = cutOff != v.cutOff || fellSilent != v.fellSilent
	v.cutOff = cutOff
	v.fellSilent = fellSilent
	for key, p := range v.ports {
		previous := p.verdict
		awaitedClients := p.awaitsClients
		p.awaitsClients = v.mustAwaitClients(p, now)
		p.renewVerdict(w.began, now, w.lossTime)
		if p.verdict == cluster.ClientsFailing && !w.failuresConfirmLoss(v, key, now) {
			p.verdict = p.seen.verdictWithoutFailures()
		}
		if p.verdict != previous || p.awaitsClients != awaitedClients {
			changed = true
		}
	}
	return changed
}

// renewVerdict derives a port's result from the outcomes of its clients' handshakes and requests. If the clients' packets no longer arrive,
// the result is ClientsCutOff instead. The method changes the recorded facts in one case: at the end of an overload, it forgets the failed
// handshakes, and the history of successes that they are compared with.
func (p *port) renewVerdict(began, now time.Time, lossTime time.Duration) {
	verdict := p.seen.judge(now, lossTime)
	onlyHandshakesFail := verdict == cluster.ClientsFailing && !p.seen.stalledConnections.proven
	if onlyHandshakesFail && p.verdict == cluster.ClientsOverloaded {
		// The queue is no longer full. The handshakes that failed while it was full do not prove a fault.
		p.seen.forgetFailedHandshakes()
		p.seen.streams = streams{}
		verdict = cluster.ClientsUnknown
	}
	if p.seen.arrivals.isCutOff(began, now, lossTime) {
		verdict = cluster.ClientsCutOff
	}
	p.verdict = verdict
}

// judge decides whether the clients of a port are served.
//
// A port is served if a client's handshake or UDP request has succeeded within loss_time. Otherwise the port is failing if its connections
// have stalled, or its handshakes or requests have failed, for ClientFailure (0.5 s). At a TCP port in the service's `ports`, one handshake
// that the host drops or refuses is enough. One connection that the host ignores is enough there too, as long as no connection has worked.
// If only handshakes fail and the accept queue is full, the port is overloaded instead of failing. A result remains until a client's
// traffic changes it, however long that takes.
//
// Without this rule, a node that takes no new connections would keep the service, or a peak of load would move it.
//
// Scripts: new-connections-fail, first-ignored-client-decides, full-proxy.
func (f *portFacts) judge(now time.Time, lossTime time.Duration) cluster.ClientVerdict {
	switch {
	case now.Sub(f.completedAt) < lossTime:
		return cluster.ClientsServed
	case f.stalledConnections.proven:
		return cluster.ClientsFailing
	case f.failedHandshakes.proven && f.wasFull(now, lossTime):
		return cluster.ClientsOverloaded
	case f.failedHandshakes.proven:
		return cluster.ClientsFailing
	default:
		return f.verdictWithoutFailures()
	}
}

func (f *portFacts) verdictWithoutFailures() cluster.ClientVerdict {
	if f.completedAt.IsZero() {
		return cluster.ClientsUnknown
	}
	return cluster.ClientsServed
}

// isCutOff decides whether the clients' packets no longer arrive at one port.
//
// If a router drops a port, the only sign is that the port's clients fall silent. A port that was busy is cut off when nothing has
// arrived for loss_time. A quiet port is cut off after ClientSilence (20 s), and only if it had connections before the watch.
//
// Without this rule, the clients of a dropped port would stay unserved for as long as the other ports work.
//
// Script: router-drops-port.
func (a *arrivals) isCutOff(began, now time.Time, lossTime time.Duration) bool {
	switch {
	case a.onlyProbesAreDropped():
		return false
	case a.busy:
		return now.Sub(a.lastAt) >= lossTime
	default:
		return a.connections > 0 && now.Sub(times.Max(began, a.lastAt)) >= timing.ClientSilence
	}
}

// isCutOff reports whether no packet has arrived for a VIP for loss_time, from any client or probe.
func (f *vipFacts) isCutOff(now time.Time, lossTime time.Duration) bool {
	silence := now.Sub(f.packetAt)
	return !f.blind && silence >= lossTime && !f.isPauseOfQuietClients(silence, lossTime)
}

// evidence returns the results for the ports of a loss, the worst first. It returns none if this node is not capturing the VIP's packets,
// or has had no report yet.
func (w *Watch) evidence(loss Loss, now time.Time) (all []cluster.ClientEvidence) {
	v := w.vips[loss.VIP]
	if v == nil || !v.seen.reported || v.seen.blind || w.request.Mode != clientwatch.Packets {
		return nil
	}
	seconds := min(w.lossTime, now.Sub(w.began)).Round(clientwatch.Interval).Seconds()
	if v.cutOff {
		return []cluster.ClientEvidence{{VIP: loss.VIP, Verdict: cluster.ClientsCutOff, Seconds: seconds}}
	}
	for _, key := range w.portsOf(loss) {
		e := cluster.ClientEvidence{VIP: loss.VIP, Port: key.Number, UDP: key.UDP, Seconds: seconds}
		v.ports[key].describe(&e)
		all = append(all, e)
	}
	sortWorstFirst(all)
	return all
}

// portsOf returns the ports that a loss may concern: its TCP ports, and every UDP port, which no probe tests. If the service lists no TCP
// port, the result also has port 0, which stands for all ports that the service does not list.
func (w *Watch) portsOf(loss Loss) (ports []clientwatch.Port) {
	listsTCP := false
	for _, key := range w.request.Ports {
		if !key.UDP {
			listsTCP = true
		}
		if key.UDP || loss.Ports == nil || slices.Contains(loss.Ports, key.Number) {
			ports = append(ports, key)
		}
	}
	if !listsTCP {
		ports = append(ports, clientwatch.Port{})
	}
	return ports
}

// describe fills in a port's result, and the counts behind it.
func (p *port) describe(e *cluster.ClientEvidence) {
	e.Verdict = p.verdict
	e.Working = p.seen.latest.Working
	e.Stalled = p.seen.latest.Stalled
	e.SomeFailed = p.seen.streams.total.failed > 0
	if p.seen.stalledConnections.hasBegun() {
		e.Stalled = max(p.seen.latest.Stalled+p.seen.latest.Waiting, p.seen.latest.Unanswered)
	}
	for _, a := range p.seen.recent {
		e.Attempts += a.all
		e.Completed += a.completed
	}
}

func sortWorstFirst(all []cluster.ClientEvidence) {
	order := cluster.ClientVerdicts()
	slices.SortStableFunc(all, func(a, b cluster.ClientEvidence) int {
		return cmp.Compare(slices.Index(order, a.Verdict), slices.Index(order, b.Verdict))
	})
}
