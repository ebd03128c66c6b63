package cluster

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/wire"
)

const (
	batchBytes = 512 << 10 // total body size per message
	// startSpread, times the node count, is the window over which the first join attempts are spread.
	startSpread = 2 * time.Millisecond
	// rejoinNodes is the cluster size beyond which join attempts slow down, so that their total does not grow quadratically.
	rejoinNodes = 16
)

func (c *Cluster) startWorker(p *peer) {
	if c.ended {
		return
	}
	ctx, cancel := context.WithCancel(c.run)
	p.cancel = cancel
	// Stagger the joins: the first peer reached supplies the other members.
	joinIn := time.Duration(c.random.Int64N(int64(c.size.Load()) * int64(startSpread)))
	c.workers.Go(func() {
		defer cancel()
		c.runPeerWorker(ctx, p, joinIn)
	})
}

// runPeerWorker sends the peer's outbox, and retries joining for as long as the peer is down, because
// memberlist never reconnects to dead nodes.
func (c *Cluster) runPeerWorker(ctx context.Context, p *peer, joinIn time.Duration) {
	again := time.NewTimer(joinIn)
	defer again.Stop()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
			return
		case <-p.wake:
			c.flush(p)
		case <-again.C:
			c.rejoin(p)
			again.Reset(c.rejoinInterval())
		}
	}
}

// flush sends the next message of the outbox. Digests detect any lost records.
func (c *Cluster) flush(p *peer) {
	c.mu.Lock()
	now := time.Now()
	m := c.nextMessage(p, now)
	if p.busy = m != nil; !p.busy {
		c.mu.Unlock()
		signal(c.flushed)
		return
	}
	m.from = c.s.Self
	to, b, reliable := c.memberOf(p), c.encodeFor(m, p), m.kind.needsTCP() || c.udpLost(p, now)
	c.mu.Unlock()
	err := c.send(to, b, reliable)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		p.lastError = reasonOf(err)
		p.resetSync()
	}
	p.wakeWorker() // there may be more
}

// nextMessage dequeues a message, or returns nil. It is built just before sending to keep TTLs current, as
// the previous send may have taken seconds.
func (c *Cluster) nextMessage(p *peer, now time.Time) *message {
	o := &p.out
	if !p.mayRead() {
		// Still answer hellos: one can arrive before memberlist reports the peer alive.
		*o = outbox{hellosToAnswer: o.hellosToAnswer}
	}
	switch {
	case c.ended:
	case len(o.records) > 0: // records are the most urgent
		return c.batch(p, now)
	case len(o.statesAfter) > 0:
		node := slices.Min(slices.Collect(maps.Keys(o.statesAfter)))
		m := &message{kind: messageRecords, records: c.store.recordsAfter(node, o.statesAfter[node])}
		delete(o.statesAfter, node)
		return m
	case len(o.messages) > 0:
		m := o.messages[0]
		o.messages = o.messages[1:]
		return m
	case len(o.hellosToAnswer) > 0:
		e := o.hellosToAnswer[0]
		o.hellosToAnswer = o.hellosToAnswer[1:]
		if e.sum == c.store.sum() {
			return &message{kind: messageSame, nonce: e.nonce, clock: c.s.Wall()}
		}
		return c.digest(e.nonce)
	case len(o.want) > 0:
		m := &message{kind: messageWant, stamps: slices.Collect(maps.Values(o.want))}
		for i, s := range m.stamps {
			if s.key.kind == recordDelta { // the peer needs to know where to start
				_, m.stamps[i].ver = c.store.deltasOf(s.key.name)
			}
		}
		o.want = nil
		return m
	case o.hello:
		o.hello = false
		return c.hello()
	}
	return nil
}

func (c *Cluster) hello() *message {
	m := &message{kind: messageHello, nonce: c.sync.nonce, sum: c.store.sum()}
	if c.own.Has(CapabilityStateDeltas) {
		m.features = featureDeltas
	}
	return m
}

// batch dequeues records into one message, up to batchBytes unless a single record is larger.
func (c *Cluster) batch(p *peer, now time.Time) *message {
	m, size, give := &message{kind: messageRecords}, 0, p.out.records
	for _, k := range slices.SortedFunc(maps.Keys(give), recordKey.compare) {
		r, ok := c.store.get(k, now)
		if size += len(r.body); size > batchBytes && len(m.records) > 0 {
			break
		}
		if delete(give, k); ok {
			m.records = append(m.records, r)
		}
		if k == (recordKey{recordState, c.s.Self}) {
			p.stateSent, p.stateSentAt = r.ver, now
		}
	}
	return m
}

func (c *Cluster) digest(nonce uint64) *message {
	return &message{
		kind: messageDigest, from: c.s.Self, nonce: nonce,
		clock: c.s.Wall(), stamps: c.store.stamps(),
	}
}

// encodeFor encodes a message for a peer, and signs it if required.
func (c *Cluster) encodeFor(m *message, p *peer) []byte {
	b := m.encode(c.protocolVersion())
	if c.ids.Private == nil || !m.needsSignature() {
		return b
	}
	return wire.AppendString(b, c.ids.Sign(identity.DomainMessage, m.receiver(p.node.Name, p.meta.incarnation), b))
}

func (c *Cluster) send(to *memberlist.Node, b []byte, reliable bool) error {
	if reliable || len(b) > c.packetLimit() {
		return c.list.SendReliable(to, b)
	}
	return c.list.SendBestEffort(to, b)
}

// packetLimit returns the largest message size that fits a packet with memberlist's headers, the label and
// encryption. A larger broadcast would stay queued for ever.
func (c *Cluster) packetLimit() int { return 1250 - len(c.s.label()) }
