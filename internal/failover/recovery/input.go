package recovery

import (
	"net/netip"
	"time"

	"rhid/cluster"
)

// Role is what this node's route is for.
type Role uint8

// The roles.
const (
	Bystander Role = iota // it cannot take part: it is unhealthy, has no router, or its route is tentative
	Standby
	Leaving // it hands over
	Backup
	Active
)

// Input is all that a transition depends on, besides the machine and the time.
type Input struct {
	Evidence

	Role       Role
	Place      int // in the takeover order
	Repairs    Repairs
	LinkWorks  bool // its router returns its probes
	NoListener bool // on a port that its clients need, so it would not be elected
	Retry      bool // an operator has asked for it
	LossTime   time.Duration
}

// Repairs counts how often something on this node has recovered from a failure.
type Repairs struct {
	Session int
	Link    int
	Service int // its health
}

// Evidence is what the probes of all nodes, and this node's clients, show.
type Evidence struct {
	Tally

	Dark     bool // in this site, or in one that the routers have a path to
	DarkHere bool // this node's own probes are lost, and a route of its own could draw them
	Works    bool // some site is served, and none is dark or about to be

	Fault       Fault
	Unreached   string // describes a dark site that might reach another active node; empty if there is none
	Reached     bool   // the probes of a peer, or clients, get through to the service here
	Delivered   bool   // this node's own probes come back to it
	Replaces    bool   // a backup in this site is drained or stopping, so this node's route is meant to take its clients
	Connections bool   // established connections work here, although new ones fail

	SettledAt   time.Time // from when the results are about the present routes; zero while a node is changing one
	ConvergedAt time.Time // by when this node's route must have got to every site
	Ahead       int       // how many attempts come before this node's

	Peers        []Peer
	Unheard      bool      // a candidate is out of contact, and may announce
	OtherScope   bool      // with scope: site, the routers have a path to another site's active node
	OtherRouteAt time.Time // of the latest route of a node that they have a path to, and that has not failed; zero if there is none
}

// Tally counts the ports that work, over all VIPs.
type Tally struct {
	Served     int // in all sites
	SiteServed int // in this one
	Failing    int // those that do not work, in the other sites that the routers have a path to
}

// isWorseThan ignores the sites that this node's route cannot affect. Scripts: harmful-backup-in-own-site, backup-beside-unrelated-cut.
func (t Tally) isWorseThan(before Tally) bool {
	return t.SiteServed < before.SiteServed || t.Failing > before.Failing
}

// ConfirmFault records that this node fails its own clients, which needs no further proof.
func (e *Evidence) ConfirmFault(fault Fault, now time.Time) {
	fault.CertainAt = now
	e.Fault = fault
	e.Dark = true
	e.Works = false
}

// Fault is a confirmed loss that this node's route may cause. Its zero value is none.
type Fault struct {
	Reason    string
	VIP       netip.Prefix // whose probes are lost, if any are
	Arrived   bool         // the packets get to this host
	CertainAt time.Time    // from when no other route can explain it; zero if one can
}

// Peer is a live node that takes part in the same election.
type Peer struct {
	cluster.Attempt

	Fit         bool // it would be elected before a node that has stepped down
	SteppedDown bool
	Announces   bool
	ActiveHere  bool // it is the active node, and in this site
	MayBackUp   bool // it is in this site, has lost the service too, and can announce
	Earlier     bool // in the takeover order
}
