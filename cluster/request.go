package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"rhid/cluster/internal/wire"
)

// Limits of requests between nodes.
const (
	askTimeout   = 3 * time.Second // for a request and its answer
	MaxArgument  = 4 << 10         // bytes in the argument of Ask
	maxAnswering = 4               // concurrent inbound requests
)

// ErrUnanswered is wrapped by Ask when the node does not respond.
var ErrUnanswered = errors.New("does not answer")

var errRequestSize = fmt.Errorf("a question has at most %d bytes of subject and %d of argument", maxName, MaxArgument)

type pendingRequest struct {
	node   string
	answer chan *message // receives nil if the node goes down
}

func (q pendingRequest) deliver(m *message) {
	select {
	case q.answer <- m:
	default:
	}
}

// Ask sends a request to another node, waits up to 3 s, and returns the JSON from its Settings.Answer. An
// error that wraps ErrUnanswered describes the node's status.
func (c *Cluster) Ask(ctx context.Context, node, subject, argument string) ([]byte, error) {
	if len(subject) > maxName || len(argument) > MaxArgument {
		return nil, errRequestSize
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	m := c.exchange(ctx, node, &message{kind: messageAsk, nonce: rand.Uint64(), subject: subject, argument: argument})
	switch {
	case m == nil:
		return nil, c.unanswered(node, time.Since(began))
	case m.text != "":
		return nil, fmt.Errorf("%s answers: %s", node, m.text)
	}
	text, err := wire.Unpack(m.body)
	if err != nil {
		return nil, fmt.Errorf("the answer of %s: %w", node, err)
	}
	return text, nil
}

// exchange sends a request and returns the response with the same nonce, or nil if the node is down or ctx ends.
func (c *Cluster) exchange(ctx context.Context, node string, m *message) *message {
	q := pendingRequest{node, make(chan *message, 1)}
	c.mu.Lock()
	if c.unreachable(node) != "" {
		c.mu.Unlock()
		return nil
	}
	c.requests[m.nonce] = q
	c.peers[node].queueMessage(m)
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.requests, m.nonce)
	}()
	select {
	case answer := <-q.answer:
		return answer
	case <-ctx.Done():
		return nil
	}
}

func (c *Cluster) unanswered(node string, after time.Duration) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	why := c.unreachable(node)
	if why == "" {
		p := c.peers[node]
		why = fmt.Sprintf("asked %s ago, last heard %s ago", after.Round(time.Millisecond), time.Since(p.lastSeen).Round(time.Millisecond))
		if p.lastError != "" {
			why += ", " + p.lastError
		}
	}
	return fmt.Errorf("%s %w: %s", node, ErrUnanswered, why)
}

// unreachable returns why a node cannot answer, or "".
func (c *Cluster) unreachable(node string) string {
	p := c.peers[node]
	if p == nil {
		return "it is not another node of this cluster"
	}
	when := fmt.Sprintf("%s, %s ago", p.since.Format(time.RFC3339), time.Since(p.since).Round(time.Second))
	switch live := c.liveness(p); {
	case p.alive && !p.joined:
		return "it is still joining, ask again"
	case live == Unknown:
		return strings.TrimSuffix("it was not seen since this node started: "+p.lastError, ": ")
	case live == Left:
		return "it left at " + when + ": " + c.stateOf(node).Leaving
	case live == Dead:
		return "it is dead since " + when
	case len(p.out.messages) >= maxQueuedMessages:
		return "its request queue is full"
	default:
		return ""
	}
}

// handleRequest answers in a new goroutine, because the receive loop must not block.
func (c *Cluster) handleRequest(p *peer, m *message) {
	if c.answering >= maxAnswering {
		p.queueMessage(&message{
			kind: messageAnswer, nonce: m.nonce,
			text: fmt.Sprintf("it answers %d other questions at this moment, ask again", maxAnswering),
		})
		return
	}
	c.answering++
	run := c.run
	c.spawn(func() {
		c.answer(run, p, m)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.answering--
	})
}

// answer responds to one request. It bypasses the peer's worker, where a large response would delay state updates.
func (c *Cluster) answer(ctx context.Context, p *peer, m *message) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	out := &message{kind: messageAnswer, from: c.s.Self, nonce: m.nonce}
	text, err := c.s.Answer(ctx, m.from, m.subject, m.argument)
	if err == nil {
		if out.body, err = wire.Pack(text); err != nil {
			err = fmt.Errorf("an answer of %d bytes: %w", len(text), err)
		}
	}
	if err != nil {
		out.text = truncate(err.Error(), maxErrorText)
	}
	c.mu.Lock()
	to, b := c.memberOf(p), c.encodeFor(out, p)
	c.mu.Unlock()
	if err := c.list.SendReliable(to, b); err != nil {
		c.log.WarnContext(ctx, "cluster answer not delivered", "node", m.from, "subject", m.subject, "bytes", len(b), "error", err)
	}
}

func (c *Cluster) cancelRequests(node string) {
	for _, q := range c.requests {
		if q.node == node {
			q.deliver(nil)
		}
	}
}
