package readback

import (
	"net/netip"
	"time"
)

// adjacencies summarises the neighbours of an OSPF process. LSAs are retransmitted until acknowledged (RFC 2328,
// 13.6), so a neighbour with an empty retransmission list has received them all.
type adjacencies struct {
	full          int  // fully adjacent neighbours that accept external routes
	stub          int  // fully adjacent neighbours in stub areas, which accept none
	unacked       int  // total unacknowledged LSAs
	some          bool // at least one neighbour has acknowledged everything
	withdrawsOnly bool // the process exposes acknowledgements only for withdrawals
}

// onlyStub reports whether the area type is what keeps the routes from being exported.
func (n adjacencies) onlyStub() bool { return n.full == 0 && n.stub > 0 }

type answer struct {
	adjacencies
	has     map[netip.Prefix]bool   // self-originated prefixes in the OSPF database
	own     map[netip.Prefix]ownLSA // the LSAs of ospfd, including flushed ones; only for lsaKeeper.learn
	clients map[string]bool         // daemons connected to zebra
	roles   string                  // changes when a full adjacency is set up again, or its routers get other roles
	types   lsaTypes                // what FRR's neighbours need; 0 if they do not show it
}

// maxAge is the age of an LSA that is being flushed (RFC 2328, appendix B).
const maxAge = 3600

// deadInterval is how long a router keeps using an unresponsive neighbour's routes: 40 s by default, and seldom more.
const deadInterval = 40 * time.Second

// adjacencySetupTime is how long a process may be without its first adjacency before that is a fault. Without this wait, a
// node that boots together with its routing daemon would leave its services to a standby, and take them back later.
const adjacencySetupTime = 10 * time.Second

// retransmitAckTime is the longest time until an LSA that was lost once is acknowledged: 5 s until retransmission
// (RxmtInterval), plus up to 2 s for the acknowledgement.
const retransmitAckTime = 7 * time.Second

// Ack is whether OSPF neighbours have acknowledged the announcement or withdrawal of a prefix.
type Ack uint8

// The values of Ack.
const (
	Unacked  Ack = iota
	Presumed     // announcement assumed received: the process has no per-LSA information
	Acked        // announcement acknowledged by one neighbour, or withdrawal by all
)

// acks holds the timestamps from which the Ack of a prefix is inferred.
type acks struct {
	changedAt     map[netip.Prefix]time.Time // when each prefix entered or left the database
	some          time.Time                  // when some neighbour last had an empty retransmission list
	every         time.Time                  // when all retransmission lists were last empty
	unackedFellAt time.Time                  // when the number of unacknowledged LSAs last decreased
	alone         time.Time                  // when the last adjacency was lost; zero while one exists
	stubSince     time.Time                  // since when all neighbours are in stub areas; otherwise zero
	emptySince    time.Time                  // since when no neighbour is fully adjacent; otherwise zero
	setupOverdue  bool                       // that has lasted for adjacencySetupTime
}

// learn updates the timestamps from two consecutive responses.
func (a *acks) learn(old, response answer, at time.Time) {
	if a.changedAt == nil {
		a.changedAt = map[netip.Prefix]time.Time{}
	}
	for p := range old.has {
		if !response.has[p] {
			a.changedAt[p] = at
		}
	}
	for p := range response.has {
		if !old.has[p] {
			a.changedAt[p] = at
		}
	}
	switch {
	case response.full > 0:
		a.alone = time.Time{}
	case old.full > 0:
		a.alone = at
	}
	if response.full+response.stub > 0 {
		a.emptySince = time.Time{}
	} else if a.emptySince.IsZero() {
		a.emptySince = at
	}
	a.setupOverdue = !a.emptySince.IsZero() && at.Sub(a.emptySince) >= adjacencySetupTime
	if !response.onlyStub() {
		a.stubSince = time.Time{}
	} else if a.stubSince.IsZero() {
		a.stubSince = at
	}
	if response.full < old.full { // the remaining neighbours may lack LSAs that the lost one acknowledged
		a.some = time.Time{}
		a.unackedFellAt = time.Time{}
	} else if response.unacked < old.unacked {
		a.unackedFellAt = at
	}
	if response.some {
		a.some = at
	}
	if response.unacked == 0 && (a.alone.IsZero() || at.Sub(a.alone) >= deadInterval) {
		a.every = at
	}
}
