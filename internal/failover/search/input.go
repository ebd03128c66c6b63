package search

import (
	"net/netip"
	"time"

	"rhid/cluster"
)

// Role says what this node's route is for.
type Role uint8

// The roles. Their order matters: in the role Leaving and in every later role, the node has a route that can be tested.
const (
	// Bystander is a node that cannot take part in a search: it is unhealthy, it has no router, or its route is tentative.
	Bystander Role = iota
	// Standby is a node that has no route, and could announce one.
	Standby
	// Leaving is a node that keeps its route while it hands the service over.
	Leaving
	// Backup is a node that announces a backup route.
	Backup
	// Active is an elected node, which includes the last resort.
	Active
)

// hasRoute reports whether a node in this role announces a route that can be tested.
func (r Role) hasRoute() bool { return r >= Leaving }

// Input is all that a transition depends on, besides the machine and the time.
type Input struct {
	Evidence

	// Role says what this node's route is for.
	Role Role
	// Place is this node's position in the takeover order, counted from 0.
	Place int
	// Repairs counts how often this node's sessions, link, service and so on have recovered so far.
	Repairs Repairs
	// LinkWorks means that this node's router sends this node's path probes back to it.
	LinkWorks bool
	// NoListener means that nothing listens here on a port that the clients need, so this node would not be elected.
	NoListener bool
	// Listens means that no port is seen to lack a listening socket on this node.
	Listens bool
	// PortClosed means that a port lacks a socket, and that no DNAT, transparent proxy or IPVS may take its packets instead.
	PortClosed bool
	// ListenerReturnedAt is when Listens last became true after a socket had been missing.
	ListenerReturnedAt time.Time
	// Retry means that an operator has just asked for this node to be tried again.
	Retry bool
	// LossTime is the configured loss_time.
	LossTime time.Duration
}

// Repairs counts how often something on this node has recovered from a failure.
type Repairs struct {
	// Session counts how often a BGP session has come back.
	Session int
	// Link counts how often this node's link has come back.
	Link int
	// Service counts how often the service's health has risen from down.
	Service int
	// Listener counts how often a missing listening socket has come back.
	Listener int
	// Firewall counts how often this host's firewall was repaired after a step-down: it had dropped the standby probes ever since the
	// step-down, and then let them pass.
	Firewall int
	// Flows counts how often a partial loss has ended after it had caused a step-down. In a partial loss, the network drops some flows and
	// passes others.
	Flows int
}

// Evidence is what the probes of all nodes, and this node's clients, show.
type Evidence struct {
	Tally

	// Dark means that this site is dark, or that another site is dark although the routers have a path to it.
	Dark bool
	// DarkHere means that this node's own probes are lost, and that its own route could attract them.
	DarkHere bool
	// Works means that some site is served, and that no site is dark or about to be. While a loss
	// waits for its confirmation, both Dark and Works are false.
	Works bool
	// ProbesLost means that some node has lost its probes, even if a filter against probes is the cause. Only this node, its site peers,
	// the nodes that the routers have a path to, and the nodes whose probes may be routed here count.
	ProbesLost bool

	// Fault is the confirmed loss that this node's route may cause, if there is one.
	Fault Fault
	// Unreached describes, for an operator, a dark site that might be served if another node were active. It is empty if there is no such
	// site.
	Unreached string
	// Reached means that a peer's probes, or clients, get through to the service at this node.
	Reached bool
	// Delivered means that this node's own probes come back to it, or that its clients are assumed to be served.
	Delivered bool
	// Recurs means that this node's probes are lost briefly again and again, so that their success may be only a pause.
	Recurs bool
	// Replaces means that a backup in this site is drained or stopping, so this node's route is meant to take its clients.
	Replaces bool
	// Connections means that established connections work at this node, even if new connections fail.
	Connections bool
	// OnlyNewConnections means that Fault is based on nothing but failed new connections. Those may come from unwanted senders, such as
	// scanners, that a new firewall rule drops.
	OnlyNewConnections bool
	// FailedPorts has the ports that are not seen to work at this node, if it knows them.
	FailedPorts cluster.FailedPorts
	// FailingPorts has the ports at which clients are seen to fail.
	FailingPorts []cluster.ServicePort
	// Dropped means that the clients that Fault concerns get no answer at all. A missing listener is then not the cause, because a closed port
	// would answer with a reset.
	Dropped bool

	// SettledAt is the time from which the probe results reflect the current routes. It is zero while a node is changing its route, and lies
	// in the future while a silent node's route may remain in the routers.
	SettledAt time.Time
	// ConvergedAt is the time by which this node's route must have reached every site.
	ConvergedAt time.Time
	// Ahead is the number of attempts that come before this node's attempt.
	Ahead int

	// Peers are the other live candidates of this node's election.
	Peers []Peer
	// Unheard means that the gossip of some candidate is lost, so that node may announce without this node's knowledge.
	Unheard bool
	// UnheardRuns means that such a candidate still answers through the routers. Otherwise it may simply be off.
	UnheardRuns bool
	// OtherScope means that the service has `scope: site`, and that the routers have a path to another site's announcing node, which has not
	// failed.
	OtherScope bool
	// OtherRouteAt is when the newest usable route of a peer appeared, or zero if there is none.
	// A route is usable if the routers have a path to its node, and that node has not failed.
	OtherRouteAt time.Time
	// OtherBackup means that one of the peers' usable routes is a backup route, which this node's route may be hiding.
	OtherBackup bool
}

// ConfirmFault records that this node fails its own clients, which needs no further proof.
func (e *Evidence) ConfirmFault(fault Fault, now time.Time) {
	fault.CertainAt = now
	e.Fault = fault
	e.Dark = true
	e.Works = false
}

// Tally counts the ports that work and the ports that fail. A port is counted once for each VIP and each site that probes it. A service
// without ports counts as having one.
type Tally struct {
	// Served is the number of ports that work, summed over all sites.
	Served int
	// SiteServed is the number of ports that work in this node's site.
	SiteServed int
	// Failing is the number of ports that do not work in the other sites that the routers have a path to.
	Failing int
}

// Fault is a confirmed loss that this node's route may cause. The zero value means that there is none.
type Fault struct {
	// Reason describes the loss to an operator.
	Reason string
	// VIP is the address whose probes are lost. It is zero if the fault was found in another way.
	VIP netip.Prefix
	// Arrived means that the packets get to this host, so the fault is in the host and not in the network.
	Arrived bool
	// CertainAt is the time from which this node's route is certainly the cause of the loss. It is zero if another node's route may be the
	// cause.
	CertainAt time.Time
}

func (f *Fault) exists() bool    { return f.Reason != "" }
func (f *Fault) isCertain() bool { return !f.CertainAt.IsZero() }

// Peer is a live node that takes part in the same election. Its Attempt, Fit and SteppedDown are that node's own conclusions, received by
// gossip. A rule here that depends on such a conclusion reads it from a Peer.
type Peer struct {
	cluster.Attempt

	// Name is the peer's node name.
	Name string
	// Fit means that the peer would be elected before a node that has stepped down.
	Fit bool
	// SteppedDown means that the peer has stepped down.
	SteppedDown bool
	// Announces means that the routers have the peer's route.
	Announces bool
	// ActiveHere means that the peer is the active node, and is in this site.
	ActiveHere bool
	// MayBackUp means that the peer could announce a backup route for this site: it is a site peer, its probes are lost too, and it can export
	// a route.
	MayBackUp bool
	// Earlier means that the peer comes before this node in the takeover order.
	Earlier bool

	// FailedPorts has the ports at which the peer's attempt has failed.
	FailedPorts cluster.FailedPorts
	// FailingPorts has the ports at which the peer's clients fail now.
	FailingPorts []cluster.ServicePort
	// LostPorts has the ports whose service probes this node has lost, although this node's path probes arrive at the peer.
	LostPorts []cluster.ServicePort
	// ServesLostPorts means that LostPorts is not empty, and that the peer's clients are served at all those ports.
	ServesLostPorts bool
	// FailsSome means that some of the peer's clients fail at a port at which established connections work.
	FailsSome bool
	// DropsStrangers means that some connection attempts have failed at a port at which the peer's clients are served. Those attempts may come
	// from unwanted senders, such as scanners.
	DropsStrangers bool
}

func isFit(p Peer) bool     { return p.Fit }
func announces(p Peer) bool { return p.Announces }
