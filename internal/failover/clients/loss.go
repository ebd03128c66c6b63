package clients

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
	"rhid/internal/sys/times"
)

// This file says what failing clients mean while the probes of their port are lost. A filter that drops the probes also drops scanners
// and monitors. A node cannot tell their handshakes from the handshakes of real clients, so it does not try.
//
// Capability: probe filter.

// portLoss describes the current loss of probes at one port. The zero value means that no probes of the port are lost.
type portLoss struct {
	since time.Time

	beganHere       bool // The probes that are now lost used to pass while this node had the service.
	connectedBefore bool // A new connection had completed here during this loss, before the current watch began.
	knownFilter     bool // Before the current watch began, the nodes had found that a filter against probes causes this loss.
	inheritedFilter bool // The filter against probes was known before this node began to announce.
	wasLockedOut    bool // New connections have failed too, so the filter against probes is not known to let any client pass.

	// The next two fields describe the peers that had the service earlier during this loss. They are copies of the peers' gossip, because a
	// peer that restarts no longer reports its failure.
	earlierFailures      []cluster.FailedPorts // the ports at which each of those peers failed
	newConnectionsFailed bool                  // The only fault of those peers was that they dropped new connections.

	followsFailure bool // The earlier active nodes dropped new connections to this port, and the move to this node has repaired nothing.
}

// trackLosses records since when the probes of each port have been lost, and in what circumstances.
func (w *Watch) trackLosses(in *Situation, now time.Time) {
	if !in.Announcing {
		w.connected = nil
	}
	for address, v := range w.vips {
		var loss Loss
		var lostPorts []clientwatch.Port
		if i := slices.IndexFunc(in.Losses, func(l Loss) bool { return l.VIP == address }); i >= 0 {
			loss = in.Losses[i]
			lostPorts = w.portsOf(loss)
		}
		// One standby's probes may have been lost for a long time. If another standby's probes passed until now and are lost too, that is a new
		// loss.
		isNewLoss := loss.PassedHere && !v.lossPassedHere
		v.lossPassedHere = loss.PassedHere
		v.trackWholeLoss(lostPorts != nil && loss.Ports == nil, !loss.PassedHere && loss.Filter.WholeVIP, now)
		for key, p := range v.ports {
			if !slices.Contains(lostPorts, key) {
				p.loss = portLoss{}
				continue
			}
			if p.loss.since.IsZero() || isNewLoss {
				p.beginLoss(&loss, key, now)
				p.loss.connectedBefore = p.loss.knownFilter && w.connected[target{address, key}]
			}
			w.rememberConnection(target{address, key}, p.hasCompletedDuringLoss())
			p.loss.wasLockedOut = slices.Contains(loss.LockedOut, target{address, key}.servicePort())
			p.loss.follow(in)
		}
	}
	for address, v := range w.vips { // This is a second loop, because isSameFailure reads the updated losses of all ports.
		for key, p := range v.ports {
			p.loss.followsFailure = p.loss.newConnectionsFailed && w.isSameFailure(target{address, key})
		}
	}
}

// follow records how the peers that had the service earlier during this loss have failed. If this node has itself failed during the loss,
// the method clears that history. The loss is then blamed neither on a known filter against probes nor on another node's failure.
func (l *portLoss) follow(in *Situation) {
	switch {
	case in.HasFailed:
		l.knownFilter = false
		l.inheritedFilter = false
		l.earlierFailures = nil
		l.newConnectionsFailed = false
	case !l.beganHere:
		if len(in.EarlierFailures) >= len(l.earlierFailures) {
			l.earlierFailures = in.EarlierFailures
		}
		l.newConnectionsFailed = l.newConnectionsFailed || in.NewConnectionsFailed
	}
}

func (w *Watch) rememberConnection(at target, hasCompleted bool) {
	if w.connected == nil {
		w.connected = map[target]bool{}
	}
	w.connected[at] = hasCompleted
}

// trackWholeLoss records since when the VIP's path probes have been lost, and not just its service probes. It also records whether a filter
// against probes was known to drop the path probes at that time.
func (v *vip) trackWholeLoss(lost, knownFilter bool, now time.Time) {
	switch {
	case !lost:
		v.wholeLossSince = time.Time{}
	case v.wholeLossSince.IsZero():
		v.wholeLossSince = now
		v.wholeLossIsKnown = knownFilter
	}
}

// hasLostPathProbes reports whether the VIP's path probes are lost, and no known filter against probes is the cause.
func (v *vip) hasLostPathProbes() bool { return !v.wholeLossSince.IsZero() && !v.wholeLossIsKnown }

func (p *port) beginLoss(loss *Loss, key clientwatch.Port, now time.Time) {
	p.loss = portLoss{since: now, beganHere: loss.PassedHere}
	if !loss.PassedHere && loss.isKnownFilterAt(key) {
		p.loss.knownFilter = true
		p.loss.inheritedFilter = loss.FilterCameWithService
	}
	if now.Sub(p.seen.failedHandshakes.last) > timing.ClientRetry {
		// Older failures happened while the probes passed, so they do not confirm this loss.
		p.seen.forgetFailedHandshakes()
		if p.verdict == cluster.ClientsFailing && !p.seen.stalledConnections.proven {
			p.verdict = p.seen.verdictWithoutFailures()
		}
	}
}

// isKnownFilterAt reports whether the filter against probes that was known before this loss can be the cause of the loss at a port. A
// filter that drops only the path probes cannot cause a loss of service probes. No probe tests a UDP port, so a UDP port counts as lost
// whenever a TCP port is lost, and counts as filtered whenever a TCP port is filtered.
func (l *Loss) isKnownFilterAt(key clientwatch.Port) bool {
	f := l.Filter
	return (f.WholeVIP && l.Ports == nil) || slices.Contains(f.Ports, key.Number) || (key.UDP && f.Ports != nil)
}

// failuresConfirmLoss decides whether the failures at a port show that the loss of probes affects the clients too.
//
// Only a completed new connection proves that new connections work. If none has completed since the probes were lost, the first connection
// handshake that this host drops or refuses confirms the loss. That holds however late the handshake comes, and however many old
// connections work. If a new connection has completed, a filter against probes causes the loss. Failures then count only when traffic that
// was working stops. Stalled connections confirm the loss only if no other connection has worked during the loss.
//
// Without this rule, working terminals would hide that no new client can connect, or a scanner would move a working service.
//
// Scripts: new-connections-fail, late-client-is-locked-out, strangers-behind-filter, way-back-lost, stream-stops-behind-filter,
// new-loss-behind-filter, filter-of-one-node-hides-no-fault, fault-just-after-failover, stall-hides-failing-connections,
// few-clients-beside-backup.
func (w *Watch) failuresConfirmLoss(v *vip, key clientwatch.Port, now time.Time) bool {
	p := v.ports[key]
	if w.workHasStopped(v, p, now) {
		return true
	}
	onlyFilterIsKnown := p.awaitsClients && !p.loss.followsFailure && !p.loss.wasLockedOut
	if w.hasNewConnection(v, key) || onlyFilterIsKnown {
		return false
	}
	stallsConfirm := p.seen.stalledConnections.proven && !w.anyPort((*port).hasWorkedDuringLoss)
	return p.seen.failedHandshakes.proven || stallsConfirm
}

// hasNewConnection reports whether a new connection to a port has completed since its probes were lost. A UDP port has no probes of its
// own, so a connection to one of the TCP ports whose probes are lost counts for the UDP port too.
func (w *Watch) hasNewConnection(v *vip, key clientwatch.Port) bool {
	if !key.UDP {
		return v.ports[key].hasCompletedDuringLoss()
	}
	for other, p := range v.ports {
		if (other == key || !other.UDP) && p.hasCompletedDuringLoss() {
			return true
		}
	}
	return false
}

func (p *port) hasCompletedDuringLoss() bool {
	return p.loss.connectedBefore || (!p.loss.since.IsZero() && !p.seen.completedAt.Before(p.loss.since))
}

func (p *port) hasWorkedDuringLoss() bool {
	return p.hasCompletedDuringLoss() || (!p.loss.since.IsZero() && !p.seen.workedAt.Before(p.loss.since))
}

// mustAwaitClients decides how long a node that has just got the service waits for its first new connection.
//
// The node waits for up to quietPause (40 s), in which rare failures do not move the service. An external monitor may fail here before any
// quiet terminal has reconnected. The node waits only if a known filter against probes explains the loss, or if the previous active node
// dropped the same new connections, as with a new allow list. The node stops waiting if there is a steady stream of failures, or if the
// path probes are lost.
//
// Without this rule, the failed connections of an external monitor would move the service from node to node.
//
// Scripts: strangers-after-failover, strangers-at-new-filter, monitor-after-failover, terminals-are-awaited-once.
func (v *vip) mustAwaitClients(p *port, now time.Time) bool {
	isExplained := (p.loss.knownFilter || p.loss.followsFailure) && !v.hasLostPathProbes()
	return isExplained && now.Sub(p.loss.since) < quietPause && !p.hasSteadyHandshakes()
}

// hasSteadyHandshakes reports whether a port is tried more often than a monitor or a scanner would try it.
func (p *port) hasSteadyHandshakes() bool { return len(p.seen.recent) >= steadyReports }

// workHasStopped reports whether traffic or a listener that was working at a port has stopped. A filter against probes cannot cause that,
// so the fault is real.
func (w *Watch) workHasStopped(v *vip, p *port, now time.Time) bool {
	streamStopped := p.seen.streams.haveStopped(p.seen.failedHandshakes.first, v.seen.connections)
	connectionsStopped := p.seen.ignoredConnections.proven || v.hasLostWayBack(p)
	return streamStopped || connectionsStopped || p.lacksListener() || w.failsSincePathLoss(v, p, now)
}

func (p *port) lacksListener() bool { return p.seen.latest.Listener == clientwatch.NoListener }

// hasLostWayBack reports whether the return path to a port's clients seems to be broken: the port's busy connections have all stalled,
// although this host may have answered them. The result is false while the path probes are answered and the port has a socket. The socket's
// replies then leave this host too, so the fault is not here: only some remote clients, such as a branch office, have lost their return
// path.
func (v *vip) hasLostWayBack(p *port) bool {
	stalls := &p.seen.stalledConnections
	answersLeave := v.wholeLossSince.IsZero() && p.seen.latest.Listener == clientwatch.Listens
	return stalls.proven && p.seen.streams.wereBusy(stalls.first) && !answersLeave
}

// failsSincePathLoss reports whether the path probes of a VIP have been lost for loss_time too, and the VIP's clients have had only
// failures since then.
func (w *Watch) failsSincePathLoss(v *vip, p *port, now time.Time) bool {
	since := v.wholeLossSince
	if !v.hasLostPathProbes() || now.Sub(since) < w.lossTime-timing.RecoveryNoticed {
		return false
	}
	// A connection counts as working for a while after its last packet, which may be older than the loss.
	lingersUntil := since.Add(min(workingMemory, since.Sub(w.began)))
	hasWorked := w.anyPort(func(other *port) bool {
		seen := &other.seen
		return seen.latest.Working > 0 || seen.workedAt.After(lingersUntil) || seen.completedAt.After(since)
	})
	failedAt := times.Max(p.seen.failedHandshakes.last, p.seen.stalledConnections.last)
	return !hasWorked && failedAt.After(since)
}
