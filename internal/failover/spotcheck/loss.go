package spotcheck

import (
	"net/netip"
	"time"

	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
)

// loss is what is known about the lost probes of a VIP. Every candidate keeps this record, so that it outlasts a move. The next active node
// then knows how long the probes have been lost, and whether clients have been served meanwhile.
type loss struct {
	since   time.Time
	endedAt time.Time // when the nodes stopped reporting the loss; zero while they report it

	connected bool // A client has connected to a port whose probes are lost, here or at another node.
	working   bool // An established connection has worked at a port whose probes are lost, and the VIP still has connections.

	// before counts the established connections that each port had when this node began to watch its clients during this loss.
	before map[clientwatch.Port]clientwatch.Established
}

// lossMemory is how long a loss is remembered after the nodes stop reporting it. When the service moves, the nodes discard their probe
// results, and report no loss for a moment.
const lossMemory = 10 * time.Second

// Probes sums up what all nodes report about the probes of a VIP.
type Probes struct {
	// Lost means that some node has lost probes that used to pass.
	Lost bool
	// Refuted means that a peer's clients are served at a port whose probes are lost.
	Refuted bool
	// Pass means that some node's service probes connect to every port.
	Pass bool
}

// TrackProbes records the state of a VIP's probes. A standby calls it too.
func (c *Checks) TrackProbes(vip netip.Prefix, probes Probes, now time.Time) {
	l := c.losses[vip]
	switch {
	case l == nil && probes.Lost:
		if c.losses == nil {
			c.losses = map[netip.Prefix]*loss{}
		}
		c.losses[vip] = &loss{since: now, connected: probes.Refuted}
	case l == nil:
	case probes.Lost:
		if !l.endedAt.IsZero() && now.Sub(l.endedAt) > lossMemory {
			l.since = now
		}
		l.endedAt = time.Time{}
		l.connected = l.connected || probes.Refuted
	case probes.Pass:
		delete(c.losses, vip)
	case l.endedAt.IsZero():
		l.endedAt = now
	}
}

// record notes whether clients are served at a TCP port whose probes are lost.
func (l *loss) record(r *clientwatch.Report, counts *clientwatch.PortReport) {
	if l == nil {
		return
	}
	l.connected = l.connected || counts.Completed > 0
	l.working = counts.Working > 0 || (l.working && r.Connections)
}

// isRefuted reports whether clients have worked in spite of the loss, which shows that the cause is a filter against probes.
func (l *loss) isRefuted() bool { return l != nil && (l.connected || l.working) }

// hasConnected reports whether a new connection has completed in spite of the loss.
func (l *loss) hasConnected() bool { return l != nil && l.connected }

// hadConnections reports whether a port had established connections when the loss began.
func (l *loss) hadConnections(port clientwatch.Port) bool { return l != nil && l.before[port].All > 0 }

// mayConcernClients reports whether the loss has lasted for the given time, and no client has shown the cause to be a filter against
// probes.
func (l *loss) mayConcernClients(clock *timing.Clock, lasted time.Duration) bool {
	return l != nil && !l.isRefuted() && clock.Elapsed(l.since, lasted)
}
