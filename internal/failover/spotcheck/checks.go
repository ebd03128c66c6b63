// Package spotcheck checks whether clients are served at the ports that no service probe can test: a port whose probes have never passed or
// are lost, a UDP port, and every port of a full server or of the last running node. The results are gossiped, and they give the service
// its state and its alarms. The only result that can move a service is [Checks.LockedOut]. No scanner and no SYN flood can cause that
// result while the service has a connection.
//
// # Terms
//
//   - A gap is a port of a VIP that this node announces, and at which no other node's service probe connects, or whose server is full.
//   - A handshake is a client's TCP handshake. A UDP request counts as one too.
//   - An unwanted sender ("stranger" in identifiers) is one whose handshakes fail while the service works, such as a scanner
//     outside an allow list.
//
// # An ordinary run
//
// A new service has a port that the host's firewall does not admit.
//
//  1. No service probe connects, so the port is a gap. After a second, [Checks.Ports] asks package clientwatch to watch its clients.
//  2. Until a client comes, the port has no result, and the service is unverified.
//  3. The clients' SYNs arrive and get no answer. After some seconds without a success, the port is failing (port.go).
//  4. An operator opens the port. A handshake completes, so the port is served. The service probes connect too, so the port is no longer a
//     gap.
package spotcheck

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
	"rhid/internal/sys/times"
)

const (
	// probeDelay is how long this node waits before it watches the clients of a port that no service probe can test. After an ordinary move,
	// the probes connect sooner.
	probeDelay = time.Second
	// maxPublished is the highest number of per-port results that a node gossips for one service. It limits the size of the gossip.
	maxPublished = 64
)

// Target is a port of a VIP. The zero Port stands for all ports of a service that lists none.
type Target struct {
	VIP  netip.Prefix
	Port clientwatch.Port
}

// Gap is a port whose state no service probe shows, so that this node must watch the port's clients instead.
type Gap struct {
	Target

	// OneWay means that no health check expects an answer from this UDP port.
	OneWay bool
	// ProbesLost means that some node has lost probes of the port that used to pass.
	ProbesLost bool
	// OthersPass means that the service probes of another port of the VIP connect, which shows that no firewall drops all probes.
	OthersPass bool
	// Watched is the result that package clients has for this port. That package has a result only while probes are lost.
	Watched cluster.ClientVerdict
	// HasFailed means that this node has stepped down because the clients of this port failed.
	HasFailed bool
	// Full means that a health check finds the server of this TCP port full, so a completed handshake does not show that a client is served.
	Full bool
	// MayHang means that the health check behind Full cannot tell a full server from a hung one.
	MayHang bool
	// Unlisted means that the service lists no port, and that this one was found on the host; see unlisted.go.
	Unlisted bool
	// MayBeUnrelated means that nothing shows that the service's clients use this unlisted port, so that its failures do not count.
	MayBeUnrelated bool
}

// Checks holds the spot checks of one service. A spot check watches the clients of a port that no service probe can test. The zero value
// has none.
type Checks struct {
	ports     map[Target]*port
	losses    map[netip.Prefix]*loss
	published []cluster.SpotCheck
	lockedOut []cluster.SpotCheck
}

// Update sets the ports that no service probe can test (the gaps), and renews their results. What was seen of any other port is forgotten.
func (c *Checks) Update(clock *timing.Clock, gaps []Gap) {
	if len(gaps) == 0 {
		c.ports = nil
		c.lockedOut = nil
		c.published = nil
		return
	}
	old := c.ports
	c.ports = make(map[Target]*port, len(gaps))
	var all []cluster.SpotCheck
	for _, gap := range gaps {
		p := old[gap.Target]
		if p == nil {
			p = &port{gapSince: clock.Now, usualPause: firstPause}
		}
		p.setGap(gap)
		p.isLookedAt = clock.Elapsed(p.gapSince, probeDelay)
		p.renew(clock, c.losses[gap.VIP])
		c.ports[gap.Target] = p
		if p.check.Verdict != "" || p.check.Symptom != "" {
			all = append(all, p.check)
		}
	}
	c.findLockouts(clock, gaps)
	order := append(cluster.ClientVerdicts(), "")
	slices.SortStableFunc(all, func(a, b cluster.SpotCheck) int {
		return cmp.Compare(slices.Index(order, a.Verdict), slices.Index(order, b.Verdict))
	})
	c.published = all[:min(len(all), maxPublished)]
}

// Observe records a report of package clientwatch, and reports whether Update would now change a result or a deadline. Most reports change
// neither, and must not trigger an election.
func (c *Checks) Observe(vip netip.Prefix, r *clientwatch.Report, now time.Time) (changed bool) {
	if r.Blind != "" {
		return false
	}
	l := c.losses[vip]
	if l != nil && len(r.Before) > 0 {
		l.before = r.Before
	}
	for key, counts := range r.Ports {
		p := c.ports[Target{VIP: vip, Port: key}]
		if p == nil {
			continue
		}
		isFirst := p.watchedSince.IsZero()
		lackedListener := p.lacksListener
		p.record(r, &counts, now)
		if p.gap.ProbesLost && !key.UDP {
			l.record(r, &counts)
		}
		clock := timing.At(now)
		verdict := p.judge(&clock, l)
		isLockedOut := c.isLockedOut(&clock, p)
		isDueSooner := times.MinNonZero(clock.Deadline(), p.deadline) != p.deadline
		if isFirst || isDueSooner || p.lacksListener != lackedListener || verdict != p.check.Verdict || isLockedOut != p.wasLockedOut {
			changed = true
		}
	}
	return changed
}

// Ports returns the ports whose clients package clientwatch is to watch, sorted, for each VIP that has any. No watch is requested for
// the zero Port, which has reports only while package clients watches the VIP.
func (c *Checks) Ports() (ports map[netip.Prefix][]clientwatch.Port) {
	for target, p := range c.ports {
		if p.isLookedAt && target.Port.Number != 0 {
			if ports == nil {
				ports = map[netip.Prefix][]clientwatch.Port{}
			}
			ports[target.VIP] = append(ports[target.VIP], target.Port)
		}
	}
	for _, list := range ports {
		slices.SortFunc(list, comparePorts)
	}
	return ports
}

func comparePorts(a, b clientwatch.Port) int {
	switch {
	case a.UDP == b.UDP:
		return cmp.Compare(a.Number, b.Number)
	case a.UDP:
		return 1
	default:
		return -1
	}
}

// Published returns the results for the other nodes and the reports, the worst first. The slice is never modified.
func (c *Checks) Published() []cluster.SpotCheck { return c.published }
