// Package membership knows the configured nodes, and which of them are alive. It checks memberlist's reports of
// failures, which anyone with the gossip key can forge, and which an overloaded host provokes.
package membership

import (
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/identity"
)

const (
	// TickEvery is the interval of Table.Step.
	TickEvery = 100 * time.Millisecond
	// RejoinNodes is the cluster size beyond which join attempts slow down, so that their total does not grow quadratically.
	RejoinNodes = 16
)

// Node is a configured node.
type Node struct {
	Name    string
	Site    string
	Address netip.Addr
	Key     string // its public key; "" means trust on first use
}

// Gossip is the part of replication that failure detection uses.
type Gossip interface {
	// HasLeft reports whether the node's last state announced a graceful leave. memberlist reports leaves and failures alike.
	HasLeft(node string) bool
	// RemovedBy reports that the node no longer has this one in its configuration.
	RemovedBy(node string, now time.Time) bool
	// RequestReply asks the node for a signed message, unless the last request is more recent than unlessWithin.
	RequestReply(node string, now time.Time, unlessWithin time.Duration)
	// IsSettling reports whether this node is synchronising with all peers, which causes load on every node.
	IsSettling() bool
	// PeerDown cancels all exchanges with the node that are in progress.
	PeerDown(node string)
}

// Settings configure a Table.
type Settings struct {
	Self                     string
	Port                     uint16
	Profile                  Profile
	ProtocolMin, ProtocolMax uint8
}

// Table has the peers. The caller serialises access.
type Table struct {
	Settings

	Nodes  []Node           // in configured order, with this one
	Peers  map[string]*Peer // all others
	Gossip Gossip
	Prober HostProber // nil if the transport is not a HostProber

	events     *events.Queue
	size       atomic.Int32
	heartbeats heartbeats
	running    bool
	steppedAt  time.Time // when the loop ran last
	resumedAt  time.Time // when its last stall ended
	timerLag   recentMax // how late the loop runs
	inboxLag   recentMax // how long messages wait
}

// NewTable returns a table without nodes.
func NewTable(s Settings, queue *events.Queue) *Table {
	return &Table{Settings: s, events: queue, heartbeats: heartbeats{wake: make(chan struct{}, 1)}}
}

// SetNodes replaces the configured nodes, and returns the removed and the added peers. A peer whose address has changed
// is in both lists.
func (t *Table) SetNodes(nodes []Node) (removed, added []*Peer) {
	old := t.Peers
	t.Nodes = nodes
	t.Peers = map[string]*Peer{}
	t.size.Store(int32(len(nodes)))
	for _, n := range nodes {
		if n.Name == t.Self {
			continue
		}
		p := old[n.Name]
		if p == nil || p.Node.Address != n.Address {
			p = &Peer{table: t}
			added = append(added, p)
		} else {
			delete(old, n.Name)
		}
		p.Node = n
		t.Peers[n.Name] = p
	}
	return slices.Collect(maps.Values(old)), added
}

// Size returns the number of configured nodes. It may be called without the caller's lock.
func (t *Table) Size() int { return int(t.size.Load()) }

// RejoinInterval returns the pause between attempts to join a peer that is down. It may be called without the caller's lock.
func (t *Table) RejoinInterval() time.Duration {
	return t.Profile.Rejoin * max(1, time.Duration(t.Size())/RejoinNodes)
}

// NodeAt names the node at an address, or returns "".
func (t *Table) NodeAt(address string) string {
	for _, n := range t.Nodes {
		if n.Address.Unmap().String() == address {
			return n.Name
		}
	}
	return ""
}

// Admit accepts only configured names at their configured addresses.
func (t *Table) Admit(name string, at netip.AddrPort) error {
	for _, n := range t.Nodes {
		if n.Name != name {
			continue
		}
		want := netip.AddrPortFrom(n.Address.Unmap(), t.Port)
		if want == at {
			return nil
		}
		err := fmt.Errorf("node %s is at %s, by the configuration at %s", name, at, want)
		t.events.Raise(events.NameConflict, name, at.String(), err.Error())
		return err
	}
	err := fmt.Errorf("node %s at %s is not in the configuration", name, at)
	t.events.Raise(events.UnknownNode, name, at.String(), err.Error())
	return err
}

// ProtocolVersion is the highest protocol version that all live nodes understand.
func (t *Table) ProtocolVersion() uint8 {
	v := t.ProtocolMax
	for _, p := range t.Peers {
		if p.Alive && p.Compatible() {
			v = min(v, p.Meta.High)
		}
	}
	return v
}

// MarkAlive records memberlist's report that a peer is alive. It returns true if the peer was down or has restarted, and
// so may have missed records. It returns false if the peer has only refuted a suspicion.
func (t *Table) MarkAlive(p *Peer, m identity.Meta, now time.Time) (returned bool) {
	restarted := p.Alive && p.Meta.Incarnation != m.Incarnation
	if !p.Alive {
		p.before = p.Liveness()
		p.Joined = false
	}
	returned = !p.Alive || restarted
	if returned {
		t.events.Log(slog.LevelInfo, "cluster node is alive", "node", p.Node.Name, "restarted", restarted)
	}
	if restarted {
		p.Since = now
	}
	if p.Meta.Incarnation != m.Incarnation {
		p.Began = now
	}
	p.Alive = true
	p.AliveAt = now
	p.Meta = m
	p.suspectedAt = time.Time{}
	p.challenged = time.Time{}
	if p.Compatible() {
		t.events.Clear(events.Protocol, p.Node.Name)
	} else {
		t.events.Raise(events.Protocol, p.Node.Name, p.Address().String(), fmt.Sprintf(
			"it speaks protocol versions %d to %d, this node %d to %d", m.Low, m.High, t.ProtocolMin, t.ProtocolMax))
	}
	t.events.NotifyChange()
	return returned
}

// MarkJoined ends a live peer's initial synchronisation, so that its Liveness becomes Alive.
func (t *Table) MarkJoined(p *Peer) {
	if !p.Joined {
		p.Joined = true
		p.seen = true
		p.Since = time.Now()
		t.events.NotifyChange()
	}
}

// RecordPong records a direct UDP reply. If the peer was silent before, it also clears the peer's wrong-key and
// wrong-cluster problems. Only a reply proves that both directions work: a peer that lacks this node's key may still be
// heard. A peer that has replied all along did not send the refused traffic, so its problems stay.
func (t *Table) RecordPong(p *Peer, rtt time.Duration, now time.Time) {
	if now.Sub(p.Pong) >= 3*t.Profile.ProbeInterval*time.Duration(len(t.Peers)) {
		t.events.Clear(events.WrongKey, p.Node.Name)
		t.events.Clear(events.WrongCluster, p.Node.Name)
	}
	p.Pong = now
	p.LastSeen = now
	p.RTT = rtt
}
