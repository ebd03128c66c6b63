// Package status is what the failover engine says about itself: the state of its services and
// checks, and journal entries. The API and the status page are made from it.
package status

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/failover/flowloss"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// Node is a copy of the engine's state.
type Node struct {
	Started    time.Time
	Phase      string
	Model      *model.Model
	Services   []Service // all services, in configured order
	Checks     map[string]Check
	Links      map[string]control.Condition
	Overload   control.Condition
	WatchFault control.Condition                   // why rhid cannot capture the clients' packets on this host
	Overruled  map[netip.Prefix]announce.VIPStatus // the route statuses in which path probes have overruled the routers' reports
	DriftSince time.Time                           // when a peer's configuration began to differ
	Lines      []Line                              // the lines to other sites that keep going silent
	// Alone presents a node without peers as a cluster of one, so that reports can show the node's drains. It is nil if there are no drains.
	Alone *cluster.View
}

// Service is the reportable state of one service.
type Service struct {
	Model    *model.Service // the service's configuration; only its fields Name and Conf are set if Remote is true
	Remote   bool           // this node is not a candidate for the service
	Outcome  checks.Outcome // combined health check result
	Degraded time.Time      // when Outcome became degraded
	State    services.State // this node's self-reported state
	Plan     services.Decision
	Changed  time.Time // when this node's election result for the service last changed
	Act      Act       // this node's current action
	Exported Export
	Short    time.Time // when the number of active nodes fell below the desired count

	Unreachable      time.Time // when some node's path probes stopped reaching one of its VIPs
	Downtime         Downtime
	ClientsSince     time.Time // when some node began to see its clients fail
	LANFaultAt       time.Time // when some node last began to blame the routers of its LAN
	SteppedDownSince time.Time // when some node stepped down
	UndoneSince      time.Time // when some node took the service back, because clients failed at its successor

	OtherProgramSince time.Time // since when no node announces, and another program has the VIP on a LAN
	ClaimedSince      time.Time // since when any host has the VIP on a LAN, even if a node announces
	Claimant          string    // the live node on that host, if any

	PartialLoss PartialLoss
	BehindProxy BehindProxy
	// NoActiveServersSince is since when every node has had only backup servers or none, once that must page.
	NoActiveServersSince time.Time

	Tried []control.TriedPlace // the record of attempts

	// NeverReached lists the VIPs whose path probes from this node are lost, and are not known to have ever passed.
	NeverReached []netip.Prefix
	// PathFilter is the known filter against the path probes of the service.
	PathFilter PathFilter

	// SpotChecks is what this node has seen of the clients' traffic at the ports that no service probe tests.
	SpotChecks []cluster.SpotCheck

	// StillNeeded lists the drained nodes that must not be stopped because clients need their route, such as the last resort or a backup.
	StillNeeded      []string
	StillNeededSince time.Time

	FilteredSince time.Time // when some node began to attribute its lost probes to a filter against probes
	RefusedSince  time.Time // when a port began to answer some node's service probes with a TCP reset
	Unshared      time.Time // since when the routers do not divide the traffic in the proportions that a shift asks for
	Refusal       Refusal
	Redundancy    Redundancy

	GroupSplit  time.Time // since when no site can serve all the services that must be in one site with this service
	GroupFaults []GroupFault

	Connections int      // the service's connections on this host; counted only if it keeps them
	KeptBy      []string // the nodes that would keep those connections in a move
	Chain       []string // the peers that may have connections; this node forwards the packets of unknown connections to them
	InDrill     bool     // from the start of a drill that affects the service until the service has returned
}

// Refusal says why the routers did not use this node's route when the node last announced it.
type Refusal struct {
	Reason  string // empty if the routers did use the route
	Subject string // what the alarm is about: a VIP and a router, or else the service and this node
	Since   time.Time
}

// Act is a node's current action for a service: the last election result that took effect.
type Act struct {
	Verdict services.Verdict
	Rank    int
}

// Announcing reports whether the service's routes should be advertised.
func (a Act) Announcing() bool { return a.Verdict >= services.Hold }

// Export is the advertisement progress of a service's routes.
type Export struct {
	// All is true if the route of every VIP is at `min_neighbours` BGP routers, and in at least one routing table or daemon of each other
	// backend.
	All    bool
	Places int // routers or tables that have the route; the minimum over all VIPs
	Of     int

	Sent      bool   // a route was sent and is not acknowledged yet
	Taken     bool   // the routers themselves report that they have the routes; meaningful only if All is true
	Refused   string // why a router rejected a route; set only if too few other routers remain that could accept it
	RefusedAt string // the VIP and the router of that rejection
	Left      string // a router or table that may still have one of the routes
}

// Check is the event loop's record of a health check.
type Check struct {
	State       checks.State
	Degraded    bool
	Full        bool
	MayHang     bool
	OnBackups   bool
	Exited      bool
	Maintenance bool
	Detail      string
	Blind       time.Time // when this host became unable to probe; zero while it can
	DownSince   time.Time // when the check was last reported to be down; zero in any other state

	ServersFailing bool
	ClientsFailToo bool
	ProgramIsGone  bool
	Indirect       bool
	LostSocket     bool
	Rising         bool
}

// Downtime is the time in which a service's clients were not served, as this node has seen it.
type Downtime struct {
	IsKept     bool          // This node counts and journals the downtime: it is a candidate, and the service has a VIP.
	Counted    time.Duration // since the daemon's start
	GrowsSince time.Time     // the end of Counted, if clients still fail; zero otherwise

	OverBudgetSince time.Time // since when the recent downtime must page; zero if it need not
	SeriesBegan     time.Time // when the first outage began, if that downtime comes from a series of them; zero otherwise
}

// Recurs reports whether a series of outages has used up the budget, and must page at once.
func (d Downtime) Recurs() bool { return !d.SeriesBegan.IsZero() }

// Total returns the downtime from the daemon's start until now.
func (d Downtime) Total(now time.Time) time.Duration {
	if d.GrowsSince.IsZero() {
		return d.Counted
	}
	return d.Counted + max(0, now.Sub(d.GrowsSince))
}

// CheckOf converts a health check event to a Check.
func CheckOf(e checks.Event) Check {
	c := Check{
		State: e.State, Degraded: e.Degraded, Full: e.Full, MayHang: e.MayHang, OnBackups: e.OnBackups, Exited: e.Exited,
		Maintenance: e.Maintenance, Detail: e.Why, ServersFailing: e.ServersFailing, ProgramIsGone: e.ProgramIsGone,
		ClientsFailToo: e.ClientsFailToo, Indirect: e.Indirect, LostSocket: e.LostSocket, Rising: e.Rising,
	}
	if e.Blind {
		c.Blind = e.At
	}
	if e.State == checks.Down {
		c.DownSince = e.At
	}
	return c
}

// BehindProxy is a time in which clients fail behind the proxy of some announcer. The zero value means that they do not.
type BehindProxy struct {
	Node     string
	Failures []cluster.ProxyFailure
	Since    time.Time
	Lasts    bool      // It has gone on for long enough to raise an alarm.
	PausedAt time.Time // when the failures ended, if only the alarm remains
}

// GoesOn reports whether clients fail now.
func (b *BehindProxy) GoesOn() bool { return b.Node != "" && b.PausedAt.IsZero() }

// GroupFault is a health check of a group of services that is down or degraded on this node.
type GroupFault struct {
	Group  string
	Detail string
	Since  time.Time
}

// Redundancy is how many nodes could take a service over, and why the others cannot.
type Redundancy struct {
	Standbys         int       // nodes that can serve and are not elected
	StandbysExpected int       // how many standbys there would be if no node had a fault
	LostSince        time.Time // since when faults have left the service without a standby; zero otherwise, or if no node is elected
	Faults           []Fault
}

// Fault is a node that is unavailable for a service although no operator asked for that.
type Fault struct {
	Node   string
	Reason services.Reason
	// CannotServe is true if the node itself is unable to serve. It is false if the node is dead, or the network does not use its route.
	CannotServe bool
	Since       time.Time
	QuietUntil  time.Time // the end of the node's start-up, before which the fault is not confirmed
}

// Confirmed reports whether the fault has outlasted its grace period.
func (f *Fault) Confirmed(now time.Time) bool {
	return now.Sub(f.Since) >= timing.AlarmAfter && !now.Before(f.QuietUntil)
}

// HasRealFault reports whether any fault is not simulated by a drill.
func (r *Redundancy) HasRealFault() bool {
	return slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Reason.Code != services.CodeDrill })
}

// Routed summarises the advertisement of a service's routes across nodes.
type Routed struct {
	Nodes int  // nodes whose route is in the routers
	Sent  bool // some route was sent and is not acknowledged yet
}

// Add counts the route of one node.
func (r *Routed) Add(announcing bool, exported int, sent bool) {
	if announcing && exported > 0 {
		r.Nodes++
	}
	r.Sent = r.Sent || (announcing && sent)
}

// TooFew returns the alarm for a service with too few active nodes, or nil. The argument `others` sums up the peers' routes.
func TooFew(r *Service, others Routed, now time.Time) *control.Alarm {
	if r.State.Code == services.CodeRefused {
		// The peers do not accept this node as a member, so it may not see the active nodes. The peers raise the alarm instead.
		return nil
	}
	routed := r.InRouters(others)
	late := timing.AlarmAfter
	have := routed.Nodes
	if have == 0 && !routed.Sent {
		late = timing.OutageAfter
	}
	if r.Short.IsZero() || have >= r.Plan.Wanted || now.Sub(r.Short) < late {
		return nil
	}
	var candidates []string
	for _, c := range r.Plan.Candidates {
		candidates = append(candidates, fmt.Sprintf("%s: %s (%s)", c.Node, c.Fitness.Describe(), c.Reason.Code))
	}
	code := control.AlarmNoHolder
	detail := "no router has a route of any node: "
	var cause alarm.Cause
	dnsOnly := r.Model.Conf != nil && r.Model.Conf.DNSOnly()
	switch {
	case have > 0:
		code = control.AlarmFewHolders
		detail = fmt.Sprintf("%d of %d nodes announce it: ", have, r.Plan.Wanted)
	case r.FailsEverywhere():
		cause = alarm.CauseChecksFail
		detail = "its health checks fail on every running node, so none announces it: "
	case dnsOnly:
		detail = "no node can serve it: "
	}
	a := r.Alarm(code, r.Short, detail+strings.Join(candidates, ", "))
	a.Cause = cause
	for i := range r.Plan.Candidates {
		a.InvolvedNodes = append(a.InvolvedNodes, r.Plan.Candidates[i].Node)
	}
	vipIsDown := have == 0 && !dnsOnly // Such an outage is real, even if a drill has caused it.
	a.Drill = r.InDrill && !vipIsDown && !r.Redundancy.HasRealFault()
	return &a
}

// Alarm returns an alarm about the service.
func (r *Service) Alarm(code string, since time.Time, detail string) control.Alarm {
	return control.Alarm{Code: code, What: r.Model.Name, Service: r.Model.Name, Since: since, Detail: detail}
}

// InRouters adds this node's route to the summary of its peers' routes.
func (r *Service) InRouters(others Routed) Routed {
	others.Add(r.Act.Announcing(), r.Exported.Places, r.Exported.Sent)
	return others
}

// FailsEverywhere reports whether the service's health checks fail on every running node of the service's takeover order.
func (r *Service) FailsEverywhere() bool {
	failures := 0
	for i := range r.Plan.Candidates {
		switch c := &r.Plan.Candidates[i]; {
		case !c.Alive:
		case slices.Contains([]services.Code{services.CodeCheckDown, services.CodePoolDown, services.CodeGroupCheck}, c.Reason.Code):
			failures++
		default:
			return false
		}
	}
	return failures > 0
}

// PartialLoss is a share of a service's new connections that fail. The zero value is none.
type PartialLoss struct {
	flowloss.Loss

	Since time.Time
	Lasts bool // The loss has gone on for long enough to page the operator.
}

// Line is the line to another site, which keeps going silent for a moment.
type Line struct {
	Site  string
	Since time.Time
	Until time.Time // when its alarm ends, unless another gap comes
}

// PathFilter describes a filter that drops the path probes of a VIP, and passes its service probes. The zero value means none.
type PathFilter struct {
	VIP   netip.Prefix
	Nodes []string // the nodes whose path probes it drops; sorted
	Since time.Time
}
