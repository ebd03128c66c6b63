package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Rejection reports that running peers do not accept this node as a member. They elect active nodes without
// it, so it must not compete with them. It is based on signed evidence and ends when those peers stop
// responding.
type Rejection struct {
	Reason   string // with the correction; empty while no peer rejects this node
	Unsynced bool   // no peer shares its state: what is announced or drained is unknown
}

// acceptance is the evidence on whether one peer accepts this node.
type acceptance struct {
	// The first and the last of consecutive digests without a record of this node.
	firstOmitted, lastOmitted time.Time
	removedAt                 time.Time // of its last messageRemoved
}

// rejectionDelay is how long a peer may take to accept this node. It is shorter than
// the settle timeout, so that a starting node knows before it announces.
func (c *Cluster) rejectionDelay() time.Duration { return min(time.Second, c.profile.settle/2) }

// updateAcceptance reads a peer's answer to a hello. A peer stores only records whose
// signature it trusts, so its digest acknowledges this node's key, in every version.
func (c *Cluster) updateAcceptance(p *peer, m *message, now time.Time) {
	own := func(s stamp) bool { return s.key.kind.ofNode() && s.key.name == c.s.Self && s.ver.hi == c.incarnation }
	wasRejected := c.rejectsKey(p)
	switch {
	case m.kind == messageSame || slices.ContainsFunc(m.stamps, own):
		p.acceptance = acceptance{}
		if wasRejected {
			c.clearProblems(ProblemIdentity, c.s.Self)
		}
	case p.firstOmitted.IsZero():
		p.firstOmitted, p.lastOmitted = now, now
	default:
		p.lastOmitted = now
	}
}

func (c *Cluster) rejectsKey(p *peer) bool {
	return p.alive && p.lastOmitted.Sub(p.firstOmitted) > c.rejectionDelay()
}

// acceptancePending reports that it is too early to tell whether the peer accepts this node.
func (c *Cluster) acceptancePending(p *peer) bool {
	return !p.firstOmitted.IsZero() && !c.rejectsKey(p)
}

// removedBy reports a recent removal notice. The peer repeats it whenever this node
// probes it or tries to join.
func (c *Cluster) removedBy(p *peer, now time.Time) bool {
	lease := 3*c.rejoinInterval() + 2*c.profile.ProbeInterval*time.Duration(len(c.peers))
	return !p.removedAt.IsZero() && now.Sub(p.removedAt) < lease
}

// notAddedBy reports a peer that is heard only through others, has another node list,
// and does not see this node.
func (c *Cluster) notAddedBy(p *peer, now time.Time) bool {
	if !p.alive || p.joined || now.Sub(p.aliveAt) < c.rejectionDelay() {
		return false
	}
	s := c.peerReportOf(p.node.Name)
	return s != nil && !slices.Contains(s.Sees, c.s.Self) && c.nodeListDiffers(p)
}

// rejectionBy returns why a peer rejects this node, or "".
func (c *Cluster) rejectionBy(p *peer, now time.Time) string {
	switch {
	case c.removedBy(p, now), c.notAddedBy(p, now):
		return fmt.Sprintf("the configuration of %s does not list this node: add it there and reload, or stop rhid here", p.node.Name)
	case c.rejectsKey(p):
		return fmt.Sprintf("%s does not trust this node's key (there: rhid keys trust %s)", p.node.Name, c.s.Self)
	case p.alive && !p.joined: // until its state is known, its services would look abandoned
		return p.rejection
	default:
		return ""
	}
}

// updateRejections signals a changed view when a peer begins or ceases to reject this node.
func (c *Cluster) updateRejections(now time.Time) {
	for _, p := range c.peers {
		if reason := c.rejectionBy(p, now); reason != p.rejection {
			p.rejection = reason
			p.pong, p.hellos = now, 0 // probes that it ignored do not indicate UDP loss
			c.notifyChange()
		}
	}
}

func (c *Cluster) rejection(now time.Time) Rejection {
	reason, synced := "", false
	for _, n := range c.nodes {
		p := c.peers[n.Name]
		if p == nil {
			continue
		}
		if reason == "" {
			reason = p.rejection
		}
		synced = synced || p.alive && p.synced && !c.removedBy(p, now)
	}
	return Rejection{Reason: reason, Unsynced: reason != "" && !synced}
}

// resetsConnections reports that the last join was accepted by TCP and then reset, as
// the gate does for an address that is not configured.
func (p *peer) resetsConnections() bool {
	return !p.alive && (strings.Contains(p.lastError, "connection reset") || strings.Contains(p.lastError, "broken pipe"))
}

// Refusal returns why peers seem to refuse this node, or "". Unlike Rejection it includes unsigned evidence: a
// wrong gossip key, a duplicate name, reset connections. Those count only while no peer is heard.
func (v *View) Refusal() string {
	if v.Rejection.Reason != "" {
		return v.Rejection.Reason
	}
	alone := !slices.ContainsFunc(v.Nodes, func(n NodeView) bool { return n.Name != v.Self && n.Liveness == Alive })
	for _, p := range v.Problems {
		untrusted := p.Code == ProblemIdentity && p.Node == v.Self
		duplicate := p.Code == ProblemNameConflict && p.Node == v.Self
		foreign := p.Code == ProblemWrongKey || p.Code == ProblemWrongCluster && !v.inOtherMode(p.Node)
		if untrusted || alone && (duplicate || foreign) {
			return string(p.Code) + ": " + p.Evidence
		}
	}
	for _, n := range v.Nodes {
		if alone && n.Resets && !v.inOtherMode(n.Name) {
			return n.Name + " resets gossip connections: check that its configuration lists this node"
		}
	}
	return ""
}
