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

// Gossip is what failure detection needs to know of, and do with, the records and messages.
type Gossip interface {
	// HasLeft tells a leave from a failure by the node's last state, as memberlist reports both alike.
	HasLeft(node string) bool
	// RemovedBy reports that the node no longer has this one in its configuration.
	RemovedBy(node string, now time.Time) bool
	// RequestReply asks for a signed message, unless that was done within a time.
	RequestReply(node string, now time.Time, unlessWithin time.Duration)
	// IsSettling reports a synchronisation with all peers, which loads every node.
	IsSettling() bool
	// PeerDown ends what was under way with the node.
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
	Prober HostProber // nil if the transport is none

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

// SetNodes returns the peers that are gone and those that are new. One with another address is in both lists.
func (t *Table) SetNodes(nodes []Node) (removed, added []*Peer) {
	old := t.Peers
	t.Nodes, t.Peers = nodes, map[string]*Peer{}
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

// Size counts the configured nodes. It needs no serialisation.
func (t *Table) Size() int { return int(t.size.Load()) }

// RejoinInterval is the pause between attempts to join a peer that is down. It needs no serialisation.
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

// MarkAlive follows memberlist's report. It reports whether the peer may have missed something, as opposed
// to having only refuted a suspicion.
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
	if !p.Compatible() {
		t.events.Raise(events.Protocol, p.Node.Name, p.Address().String(), fmt.Sprintf(
			"it speaks protocol versions %d to %d, this node %d to %d", m.Low, m.High, t.ProtocolMin, t.ProtocolMax))
	}
	t.events.NotifyChange()
	return returned
}

// MarkJoined makes a live peer count as such.
func (t *Table) MarkJoined(p *Peer) {
	if !p.Joined {
		p.Joined = true
		p.seen = true
		p.Since = time.Now()
		t.events.NotifyChange()
	}
}

// RecordPong follows a direct UDP reply. After a silence it ends wrong-key and wrong-cluster: an answer proves
// both directions, whereas a peer that lacks this node's key may still be heard. A peer that
// has answered all along is not the sender of what was refused, so that problem stays.
func (t *Table) RecordPong(p *Peer, rtt time.Duration, now time.Time) {
	if now.Sub(p.Pong) >= 3*t.Profile.ProbeInterval*time.Duration(len(t.Peers)) {
		t.events.Clear(events.WrongKey, p.Node.Name)
		t.events.Clear(events.WrongCluster, p.Node.Name)
	}
	p.Pong = now
	p.LastSeen = now
	p.RTT = rtt
}
