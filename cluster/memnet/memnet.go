// Package memnet is an in-memory IP network for running a cluster in one process. It simulates partitions
// (also one-way), latency and loss. It uses only package time's clock, so it works with testing/synctest.
// memberlist's own mock gives all nodes one address and blocks for ever when a node is down.
package memnet

import (
	"math/rand/v2"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Path describes the impairments between two addresses. The zero Path has none.
type Path struct {
	Cut        bool          // drop all traffic
	CutPackets bool          // drop UDP only
	CutStreams bool          // drop TCP only
	MTU        int           // largest payload in bytes, without headers; 0 means no limit
	Delay      time.Duration // one way
	Jitter     time.Duration // maximum random extra delay; reorders packets
	Loss       float64       // loss probability, 0 to 1; connections retransmit after 200 ms
}

// packetMax is the largest UDP payload in an Ethernet frame. Larger packets are lost, as many networks drop fragments,
// unless the Path has a larger MTU.
const packetMax = 1472

// retransmit is the delay that each loss adds on a connection.
const retransmit = 200 * time.Millisecond

// Network connects Transports. It is safe for concurrent use; a change affects only traffic sent after it.
type Network struct {
	packets, bytes atomic.Uint64

	mu    sync.Mutex
	nodes map[netip.AddrPort]*Transport
	all   Path
	paths map[[2]netip.Addr]Path
	rng   *rand.Rand
}

// New returns a network in which every Path is p. The seed drives loss and jitter.
func New(seed uint64, p Path) *Network {
	return &Network{
		nodes: map[netip.AddrPort]*Transport{}, all: p, paths: map[[2]netip.Addr]Path{},
		rng: rand.New(rand.NewPCG(seed, seed)),
	}
}

// SetAll sets every path to p, including those changed by Set.
func (n *Network) SetAll(p Path) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.all = p
	clear(n.paths)
}

// Set changes the path in one direction. A connection needs both.
func (n *Network) Set(from, to netip.Addr, p Path) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.paths[[2]netip.Addr{from, to}] = p
}

// Path returns the path in one direction.
func (n *Network) Path(from, to netip.Addr) Path {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.path(from, to)
}

func (n *Network) path(from, to netip.Addr) Path {
	if p, ok := n.paths[[2]netip.Addr{from, to}]; ok {
		return p
	}
	return n.all
}

// Traffic returns the number of UDP packets sent, and the bytes sent over UDP and TCP, including headers.
func (n *Network) Traffic() (packets, bytes uint64) { return n.packets.Load(), n.bytes.Load() }

// routePacket returns the receiver of a UDP packet and its transit time. The receiver is nil if the packet is lost.
func (n *Network) routePacket(from netip.Addr, to netip.AddrPort, size int) (*Transport, time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.path(from, to.Addr())
	if p.Cut || p.CutPackets || size > max(packetMax, p.MTU) || p.tooLarge(size) || n.lost(p) {
		return nil, 0
	}
	return n.nodes[to], n.delay(p)
}

// handshake simulates a TCP handshake. It returns the listener, if any, the round-trip time, and whether both directions work.
func (n *Network) handshake(from netip.Addr, to netip.AddrPort) (t *Transport, delay time.Duration, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	there, back := n.path(from, to.Addr()), n.path(to.Addr(), from)
	return n.nodes[to], n.delay(there) + n.delay(back), there.carries() && back.carries()
}

// carry returns the transit time of stream data, and whether it arrives.
func (n *Network) carry(from, to netip.Addr, size int) (time.Duration, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	there, back := n.path(from, to), n.path(to, from)
	d := n.delay(there)
	for n.lost(there) && there.Loss < 1 {
		d += retransmit
	}
	return d, there.carries() && back.carries() && !there.tooLarge(size)
}

func (p Path) tooLarge(size int) bool { return p.MTU > 0 && size > p.MTU }

func (p Path) carries() bool { return !p.Cut && !p.CutStreams && p.Loss < 1 }

func (n *Network) lost(p Path) bool { return p.Loss > 0 && n.rng.Float64() < p.Loss }

func (n *Network) delay(p Path) time.Duration {
	d := p.Delay
	if p.Jitter > 0 {
		d += time.Duration(n.rng.Int64N(int64(p.Jitter)))
	}
	return d
}

func (n *Network) remove(t *Transport) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.nodes[t.addr] == t {
		delete(n.nodes, t.addr)
	}
}
