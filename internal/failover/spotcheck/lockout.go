package spotcheck

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// This file finds the ports whose clients this host itself drops or refuses. That is the only result of this package that can move a
// service.
//
// Capability: several announcers.

// closedSpan is how long a port must lack a listener before a refused connection counts as this host's fault. The restart of a proxy takes
// less time.
const closedSpan = 2 * time.Second

// LockedOut returns the TCP ports whose clients this host itself drops or refuses, as of the last Update.
func (c *Checks) LockedOut() []cluster.SpotCheck { return c.lockedOut }

// ClosedPorts returns the TCP ports that this package watches and that have no listener, sorted.
func (c *Checks) ClosedPorts() (closed []uint16) {
	for target, p := range c.ports {
		if p.lacksListener && !target.Port.UDP && target.Port.Number != 0 && !p.gap.Unlisted {
			closed = append(closed, target.Port.Number)
		}
	}
	slices.Sort(closed)
	return slices.Compact(closed)
}

// isLockedOut decides whether the failures at a port that no probe reaches are certainly this host's fault.
//
// The failures are this host's fault if the port has lacked a listener for 2 s and has refused a client, or if the port's clients fail
// because the host drops their packets. A full server does not count, and neither do SYNs that the host answers. If the service may have
// connections to lose, one more sign is needed: a client has retransmitted, a connection has stalled, or a steady stream of new
// connections has begun to fail.
//
// Without this rule, a scanner or a SYN flood could move the service, and reset its terminals.
//
// Scripts: last-node-of-site-fails, last-node-of-site-ignores-strangers, last-node-refuses-rare-client.
func (c *Checks) isLockedOut(clock *timing.Clock, p *port) bool {
	if p.gap.Port.UDP || p.gap.Port.Number == 0 || p.gap.Full || p.gap.Unlisted {
		return false
	}
	if p.lacksListener {
		return !p.dropped.run.last.Before(p.closedSince) && clock.Elapsed(p.closedSince, closedSpan)
	}
	if !p.isProven || p.check.Verdict != cluster.ClientsFailing || p.symptom != cluster.SymptomDropped {
		return false
	}
	areClients := p.gap.HasFailed || p.dropped.repeated || p.stalls.count > 0 || p.followsStream(&p.dropped)
	return areClients || !c.mayHaveConnections()
}

// mayHaveConnections reports whether a move might reset a connection at some VIP. Package clientwatch looks for established connections
// only at a VIP where new connections fail, so any other VIP is assumed to have some.
func (c *Checks) mayHaveConnections() bool {
	isUnused := map[netip.Prefix]bool{}
	for target, p := range c.ports {
		isUnused[target.VIP] = isUnused[target.VIP] || (p.vipIsUnused && p.dropped.run.count > 0)
	}
	return slices.Contains(slices.Collect(maps.Values(isUnused)), false)
}

// findLockouts renews the result of LockedOut.
func (c *Checks) findLockouts(clock *timing.Clock, gaps []Gap) {
	c.lockedOut = nil
	for _, gap := range gaps {
		p := c.ports[gap.Target]
		p.wasLockedOut = c.isLockedOut(clock, p)
		if p.wasLockedOut {
			c.lockedOut = append(c.lockedOut, p.lockout(clock.Now))
		}
	}
}

// lockout describes a port for which isLockedOut is true.
func (p *port) lockout(now time.Time) cluster.SpotCheck {
	check := p.check
	if p.lacksListener && check.Verdict != cluster.ClientsFailing { // Too few clients have come for the ordinary result to be ClientsFailing.
		check.Verdict = cluster.ClientsFailing
		check.Symptom = cluster.SymptomNoListener
		check.Attempts = cmp.Or(p.dropped.handshakes, 1)
		check.Seconds = now.Sub(p.closedSince).Round(time.Second).Seconds()
	}
	return check
}
