package cluster

import (
	"cmp"
	"slices"
	"time"

	"rhid/cluster/internal/membership"
	"rhid/cluster/internal/replication"
)

// Liveness is a node's membership status.
type Liveness string

// Liveness values.
const (
	Unknown = Liveness(membership.Unknown) // not seen since this node started
	Alive   = Liveness(membership.Alive)
	Left    = Liveness(membership.Left) // left gracefully
	Dead    = Liveness(membership.Dead) // heartbeat lost
)

// Certainty is how much this node's view of the cluster can be trusted.
type Certainty string

// Certainty values.
const (
	Single   = Certainty(replication.Single)   // only this node is configured
	Settling = Certainty(replication.Settling) // still synchronising with peers
	Settled  = Certainty(replication.Settled)  // synchronisation with live peers has ended
	Isolated = Certainty(replication.Isolated) // no peer is reachable, although some are expected
)

// Rejection reports that running peers do not accept this node as a member. They elect active nodes without this node,
// so it must not compete with them. A rejection is based on signed evidence, and ends when those peers stop responding.
type Rejection struct {
	Reason   string // with the correction; empty while no peer rejects this node
	Unsynced bool   // no peer shares its state: what is announced or drained is unknown
}

// View is an immutable snapshot of the cluster. Its maps and slices may be shared with other Views and must not be modified.
type View struct {
	Self      string
	Certainty Certainty
	Since     time.Time // when Certainty last changed
	Encrypted bool
	Keys      []string   // see KeyID; the first encrypts
	Nodes     []NodeView // in configured order, including this node
	Intents   []Intent   // active ones, in Lamport order
	Problems  []Problem
	Rejection Rejection
}

// NodeView is a snapshot of one node.
type NodeView struct {
	Node
	Liveness Liveness
	Since    time.Time     // when Liveness last changed; zero when Unknown. Monotonic, so clock steps do not affect its age
	Leaving  string        // the reason for a graceful leave
	Started  time.Time     // when its current incarnation was first seen; unaffected by partitions
	Silent   time.Duration // since the last direct contact
	RTT      time.Duration
	Synced   bool     // this node has every record that the node's digest lists
	Sees     []string // peers that it reports as alive
	Resets   bool     // the node accepts gossip connections and then resets them

	// NeverMatched means that this node and the described node have never seen each other with the same configuration:
	// they were started with different files, or the described node was down during a change. It is false during a
	// rollout.
	NeverMatched bool
	// MissedChange means that the described node is down, and that this node's configuration has changed since it went down.
	MissedChange bool

	// State is the node's last published state, which is kept while it is down. It is nil until its current
	// incarnation has published.
	State *State

	sparse *stateBody // in a SparseView
}

// Service returns the node's published state for a service, or the zero value.
func (n *NodeView) Service(service string) ServiceState {
	if n.State == nil {
		return ServiceState{}
	}
	if n.sparse != nil {
		return n.sparse.service(service)
	}
	return n.State.Services[service]
}

// View returns a snapshot of the cluster.
func (c *Cluster) View() View {
	v := c.SparseView()
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.sparse != nil {
			n.State = n.sparse.whole()
			n.sparse = nil
		}
	}
	return v
}

// SparseView is like View, but its cost does not depend on the number of services. State.Services may be nil in the
// result: use the methods Service, Services and ChangedSince of NodeView instead.
func (c *Cluster) SparseView() View {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	v := View{
		Self: c.s.Self, Certainty: Certainty(c.replicator.Sync.Certainty), Since: c.replicator.Sync.ChangedAt,
		Encrypted: c.keyring.Memberlist != nil, Intents: publicIntents(c.overrides.Active(now)),
	}
	v.Rejection.Reason, v.Rejection.Unsynced = c.replicator.Sync.Rejection(now)
	for _, k := range c.keyring.Keys() {
		v.Keys = append(v.Keys, KeyID(k))
	}
	if c.members.IsStalled(now) {
		v.Certainty = Settling
	}
	for _, n := range c.members.Nodes {
		v.Nodes = append(v.Nodes, c.nodeView(Node(n), now))
	}
	for raised := range c.events.Problems {
		q := Problem{
			Code: ProblemCode(raised.Code), Node: raised.Node, Address: raised.Address, Evidence: raised.Evidence, Since: raised.Since,
			Cause: ProblemCause(raised.Cause),
		}
		if !c.explainedByRollout(q) {
			v.Problems = append(v.Problems, q)
		}
	}
	v.Problems = append(v.Problems, c.derivedProblems(&v, now)...)
	slices.SortStableFunc(v.Problems, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.Code, b.Code), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Address, b.Address))
	})
	return v
}

func (c *Cluster) nodeView(n Node, now time.Time) NodeView {
	v := NodeView{Node: n, Liveness: Alive, Synced: true}
	v.Key = c.ids.KeyOf(n.Name)
	if p := c.replicator.Peers[n.Name]; p != nil {
		v.Liveness = Liveness(p.Liveness())
		v.Since = p.Since
		v.Started = p.Began
		v.RTT = p.RTT
		v.Synced = p.Alive && p.Synced
		v.Resets = p.ResetsConnections()
		v.NeverMatched = v.Liveness == Alive && c.neverMatched(n.Name)
		v.MissedChange = !p.Alive && c.configurations.missedChange(n.Name, c.stateOf(c.s.Self), c.stateOf(n.Name))
		if !p.LastSeen.IsZero() {
			v.Silent = now.Sub(p.LastSeen)
		}
	}
	if b := c.stateOf(n.Name); b != nil {
		v.State = &b.State
		v.Leaving = b.Leaving
		v.sparse = b
	}
	if s := c.replicator.PeerReportOf(n.Name); s != nil && v.Liveness == Alive {
		v.Sees = s.Sees
	}
	return v
}

// stateOf returns a node's current state, or nil.
func (c *Cluster) stateOf(node string) *stateBody {
	b, _ := c.replicator.StateOf(node).(*stateBody)
	return b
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
		foreign := p.Code == ProblemWrongKey || (p.Code == ProblemWrongCluster && !v.inOtherMode(p.Node))
		if untrusted || (alone && (duplicate || foreign)) {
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
