package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/message"
	"rhid/cluster/internal/overrides"
	"rhid/cluster/internal/record"
	"rhid/cluster/internal/replication"
	"rhid/cluster/internal/wire"
	"rhid/internal/sys/prose"
)

// inbound is a message in the inbox.
type inbound struct {
	bytes    []byte
	queuedAt time.Time

	message *message.Message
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
				batch[i].message, batch[i].err = message.Decode(batch[i].bytes, c.s.protocolMin, c.s.protocolMax)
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
	mustStayInOrder := func(r record.Record) bool { return r.Key.Kind != record.State && r.Key.Kind != record.PeerReport }
	for _, in := range batch {
		if in.err == nil && in.message.Kind == message.Records && !slices.ContainsFunc(in.message.Records, mustStayInOrder) {
			states = append(states, in)
		} else {
			others = append(others, in)
		}
	}
	slices.Reverse(states)
	return append(states, others...)
}

func (c *Cluster) handle(in inbound) {
	m := in.message
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.members.ObserveInbox(now.Sub(in.queuedAt), now)
	if in.err != nil {
		c.replicator.Refuse("", in.err)
		return
	}
	m.Waited = now.Sub(in.queuedAt)
	p := c.replicator.Peers[m.From]
	if p == nil {
		if m.From != c.s.Self {
			c.events.Raise(events.UnknownNode, prose.Truncate(m.From, wire.MaxName), "",
				fmt.Sprintf("a message from %q, which is not in the configuration", m.From))
		}
		return
	}
	// Only the release that defines a kind knows how it is signed. Fragments and receipts are read before the inbox.
	if !m.Kind.IsKnown() || message.IsFragmentOrReceipt(in.bytes) {
		c.events.Log(slog.LevelDebug, "cluster message of an unknown kind", "node", m.From, "kind", int(m.Kind))
		return
	}
	key := c.ids.KeyOf(m.From)
	self := m.Receiver(c.s.Self, m.Incarnation)
	c.unlocked(func() {
		m.Authenticated = key == "" || c.ids.Verify(key, identity.DomainMessage, m.Signature, self, in.bytes[:m.Signed])
	})
	if c.replicator.Peers[m.From] != p { // removed meanwhile
		return
	}
	isSignedKeyChange := m.Kind == message.KeyChange && m.Signature != nil
	if m.Authenticated && isSignedKeyChange && m.Incarnation != c.replicator.Incarnation {
		// The sender has not noticed the restart and will try again, or this is a replay.
		c.events.Log(slog.LevelInfo, "cluster key change for another run of this node", "asked_by", m.From)
		return
	}
	if m.Authenticated {
		p.RecordSigned(now)
	} else if m.Signature != nil || (m.Kind != message.Records && m.NeedsSignature()) {
		c.replicator.Refuse(m.From, identity.ErrNotSigned)
		return
	}
	c.dispatch(p, m, now)
}

func (c *Cluster) dispatch(p *replication.Peer, m *message.Message, now time.Time) {
	switch m.Kind {
	case message.KeyChange:
		c.handleKeyChange(p, m)
	case message.Ask:
		c.handleRequest(p, m)
	case message.Answer:
		if q, ok := c.requests.pending[m.Nonce]; ok && q.node == m.From {
			q.deliver(m)
		}
	default:
		c.replicator.Receive(p, m, now)
	}
}

// parseBody decodes and checks the JSON of a record. It ignores fields that this version does not know; the record keeps them.
func parseBody(r *record.Record, text []byte) (any, error) {
	var v interface{ check() error }
	switch r.Key.Kind {
	case record.State:
		v = &stateBody{}
	case record.Delta:
		v = &deltaBody{}
	default:
		return overrides.Parse(r.Key, text)
	}
	if err := json.Unmarshal(text, v); err != nil {
		return nil, fmt.Errorf("read a body: %w", err)
	}
	return v, v.check()
}
