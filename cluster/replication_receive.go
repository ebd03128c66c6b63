package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/wire"
)

// fetchDelay is how long to wait for an advertised record before requesting it.
const fetchDelay = 50 * time.Millisecond

// inbound is a message in the inbox.
type inbound struct {
	bytes    []byte
	queuedAt time.Time

	message *message
	err     error // why it could not be decoded
}

// receive processes the messages queued by memberlist's callbacks.
func (c *Cluster) receive(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case first := <-c.inbox:
			batch := []inbound{first}
			for range len(c.inbox) {
				batch = append(batch, <-c.inbox)
			}
			for i := range batch {
				batch[i].message, batch[i].err = decode(batch[i].bytes, c.s.protocolMin, c.s.protocolMax)
			}
			for _, in := range newestStatesFirst(batch) {
				c.handle(in)
			}
		}
	}
}

// newestStatesFirst reorders a backlog so that superseded states are dropped unverified and unparsed.
// All other messages follow in their order, because deltas build on each other.
func newestStatesFirst(batch []inbound) []inbound {
	var states, others []inbound
	ordered := func(r record) bool { return r.key.kind != recordState && r.key.kind != recordPeerReport }
	for _, in := range batch {
		if in.err == nil && in.message.kind == messageRecords && !slices.ContainsFunc(in.message.records, ordered) {
			states = append(states, in)
		} else {
			others = append(others, in)
		}
	}
	slices.Reverse(states)
	return append(states, others...)
}

func (c *Cluster) handle(in inbound) {
	m, now := in.message, time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inboxLag.observe(now.Sub(in.queuedAt), now)
	if in.err != nil {
		c.refuse("", in.err)
		return
	}
	m.waited = now.Sub(in.queuedAt)
	p := c.peers[m.from]
	if p == nil {
		if m.from != c.s.Self {
			c.problem(ProblemUnknownNode, truncate(m.from, maxName), "",
				fmt.Sprintf("a message from %q, which is not in the configuration", m.from))
		}
		return
	}
	key, self := c.keyOf(m.from), m.receiver(c.s.Self, c.incarnation)
	c.unlocked(func() {
		m.authenticated = key == "" || c.ids.Verify(key, identity.DomainMessage, m.signature, self, in.bytes[:m.signed])
	})
	if m.authenticated {
		p.lastSeen, p.challenged = now, time.Time{}
	} else if m.signature != nil || m.kind != messageRecords && m.needsSignature() {
		c.refuse(m.from, errIdentity)
		return
	}
	c.dispatch(p, m, now)
}

func (c *Cluster) dispatch(p *peer, m *message, now time.Time) {
	switch m.kind {
	case messageRecords:
		c.handleRecords(p, m, now)
	case messageDigest, messageSame:
		c.handleDigest(p, m, now)
	case messageRemoved:
		p.removedAt = now
		c.updateRejections(now)
	case messageHello:
		c.handleHello(p, m, now)
	case messageWant:
		c.handleWant(p, m)
	case messageNotice:
		c.trackMissing(c.admitted(m.stamps, now), m.from, now)
	case messageKeyChange:
		c.handleKeyChange(p, m)
	case messageAsk:
		c.handleRequest(p, m)
	case messageAnswer:
		if q, ok := c.requests[m.nonce]; ok && q.node == m.from {
			q.deliver(m)
		}
	default:
		c.logLater(slog.LevelDebug, "cluster message of an unknown kind", "node", m.from, "kind", int(m.kind))
	}
}

func (c *Cluster) handleHello(p *peer, m *message, now time.Time) {
	// A new nonce may mean a restart with an older version, whose hello can overtake the notice of the restart. It
	// must not settle on a state that lacks the deltas.
	if m.nonce != p.round && m.features&featureDeltas == 0 {
		c.compactDeltas()
	}
	p.helloReceivedAt, p.round = now, m.nonce
	p.out.hellosToAnswer = slices.DeleteFunc(p.out.hellosToAnswer, func(old *message) bool { return old.nonce == m.nonce })
	if len(p.out.hellosToAnswer) < maxQueuedMessages {
		p.out.hellosToAnswer = append(p.out.hellosToAnswer, m)
	}
	p.wakeWorker()
}

func (c *Cluster) handleWant(p *peer, m *message) {
	for _, s := range m.stamps {
		switch {
		case s.key.kind == recordDelta && c.store.entries[recordKey{recordState, s.key.name}] != nil:
			p.queueStateAfter(s.key.name, s.ver)
		case c.store.entries[s.key] != nil:
			p.queueRecord(s.key)
		}
	}
}

// refuse raises a problem for an invalid message or record attributed to node.
func (c *Cluster) refuse(node string, err error) {
	text := truncate(err.Error(), maxErrorText)
	var v *versionError
	switch {
	case errors.Is(err, errIdentity):
		c.problem(ProblemIdentity, node, "", "possible impersonation: "+text)
	case errors.As(err, &v):
		c.problem(ProblemProtocol, node, "", text)
	default:
		c.problem(ProblemBadMessage, node, "", text)
	}
}

// handleRecords verifies and merges the records that are newer than the stored ones.
func (c *Cluster) handleRecords(p *peer, m *message, now time.Time) {
	for _, r := range m.records {
		if !m.authenticated {
			r.ttl = ttl{} // the origin's signature does not cover the TTL, which comes from the sender
		}
		delete(p.pendingTTLs, r.key)
		if !c.admits(r.stamp, now) || !c.isNewer(r, m.from, now) {
			continue
		}
		var value any
		var err error
		key := c.keyOf(r.ver.origin)
		c.unlocked(func() { value, err = c.readRecord(&r, key) })
		switch delta, isDelta := value.(*deltaBody); {
		case errors.Is(err, errIdentity):
			c.refuse(r.ver.origin, fmt.Errorf("record %q, passed on by %s: %w", r.key.name, m.from, err))
		case err != nil:
			c.refuse(m.from, fmt.Errorf("record %q: %w", r.key.name, err))
		case isDelta:
			c.handleDelta(p, r, delta, now)
		case r.key.kind == recordIntent && !c.store.roomForIntent(r):
			c.refuse(m.from, fmt.Errorf("there is no room for an intent that it sends: %w", errFull))
		default:
			c.accept(r, value, m.from, now)
		}
	}
	for _, other := range c.peers {
		c.checkPeer(other, now)
	}
}

// readRecord verifies and parses a record's body; key is its origin's public key, if known.
func (c *Cluster) readRecord(r *record, key string) (any, error) {
	if r.key.kind == recordIntent && len(r.body) > maxIntent {
		return nil, fmt.Errorf("%w: %d bytes", errIntent, len(r.body))
	}
	text, err := wire.Unpack(r.body)
	if err != nil {
		return nil, err
	}
	if key != "" && !c.ids.VerifyRecord(key, r.stamp.encode(nil), text) {
		return nil, errIdentity
	}
	r.signer = key
	return r.parseBody(text)
}

// admits reports whether a stamp is acceptable. Records about this node are refuted, never stored.
func (c *Cluster) admits(s stamp, now time.Time) bool {
	switch {
	case s.key.kind == recordIntent:
		return c.validIntentOrigin(s.ver.origin) && s.ver.hi <= min(maxLamport, c.lamport+maxLamportJump)
	case !s.key.kind.ofNode() || s.ver.origin != s.key.name || s.ver.hi>>startCountShift >= maxStartCount:
		return false
	case s.key.name == c.s.Self:
		c.refute(s, now)
		return false
	default:
		return c.peers[s.key.name] != nil
	}
}

// admitted returns the acceptable stamps of a list. The result is never nil.
func (c *Cluster) admitted(list []stamp, now time.Time) []stamp {
	return slices.DeleteFunc(append([]stamp{}, list...), func(s stamp) bool { return !c.admits(s, now) })
}

func (c *Cluster) isNewer(r record, from string, now time.Time) bool {
	if c.store.wants(r.stamp) {
		return true
	}
	if r.key.kind == recordDelta {
		return false
	}
	if c.store.mergeTTL(r, from, now) {
		c.broadcastTTL(r.key)
	}
	// For equal versions the body breaks the tie, so that all nodes converge.
	return r.newer(c.store.entries[r.key].record)
}

// handleDigest compares a peer's digest with the local store. messageSame means that the peer matches the
// store as it was when the hello was sent.
func (c *Cluster) handleDigest(p *peer, m *message, now time.Time) {
	if m.nonce != 0 {
		// Only a reply is recent enough to measure clock skew.
		p.skew = m.clock.Sub(c.s.Wall()) + m.waited
	}
	has := make(map[recordKey]version, len(m.stamps))
	for _, s := range m.stamps {
		has[s.key] = s.ver
	}
	same := m.kind == messageSame
	list := c.admitted(m.stamps, now)
	if m.nonce == c.sync.nonce {
		c.updateAcceptance(p, m, now)
		p.digest = slices.DeleteFunc(slices.Clone(list), func(s stamp) bool { return !s.key.kind.neededToSettle() })
		c.requestTTLs(p, func(s stamp) bool { return same || has[s.key] == s.ver }, now)
		c.checkPeer(p, now)
	}
	c.trackMissing(list, m.from, now)
	if !same {
		c.queueMissing(p, has, now)
	}
}

// queueMissing sends a peer the records that its digest lacks.
func (c *Cluster) queueMissing(p *peer, has map[recordKey]version, now time.Time) {
	for _, e := range c.store.entries {
		// Other nodes send their own records, but every node relays intents so that none is lost.
		mine := e.ver.origin == c.s.Self || e.key.kind == recordIntent
		switch v, ok := has[e.key]; {
		case !mine || ok && e.ver.compare(v) <= 0:
		case p.inTransit(e.stamp, now): // the peer requests it if it was lost
		case e.key.kind == recordDelta:
			p.queueStateAfter(e.key.name, cmp.Or(v, has[recordKey{recordState, e.key.name}]))
		default:
			p.queueRecord(e.key)
		}
	}
}

// trackMissing schedules a delayed fetch. Most records arrive unrequested, and fetching at once
// would make every peer send everything to a starting node.
func (c *Cluster) trackMissing(list []stamp, from string, now time.Time) {
	for _, s := range c.store.missing(list) {
		if p := c.peers[s.key.name]; p != nil && s.key.kind.ofNode() && !c.lacks(p) {
			p.missing = missingRecord{s, from, now}
		}
		d, known := c.missing[s.key]
		if !known && len(c.missing) >= wire.MaxListItems {
			continue
		}
		if !known {
			d.at = now
		}
		c.missing[s.key] = missingRecord{s, from, d.at}
	}
}

// fetchMissing requests the records that are still missing after fetchDelay.
func (c *Cluster) fetchMissing(now time.Time) {
	for k, d := range c.missing {
		switch {
		case !c.store.wants(d.stamp):
			delete(c.missing, k)
		case now.Sub(d.at) >= fetchDelay+c.retryAllowance(now):
			delete(c.missing, k)
			if p := c.peers[d.from]; p != nil && p.alive {
				p.requestRecords([]stamp{d.stamp})
			}
		}
	}
}
