// Package report turns the event loop's state into status, explanations, alarms and events. Its functions
// are pure: results depend only on the Snapshot or other arguments.
package report

import (
	"net/netip"
	"time"

	"rhid/announce"
	"rhid/announce/bfd"
	"rhid/announce/bgp"
	"rhid/announce/kernel/readback"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/services"
)

// AlarmAfter is how long actual state may differ from desired state without an alarm.
const AlarmAfter = 3 * time.Second

// Established is the only state of a neighbour in which routes are exchanged.
const Established = "established"

// Snapshot is the event loop's state at one instant.
type Snapshot struct {
	Now, Started, Loaded time.Time
	Version, File        string
	Phase                string    // daemon lifecycle phase
	Refused              string    // why the last reload was refused
	RollbackAt           time.Time // zero unless a reload awaits confirmation
	Model                *model.Model
	Services             []Service // all services, in configured order
	Checks               map[string]Check
	Links                map[string]control.Condition
	Overload             control.Condition
	View                 *cluster.View // nil with a single node
	VIPs                 []announce.VIPStatus
	Overruled            map[netip.Prefix]announce.VIPStatus // VIP statuses corrected by path probes
	Neighbours           []bgp.NeighbourStatus
	Exportable           []netip.Prefix // prefixes that the BGP export filter permits
	BFD                  []bfd.Status
	Runs                 map[string]checks.Status // status of the reported checks, by ID
	Strangers            ForeignRoutes
	Host                 []string         // problems with the host's settings
	Unread               []string         // OSPF daemons whose VIP routes are not read back
	Alone                []readback.Alone // OSPF daemons that are down or have no neighbour left
	Alarms               []control.Alarm  // raised by other components
	PeerAlarms           []control.Alarm  // that only another node can detect; each has its Node
	DriftSince           time.Time        // when a peer's configuration began to differ
	Forwarding           Forwarding
	DNS                  DNS
	Pace                 Pace
}

// Pace holds the event loop's latency histograms.
type Pace struct {
	Decisions checks.Durations // from loop wake-up until the announcer is updated
	Withdraws checks.Durations // from a verdict until no router has a route of the service
}

// Service is the reportable state of one service.
type Service struct {
	Model    *model.Service // only Name and Conf are set if Remote
	Remote   bool           // this node is not a candidate for it
	Outcome  checks.Outcome // combined health check result
	Degraded time.Time      // when Outcome became degraded
	State    services.State // this node's self-reported state
	Plan     services.Decision
	Changed  time.Time // when its verdict last changed
	Act      Act       // this node's current action
	Exported Export
	Short    time.Time // when the number of active nodes fell below the desired count

	Unreachable time.Time // when some node's path probes stopped reaching one of its VIPs
	Unshared    time.Time // since when the routers do not apply the shares of a shift
	Refusal     Refusal
	Redundancy  Redundancy

	GroupSplit  time.Time // since when no site can serve all of its colocated group
	GroupFaults []GroupFault

	Connections int      // on this host; counted only with keep_connections
	Chain       []string // the peers that may have connections
	InDrill     bool     // from the start of a drill that affects it until its return
}

// Refusal is why the routers did not use this node's route at the last attempt.
type Refusal struct {
	Reason  string // empty if they did
	Subject string // of its alarm
	Since   time.Time
}

// Act is a node's current action for a service: the last verdict that took effect.
type Act struct {
	Verdict services.Verdict
	Rank    int
}

// Announcing reports whether the service's routes should be advertised.
func (a Act) Announcing() bool { return a.Verdict >= services.Hold }

// Export is the advertisement progress of a service's routes.
type Export struct {
	All    bool // every VIP is at min_neighbours routers, and at one destination of every other backend
	Places int  // routers or tables that have the route; the minimum over all VIPs
	Of     int

	Sent      bool   // a route was sent and is not acknowledged yet
	Taken     bool   // All, and confirmed by the routers
	Refused   string // rejection reason, if too few routers remain that could accept the route
	RefusedAt string // the VIP and the router
	Left      string // a router or table that may still have one of the routes
}

// Check is the event loop's record of a health check.
type Check struct {
	State       checks.State
	Degraded    bool
	Maintenance bool
	Detail      string
	Blind       time.Time // when this host became unable to probe; zero while it can
}

// CheckOf converts a health check event to a Check.
func CheckOf(e checks.Event) Check {
	c := Check{State: e.State, Degraded: e.Degraded, Maintenance: e.Maintenance, Detail: e.Why}
	if e.Blind {
		c.Blind = e.At
	}
	return c
}
