package failover

import (
	"net/netip"
	"time"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/pathprobe"
)

// Event is an input of Step. An observation that repeats what the engine knows affects no service.
type Event interface{ apply(*Engine) }

// ChecksChanged carries state changes of health checks.
type ChecksChanged []checks.Event

// ClusterObserved carries the current view of the cluster. A single node sets only its Intents.
type ClusterObserved struct{ View cluster.View }

// ExportsChanged carries the VIPs whose read-back status changed; see announce.Announcer.Collect.
type ExportsChanged map[netip.Prefix]announce.VIPStatus

// SessionsObserved carries all BGP sessions, by router address.
type SessionsObserved map[string]Session

// Session is the state of a BGP session.
type Session struct {
	Established bool
	IPv4, IPv6  bool // the negotiated families
	Since       time.Time
}

// ReceivedRoutesChanged carries, for each VIP that changed, what every router advertises to this node.
type ReceivedRoutesChanged map[netip.Prefix][]ReceivedRoute

// ReceivedRoute is a router's best path to a VIP in its current session.
type ReceivedRoute struct {
	Router    string // its address
	Withdrawn bool   // the router had advertised a path and has withdrawn it
	Node      string // that originates the path; see model.Originator
	Rank      int
}

// KernelRoutesObserved carries what local routing daemons have installed in the kernel.
type KernelRoutesObserved struct {
	VIPs       map[netip.Prefix]bool
	IPv4, IPv6 bool // there are also routes to other destinations of this family
}

// RoutingDaemonsObserved carries the local routing daemons that cannot export routes.
type RoutingDaemonsObserved []RoutingDaemonFault

// RoutingDaemonFault is why a routing daemon cannot export the routes of some families.
type RoutingDaemonFault struct {
	IPv4, IPv6 bool
	Reason     string
}

// ProbesChanged carries the path probe results that have changed.
type ProbesChanged map[pathprobe.Target]pathprobe.Result

// Reloaded carries a new configuration.
type Reloaded struct{ Model *model.Model }

// Stalled reports that the process did not run for so long that other nodes may have taken over.
type Stalled struct{ For time.Duration }

// StopRequested starts a graceful shutdown. Each further request skips one phase of it.
type StopRequested struct{}

func (ev ChecksChanged) apply(e *Engine)          { e.applyCheckEvents(ev) }
func (ev ClusterObserved) apply(e *Engine)        { e.applyView(ev.View) }
func (ev ExportsChanged) apply(e *Engine)         { e.applyExports(ev) }
func (ev SessionsObserved) apply(e *Engine)       { e.applySessions(ev) }
func (ev ReceivedRoutesChanged) apply(e *Engine)  { e.applyReceivedRoutes(ev) }
func (ev KernelRoutesObserved) apply(e *Engine)   { e.applyKernelRoutes(ev) }
func (ev RoutingDaemonsObserved) apply(e *Engine) { e.applyDaemonFaults(ev) }
func (ev ProbesChanged) apply(e *Engine)          { e.applyProbeResults(ev) }
func (ev Reloaded) apply(e *Engine)               { e.applyModel(ev.Model) }
func (ev Stalled) apply(e *Engine)                { e.restartHoldDowns(ev.For) }
func (StopRequested) apply(e *Engine)             { e.requestStop() }
