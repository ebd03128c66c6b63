package tcpwatch

import (
	"cmp"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"

	"rhid/checks/internal/batch"
	"rhid/internal/sys/ipaddr"
	"rhid/internal/sys/sockets"
)

// maxKnown bounds how many live connections are remembered (56 bytes each).
const maxKnown = 32 << 10

// forgetAfter is how long a connection is remembered after it left the dumps without being reported as
// ended, because its application has not closed it yet.
const forgetAfter = 10 * time.Minute

// synTimeout is how long the reply to a SYN may take: many times a round trip within or between data
// centres, and less than any sensible connect timeout.
const synTimeout = 250 * time.Millisecond

// Socket is one TCP socket as the kernel describes it.
type Socket sockets.Statistics

// Sockets watches this host's connections to one server. It is not safe for concurrent use.
type Sockets struct {
	target netip.AddrPort
	watch  *sockets.Watch
	known  map[uint64]known
	seen   Seen
	begun  bool

	timeout time.Duration // of a Read; 0 disables batching
}

type known struct {
	counted     bool // in Good, Unanswered, Refused or Reset
	retransmits uint32
	dataOut     uint32
	at          time.Time // time of the last dump that listed it
}

// openSockets starts watching in the thread's network namespace, and ignores connections that are already
// established. With CAP_NET_ADMIN it can buffer more ended connections between two reads.
func openSockets(target netip.AddrPort) (*Sockets, error) {
	target = netip.AddrPortFrom(target.Addr().Unmap().WithZone(""), target.Port())
	watch, err := sockets.OpenWatch(target)
	if err != nil {
		return nil, err
	}
	w := &Sockets{target: target, watch: watch, known: map[uint64]known{}}
	if _, err := w.Read(); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	w.begun = true
	return w, nil
}

// OpenBatchedSockets is like openSockets, but Read may wait for up to an eighth of timeout to
// share the kernel's walk of its sockets with other watches. Call Read in the same namespace.
func OpenBatchedSockets(target netip.AddrPort, timeout time.Duration) (*Sockets, error) {
	w, err := openSockets(target)
	if err == nil {
		w.timeout = timeout
	}
	return w, err
}

// Close ends the watch.
func (w *Sockets) Close() error {
	w.watch.Close()
	return nil
}

// Read returns the statistics since the previous Read.
func (w *Sockets) Read() (Seen, error) {
	err := w.look(time.Now())
	seen := w.seen
	w.seen = Seen{}
	return seen, err
}

// socketDumps lets the watches of one address family share a dump, because the kernel walks every socket even for
// a filtered dump.
var socketDumps batch.Group[int, netip.AddrPort, socketDump] //nolint:gochecknoglobals // shared by all checks

type socketDump struct {
	byTarget map[netip.AddrPort][]sockets.Statistics
	err      error
}

func (w *Sockets) look(now time.Time) error {
	live := socketDumps.Do(ipaddr.Family(w.target.Addr()), w.timeout, w.target, func(targets []netip.AddrPort) socketDump {
		byTarget, err := w.watch.Dump(targets)
		return socketDump{byTarget, err}
	})
	if live.err == nil {
		w.updateLive(live.byTarget[w.target], now)
	}
	// Read the ended connections last, to include those that ended during the wait for the dump.
	lost, err := w.watch.EachEnded(func(s sockets.Statistics) { w.end(Socket(s)) })
	if lost {
		w.seen.Missed++
	}
	return cmp.Or(live.err, err)
}

func (w *Sockets) updateLive(live []sockets.Statistics, now time.Time) {
	var rtts []time.Duration
	for _, s := range live {
		if s.State != netlink.TCP_SYN_SENT {
			rtts = append(rtts, s.RTT)
		}
		w.see(Socket(s), now)
	}
	w.forget(now)
	w.seen.Open = len(rtts)
	w.seen.RTT = 0
	if len(rtts) > 0 {
		slices.Sort(rtts)
		w.seen.RTT = rtts[len(rtts)/2]
	}
}

func (w *Sockets) forget(now time.Time) {
	maps.DeleteFunc(w.known, func(_ uint64, k known) bool { return now.Sub(k.at) > forgetAfter })
}

func (w *Sockets) see(s Socket, now time.Time) {
	k, ok := w.known[s.Cookie]
	switch {
	case !ok && len(w.known) >= maxKnown:
		return
	case !ok && !w.begun && s.State != netlink.TCP_SYN_SENT:
		k = known{counted: true, retransmits: s.Retransmits, dataOut: s.DataOut} // older than the watch
	}
	k.at = now
	w.progress(&k, &s)
	switch {
	case k.counted:
	case s.State == netlink.TCP_SYN_SENT && (s.Timeouts > 0 || s.Waits >= synTimeout):
		w.seen.Unanswered++
		k.counted = true
	case s.State != netlink.TCP_SYN_SENT && s.Received > 0:
		w.seen.Good++
		k.counted = true
	}
	w.known[s.Cookie] = k
}

// progress adds the segments sent since the connection was last seen.
func (w *Sockets) progress(k *known, s *Socket) {
	w.seen.Segments += uint64(s.DataOut - min(s.DataOut, k.dataOut))
	w.seen.Retransmits += uint64(s.Retransmits - min(s.Retransmits, k.retransmits))
	k.dataOut = s.DataOut
	k.retransmits = s.Retransmits
}

func (w *Sockets) end(s Socket) {
	k := w.known[s.Cookie]
	delete(w.known, s.Cookie)
	w.progress(&k, &s)
	if !k.counted {
		w.seen.ended(&s)
	}
}

// ended classifies a connection by its final counters. SYN and FIN count as one acknowledged byte each, so Acked
// is Sent+2 after an orderly close, and less if the connection was aborted.
func (seen *Seen) ended(s *Socket) {
	switch {
	case s.Acked == 0 && s.SegsIn == 0:
		seen.Unanswered++
	case s.Acked == 0:
		seen.Refused++
	case s.Received > 0, s.Acked >= s.Sent+2:
		seen.Good++
	case s.Sent == 0 && s.SegsIn <= 1:
		// This host aborted it, which is how HAProxy ends its own checks.
	default:
		seen.Reset++
	}
}
