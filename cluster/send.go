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

const (
	// startSpread, times the node count, is the window over which the first join attempts are spread.
	startSpread = 2 * time.Millisecond
	// maxStreams limits the slow connections to a peer, whose transport.Gate must also have room for requests and answers.
	maxStreams = 2
)

func (c *Cluster) startWorker(p *replication.Peer) {
	if c.run == nil || c.ended {
		return
	}
	ctx, cancel := context.WithCancel(c.run)
	c.stopWorker[p.Node.Name] = cancel
	// Stagger the joins: the first peer reached supplies the other members.
	joinIn := time.Duration(c.random.Int64N(int64(c.members.Size()) * int64(startSpread)))
	c.workers.Go(func() { c.keepJoined(ctx, p, joinIn) })
	c.workers.Go(func() { c.runPeerWorker(ctx, p) })
}

// runPeerWorker sends the peer's outbox.
func (c *Cluster) runPeerWorker(ctx context.Context, p *replication.Peer) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-p.Wake:
			c.flush(ctx, p)
		}
	}
}

// keepJoined retries joining for as long as the peer is down, because memberlist never reconnects to dead nodes.
func (c *Cluster) keepJoined(ctx context.Context, p *replication.Peer, wait time.Duration) {
	for async.Sleep(ctx, wait) {
		c.rejoin(p)
		wait = c.members.RejoinInterval()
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
//
// A node must be able to report a fault of its own host, which may keep it from opening or accepting any connection. So records
// need no TCP, and never wait long for a message that does.
func (c *Cluster) flush(ctx context.Context, p *replication.Peer) {
	c.mu.Lock()
	now := time.Now()
	m := c.replicator.NextMessage(p, now)
	if m == nil || c.ended {
		c.mu.Unlock()
		async.Signal(c.flushed)
		return
	}
	defer p.WakeWorker() // there may be more
	to := memberAt(p.Node.Name, p.Address())
	b := c.encodeFor(m, p.Node.Name, p.Meta.Incarnation)
	if m.Kind.NeedsTCP() {
		c.startRequest(p, to, b)
		c.mu.Unlock()
		return
	}
	prefersTCP := p.NeedsTCP(now)
	c.mu.Unlock()
	if prefersTCP {
		if !c.sendStreamInTime(p, to, b) {
			c.sendPackets(ctx, p, to, b)
		}
	} else if !c.sendPackets(ctx, p, to, b) {
		c.sendStreamInTime(p, to, b)
	}
}

// startRequest sends a request over TCP, while the peer's worker goes on with other messages. The caller holds the lock.
func (c *Cluster) startRequest(p *replication.Peer, to *memberlist.Node, b []byte) {
	p.Requesting = true
	c.spawn(func() {
		c.recordSendError(p, c.list.SendReliable(to, b))
		c.mu.Lock()
		defer c.mu.Unlock()
		p.Requesting = false
		p.WakeWorker()
	})
}

// sendPackets sends a message as one packet or as fragments. It returns false if the message needs another way.
func (c *Cluster) sendPackets(ctx context.Context, p *replication.Peer, to *memberlist.Node, b []byte) (sent bool) {
	if len(b) <= c.replicator.PacketLimit() {
		c.recordSendError(p, c.list.SendBestEffort(to, b))
		return true
	}
	return c.isAlive(p) && c.sendFragments(ctx, p, to, b)
}

// sendStreamInTime sends a message over TCP, and reports whether that has succeeded within the timeout of a probe. A slower
// connection goes on in the background.
func (c *Cluster) sendStreamInTime(p *replication.Peer, to *memberlist.Node, b []byte) (sent bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.Streams == maxStreams || c.ended {
		return false
	}
	p.Streams++
	result := make(chan error, 1)
	c.spawn(func() {
		err := c.list.SendReliable(to, b)
		c.recordSendError(p, err)
		c.mu.Lock()
		defer c.mu.Unlock()
		p.Streams--
		p.WakeWorker()
		result <- err
	})
	timeout := c.members.Profile.ProbeTimeout + c.members.LagAllowance(time.Now())
	c.unlocked(func() {
		select {
		case err := <-result:
			sent = err == nil
		case <-time.After(timeout):
		}
	})
	return sent
}

// recordSendError notes a failed send, after which the peer is synchronised again. It ignores nil.
func (c *Cluster) recordSendError(p *replication.Peer, err error) {
	if err == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	p.LastError = reasonOf(err)
	p.WasReset = isReset(err)
	p.ResetSync()
}

// encodeFor encodes a message for a peer, and signs it if required.
func (c *Cluster) encodeFor(m *message.Message, node string, incarnation uint64) []byte {
	return c.encodeSigned(m, c.members.ProtocolVersion(), node, incarnation)
}

// encodeSigned is the part of encodeFor that needs no lock.
func (c *Cluster) encodeSigned(m *message.Message, version uint8, node string, incarnation uint64) []byte {
	m.From = c.s.Self
	if c.ids.Private == nil || !m.NeedsSignature() {
		return m.Encode(version)
	}
	m.Incarnation = incarnation
	b := m.Encode(version)
	return wire.AppendString(b, c.ids.Sign(identity.DomainMessage, m.Receiver(node, incarnation), b))
}

// sendNotice tells every live peer, in at most one packet, which records this node has lately relayed or published. It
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
