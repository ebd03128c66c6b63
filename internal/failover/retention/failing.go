package retention

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
	"rhid/services"
)

// This file finds the ports at which this node no longer serves its connections, and tells the peers. The peers then answer those
// connections with a reset instead of forwarding them, so that the clients reconnect. This node cannot send that reset itself, because
// the fault may drop the reset too.

const (
	// skipTime is how long the peers stop forwarding a port's packets to this node after the port's last sign of failure. Meanwhile no packet
	// can show a repair, so the time is limited. It is longer than the gaps between a client's first six retransmissions.
	skipTime = 15 * time.Second
	// minStalled is the number of stalled connections that shows a port to be failing. It is 2, because a single connection may stall through
	// a fault of its own client.
	minStalled = 2
	// maxFailing is the highest number of failing ports that a node gossips for one service. Further ports are published when the first ports
	// have no clients left.
	maxFailing = 64
)

// portHealth is what package clientwatch has shown of the established connections at one port.
type portHealth struct {
	stalledSince time.Time // Since when some connection has been stalled. It is zero if none is.
	failedAt     time.Time // When the port was last seen to fail. It is zero if a connection has worked since.

	failingSince      time.Time // Since when the port has failed again and again, with no working connection.
	failedWhileActive bool      // This node was the active node at failingSince.
}

// Skips has, for some TCP ports of some VIPs, the peers to which that port's packets must not be forwarded, because the port fails there.
// See forward.VIP.Skip.
type Skips map[netip.Prefix]map[uint16][]string

// WatchesClients reports whether this node keeps connections after it has withdrawn its route. Package clientwatch must then show whether
// those connections work.
func (s *Retainer) WatchesClients() bool {
	return s != nil && s.role == cluster.ChainRetaining && s.mayHaveConnections()
}

// ObserveClients takes a report of package clientwatch, and reports whether the failing ports may have changed. The reports from the time
// before a withdrawal count too, so that after a failover from a node that dropped its clients' packets, each client's first packet gets a
// reset.
func (s *Retainer) ObserveClients(vip netip.Prefix, report clientwatch.Report, now time.Time) (changed bool) {
	if s == nil {
		return false
	}
	for port, counts := range report.Ports {
		if port.UDP {
			continue
		}
		key := cluster.FailingPort{VIP: vip, Port: port.Number}
		if s.resting && s.role == cluster.ChainActive && counts.Stalled == 1 {
			// A single stalled connection is a sign of failure if it is the only connection. While no move is under way, the last count of
			// connections may be seconds old.
			s.host.recount = true
		}
		old := s.ports[key]
		health := s.nextHealth(old, &counts, now)
		if health == (portHealth{}) {
			delete(s.ports, key)
		} else {
			s.ports[key] = health
		}
		excusedPortFailsAgain := health.failedAt.After(old.failedAt) && !health.failedWhileActive && !slices.Contains(s.failing, key)
		if health.isFailing(now) != old.isFailing(now) || excusedPortFailsAgain {
			changed = true
		}
	}
	return changed
}

// nextHealth adds a report to what is known of a port. The port fails if none of its connections works, and either this host leaves their
// data unanswered or their replies are lost. Failed new connections and an absence of packets are not signs of failure, because the
// established connections may still work through the tunnel.
func (s *Retainer) nextHealth(health portHealth, counts *clientwatch.PortReport, now time.Time) portHealth {
	if counts.Stalled == 0 {
		health.stalledSince = time.Time{}
	} else {
		health.stalledSince = cmp.Or(health.stalledSince, now)
	}
	// An active node watches its clients only while lost probes suggest a fault, and may see few packets of a client before it steps down.
	// Less evidence is enough at such a node, because the result has no effect unless the service moves.
	suspected := s.role == cluster.ChainActive
	wait := lostRepliesTime
	if counts.Unacknowledged > 0 {
		wait = timing.ClientFailure
	}
	stallLasts := counts.Stalled > 0 && (suspected || now.Sub(health.stalledSince) >= wait)
	isOnlyConnection := s.connections == 1 && !s.incomplete
	// One stalled connection among others may be its client's fault, unless this host ignores the connection's data.
	stalls := stallLasts && (counts.Stalled >= minStalled || isOnlyConnection || counts.Unacknowledged > 0)
	hostDrops := counts.Unanswered >= minStalled || (counts.Unanswered > 0 && suspected)
	switch {
	case counts.Working > 0:
		health = portHealth{stalledSince: health.stalledSince}
	case stalls || hostDrops:
		if !health.isFailing(now) {
			health.failingSince = now
			health.failedWhileActive = suspected
		}
		health.failedAt = now
	}
	return health
}

func (h portHealth) isFailing(now time.Time) bool { return now.Sub(h.failedAt) < skipTime }

// updateFailing selects the failing ports to publish. An elected node publishes none, because its clients' packets come from the routers,
// and not through a peer.
func (s *Retainer) updateFailing(plan *services.Decision) {
	elected := plan.Verdict == services.Announce
	if elected && !s.elected {
		// The recorded failures concerned connections from before this election. An active node does not watch its clients while the probes pass,
		// so nothing else would clear those failures, and the next drain would reset the connections that have been opened since.
		clear(s.ports)
	}
	s.elected = elected
	var failing []cluster.FailingPort
	if s.role.IsMember() && !elected {
		for key, health := range s.ports {
			if s.view.Within(health.failedAt, skipTime) && !s.isExcusedByRouters(health) {
				failing = append(failing, key)
			}
		}
	}
	slices.SortFunc(failing, func(a, b cluster.FailingPort) int { return cmp.Or(a.VIP.Compare(b.VIP), cmp.Compare(a.Port, b.Port)) })
	failing = failing[:min(len(failing), maxFailing)]
	for _, key := range failing {
		if !slices.Contains(s.failing, key) {
			s.recordFailing(key)
		}
	}
	s.failing = failing
}

func (s *Retainer) recordFailing(key cluster.FailingPort) {
	ports := "the ports that are not listed"
	if key.Port != 0 {
		ports = fmt.Sprint("port ", key.Port)
	}
	s.view.Node.Record(slog.LevelWarn, control.Event{
		Kind: "connections", Subject: s.view.Name, Service: s.view.Name, What: "dropped",
		Detail: fmt.Sprintf("those to %s at %s get no answer from this node, so the active node resets them", key.VIP, ports),
	})
}

// updateSkips collects the ports that the peers in the chain report as failing, so that this node stops forwarding those ports to those
// peers. It ignores a peer whose daemon is down, because that peer could not retract its report.
func (s *Retainer) updateSkips() {
	skips := Skips{}
	conf := s.view.Model.Conf
	for _, name := range s.chain {
		peer := s.view.Node.Peer(name)
		if peer == nil || peer.Liveness != cluster.Alive {
			continue
		}
		for _, key := range peer.Service(s.view.Name).Forwarding.Failing {
			knownPort := key.Port == 0 || slices.Contains(conf.Ports, int(key.Port))
			if knownPort && slices.Contains(conf.VIPs, key.VIP) {
				skips.add(key, name, conf.Ports)
			}
		}
	}
	samePorts := func(a, b map[uint16][]string) bool { return maps.EqualFunc(a, b, slices.Equal) }
	if !maps.EqualFunc(skips, s.skips, samePorts) {
		s.skips = skips
		s.host.changed = true
	}
}

// add records that the packets of one port must not be forwarded to a node. Port 0 stands for every port without an entry of its own, so
// each port that the service lists gets an entry, even an empty one.
func (s Skips) add(key cluster.FailingPort, node string, listed []int) {
	if s[key.VIP] == nil {
		s[key.VIP] = map[uint16][]string{}
		for _, port := range listed {
			s[key.VIP][uint16(port)] = nil //nolint:gosec // validated
		}
	}
	s[key.VIP][key.Port] = append(s[key.VIP][key.Port], node)
}

// Skips returns, for all services, the ports whose packets must not be forwarded to certain peers. Whenever this result changes,
// TakeEffects reports the chains as changed.
func (f *Forwarding) Skips() Skips {
	all := Skips{}
	for _, s := range f.services {
		maps.Copy(all, s.skips)
	}
	return all
}
