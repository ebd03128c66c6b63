package daemon

import (
	"net/netip"
	"reflect"
	"slices"
	"time"

	"rhid/announce/bfd"
	"rhid/cluster"
	"rhid/internal/failover"
	"rhid/internal/failover/observed"
	"rhid/internal/monitoring/report"
	"rhid/internal/observe/standbyprobe"
)

// changeSignals receive a value when a backend's state changes. Those of absent backends are nil.
type changeSignals struct {
	cluster, receivedRoutes, kernelRoutes, probes, addresses, clients, bfd, lan <-chan struct{}

	standbyRounds <-chan standbyprobe.Round
}

func (d *Daemon) changeSignals() changeSignals {
	var signals changeSignals
	if d.cluster != nil {
		signals.cluster = d.cluster.Changes()
		signals.kernelRoutes = d.world.Sighted()
	}
	if d.cluster != nil && d.speaker != nil {
		signals.receivedRoutes = d.speaker.Sighted()
	}
	if d.prober != nil {
		signals.probes = d.prober.Changed()
	}
	if d.addresses != nil {
		signals.addresses = d.addresses.Changed()
	}
	if d.clients != nil {
		signals.clients = d.clients.Changed()
	}
	if d.standby != nil {
		signals.standbyRounds = d.standby.Rounds()
	}
	if d.lan != nil {
		signals.lan = d.lan.Changed()
	}
	if d.bfd != nil {
		signals.bfd = d.bfd.Changes()
	}
	return signals
}

// observe reads the backends together, so that the engine never sees an effect without its cause. Sessions are read
// after the received routes, because the loss of a session also removes its routes.
func (l *loop) observe(now time.Time) []failover.Event {
	if l.d.cluster == nil {
		return []failover.Event{failover.ClusterObserved{View: cluster.View{Intents: l.d.drains.intents()}}, l.observeSessions(now)}
	}
	events := []failover.Event{failover.ClusterObserved{View: l.d.cluster.SparseView()}, l.observeRoutingDaemons()}
	select {
	case <-l.d.changeSignals().receivedRoutes:
		events = append(events, l.observeReceivedRoutes())
	default:
	}
	if l.m.ViaKernel() {
		events = append(events, l.observeKernelRoutes()...)
	}
	return append(events, l.observeSessions(now))
}

// observeKernelRoutes returns an event if the other nodes' routes in the kernel have changed. While they have not,
// the kernel backend returns its cached map, which saves comparing every VIP.
func (l *loop) observeKernelRoutes() []failover.Event {
	seen, err := l.d.world.Sightings()
	if err != nil {
		l.d.log.Error("looking for other nodes' routes failed", "error", err)
		return nil
	}
	old := l.kernelRoutes
	l.kernelRoutes = failover.KernelRoutesObserved{VIPs: seen.VIPs, IPv4: seen.IPv4 > 0, IPv6: seen.IPv6 > 0}
	if reflect.DeepEqual(old, l.kernelRoutes) { // unlike maps.Equal, it does not iterate over an identical map
		return nil
	}
	return []failover.Event{l.kernelRoutes}
}

func (l *loop) observeSessions(now time.Time) failover.SessionsObserved {
	if l.d.speaker == nil {
		return nil
	}
	sessions := failover.SessionsObserved{}
	neighbours := l.d.speaker.Neighbours()
	l.trackGateways(neighbours)
	for _, n := range neighbours {
		session := observed.Session{
			Established: n.State == report.Established, Since: n.Since, NoHoldTimer: n.State == report.Established && n.HoldSeconds == 0,
			IPv4: slices.Contains(n.Families, "ipv4"), IPv6: slices.Contains(n.Families, "ipv6"),
		}
		if session.Established != l.sessions[n.Address].Established {
			l.journal.add(report.SessionChanged(n, now))
		}
		sessions[n.Address] = session
	}
	l.sessions = sessions
	return sessions
}

func (l *loop) observeReceivedRoutes() failover.ReceivedRoutesChanged {
	if l.d.speaker == nil {
		return nil
	}
	sightings := l.d.speaker.ChangedSightings()
	changed := failover.ReceivedRoutesChanged{}
	l.foreignRoutes.track(l.m, sightings)
	for vip, list := range sightings {
		var routes []observed.ReceivedRoute
		for _, s := range list {
			node, rank := l.m.Originator(s.LargeCommunities)
			routes = append(routes, observed.ReceivedRoute{Router: s.Neighbour, Withdrawn: !s.Here, Node: node, Rank: rank})
		}
		if !slices.Equal(routes, l.received[vip]) {
			changed[vip] = routes
		}
		l.received[vip] = routes
		if routes == nil {
			delete(l.received, vip)
		}
	}
	return changed
}

func (l *loop) recordBFDChanges(now time.Time) {
	up := map[netip.Addr]bool{}
	for _, s := range l.d.bfd.Sessions() {
		up[s.Address] = s.State == bfd.Up
		if up[s.Address] != l.bfdUp[s.Address] {
			l.journal.add(report.BFDChanged(s, now))
		}
	}
	l.bfdUp = up
}
