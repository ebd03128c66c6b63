package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/memberlist"

	"rhid/cluster/internal/message"
	"rhid/cluster/internal/replication"
)

// maxFragmentTimeouts is how many timeouts in a row end a transfer. That takes about as long as finding a peer dead.
const maxFragmentTimeouts = 10

// sendFragments sends a message that exceeds a packet over UDP, and reports whether the peer has confirmed all of it.
func (c *Cluster) sendFragments(ctx context.Context, p *replication.Peer, to *memberlist.Node, b []byte) (delivered bool) {
	c.mu.Lock()
	transfer := c.replicator.BeginTransfer(b)
	incarnation := p.Meta.Incarnation
	version := c.members.ProtocolVersion()
	timeout := c.members.Profile.ProbeTimeout + c.members.LagAllowance(time.Now())
	c.mu.Unlock()
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for timeouts := 0; !transfer.IsComplete(); {
		for _, fragment := range transfer.Next() {
			_ = c.list.SendBestEffort(to, c.encodeSigned(fragment, version, to.Name, 0)) // A fragment without a receipt is repeated.
		}
		select {
		case <-ctx.Done():
			return false
		case receipt := <-p.Receipts:
			if transfer.Confirm(receipt) {
				timeouts = 0
				timer.Reset(timeout)
			}
		case <-timer.C:
			timeouts++
			if timeouts == maxFragmentTimeouts || !c.canResumeTransfer(p, incarnation) {
				return false
			}
			transfer.Rewind()
			timer.Reset(timeout)
		}
	}
	return true
}

func (c *Cluster) isAlive(p *replication.Peer) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return p.Alive
}

// canResumeTransfer reports whether the run that a transfer began with is still there. A later run lacks the fragments
// that have been confirmed.
func (c *Cluster) canResumeTransfer(p *replication.Peer, incarnation uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return p.Meta.Incarnation == incarnation && p.Alive
}

// reassemble takes a fragment or a receipt, and returns what belongs into the inbox: a completed message, or nil.
// It bypasses the inbox, where a backlog would look like lost fragments. A completed message is verified like any other,
// so fragments and receipts need no signature.
func (c *Cluster) reassemble(b []byte) (whole []byte) {
	m, err := message.Decode(b, c.s.protocolMin, c.s.protocolMax)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil || c.replicator.Peers[m.From] == nil {
		return b // The receive loop reports what is wrong with it.
	}
	p := c.replicator.Peers[m.From]
	if m.Kind == message.Receipt {
		select {
		case p.Receipts <- m:
		default: // The sender repeats a fragment, and gets another receipt.
		}
		return nil
	}
	receipt, whole := p.Assembly.Add(m)
	if receipt != nil {
		to := memberAt(p.Node.Name, p.Address())
		packet := c.encodeFor(receipt, p.Node.Name, 0)
		c.spawn(func() { _ = c.list.SendBestEffort(to, packet) })
	}
	return whole
}
