// Package replication spreads the records of a cluster, and knows when this node has them all.
// DESIGN.md of package cluster describes the ways in which a record travels.
package replication

import (
	"math/rand/v2"
	"time"

	"github.com/hashicorp/memberlist"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/membership"
	"rhid/cluster/internal/message"
	"rhid/cluster/internal/overrides"
	"rhid/cluster/internal/record"
)

// gossipMult is the number of retransmissions per record and node, scaled by log10 of the cluster size.
const gossipMult = 3

// State is the value of a node's state record. It is immutable.
type State interface {
	// IsLeaving reports whether this is the last state of a node that leaves gracefully.
	IsLeaving() bool
	// NodeList is a digest of the nodes in its configuration.
	NodeList() string
	// Apply returns the state that follows.
	Apply(Delta) (State, error)
}

// Delta is the value of a delta record.
type Delta interface {
	// Base is the sequence number of the state or delta that it applies to.
	Base() uint64
}

// Settings connect a Replicator to the rest of a cluster member.
type Settings struct {
	Members *membership.Table
	Store   *record.Store
	IDs     *identity.Registry
	Events  *events.Queue
	Intents *overrides.Set
	Random  *rand.Rand
	Wall    func() time.Time
	Starts  uint64 // how often this node has started, including this start

	// Parse reads the body of a state, a delta or an intent. It runs within Unlocked.
	Parse func(r *record.Record, text []byte) (any, error)
	// Unlocked runs slow work while other callers may use the Replicator.
	Unlocked func(func())
	// Republish publishes this node's current state whole.
	Republish func() error
	// IncarnationRaised is called after the incarnation has changed, so that the node's metadata is sent again.
	IncarnationRaised func()
}

// replica is what this node knows of itself and its peers.
type replica struct {
	Settings

	Peers       map[string]*Peer
	Incarnation uint64

	self string
}

// Replicator sends, receives and merges records. It does no I/O: the caller serialises access, takes each peer's
// messages with NextMessage, and gives Queue to memberlist.
type Replicator struct {
	*replica

	Sync  *Sync
	Queue *memberlist.TransmitLimitedQueue

	sequence   uint64
	transfers  uint64 // the number of the last message that was sent as fragments
	ownText    []byte // JSON of the state that was published last; nil after a delta
	ownReport  *PeerReport
	reportedAt time.Time
	refutedAt  time.Time
	refutes    int       // in the last minute
	verifiedAt time.Time // last TTL comparison with a peer
	repeats    repeats
	notices    map[record.Key]record.Stamp // relayed records that the peers have yet to be told of
	missing    map[record.Key]missingRecord
}

// New returns a Replicator without peers.
func New(s Settings) *Replicator {
	incarnation := s.Starts<<record.StartCountShift | uint64(s.Random.Uint32())
	shared := &replica{Settings: s, Peers: map[string]*Peer{}, Incarnation: incarnation, self: s.Members.Self}
	return &Replicator{
		replica: shared, Sync: newSync(shared), transfers: incarnation,
		Queue:   &memberlist.TransmitLimitedQueue{RetransmitMult: gossipMult, NumNodes: s.Members.Size},
		repeats: repeats{}, notices: map[record.Key]record.Stamp{}, missing: map[record.Key]missingRecord{},
	}
}

// AddPeer adds a peer that membership.Table.SetNodes has returned as new.
func (x *Replicator) AddPeer(member *membership.Peer) *Peer {
	p := &Peer{Peer: member, Wake: make(chan struct{}, 1), Receipts: make(chan *message.Message, message.Window), replica: x.replica}
	x.Peers[member.Node.Name] = p
	return p
}

// RemovePeer forgets a peer. It also drops the peer's records, unless the peer has only changed its address.
func (x *Replicator) RemovePeer(name string) {
	delete(x.Peers, name)
	if x.Members.Peers[name] == nil {
		for _, kind := range []record.Kind{record.State, record.Delta, record.PeerReport} {
			delete(x.Store.Entries, kind.Of(name))
		}
	}
}

// PeerUp starts to synchronise with a peer after membership.Table.MarkAlive, whose result is the argument returned.
func (x *Replicator) PeerUp(p *Peer, returned bool, now time.Time) {
	p.leftBeforeRestart = false
	if returned {
		p.ResetSync()
		for _, e := range x.Store.Entries {
			if e.Ver.Origin == x.self {
				p.queueRecord(e.Key)
			}
		}
	}
	p.queueHello(now)
}

// PeerDown implements membership.Gossip.
func (x *Replicator) PeerDown(node string) {
	p := x.Peers[node]
	p.ResetSync()
	p.out = outbox{}
	p.acceptance = acceptance{removedAt: p.removedAt}
}

// RequestReply implements membership.Gossip.
func (x *Replicator) RequestReply(node string, now time.Time, unlessWithin time.Duration) {
	if p := x.Peers[node]; unlessWithin == 0 || now.Sub(p.helloSentAt) >= unlessWithin {
		p.queueHello(now)
	}
}

// RemovedBy implements membership.Gossip.
func (x *Replicator) RemovedBy(node string, now time.Time) bool { return x.Peers[node].removedBy(now) }

// IsSettling implements membership.Gossip.
func (x *Replicator) IsSettling() bool { return x.Sync.Certainty == Settling }

// Step repeats the overdue requests and transmissions.
func (x *Replicator) Step(now time.Time) {
	x.fetchMissing(now)
	x.sendRepeats(now)
	x.Sync.sendHellos(now)
	x.verifyTTLs(now)
}

// HasLeft implements membership.Gossip.
func (r *replica) HasLeft(node string) bool {
	e := r.Current(record.State.Of(node))
	p := r.Peers[node]
	state, ok := e.Value.(State)
	return ok && (state.IsLeaving() || (p.leftBeforeRestart && e.Ver.Hi > p.Meta.Incarnation))
}

// StateOf returns a node's current state, or nil.
func (r *replica) StateOf(name string) State {
	if log, ok := r.Current(record.Delta.Of(name)).Value.(deltaLog); ok {
		return log.state
	}
	state, _ := r.Current(record.State.Of(name)).Value.(State)
	return state
}

// NodeListDiffers reports a peer whose last state has other nodes than this node's configuration.
func (r *replica) NodeListDiffers(p *Peer) bool {
	own := ""
	if state := r.StateOf(r.self); state != nil {
		own = state.NodeList()
	}
	state := r.StateOf(p.Node.Name)
	return state != nil && state.NodeList() != own
}

// PeerReportOf returns a node's current peer report, or nil.
func (r *replica) PeerReportOf(name string) *PeerReport {
	s, _ := r.Current(record.PeerReport.Of(name)).Value.(*PeerReport)
	return s
}

// Current returns a node's record, unless it belongs to an earlier incarnation.
func (r *replica) Current(k record.Key) record.Entry {
	e := r.Store.Entries[k]
	if p := r.Peers[k.Name]; e == nil || (p != nil && e.Ver.Hi < p.Meta.Incarnation) {
		return record.Entry{}
	}
	return *e
}
