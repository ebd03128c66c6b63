package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"rhid/cluster/internal/transport"
)

// delegate implements memberlist's callbacks. Most run under its lock, so they copy their
// arguments, hold the Cluster's lock briefly, and never call memberlist.
type delegate struct{ c *Cluster }

// memberlistConfig builds memberlist's configuration. DESIGN.md explains the values.
func (c *Cluster) memberlistConfig() (*memberlist.Config, error) {
	m, self := c.profile.Config, c.s.self()
	m.Name = c.s.Self
	m.Label = c.s.label()
	m.AdvertiseAddr, m.AdvertisePort = self.Address.String(), c.s.Port
	m.RetransmitMult = retransmitMult
	c.slowDownGossip()
	m.DeadNodeReclaimTime = time.Millisecond
	m.EnableCompression = false // bodies are deflated already
	m.Keyring = c.keyring
	m.Delegate, m.Events, m.Alive, m.Ping = c.delegate, c.delegate, c.delegate, c.delegate
	m.Logger = c.memberlistLogger()
	m.Transport = c.s.Transport
	if m.Transport == nil {
		t, err := transport.Listen(self.Address, c.s.Port, c.gate)
		if err != nil {
			return nil, fmt.Errorf("listen on %s port %d (%s): %w", self.Address, c.s.Port, c.listenAdvice(err), err)
		}
		m.Transport = t
	}
	if prober, ok := m.Transport.(hostProber); ok {
		c.prober = prober
	}
	return m, nil
}

func (c *Cluster) listenAdvice(err error) string {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return "another program or another rhid uses it: stop that, or set cluster.port to a free port on all nodes"
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return "is this host really node " + c.s.Self + "?"
	default:
		return "cluster.port"
	}
}

func (h *delegate) NodeMeta(int) []byte {
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	return signMeta(&h.c.ids, h.c.s.Self, meta{low: h.c.s.protocolMin, high: h.c.s.protocolMax, incarnation: h.c.incarnation})
}

// NotifyMsg queues a copy of b, which memberlist may reuse. If the inbox is full, the next digest recovers dropped records.
func (h *delegate) NotifyMsg(b []byte) { h.enqueue(b) }

func (h *delegate) MergeRemoteState(b []byte, _ bool) { h.enqueue(b) }

func (h *delegate) enqueue(b []byte) {
	if len(b) > maxMessage {
		b = b[:1] // rejected and reported like any other malformed message
	}
	select {
	case h.c.inbox <- inbound{bytes: append([]byte(nil), b...), queuedAt: time.Now()}:
	default:
		h.c.mu.Lock()
		defer h.c.mu.Unlock()
		h.c.problem(ProblemOverflow, "", "", "the receive queue is full; the next synchronisation recovers the dropped messages")
	}
}

func (h *delegate) GetBroadcasts(overhead, limit int) [][]byte {
	return h.c.queue.GetBroadcasts(overhead, limit)
}

// LocalState returns a digest; peers request the records that they lack.
func (h *delegate) LocalState(bool) []byte {
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	return h.c.digest(0).encode(h.c.protocolVersion())
}

// NotifyAlive admits only configured names at their configured addresses.
func (h *delegate) NotifyAlive(n *memberlist.Node) error {
	addr, _ := netip.AddrFromSlice(n.Addr) // an invalid address matches no node
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	if err := h.c.admit(n.Name, netip.AddrPortFrom(addr.Unmap(), n.Port)); err != nil {
		return err
	}
	err := h.c.verifyMetadata(n.Name, n.Meta)
	if err != nil && !errors.Is(err, errReplacedKey) {
		h.c.problem(ProblemIdentity, n.Name, addr.Unmap().String(), err.Error())
	}
	return err
}

func (c *Cluster) admit(name string, at netip.AddrPort) error {
	for _, n := range c.nodes {
		if n.Name != name {
			continue
		}
		want := netip.AddrPortFrom(n.Address.Unmap(), uint16(c.s.Port))
		if want == at {
			return nil
		}
		err := fmt.Errorf("node %s is at %s, by the configuration at %s", name, at, want)
		c.problem(ProblemNameConflict, name, at.String(), err.Error())
		return err
	}
	err := fmt.Errorf("node %s at %s is not in the configuration", name, at)
	c.problem(ProblemUnknownNode, name, at.String(), err.Error())
	return err
}

func (h *delegate) NotifyJoin(n *memberlist.Node) { h.markAlive(n) }

// NotifyUpdate is also called for a node that restarted before its failure was detected.
func (h *delegate) NotifyUpdate(n *memberlist.Node) { h.markAlive(n) }

func (h *delegate) markAlive(n *memberlist.Node) {
	c := h.c
	defer signal(c.burst.news)
	m, _ := parseMeta(n.Meta)
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peers[n.Name]
	if p == nil || c.ended {
		return
	}
	restarted := p.alive && p.meta.incarnation != m.incarnation
	if !p.alive {
		p.before, p.joined = c.liveness(p), false
	}
	returned := !p.alive || restarted // otherwise it has only refuted a suspicion, and has missed nothing
	if returned {
		c.logLater(slog.LevelInfo, "cluster node is alive", "node", n.Name, "restarted", restarted)
	}
	if restarted {
		p.since = now
	}
	if p.meta.incarnation != m.incarnation {
		p.began = now
	}
	p.alive, p.aliveAt, p.meta = true, now, m
	p.leftBeforeRestart, p.suspectedAt, p.challenged = false, time.Time{}, time.Time{}
	if returned {
		p.resetSync()
		c.queueOwnRecords(p)
	}
	if !c.compatible(p) {
		c.problem(ProblemProtocol, n.Name, n.Address(), fmt.Sprintf(
			"it speaks protocol versions %d to %d, this node %d to %d", m.low, m.high, c.s.protocolMin, c.s.protocolMax))
	}
	p.queueHello(now)
	c.notifyChange()
}

func (c *Cluster) queueOwnRecords(p *peer) {
	for _, r := range c.store.entries {
		if r.ver.origin == c.s.Self {
			p.queueRecord(r.key)
		}
	}
}

// NotifyLeave is called for failures and graceful leaves, and by pending timers after Shutdown.
func (h *delegate) NotifyLeave(n *memberlist.Node) {
	defer signal(h.c.burst.news)
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	if p := h.c.peers[n.Name]; p != nil && !h.c.ended && p.alive {
		h.c.suspect(p, time.Now())
	}
}

func (h *delegate) AckPayload() []byte { return nil }

// NotifyPingComplete records a direct UDP reply from a node.
func (h *delegate) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, _ []byte) {
	h.c.mu.Lock()
	p := h.c.peers[n.Name]
	if p != nil {
		h.c.clearRefusals(p, time.Now())
		p.pong, p.rtt = time.Now(), rtt
		p.lastSeen = p.pong
	}
	// memberlist reports no join for a running node that was removed and added again.
	readded := p != nil && p.aliveAt.IsZero()
	h.c.mu.Unlock()
	if readded && h.NotifyAlive(n) == nil {
		h.markAlive(n)
	}
}
