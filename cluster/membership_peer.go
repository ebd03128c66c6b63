package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/memberlist"
)

const maxQueuedMessages = 8 // per peer, for each of the outbox's message queues

// Liveness is a node's membership status.
type Liveness string

// Liveness values.
const (
	Unknown Liveness = "unknown" // not seen since this node started
	Alive   Liveness = "alive"
	Left    Liveness = "left" // left gracefully
	Dead    Liveness = "dead" // heartbeat lost
)

// peer is another configured node. Cluster.mu guards all its fields.
type peer struct {
	node              Node
	alive             bool     // according to memberlist
	joined            bool     // initial sync finished or was given up on; only then is it Alive in the View
	before            Liveness // reported while it is joining
	seen              bool     // has joined since this node started
	since             time.Time
	aliveAt           time.Time // monotonic
	began             time.Time // when its current incarnation was first seen
	leftBeforeRestart bool      // its previous incarnation left gracefully
	suspectedAt       time.Time // monotonic: memberlist reported it dead, and it is being probed
	probed            bool      // as a suspect, it gets time to reply
	reachability      reachability
	meta              meta
	checked           string // last verified metadata
	untrustedKey      string // the rejected key that it presents
	configuration     comparison

	acceptance
	replacedKey string    // its key before the present one was trusted
	rejection   string    // why it rejects this node; empty if it does not
	challenged  time.Time // monotonic: another key was shown in its name, and it has signed nothing since

	lastSeen        time.Time // monotonic: last direct contact
	heartbeatSentAt time.Time // monotonic; in the future while more are planned
	helloReceivedAt time.Time // monotonic: its last hello, which is not signed
	pong            time.Time // monotonic: last UDP reply
	rtt             time.Duration
	skew            time.Duration // its wall clock minus this node's
	lastError       string        // the last failure to reach it

	synced        bool               // this node has every record of the peer's digest
	lastKeyChange uint64             // nonce of its latest key change, to detect replays
	digest        []stamp            // entries of its digest that are still missing locally
	missing       missingRecord      // one of its own records that was advertised but has not arrived
	pendingTTLs   map[recordKey]bool // intents whose TTL it has yet to report
	helloSentAt   time.Time
	hellos        int
	round         uint64 // nonce of its last hello

	stateSent   version   // of this node's whole state, as last sent to it
	stateSentAt time.Time // monotonic

	out    outbox
	busy   bool // the worker is sending
	wake   chan struct{}
	cancel context.CancelFunc
}

// outbox holds pending sends. It stores record keys instead of records, so that a slow peer gets the latest
// version and no backlog builds up.
type outbox struct {
	hello          bool
	hellosToAnswer []*message // hellos to be answered
	want           map[recordKey]stamp
	records        map[recordKey]bool
	messages       []*message

	statesAfter map[string]version // by node: the version of its state that the peer has
}

func (o *outbox) empty() bool {
	return !o.hello && len(o.hellosToAnswer)+len(o.want)+len(o.records)+len(o.messages)+len(o.statesAfter) == 0
}

// missingRecord is a record whose stamp has been seen but whose body has not arrived.
type missingRecord struct {
	stamp stamp
	from  string
	at    time.Time
}

func newPeer(n Node) *peer { return &peer{node: n, wake: make(chan struct{}, 1)} }

func (p *peer) wakeWorker() { signal(p.wake) }

func (p *peer) silentFor(now time.Time) time.Duration { return now.Sub(later(p.lastSeen, p.aliveAt)) }

// queueHello requests the peer's digest.
func (p *peer) queueHello(now time.Time) {
	p.helloSentAt, p.out.hello = now, true
	p.wakeWorker()
}

// queueMessage queues a message, or drops it if the queue is full.
func (p *peer) queueMessage(m *message) {
	if len(p.out.messages) < maxQueuedMessages {
		p.out.messages = append(p.out.messages, m)
	}
	p.wakeWorker()
}

// mayRead reports whether the peer is sent records. One with an untrusted key is, so that
// it knows what is announced and drained: the gossip key suffices for reading.
func (p *peer) mayRead() bool {
	return p.alive || p.untrustedKey != "" && time.Since(p.helloReceivedAt) < helloBackoff
}

func (p *peer) queueRecord(k recordKey) {
	if !p.mayRead() {
		return
	}
	if p.out.records == nil {
		p.out.records = map[recordKey]bool{}
	}
	p.out.records[k] = true
	p.wakeWorker()
}

func (p *peer) requestRecords(list []stamp) {
	if p.out.want == nil {
		p.out.want = map[recordKey]stamp{}
	}
	for _, s := range list {
		p.out.want[s.key] = s
	}
	p.wakeWorker()
}

// resetSync forgets which records the peer has.
func (p *peer) resetSync() {
	p.synced, p.digest, p.pendingTTLs, p.hellos = false, nil, nil, 0
	p.stateSentAt = time.Time{}
}

// inTransit reports that a state was sent so recently that the peer's digest may predate its arrival.
func (p *peer) inTransit(s stamp, now time.Time) bool {
	return s.key.kind == recordState && s.ver == p.stateSent && now.Sub(p.stateSentAt) < helloInterval
}

// liveness tells a leave from a failure by the node's last state, as memberlist reports both alike.
func (c *Cluster) liveness(p *peer) Liveness {
	if p.alive && p.joined {
		return Alive
	}
	if p.alive {
		return p.before
	}
	if c.announcedLeave(p) {
		return Left
	}
	if !p.seen {
		return Unknown
	}
	return Dead
}

func (c *Cluster) announcedLeave(p *peer) bool {
	e := c.current(recordKey{recordState, p.node.Name})
	b, ok := e.value.(*stateBody)
	return ok && (b.Leaving != "" || p.leftBeforeRestart && e.ver.hi > p.meta.incarnation)
}

// peerReportOf returns a node's current peer report, or nil.
func (c *Cluster) peerReportOf(name string) *peerReport {
	s, _ := c.current(recordKey{recordPeerReport, name}).value.(*peerReport)
	return s
}

// stateOf returns a node's current state, or nil.
func (c *Cluster) stateOf(name string) *stateBody {
	if log, ok := c.current(recordKey{recordDelta, name}).value.(deltaLog); ok {
		return log.state
	}
	b, _ := c.current(recordKey{recordState, name}).value.(*stateBody)
	return b
}

// current returns a node's record, unless it belongs to an earlier incarnation.
func (c *Cluster) current(k recordKey) entry {
	e := c.store.entries[k]
	if p := c.peers[k.name]; e == nil || p != nil && e.ver.hi < p.meta.incarnation {
		return entry{}
	}
	return *e
}

// compatible reports whether the peer shares a protocol version with this node.
func (c *Cluster) compatible(p *peer) bool {
	return p.meta.low <= c.s.protocolMax && p.meta.high >= c.s.protocolMin
}

// protocolVersion is the highest protocol version that all live nodes understand.
func (c *Cluster) protocolVersion() uint8 {
	v := c.s.protocolMax
	for _, p := range c.peers {
		if p.alive && c.compatible(p) {
			v = min(v, p.meta.high)
		}
	}
	return v
}

// lacks reports whether an advertised record of the peer is still missing locally.
func (c *Cluster) lacks(p *peer) bool {
	return !p.missing.at.IsZero() && c.store.wants(p.missing.stamp)
}

// udpLost reports whether a live peer's UDP replies are long overdue. Direct messages then use TCP.
func (c *Cluster) udpLost(p *peer, now time.Time) bool {
	return c.missedPings(p, 3, now) || p.alive && p.hellos > 2
}

// udpBlocked is slower than udpLost, so that random packet loss raises no alarm.
func (c *Cluster) udpBlocked(p *peer, now time.Time) bool { return c.missedPings(p, 7, now) }

// missedPings does not count the time before the last stall of this node, when it sent no pings.
func (c *Cluster) missedPings(p *peer, rounds int, now time.Time) bool {
	limit := c.profile.ProbeInterval*time.Duration(len(c.peers)*rounds) + time.Second + c.lagAllowance(now)
	return p.alive && !c.isStalled(now) && now.Sub(later(later(p.aliveAt, p.pong), c.resumedAt)) > limit
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func (c *Cluster) memberOf(p *peer) *memberlist.Node {
	return &memberlist.Node{Name: p.node.Name, Addr: p.node.Address.Unmap().AsSlice(), Port: uint16(c.s.Port)}
}
