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
	"rhid/internal/dns/latency"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
)

// AlarmAfter is how long actual state may differ from desired state without an alarm.
const AlarmAfter = timing.AlarmAfter

// Established is the only state of a neighbour in which routes are exchanged.
const Established = "established"

// Snapshot is the event loop's state at one instant.
type Snapshot struct {
	Now, Started, Loaded time.Time
	Version, File        string
	Phase                string    // daemon lifecycle phase
	Refused              string    // why the last reload was refused
	RefusedAt            time.Time // when the last reload was refused
	RollbackAt           time.Time // zero unless a reload awaits confirmation
	Model                *model.Model
	Services             []Service // all services, in configured order
	Checks               map[string]Check
	Links                map[string]control.Condition
	Overload             control.Condition
	WatchFault           control.Condition // why the kernel cannot show the clients' packets
	View                 *cluster.View     // nil with a single node
	VIPs                 []announce.VIPStatus
	Overruled            map[netip.Prefix]announce.VIPStatus // VIP statuses corrected by path probes
	Neighbours           []bgp.NeighbourStatus
	Exportable           []netip.Prefix // prefixes that the BGP export filter permits
	BFD                  []bfd.Status
	Runs                 map[string]checks.Status        // status of the reported checks, by ID
	Servers              map[string]*checks.ProxyServers // by the ID of a check
	Strangers            ForeignRoutes
	Host                 []string         // problems with the host's settings
	Unread               []string         // OSPF daemons whose VIP routes are not read back
	Alone                []readback.Alone // OSPF daemons that are down or have no neighbour left
	Unready              []readback.Alone // OSPF daemons without a usable adjacency, however briefly
	Alarms               []control.Alarm  // raised by other components
	PeerAlarms           []control.Alarm  // that only another node can detect; each has its Node
	DriftSince           time.Time        // when a peer's configuration began to differ
	Lines                []status.Line    // to other sites
	Forwarding           Forwarding
	DNS                  DNS
	Latency              *latency.Status // nil unless a name prefers latency
	Pace                 Pace
	Stalls               Stalls
	Failovers            map[string]uint64 // how often this node has replaced a failed node, by service
	Shadow               *control.Shadow   // nil unless the daemon runs in shadow mode
}

// Pace holds the event loop's latency histograms.
type Pace struct {
	Decisions checks.Durations // from loop wake-up until the announcer is updated
	Withdraws checks.Durations // from a verdict until no router has a route of the service
}

// Service is the engine's state of one service.
type Service = status.Service

// Check is the engine's record of a health check.
type Check = status.Check

// SetEngine copies the engine's state into the snapshot.
func (s *Snapshot) SetEngine(n status.Node) {
	s.Started = n.Started
	s.Phase = n.Phase
	s.Model = n.Model
	s.Services = n.Services
	s.Checks = n.Checks
	s.Links = n.Links
	s.Overload = n.Overload
	s.Overruled = n.Overruled
	s.DriftSince = n.DriftSince
	s.WatchFault = n.WatchFault
	s.Lines = n.Lines
	if len(n.Model.Nodes) == 1 {
		s.View = n.Alone
	}
}
