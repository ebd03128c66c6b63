// Package collector reads BMP (RFC 7854) to learn whether a router accepted and selected a route.
package collector

import (
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/osrg/gobgp/v3/pkg/packet/bmp"

	"rhid/announce"
	"rhid/announce/bgp/internal/codec"
)

const (
	maxInstances = 4096    // routing instances of one connection
	maxBMP       = 1 << 17 // message limit in bytes; fits the largest BGP message plus headers
)

// Speaker is what the collector needs of the BGP speaker.
type Speaker struct {
	Mutex    *sync.Mutex // guards all views; held for every callback, except that Changed may run without it
	RouterID [4]byte
	Settle   time.Duration // Changed is called again this long after a withdrawal
	Sessions func(router, local netip.Addr) []*Session
	IsVIP    func(netip.Prefix) bool
	IsOwn    func([]announce.LargeCommunity) bool
	Changed  func()
}

// Session is a BGP session of the speaker that a router reports on.
type Session struct {
	View      **View               // where the speaker keeps the view; it clears it when the session ends
	Withdrawn func([]netip.Prefix) // called with the prefixes withdrawn from the post-policy view
}

// Conn is one BMP connection, which may report on many sessions.
type Conn struct {
	s         Speaker
	sessions  map[string]*Session     // by peer type, distinguisher and address
	instances map[uint64]*bmpInstance // by peer distinguisher
	buf       []byte
}

// NewConn returns the state of a new connection.
func NewConn(s Speaker) *Conn {
	return &Conn{s: s, sessions: map[string]*Session{}, instances: map[uint64]*bmpInstance{}, buf: make([]byte, codec.MaxMessage)}
}

// Serve applies BMP messages until r ends or one is malformed.
func (m *Conn) Serve(r io.Reader) error {
	head := make([]byte, bmp.BMP_HEADER_SIZE)
	body := []byte(nil)
	for {
		if _, err := io.ReadFull(r, head); err != nil {
			return err
		}
		var h bmp.BMPHeader
		if err := h.DecodeFromBytes(head); err != nil {
			return fmt.Errorf("this is not BMP version %d: %w", bmp.BMP_VERSION, err)
		}
		if h.Length < bmp.BMP_HEADER_SIZE || h.Length > maxBMP {
			return fmt.Errorf("a message of %d bytes", h.Length)
		}
		body = slices.Grow(body[:0], int(h.Length))[:h.Length-bmp.BMP_HEADER_SIZE]
		if _, err := io.ReadFull(r, body); err != nil {
			return err
		}
		if err := m.apply(h.Type, body); err != nil {
			return err
		}
	}
}

// apply processes one BMP message.
func (m *Conn) apply(kind uint8, b []byte) error {
	if kind != bmp.BMP_MSG_ROUTE_MONITORING && kind != bmp.BMP_MSG_PEER_UP_NOTIFICATION && kind != bmp.BMP_MSG_PEER_DOWN_NOTIFICATION {
		return nil
	}
	if len(b) < bmp.BMP_PEER_HEADER_SIZE {
		return fmt.Errorf("a message of type %d without a peer", kind)
	}
	var peer bmp.BMPPeerHeader
	if err := peer.DecodeFromBytes(b); err != nil {
		return err
	}
	name := string(b[:1]) + string(b[2:26]) // type, distinguisher and address
	b = b[bmp.BMP_PEER_HEADER_SIZE:]
	m.s.Mutex.Lock()
	defer m.s.Mutex.Unlock()
	switch kind {
	case bmp.BMP_MSG_PEER_UP_NOTIFICATION:
		if len(b) < 16 {
			return errors.New("a session without the router's address")
		}
		m.begin(name, &peer, b)
	case bmp.BMP_MSG_PEER_DOWN_NOTIFICATION:
		m.end(name)
		if peer.PeerType == bmp.BMP_PEER_TYPE_LOCAL_RIB {
			instance := m.instanceOf(&peer)
			instance.locRIB = coverage{}
			clear(instance.selected)
		}
	default:
		m.applyRouteMonitoring(m.sessionOf(name), &peer, b)
	}
	return nil
}

// begin handles Peer Up, and starts a view if the peer is this node.
func (m *Conn) begin(name string, peer *bmp.BMPPeerHeader, b []byte) {
	m.end(name)
	if peer.PeerType == bmp.BMP_PEER_TYPE_LOCAL_RIB {
		return
	}
	if id := peer.PeerBGPID; !id.IsUnspecified() && !id.Equal(m.s.RouterID[:]) {
		return // another speaker, which in another VRF may have this node's address
	}
	router := netip.AddrFrom16([16]byte(b[:16]))
	if peer.Flags&bmp.BMP_PEER_FLAG_IPV6 == 0 {
		router = netip.AddrFrom4([4]byte(b[12:16]))
	}
	host, _ := netip.AddrFromSlice(peer.PeerAddress)
	for _, n := range m.s.Sessions(router, host) {
		m.sessions[name] = n
		*n.View = &View{
			by: m, instance: m.instanceOf(peer), since: time.Now(),
			before: map[netip.Prefix]bmpPath{}, after: map[netip.Prefix]bmpPath{},
		}
	}
}

// sessionOf returns the current session that the router reports under a name, or nil.
func (m *Conn) sessionOf(name string) *Session {
	if n := m.sessions[name]; n != nil && *n.View != nil && (*n.View).by == m {
		return n
	}
	return nil
}

func (m *Conn) end(name string) {
	if n := m.sessionOf(name); n != nil {
		*n.View = nil
	}
	delete(m.sessions, name)
}

// Close discards all that the connection reported.
func (m *Conn) Close() {
	m.s.Mutex.Lock()
	for name := range m.sessions {
		m.end(name)
	}
	m.s.Mutex.Unlock()
	m.s.Changed()
}
