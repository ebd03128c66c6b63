package cluster

import (
	"context"
	"net"
	"net/netip"
	"strconv"
	"time"

	"github.com/hashicorp/memberlist"

	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/message"
	"rhid/cluster/internal/replication"
	"rhid/cluster/internal/wire"
	"rhid/internal/sys/async"
)

// startSpread, times the node count, is the window over which the first join attempts are spread.
const startSpread = 2 * time.Millisecond

func (c *Cluster) startWorker(p *replication.Peer) {
	if c.run == nil || c.ended {
		return
	}
	ctx, cancel := context.WithCancel(c.run)
	c.stopWorker[p.Node.Name] = cancel
	// Stagger the joins: the first peer reached supplies the other members.
	joinIn := time.Duration(c.random.Int64N(int64(c.members.Size()) * int64(startSpread)))
	c.workers.Go(func() { c.runPeerWorker(ctx, p, joinIn) })
}

// runPeerWorker sends the peer's outbox, and retries joining for as long as the peer is down, because
// memberlist never reconnects to dead nodes.
func (c *Cluster) runPeerWorker(ctx context.Context, p *replication.Peer, joinIn time.Duration) {
	rejoinTimer := time.NewTimer(joinIn)
	defer rejoinTimer.Stop()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
			return
		case <-p.Wake:
			c.flush(p)
		case <-rejoinTimer.C:
			c.rejoin(p)
			rejoinTimer.Reset(c.members.RejoinInterval())
		}
	}
}

func (c *Cluster) rejoin(p *replication.Peer) {
	c.mu.Lock()
	skip := !p.NeedsJoin() || c.publisher.leaving != "" || c.ended
	node := p.Node
	c.mu.Unlock()
	if skip {
		return
	}
	_, err := c.list.Join([]string{node.Name + "/" + net.JoinHostPort(node.Address.String(), strconv.Itoa(c.s.Port))})
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		p.LastError = ""
		p.WasReset = false
		return
	}
	p.LastError = reasonOf(err)
	p.WasReset = isReset(err)
	if problem := c.s.classify(p.LastError); problem.Code != "" {
		problem.Node = node.Name
		problem.Address = node.Address.String()
		c.events.RaiseProblem(problem)
	}
}

// flush sends the next message of the outbox. Digests detect any lost records.
func (c *Cluster) flush(p *replication.Peer) {
	c.mu.Lock()
	now := time.Now()
	m := c.replicator.NextMessage(p, now)
	if m == nil || c.ended {
		c.mu.Unlock()
		async.Signal(c.flushed)
		return
	}
	to := memberAt(p.Node.Name, p.Address())
	b := c.encodeFor(m, p.Node.Name, p.Meta.Incarnation)
	reliable := m.Kind.NeedsTCP() || p.NeedsTCP(now)
	c.mu.Unlock()
	err := c.send(to, b, reliable)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		p.LastError = reasonOf(err)
		p.WasReset = isReset(err)
		p.ResetSync()
	}
	p.WakeWorker() // there may be more
}

// encodeFor encodes a message for a peer, and signs it if required.
func (c *Cluster) encodeFor(m *message.Message, node string, incarnation uint64) []byte {
	m.From = c.s.Self
	b := m.Encode(c.members.ProtocolVersion())
	if c.ids.Private == nil || !m.NeedsSignature() {
		return b
	}
	return wire.AppendString(b, c.ids.Sign(identity.DomainMessage, m.Receiver(node, incarnation), b))
}

func (c *Cluster) send(to *memberlist.Node, b []byte, reliable bool) error {
	if reliable || len(b) > c.replicator.PacketLimit() {
		return c.list.SendReliable(to, b)
	}
	return c.list.SendBestEffort(to, b)
}

// sendNotice tells every live peer, in at most one packet, which records this node has received from other nodes. It
// bypasses the outboxes, where the notice could delay records and requests.
func (c *Cluster) sendNotice() {
	c.mu.Lock()
	defer c.mu.Unlock()
	packet := c.replicator.NextNotice()
	if packet == nil {
		return
	}
	for name, p := range c.members.Peers {
		if to := memberAt(name, p.Address()); p.Alive {
			c.spawn(func() { _ = c.list.SendBestEffort(to, packet) }) // digests repair a loss
		}
	}
}

func (c *Cluster) pingPeers() (sent bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, p := range c.replicator.Peers {
		if address := net.UDPAddrFromAddrPort(p.Address()); p.Alive {
			sent = true
			c.spawn(func() { _, _ = c.list.Ping(name, address) }) // sent only for the piggybacked broadcasts
		}
	}
	return sent
}

func memberAt(name string, at netip.AddrPort) *memberlist.Node {
	return &memberlist.Node{Name: name, Addr: at.Addr().AsSlice(), Port: at.Port()}
}
