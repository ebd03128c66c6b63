package transport

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"
)

// Resource limits for inbound connections, which are not yet authenticated. A healthy node has a few open
// at a time, and its largest message is about 2 MiB.
const (
	MaxStreamsPerNode = 8        // concurrent connections per node
	maxStreams        = 64       // in total; raised to the node count in larger clusters
	maxBytesPerNode   = 8 << 20  // bytes read from one node's open connections
	maxBytes          = 48 << 20 // bytes read from all open connections
)

// removalNoticeGap is the minimum interval between notices to one removed node.
const removalNoticeGap = 200 * time.Millisecond

// NotConfigured is why the gate refuses an unknown address.
const NotConfigured = "not the address of a configured node"

var errTooManyBytes = errors.New("its connections exceed the size limit")

// Gate filters and limits traffic by source address before memberlist reads it. memberlist accepts
// unlimited connections, and reads up to 20 MiB from each before checking the key.
type Gate struct {
	refused func(from netip.Addr, why string) // called for each rejection

	mu      sync.Mutex
	allowed map[netip.Addr]string // node names
	removed map[netip.Addr]*removedNode
	from    map[netip.Addr]usage
	all     usage
}

// usage counts open connections and the bytes read from them.
type usage struct{ streams, bytes int }

// NewGate returns a Gate that calls refused for each packet or connection that it rejects.
func NewGate(refused func(netip.Addr, string)) *Gate {
	return &Gate{refused: refused, from: map[netip.Addr]usage{}, removed: map[netip.Addr]*removedNode{}}
}

// Allow replaces the configured nodes, given as names by address.
func (g *Gate) Allow(nodes map[netip.Addr]string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for address, n := range g.allowed {
		g.removed[address] = &removedNode{name: n}
	}
	g.allowed = map[netip.Addr]string{}
	for address, n := range nodes {
		g.allowed[address.Unmap()] = n
		delete(g.removed, address.Unmap())
	}
}

func (g *Gate) allows(from netip.Addr) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.allowed[from.Unmap().WithZone("")] != ""
}

// stream admits a connection, or closes it and returns nil.
func (g *Gate) stream(c *net.TCPConn) net.Conn {
	ap, _ := netip.ParseAddrPort(c.RemoteAddr().String()) // an invalid address matches no node
	from := ap.Addr().Unmap().WithZone("")
	why := ""
	g.mu.Lock()
	switch {
	case g.allowed[from] == "":
		why = NotConfigured
	case g.from[from].streams >= MaxStreamsPerNode:
		why = "it has too many connections open"
	case g.all.streams >= max(maxStreams, len(g.allowed)):
		why = "all nodes together have too many connections open"
	default:
		g.count(from, usage{streams: 1})
	}
	g.mu.Unlock()
	if why == "" {
		return &inbound{TCPConn: c, gate: g, from: from}
	}
	// Reset the connection, so that no descriptor or TCP state lingers.
	if err := c.SetLinger(0); err == nil {
		c.Close()
	}
	g.refused(from, why)
	return nil
}

// count adds to an address's usage, and reports whether the byte limits are still met.
func (g *Gate) count(from netip.Addr, more usage) bool {
	h := usage{streams: g.from[from].streams + more.streams, bytes: g.from[from].bytes + more.bytes}
	g.from[from] = h
	if h == (usage{}) {
		delete(g.from, from)
	}
	g.all = usage{streams: g.all.streams + more.streams, bytes: g.all.bytes + more.bytes}
	return h.bytes <= maxBytesPerNode && g.all.bytes <= maxBytes
}

type inbound struct {
	*net.TCPConn
	gate *Gate
	from netip.Addr
	read int // bytes; only memberlist's goroutine for this connection accesses it
	once sync.Once
}

func (c *inbound) Read(b []byte) (int, error) {
	n, err := c.TCPConn.Read(b)
	c.read += n
	c.gate.mu.Lock()
	ok := c.gate.count(c.from, usage{bytes: n})
	c.gate.mu.Unlock()
	if n > 0 && !ok {
		c.gate.refused(c.from, errTooManyBytes.Error())
		return 0, errTooManyBytes
	}
	return n, err
}

func (c *inbound) Close() error {
	c.once.Do(func() {
		c.gate.mu.Lock()
		defer c.gate.mu.Unlock()
		c.gate.count(c.from, usage{streams: -1, bytes: -c.read})
	})
	return c.TCPConn.Close()
}

// removedNode is a node that a reload has removed from the configuration.
type removedNode struct {
	name       string
	notifiedAt time.Time
}

// RemovalNoticeDue returns the name of the removed node at an address, and whether a removal notice should be sent to it
// now. It limits the rate of the notices.
func (g *Gate) RemovalNoticeDue(from netip.Addr, now time.Time) (string, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := g.removed[from]
	if r == nil || now.Sub(r.notifiedAt) < removalNoticeGap {
		return "", false
	}
	r.notifiedAt = now
	return r.name, true
}

// OpenStreams returns the number of open inbound connections.
func (g *Gate) OpenStreams() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.all.streams
}

// BytesFrom returns the bytes read from the open connections of one address.
func (g *Gate) BytesFrom(address netip.Addr) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.from[address].bytes
}
