package spotcheck

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
)

// This file finds the ports to watch for a service that lists none. No service probe tests such a service, so only its clients can show
// that the host's firewall drops a port. These ports are a guess, so their failure pages, and never moves the service.

const (
	// useMemory is how long a port counts as the service's after its clients were last seen.
	useMemory = 10 * time.Minute
	// busyPause is how long a busy unlisted port must serve no client before its dropped clients count as failing.
	busyPause = 3 * time.Second
)

// Listener is a TCP port at which the host would accept connections to a VIP.
type Listener struct {
	Port uint16
	// Wildcard means that the socket listens on all addresses, so it may have nothing to do with the VIP, like that of sshd.
	Wildcard bool
}

// Unlisted has the ports of one VIP of a service that lists none. The zero value has no port.
type Unlisted struct {
	// Listeners is what the host listens on.
	Listeners []Listener

	// used has the ports at which some node has served the VIP's clients. The value says since when no client has been seen there, and is
	// zero while they come.
	used map[uint16]time.Time
}

// TrackUse notes the ports at which clients are served. A standby learns them from the active node, and so knows them after a failover.
// A port stays in use while its clients fail at this node.
func (u *Unlisted) TrackUse(clock *timing.Clock, vip netip.Prefix, own, ofPeers []cluster.SpotCheck) {
	for number, since := range u.used {
		if since.IsZero() {
			u.used[number] = clock.Now
		}
	}
	for i, check := range slices.Concat(own, ofPeers) {
		failsHere := i < len(own) && check.IsOutage()
		if check.VIP != vip || check.UDP || check.Port == 0 || (check.Verdict != cluster.ClientsServed && !failsHere) {
			continue
		}
		if u.used == nil {
			u.used = map[uint16]time.Time{}
		}
		u.used[check.Port] = time.Time{}
	}
	maps.DeleteFunc(u.used, func(_ uint16, since time.Time) bool { return !since.IsZero() && clock.Elapsed(since, useMemory) })
}

// Gaps returns a gap for each port that has a listener or is in use, in ascending order.
func (u *Unlisted) Gaps(vip netip.Prefix) (gaps []Gap) {
	gapAt := func(number uint16) Gap {
		return Gap{VIP: vip, Port: clientwatch.Port{Number: number}, Unlisted: true}
	}
	for number := range u.used {
		gaps = append(gaps, gapAt(number))
	}
	for _, listener := range u.Listeners {
		if _, isUsed := u.used[listener.Port]; !isUsed {
			gap := gapAt(listener.Port)
			gap.MayBeUnrelated = listener.Wildcard
			gaps = append(gaps, gap)
		}
	}
	slices.SortFunc(gaps, func(a, b Gap) int { return comparePorts(a.Port, b.Port) })
	return gaps
}

// dropsBusyClients reports whether the host has begun to drop the steady stream of new connections at an unlisted port, with no sign of
// unwanted senders. It needs less time than the other rules, because no service probe gives an earlier sign there.
func (p *port) dropsBusyClients(clock *timing.Clock) bool {
	f := &p.dropped
	wasBusy := p.rhythm.pause < busyPause && p.followsStream(f)
	areClients := f.between.span() < strangerSpan // The report in which a fault begins has successes too.
	isRecent := clock.Now.Sub(f.run.last) <= busyPause
	return p.gap.Unlisted && !p.lacksListener && wasBusy && areClients && isRecent && clock.Elapsed(p.completed.last, busyPause)
}
