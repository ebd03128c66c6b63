package replication

import (
	"time"

	"rhid/cluster/internal/membership"
	"rhid/cluster/internal/message"
	"rhid/cluster/internal/record"
	"rhid/internal/sys/async"
)

const maxQueuedMessages = 8 // per peer, for each of the outbox's message queues

// Peer is what replication keeps for another node. Its times are monotonic.
type Peer struct {
	*membership.Peer
	acceptance

	Wake      chan struct{} // its outbox may have a message
	Synced    bool          // this node has every record of the peer's digest
	Skew      time.Duration // its wall clock minus this node's
	Rejection string        // why it rejects this node; empty if it does not

	Requesting bool // A message of QueueMessage is on its way over TCP, and the next one must wait.
	Streams    int  // the number of other messages that are on their way over TCP

	Assembly message.Assembly      // of the fragments that it sends
	Receipts chan *message.Message // its receipts for the fragments that this node sends

	replica           *replica
	leftBeforeRestart bool                // its previous incarnation left gracefully
	digest            []record.Stamp      // entries of its digest that are still missing locally
	missing           missingRecord       // one of its own records that was advertised but has not arrived
	pendingTTLs       map[record.Key]bool // intents whose TTL it has yet to report
	helloReceivedAt   time.Time           // its last hello, which is not signed
	helloSentAt       time.Time
	hellos            int            // hellos sent to it since the synchronisation began
	stateSent         record.Version // of this node's whole state, as last sent to it
	stateSentAt       time.Time
	out               outbox
	sending           bool // a message from NextMessage is on its way
}

// outbox holds pending sends. It stores record keys instead of records, so that a slow peer gets the latest
// version and no backlog builds up.
type outbox struct {
	hello          bool
	hellosToAnswer []*message.Message // hellos to be answered
	want           map[record.Key]record.Stamp
	records        map[record.Key]bool
	messages       []*message.Message

	statesAfter map[string]record.Version // by node: the version of its state that the peer has
}

// empty ignores the requests in messages, whose callers wait for the answers themselves.
func (o *outbox) empty() bool {
	return !o.hello && len(o.hellosToAnswer)+len(o.want)+len(o.records)+len(o.statesAfter) == 0
}

// missingRecord is a record whose stamp has been seen but whose body has not arrived.
type missingRecord struct {
	stamp record.Stamp
	from  string
	at    time.Time
}

// queueHello requests the peer's digest.
func (p *Peer) queueHello(now time.Time) {
	p.helloSentAt = now
	p.out.hello = true
	p.WakeWorker()
}

// QueueMessage queues a message, or drops it if the queue is full.
func (p *Peer) QueueMessage(m *message.Message) {
	if len(p.out.messages) < maxQueuedMessages {
		p.out.messages = append(p.out.messages, m)
	}
	p.WakeWorker()
}

// mayRead reports whether records are sent to the peer. A peer with an untrusted key gets them too, so that it knows
// what is announced and drained: the gossip key is enough for reading.
func (p *Peer) mayRead() bool {
	return p.Alive || (p.replica.IDs.PresentsUntrustedKey(p.Node.Name) && time.Since(p.helloReceivedAt) < helloBackoff)
}

func (p *Peer) queueRecord(k record.Key) {
	if !p.mayRead() {
		return
	}
	if p.out.records == nil {
		p.out.records = map[record.Key]bool{}
	}
	p.out.records[k] = true
	p.WakeWorker()
}

func (p *Peer) requestRecords(list ...record.Stamp) {
	if p.out.want == nil {
		p.out.want = map[record.Key]record.Stamp{}
	}
	for _, s := range list {
		p.out.want[s.Key] = s
	}
	p.WakeWorker()
}

// queueStateAfter queues the records of a node's state that follow a version.
func (p *Peer) queueStateAfter(node string, has record.Version) {
	if !p.mayRead() {
		return
	}
	if p.out.statesAfter == nil {
		p.out.statesAfter = map[string]record.Version{}
	}
	if queued, ok := p.out.statesAfter[node]; !ok || has.Compare(queued) < 0 {
		p.out.statesAfter[node] = has
	}
	p.WakeWorker()
}

// ResetSync forgets which records the peer has.
func (p *Peer) ResetSync() {
	p.Synced = false
	p.digest = nil
	p.pendingTTLs = nil
	p.hellos = 0
	p.stateSentAt = time.Time{}
}

// inTransit reports that a state was sent so recently that the peer's digest may predate its arrival.
func (p *Peer) inTransit(s record.Stamp, now time.Time) bool {
	return s.Key.Kind == record.State && s.Ver == p.stateSent && now.Sub(p.stateSentAt) < helloInterval
}

// WakeWorker signals Wake.
func (p *Peer) WakeWorker() { async.Signal(p.Wake) }

// IsFlushed reports that nothing but requests waits to be sent.
func (p *Peer) IsFlushed() bool { return !p.sending && p.Streams == 0 && p.out.empty() }

// IsQueueFull reports that QueueMessage would drop a message.
func (p *Peer) IsQueueFull() bool { return len(p.out.messages) >= maxQueuedMessages }

// NeedsTCP reports a live peer whose UDP replies are long overdue.
func (p *Peer) NeedsTCP(now time.Time) bool {
	return p.MissedPings(3, now) || (p.Alive && p.hellos > 2)
}

// MissingFor is how long an advertised record of the peer has failed to arrive. The time before the peer joined does
// not count, because the records of a peer that is down or not trusted are not fetched.
func (p *Peer) MissingFor(now time.Time) time.Duration {
	if !p.lacksRecord() {
		return 0
	}
	return min(now.Sub(p.missing.at), now.Sub(p.Since))
}

func (p *Peer) lacksRecord() bool {
	return !p.missing.at.IsZero() && p.replica.Store.Wants(p.missing.stamp)
}
