package cluster

import (
	"errors"
	"fmt"
	"log" //nolint:depguard // memberlist's logger is of that type
	"net/netip"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/membership"
	"rhid/cluster/internal/message"
	"rhid/cluster/internal/transport"
	"rhid/cluster/internal/wire"
)

// delegate implements memberlist's callbacks. Most run under its lock, so they copy their
// arguments, hold the Cluster's lock briefly, and never call memberlist.
type delegate struct{ c *Cluster }

// memberlistConfig builds memberlist's configuration. DESIGN.md explains the values.
func (c *Cluster) memberlistConfig() (*memberlist.Config, error) {
	m := c.members.Profile.Config
	self := c.s.self()
	m.Name = c.s.Self
	m.Label = c.s.label()
	m.AdvertiseAddr = self.Address.String()
	m.AdvertisePort = c.s.Port
	m.RetransmitMult = membership.RetransmitMult
	m.DeadNodeReclaimTime = time.Millisecond
	m.EnableCompression = false // bodies are deflated already
	m.Keyring = c.keyring.Memberlist
	callbacks := &delegate{c}
	m.Delegate = callbacks
	m.Events = callbacks
	m.Alive = callbacks
	m.Ping = callbacks
	m.Logger = log.New(&memberlistLogWriter{c: c, last: map[string]time.Time{}}, "", 0)
	m.Transport = c.s.Transport
	if m.Transport == nil {
		t, err := transport.Listen(self.Address, c.s.Port, c.gate)
		if err != nil {
			return nil, fmt.Errorf("listen on %s port %d (%s): %w", self.Address, c.s.Port, listenAdvice(err, self.Name), err)
		}
		m.Transport = t
	}
	if prober, ok := m.Transport.(membership.HostProber); ok {
		c.members.Prober = prober
	}
	return m, nil
}

func listenAdvice(err error, self string) string {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return "another program or another rhid uses it: stop that, or set cluster.port to a free port on all nodes"
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return "is this host really node " + self + "?"
	default:
		return "cluster.port"
	}
}

func (h *delegate) NodeMeta(int) []byte {
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	meta := identity.Meta{
		Low: h.c.s.protocolMin, High: h.c.s.protocolMax,
		Incarnation: h.c.replicator.Incarnation,
	}
	return h.c.ids.SignMeta(h.c.s.Self, meta)
}

// NotifyMsg queues a copy of b, which memberlist may reuse. If the inbox is full, the next digest recovers dropped records.
func (h *delegate) NotifyMsg(b []byte) {
	if len(b) > wire.MaxMessage {
		b = b[:1] // rejected and reported like any other malformed message
	}
	if message.IsFragmentOrReceipt(b) {
		if b = h.c.reassemble(b); b == nil {
			return
		}
	}
	select {
	case h.c.inbox <- inbound{bytes: append([]byte(nil), b...), queuedAt: time.Now()}:
	default:
		h.c.mu.Lock()
		defer h.c.mu.Unlock()
		h.c.events.Raise(events.Overflow, "", "", "the receive queue is full; the next synchronisation recovers the dropped messages")
	}
}

func (h *delegate) MergeRemoteState(b []byte, _ bool) { h.NotifyMsg(b) }

func (h *delegate) GetBroadcasts(overhead, limit int) [][]byte {
	return h.c.replicator.Queue.GetBroadcasts(overhead, limit)
}

// LocalState returns a digest; peers request the records that they lack.
func (h *delegate) LocalState(bool) []byte {
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	return h.c.replicator.Digest(0).Encode(h.c.members.ProtocolVersion())
}

// NotifyAlive admits only configured names at their configured addresses.
func (h *delegate) NotifyAlive(n *memberlist.Node) error {
	addr, _ := netip.AddrFromSlice(n.Addr) // an invalid address matches no node
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	if err := h.c.members.Admit(n.Name, netip.AddrPortFrom(addr.Unmap(), n.Port)); err != nil {
		return err
	}
	p := h.c.members.Peers[n.Name]
	if p == nil { // this node
		return nil
	}
	otherKey, err := h.c.ids.VerifyMetadata(n.Name, n.Meta, p.Meta.Key, p.Alive)
	if otherKey {
		p.Challenge(time.Now())
	}
	if err != nil && !errors.Is(err, identity.ErrReplacedKey) {
		h.c.events.Raise(events.Identity, n.Name, addr.Unmap().String(), err.Error())
	}
	return err
}

func (h *delegate) NotifyJoin(n *memberlist.Node) {
	c := h.c
	defer c.bursts.Begin()
	meta, _ := identity.ParseMeta(n.Meta)
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.replicator.Peers[n.Name]; p != nil && !c.ended {
		returned := c.members.MarkAlive(p.Peer, meta, now)
		c.replicator.PeerUp(p, returned, now)
	}
}

// NotifyUpdate is also called for a node that restarted before its failure was detected.
func (h *delegate) NotifyUpdate(n *memberlist.Node) { h.NotifyJoin(n) }

// NotifyLeave is called for failures and graceful leaves, and by pending timers after Shutdown.
func (h *delegate) NotifyLeave(n *memberlist.Node) {
	defer h.c.bursts.Begin()
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	if p := h.c.members.Peers[n.Name]; p != nil && !h.c.ended && p.Alive {
		h.c.members.Suspect(p, time.Now())
	}
}

func (h *delegate) AckPayload() []byte { return nil }

// NotifyPingComplete records a direct UDP reply from a node.
func (h *delegate) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, _ []byte) {
	h.c.mu.Lock()
	p := h.c.members.Peers[n.Name]
	if p != nil {
		h.c.members.RecordPong(p, rtt, time.Now())
	}
	// memberlist reports no join for a running node that was removed and added again.
	readded := p != nil && p.AliveAt.IsZero()
	h.c.mu.Unlock()
	if readded && h.NotifyAlive(n) == nil {
		h.NotifyJoin(n)
	}
}

// announceIncarnation has memberlist queue the new metadata; there is no need to wait for the broadcast.
func (c *Cluster) announceIncarnation() {
	c.spawn(func() {
		defer c.bursts.Begin()
		if err := c.list.UpdateNode(time.Millisecond); err != nil {
			c.log.Debug("cluster meta data is on its way", "error", err)
		}
	})
}
