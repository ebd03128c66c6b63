package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/keyring"
	"rhid/cluster/internal/membership"
	"rhid/cluster/internal/overrides"
	"rhid/cluster/internal/record"
	"rhid/cluster/internal/replication"
	"rhid/cluster/internal/transport"
	"rhid/internal/sys/beat"
	"rhid/internal/sys/state"
)

const inboxSize = 4096 // messages waiting to be read

// Cluster is the local cluster member. It is safe for concurrent use.
type Cluster struct {
	s       Settings
	log     *slog.Logger
	disk    overrides.Disk
	diskMu  sync.Mutex // held while the state directory is written
	keyring *keyring.Ring
	gate    *transport.Gate
	list    *memberlist.Memberlist
	bursts  membership.Bursts
	tick    *time.Ticker // drives the main loop in Run
	inbox   chan inbound
	save    chan struct{}
	flushed chan struct{} // a peer's worker has emptied its outbox
	workers sync.WaitGroup

	// mu guards the rest. memberlist's callbacks take it under memberlist's own lock, so calling memberlist with mu held can deadlock.
	mu             sync.Mutex
	events         *events.Queue
	ids            *identity.Registry
	members        *membership.Table
	replicator     *replication.Replicator
	overrides      *overrides.Set
	publisher      publisher
	configurations configurations
	requests       requests
	random         *rand.Rand
	stopWorker     map[string]context.CancelFunc // by peer
	run            context.Context               // nil until Run starts
	ended          bool
}

// Start restores the stored state and listens, so that peers can join. Call Run next.
func Start(s Settings, log *slog.Logger) (*Cluster, error) {
	s.Nodes = slices.Clone(s.Nodes)
	profile, err := s.complete()
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	c := &Cluster{
		s: s, log: log, disk: overrides.Disk{Dir: state.NewDir(s.Dir)}, random: rand.New(s.Random), events: events.NewQueue(s.Wall),
		inbox: make(chan inbound, inboxSize), save: make(chan struct{}, 1), flushed: make(chan struct{}, 1),
		bursts: membership.NewBursts(profile, len(s.Nodes)), stopWorker: map[string]context.CancelFunc{},
		requests:       requests{pending: map[uint64]pendingRequest{}, lastKeyChange: map[string]uint64{}},
		configurations: configurations{ofPeer: map[string]comparison{}},
	}
	c.gate = transport.NewGate(c.reportRefusedSource)
	if c.keyring, err = keyring.NewRing(s.Keys, s.SaveKeys); err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	stored := c.disk.Load(s.Wall()) // unreadable state does not prevent the start, because peers have a copy
	c.assemble(profile, stored)
	var imported []overrides.Body
	for _, change := range s.Import {
		imported = append(imported, overrides.Body{Intent: overrides.Intent(change.Intent), Cleared: change.Cleared})
	}
	c.overrides.Restore(stored, imported)
	c.events.Unsaved = true
	_ = c.persist() // counts this start before any gossip is sent; a failed write raises ProblemDisk
	c.disk.SupersedeLegacy()
	c.setNodes(s.Nodes)
	conf, err := c.memberlistConfig()
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	if s.Transport == nil { // memberlist's timers then share some of their wake-ups with the other periodic jobs.
		<-beat.Phase(s.Phase).After(membership.TickEvery)
	}
	if c.list, err = memberlist.Create(conf); err != nil {
		return nil, fmt.Errorf("cluster: start memberlist: %w", err)
	}
	c.tick = time.NewTicker(membership.TickEvery) // in phase with memberlist's timers, so that they share their wake-ups
	return c, nil
}

// assemble creates the membership table, the replicator and the other components, and connects them to each other.
func (c *Cluster) assemble(profile membership.Profile, stored overrides.File) {
	s := &c.s
	store := record.NewStore(s.Self)
	c.ids = identity.NewRegistry(s.Self, identity.Keys{Cluster: s.label(), Private: c.loadNodeKey(), Pinned: stored.Keys}, c.events)
	c.overrides = overrides.NewSet(s.Self, s.Wall, store, c.ids, c.events)
	c.members = membership.NewTable(membership.Settings{
		Self: s.Self, Port: uint16(s.Port), Profile: profile, ProtocolMin: s.protocolMin, ProtocolMax: s.protocolMax,
	}, c.events)
	c.replicator = replication.New(replication.Settings{
		Members: c.members, Store: store, IDs: c.ids, Events: c.events, Intents: c.overrides,
		Random: c.random, Wall: s.Wall, Starts: stored.Starts + 1,
		Parse: parseBody, Unlocked: c.unlocked, Republish: c.publisher.republish, IncarnationRaised: c.announceIncarnation,
	})
	c.publisher = publisher{self: s.Self, replicator: c.replicator}
	c.overrides.Spread = c.replicator.Accept
	c.members.Gossip = peerEvents{c.replicator, &c.requests}
}

// peerEvents passes membership events to the replicator. When a peer goes down, it also cancels the pending requests to
// that peer.
type peerEvents struct {
	*replication.Replicator

	requests *requests
}

func (e peerEvents) PeerDown(node string) {
	e.Replicator.PeerDown(node)
	e.requests.cancel(node)
}

// Changes signals when View may have changed. Signals are coalesced.
func (c *Cluster) Changes() <-chan struct{} { return c.events.Changed }

// unlocked runs slow work without the lock, so that memberlist's callbacks are not blocked.
func (c *Cluster) unlocked(f func()) {
	c.mu.Unlock()
	defer c.mu.Lock()
	f()
}

// spawn runs f in a worker goroutine, outside the lock. The caller holds the lock.
func (c *Cluster) spawn(f func()) {
	if !c.ended && c.run != nil {
		c.workers.Go(f)
	}
}
