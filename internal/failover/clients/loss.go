package clients

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/clientwatch"
	"rhid/internal/failover/timing"
)

// A filter that drops the probes also drops strangers, such as scanners and monitors, and may stand for months.
// This file tells their failures from those of the service's clients.
//
// Capability: probe filter.

// portLoss is the loss that concerns a port, and the circumstances in which it began. The zero value means that there is none.
type portLoss struct {
	since  time.Time
	busyAt time.Time // Connections last worked here then, while at least busyClients did at the VIP's lost ports.

	knownFilter bool // A filter was known to cause it.
	sharesFlows bool // This node saw only a share of the attempts, which may be too few to form a stream.
	searching   bool // Another attempt had just failed.
	// The port's connections were all opened in spite of the loss, because it came with the service to a node that had none.
	followedService bool
	// The terminals of a peer have lost their node for what may have been the failures of strangers.
	terminalsMoved bool
}

// expectsTerminals reports whether the terminals did not fail in the same loss elsewhere, and may have yet to reconnect here.
func (l *portLoss) expectsTerminals() bool {
	return (l.knownFilter && !l.searching) || l.terminalsMoved
}

// mayBeNewFilter reports whether the failing ports look as they would behind a new allow list: the failures began with the loss,
// the path probes pass, the service listens, and the host has connections, none of which has stalled.
func (w *Watch) mayBeNewFilter(evidence []cluster.ClientEvidence, now time.Time) bool {
	for _, e := range evidence {
		if e.Verdict == cluster.ClientsCutOff {
			return false
		}
		if e.Verdict != cluster.ClientsFailing {
			continue
		}
		v := w.vips[e.VIP]
		p := v.ports[clientwatch.Port{Number: e.Port, UDP: e.UDP}]
		isNewPortLoss := !p.loss.knownFilter && !p.loss.searching && v.wholeLossSince.IsZero()
		connectionsLive := v.terminalsAtLostPorts() > 0 && !p.seen.stalledConnections.hasBegun()
		beganWithLoss := w.contradictionOf(v, p, now).comesAfter(&p.seen)
		if !isNewPortLoss || !beganWithLoss || !connectionsLive || p.seen.latest.Listener == clientwatch.NoListener {
			return false
		}
	}
	return true
}

// trackLosses records since when each port has been lost.
func (w *Watch) trackLosses(in *Situation, now time.Time) {
	for address, v := range w.vips {
		var loss Loss
		var lostPorts []clientwatch.Port
		if i := slices.IndexFunc(in.Losses, func(l Loss) bool { return l.VIP == address }); i >= 0 {
			loss = in.Losses[i]
			lostPorts = w.portsOf(loss)
		}
		// An earlier filter or fault cannot explain the loss of probes that have passed here. Nor does it count at a node
		// that a search returns to, which may still have its old connections, and the fault that they hid.
		mayBeOldLoss := !loss.PassedHere && (!in.Searching || !in.Returned)
		if v.wasCutOff && loss.Ports != nil {
			v.restartHiddenLosses(now, w.lossTime)
		}
		v.trackWholeLoss(lostPorts != nil && loss.Ports == nil, mayBeOldLoss && loss.Filter.WholeVIP, now)
		for key, p := range v.ports {
			switch {
			case !slices.Contains(lostPorts, key):
				p.loss = portLoss{}
			case p.loss.since.IsZero():
				p.beginLoss(portLoss{
					since: now, knownFilter: mayBeOldLoss && loss.Filter.concerns(key), searching: in.Searching,
					followedService: mayBeOldLoss && in.Searching && !in.Settled, sharesFlows: in.SharesFlows || in.BesideBackup,
				})
			}
			if in.TerminalsMoved && loss.Ports != nil && !p.loss.since.IsZero() {
				p.loss.terminalsMoved = true
			}
		}
	}
}

// trackWholeLoss records since when the path probes have been lost too, and whether a known filter explained that.
func (v *vip) trackWholeLoss(lost, knownFilter bool, now time.Time) {
	switch {
	case !lost:
		v.wholeLossSince = time.Time{}
		v.wasCutOff = false
	case v.wholeLossSince.IsZero():
		v.wholeLossSince = now
		v.wholeLossIsKnown = knownFilter
	}
}

// restartHiddenLosses applies when the route is back and some ports stay lost. No attempt could fail here while no packet arrived,
// so a loss that is no older than that of the route begins again, once the peers have had time to test its port.
func (v *vip) restartHiddenLosses(now time.Time, lossTime time.Duration) {
	for _, p := range v.ports {
		if !p.loss.since.IsZero() && v.wholeLossSince.Sub(p.loss.since) <= lossTime {
			p.loss.since = now.Add(timing.RecoveryNoticed)
		}
	}
}

// concerns reports whether the loss that a filter causes has a port. Every loss has the UDP ports.
func (f Filter) concerns(key clientwatch.Port) bool {
	return f.WholeVIP || slices.Contains(f.Ports, key.Number) || (key.UDP && f.Ports != nil)
}

func (p *port) beginLoss(loss portLoss) {
	p.loss = loss
	if loss.since.Sub(p.seen.failedAttempts.last) > timing.ClientRetry { // Those attempts failed while the probes passed.
		p.seen.forgetFailedAttempts()
	}
}

func (v *vip) recordBusyPorts(now time.Time) {
	working := 0
	for _, p := range v.ports {
		if !p.loss.since.IsZero() {
			working += p.seen.latest.Working
		}
	}
	for _, p := range v.ports {
		if working >= busyClients && p.seen.latest.Working > 0 && !p.loss.since.IsZero() {
			p.loss.busyAt = now
		}
	}
}

// discountStrangers decides whether the failures at a port are no reason to move, because clients have contradicted the loss.
//
// Clients contradict a loss by working at the lost ports. Failures that begin afterwards count only if what was working
// stops: this host ignores its old connections, failures take the place of a steady stream of successes, or the listener
// is gone. They also count if the path probes are lost as well, and no client has worked since.
// A node that takes over from a node whose terminals had not failed gives them quietPause (40 s) to reconnect.
// A loss of probes that have passed at this node is a new one, which nothing from before contradicts.
//
// Without this rule, a scanner or one branch's fault would move a service behind a filter, and reset every terminal.
//
// Scripts: strangers-behind-filter, way-back-lost, stream-stops-behind-filter, strangers-after-failover, new-loss-behind-filter,
// terminals-are-awaited-once, few-clients-beside-backup, filter-of-one-node-hides-no-fault, fault-just-after-failover,
// stall-hides-failing-connections.
func (w *Watch) discountStrangers(v *vip, key clientwatch.Port, now time.Time) bool {
	p := v.ports[key]
	if p.loss.since.IsZero() {
		return false
	}
	c := w.contradictionOf(v, p, now)
	workHasStopped := p.seen.streams.haveStopped(p.seen.failedAttempts.first, v.seen.connections) ||
		p.seen.ignoredConnections.proven || v.hasLostWayBack(p) || p.seen.latest.Listener == clientwatch.NoListener
	return !workHasStopped && !c.comesAfter(&p.seen) && !w.hasNewLoss(v, p, now)
}

// contradiction says from when the clients' failures no longer confirm a loss. A zero time stands for never.
type contradiction struct {
	single time.Time // This is for one client's attempt.
	stream time.Time // This is for a stream of new attempts.
	stalls time.Time // This is for connections that stall although this host answers them.
}

// comesAfter reports whether the failures at a port began before the contradiction, and so confirm the loss.
func (c contradiction) comesAfter(f *portFacts) bool {
	return f.failedAttempts.provenBefore(c.single) || f.failedStream.provenBefore(c.stream) ||
		f.stalledConnections.provenBefore(c.stalls)
}

func (f *failures) provenBefore(limit time.Time) bool {
	return f.proven && (limit.IsZero() || f.first.Before(limit))
}

// contradictionOf sums up what the clients have shown at the ports that were lost together with one, at any VIP.
func (w *Watch) contradictionOf(v *vip, p *port, now time.Time) (c contradiction) {
	for _, other := range w.vips {
		for key, witness := range other.ports {
			lostTogether := !witness.loss.since.IsZero() && p.loss.since.Sub(witness.loss.since) <= w.lossTime
			if lostTogether {
				c.advance(w.contradictionBy(other, key, p, v.wholeLossSince.IsZero()))
			}
		}
	}
	// Strangers may get to a new active node before its quiet terminals do. Clients that are locked out soon fail all the time.
	failsAllTheTime := len(p.seen.recent) >= steadyReports
	if p.loss.expectsTerminals() && now.Sub(p.loss.since) < quietPause && !failsAllTheTime {
		c.advance(contradiction{single: w.began, stream: w.began})
	}
	return c
}

// contradictionBy returns what the clients of one port, the witness, say about the loss of a port p, which may be the same.
//
// A firewall that drops new connections lets the old ones work, so those contradict a loss only after the new ones
// have had time to fail. The more a move would reset, the shorter that time is, and the more clients must fail.
func (w *Watch) contradictionBy(v *vip, key clientwatch.Port, p *port, pathProbesPass bool) contradiction {
	witness := v.ports[key]
	atOnce := w.began
	soon := p.loss.since.Add(streamPause)
	later := p.loss.since.Add(timing.ClientRetry + timing.ClientFailure)
	single := later
	if v.terminalsAtLostPorts() > busyClients && !p.loss.sharesFlows {
		single = atOnce
	}

	completed := !witness.seen.completedAt.Before(witness.loss.since)
	worked := completed || !witness.seen.workedAt.Before(witness.loss.since)
	hasTerminals := witness.seen.arrivals.connections > 0
	// No probe tests a UDP port, so its requests say no more about a TCP port than old connections do.
	connected := (completed && (!key.UDP || witness == p)) || (hasTerminals && witness.loss.followedService)
	switch {
	case connected, p.loss.knownFilter && (worked || hasTerminals):
		return contradiction{single: atOnce, stream: atOnce, stalls: atOnce}
	case !witness.loss.busyAt.IsZero():
		return contradiction{single: atOnce, stream: soon, stalls: atOnce}
	case worked && p.loss.searching:
		return contradiction{single: atOnce, stream: later, stalls: atOnce}
	case worked:
		return contradiction{single: single, stream: later, stalls: atOnce}
	case hasTerminals && pathProbesPass: // The terminals have been too quiet to show anything.
		return contradiction{single: single}
	default:
		return contradiction{}
	}
}

// terminalsAtLostPorts returns how many connections the lost ports had when the watch began.
func (v *vip) terminalsAtLostPorts() (count int) {
	for _, p := range v.ports {
		if !p.loss.since.IsZero() {
			count += p.seen.arrivals.connections
		}
	}
	return count
}

// advance keeps the earlier of each time.
func (c *contradiction) advance(other contradiction) {
	c.single = earliest(c.single, other.single)
	c.stream = earliest(c.stream, other.stream)
	c.stalls = earliest(c.stalls, other.stalls)
}

// earliest takes a zero time for never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// hasLostWayBack reports whether the busy connections of a port have all stalled, although this host may have answered them.
// While the path probes are answered, a socket's answers leave this host too, and only some branch has lost its way back.
func (v *vip) hasLostWayBack(p *port) bool {
	stalls := &p.seen.stalledConnections
	answersLeave := v.wholeLossSince.IsZero() && p.seen.latest.Listener == clientwatch.Listens
	return stalls.proven && p.seen.streams.wereBusy(stalls.first) && !answersLeave
}

// hasNewLoss reports whether the path probes of a VIP have been lost for loss_time too, and its clients have only failed since.
// No client has contradicted that loss.
func (w *Watch) hasNewLoss(v *vip, p *port, now time.Time) bool {
	since := v.wholeLossSince
	if since.IsZero() || v.wholeLossIsKnown || now.Sub(since) < w.lossTime-timing.RecoveryNoticed {
		return false
	}
	// A connection counts as working for a while after its last packet, which may be older than the loss.
	lingersUntil := since.Add(min(workingMemory, since.Sub(w.began)))
	hasWorked := w.anyPort(func(other *port) bool {
		seen := &other.seen
		return seen.latest.Working > 0 || seen.workedAt.After(lingersUntil) || seen.completedAt.After(since)
	})
	failedAt := timing.Latest(p.seen.failedAttempts.last, p.seen.stalledConnections.last)
	return !hasWorked && failedAt.After(since)
}
