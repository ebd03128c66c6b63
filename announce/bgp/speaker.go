package bgp

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rhid/announce"
	"rhid/announce/bgp/internal/adjout"
	"rhid/announce/bgp/internal/codec"
	"rhid/announce/bgp/internal/collector"
	"rhid/announce/bgp/internal/diagnose"
	"rhid/internal/sys/vrf"
)

// errStopped is returned for calls after Stop.
var errStopped = errors.New("bgp: the speaker is stopped")

// Speaker is a BGP speaker. It is an announce.Target.
type Speaker struct {
	log *slog.Logger

	asn       uint32
	routerID  [4]byte
	vrf       vrf.Name
	listeners []*net.TCPListener
	station   net.Listener    // BMP listener; nil if disabled
	life      context.Context //nolint:containedctx // of all connections
	finish    context.CancelFunc

	configuring sync.Mutex // serialises Configure; taken before mu

	seen    sightings
	changes chan struct{} // for announce.Target

	rereadAll atomic.Bool // a change may concern any prefix

	mu          sync.Mutex
	reread      map[netip.Prefix]bool // for ReadChanges
	set         Settings
	clusterVIPs map[netip.Prefix]bool            // replaced, never changed
	neighbours  []*neighbour                     // sorted by place
	table       map[netip.Prefix]*announce.Route // attributes normalised
	news        chan struct{}                    // closed and replaced at every change of a session
	stopping    bool
}

// neighbour is the state of one peer. Speaker.mu guards all but the immutable fields: conf, place,
// ibgp, the context and the channels.
type neighbour struct {
	conf  Neighbour
	name  string // display name; conf.Name may be outdated
	ibgp  bool
	place string // the address with its zone

	ctx     context.Context //nolint:containedctx // ends with the neighbour
	cancel  context.CancelFunc
	kick    chan struct{} // tells keepDialling that a connection has ended
	conns   []*session    // all connections
	session *session      // the winner of collision resolution, if any

	since   time.Time // when the session last went up or down
	up      time.Time // start of the current session; zero if not established
	failing time.Time // start of the period without a stable session
	brief   bool      // the last session never became stable
	quiet   bool      // nothing received since the session was established
	down    *Down     // latest reason for being down
	ended   *Down     // why the last session ended
	flaps   int

	adjOut adjout.Table

	bmpView *collector.View // the router's BMP reports; nil if none
	echoes  echoes

	open      codec.OpenMessage // its OPEN in the current session
	local     netip.Addr        // this host's address in the last session
	received  receivedCount     // in the session
	ignored   uint64            // prefixes discarded since Start
	malformed uint64            // UPDATEs treated as withdrawals since Start

	messagesIn, messagesOut uint64 // since Start

	dialAt   time.Time // when to dial next
	attempts int       // connections since the last stable session

	refusedCapability atomic.Bool
}

// session is one TCP connection to a router.
type session struct {
	s       *Speaker
	n       *neighbour
	conn    *net.TCPConn
	dialled bool
	open    codec.OpenMessage // the router's OPEN
	capture diagnose.Capture  // until the router has sent something in the session

	writeMu    sync.Mutex    // serialises writes to conn
	over       chan struct{} // closed when the session ends
	connClosed chan struct{} // closed after any NOTIFICATION is sent and conn is closed
	once       sync.Once
	acks       chan struct{} // signals data awaiting TCP acknowledgement
	kick       chan struct{} // signals new entries in due

	due map[netip.Prefix]bool // prefixes to send; true forces a resend; guarded by Speaker.mu

	confirmed bool   // the router's OPEN was accepted; guarded by Speaker.mu
	written   uint64 // bytes written to conn; guarded by Speaker.mu
}

// changed tells the reconciler that Read may return something new.
func (s *Speaker) changed() {
	s.rereadAll.Store(true)
	announce.Signal(s.changes)
}

// markedChanged is like changed, for an event that concerns only the prefixes that were passed to markReread.
func (s *Speaker) markedChanged() { announce.Signal(s.changes) }

// wakeWaitersLocked wakes all goroutines that are blocked in await.
func (s *Speaker) wakeWaitersLocked() {
	close(s.news)
	s.news = make(chan struct{})
}

// await blocks until cond, called with mu held, is true. It returns false if ctx ends first.
func (s *Speaker) await(ctx context.Context, cond func() bool) bool {
	for {
		s.mu.Lock()
		ok := cond()
		news := s.news
		s.mu.Unlock()
		if ok {
			return true
		}
		select {
		case <-news:
		case <-ctx.Done():
			return false
		}
	}
}

// neighbourAt returns the neighbour at an address, nil for none. The caller holds the speaker's lock.
func neighbourAt(all []*neighbour, address netip.Addr) *neighbour {
	i := slices.IndexFunc(all, func(n *neighbour) bool { return n.conf.Address == address })
	if i < 0 {
		return nil
	}
	return all[i]
}
