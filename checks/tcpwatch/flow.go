package tcpwatch

import (
	"net/netip"
	"time"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/probemark"
)

const (
	maxFlows   = 4096                 // connections tracked at once, 128 bytes each
	synWait    = time.Second          // until a SYN counts as unanswered; the kernel retransmits it then
	idle       = 5 * time.Minute      // until an idle connection is forgotten
	idleReset  = time.Second          // until a reset connection is forgotten; segments in flight may follow the reset
	idleSYN    = 20 * time.Second     // until an unanswered SYN is forgotten; a fifth SYN would come 16 s after the fourth
	reordering = 3 * time.Millisecond // a gap filled within this time is reordering, not loss
)

type flow struct {
	last    time.Time // time of the last packet
	synAt   time.Time // zero if the SYN was not seen
	reqAt   time.Time // time of the unanswered request; zero if there is none
	synSeq  uint32
	counted bool // already in the connection counters
	opened  bool // the SYN was answered
	reset   bool // a RST was seen
	up      stream
	down    stream
}

type stream struct {
	next  uint32 // the next expected sequence number
	known bool
	fin   bool
	gap   uint32    // start of an unfilled gap
	gapAt time.Time // when the gap was seen; zero if there is none
}

// tracker follows the connections to one server. It is a pure state machine.
type tracker struct {
	server netip.AddrPort
	http   bool
	flows  map[netip.AddrPort]*flow // by the client's address
	seen   Seen
}

func newTracker(server netip.AddrPort, http bool) *tracker {
	return &tracker{server: server, http: http, flows: map[netip.AddrPort]*flow{}}
}

// reset forgets the connections after packets were missed. It keeps the counters.
func (t *tracker) reset() { clear(t.flows) }

func (t *tracker) packet(s *capture.Packet, now time.Time) {
	t.seen.Packets++
	switch {
	case probemark.IsProbe(s):
	case s.Dst == t.server && s.Flags&(capture.SYN|capture.ACK) == capture.SYN:
		t.open(s, now)
	case s.Dst == t.server:
		if f := t.flow(s.Src, s, now); f != nil {
			t.fromClient(f, s, now)
		}
	case s.Src == t.server:
		if s.Flags&(capture.SYN|capture.RST) == 0 {
			t.seen.Answers++
			if s.Window == 0 {
				t.seen.ZeroWindows++
			}
		}
		if f := t.flow(s.Dst, s, now); f != nil {
			t.fromServer(f, s, now)
		}
	}
}

// flow finds a connection, or starts tracking it mid-stream. A segment without data starts none, because
// it may be the tail of a forgotten connection.
func (t *tracker) flow(client netip.AddrPort, s *capture.Packet, now time.Time) *flow {
	f := t.flows[client]
	if f == nil {
		if s.Length == 0 {
			return nil
		}
		f = t.addFlow(client)
		if f == nil {
			return nil
		}
		f.counted = true
		f.opened = true
	}
	if f.reset {
		return nil
	}
	f.last = now
	return f
}

// addFlow starts to track a client's connection. It returns nil if the table is full.
func (t *tracker) addFlow(client netip.AddrPort) *flow {
	if len(t.flows) >= maxFlows {
		t.seen.Skipped++
		return nil
	}
	f := &flow{}
	t.flows[client] = f
	return f
}

// open handles a SYN: a new connection, or a retransmission.
func (t *tracker) open(s *capture.Packet, now time.Time) {
	f := t.flows[s.Src]
	if f != nil && !f.opened && !f.reset && f.synSeq == s.Seq {
		f.last = now
		t.seen.Retransmits++
		f.countIn(&t.seen.Unanswered)
		return
	}
	f = t.addFlow(s.Src)
	if f == nil {
		return
	}
	f.last = now
	f.synAt = now
	f.synSeq = s.Seq
	f.up = stream{next: s.Seq + 1, known: true}
}

// countIn adds the connection to one of the connection counters, unless it is in one already.
func (f *flow) countIn(counter *uint64) {
	if !f.counted {
		f.counted = true
		*counter++
	}
}

func (t *tracker) fromClient(f *flow, s *capture.Packet, now time.Time) {
	if s.Flags&capture.RST != 0 {
		f.reset = true // a client's reset is not the server's failure
		return
	}
	retransmitted := t.advance(&f.up, s, now)
	if t.http && !retransmitted && f.reqAt.IsZero() && isRequest(s.Data) {
		f.reqAt = now
	}
	t.close(&f.up, f, s, s.Src)
}

func (t *tracker) fromServer(f *flow, s *capture.Packet, now time.Time) {
	switch {
	case s.Flags&capture.RST != 0:
		t.countServerReset(f)
		f.reset = true
		return
	case s.Flags&capture.SYN != 0:
		if !f.opened {
			f.opened = true
			t.seen.Handshake.add(now.Sub(f.synAt))
		}
		f.down = stream{next: s.Seq + 1, known: true}
		return
	}
	retransmitted := t.advance(&f.down, s, now)
	if s.Length > 0 {
		f.countIn(&t.seen.Good)
	}
	if !retransmitted && !f.reqAt.IsZero() {
		t.answer(f, s.Data, now)
	}
	t.close(&f.down, f, s, s.Dst)
}

func (t *tracker) countServerReset(f *flow) {
	switch {
	case f.counted:
		if !f.reqAt.IsZero() {
			t.seen.NoAnswer++
		}
	case f.opened:
		t.seen.Reset++
	default:
		t.seen.Refused++
	}
}

func (t *tracker) answer(f *flow, data []byte, now time.Time) {
	code := statusOf(data)
	class := code / 100
	if code == 0 || class == 1 {
		return
	}
	if class > 5 {
		class = 0
	}
	t.seen.Status[class]++
	t.seen.FirstByte.add(now.Sub(f.reqAt))
	f.reqAt = time.Time{}
}

// advance follows the sequence numbers of one direction, and reports whether the segment is a retransmission.
func (t *tracker) advance(st *stream, s *capture.Packet, now time.Time) (retransmitted bool) {
	if s.Length == 0 {
		return false
	}
	end := s.Seq + s.Length
	if !st.known {
		st.known = true
		st.next = s.Seq
	}
	ahead := int32(s.Seq - st.next) //nolint:gosec // the distance of sequence numbers is signed (RFC 9293, 3.4)
	if ahead == -1 && s.Length == 1 {
		return true // a keepalive probe
	}
	t.seen.Segments++
	switch {
	case ahead > 0:
		st.gap = st.next
		st.gapAt = now
	case ahead < 0:
		late := !st.gapAt.IsZero() && int32(s.Seq-st.gap) >= 0 && now.Sub(st.gapAt) <= reordering //nolint:gosec // as above
		if !late {
			t.seen.Retransmits++
			retransmitted = true
		}
	}
	if int32(end-st.next) > 0 { //nolint:gosec // as above
		st.next = end
	}
	return retransmitted
}

// close handles a FIN. The connection is done once both sides have sent one.
func (t *tracker) close(st *stream, f *flow, s *capture.Packet, client netip.AddrPort) {
	if s.Flags&capture.FIN == 0 {
		return
	}
	st.fin = true
	if st == &f.down {
		f.countIn(&t.seen.Good)
		if !f.reqAt.IsZero() {
			f.reqAt = time.Time{}
			t.seen.NoAnswer++
		}
	}
	if f.up.fin && f.down.fin {
		delete(t.flows, client)
	}
}

func (t *tracker) expire(now time.Time) {
	for client, f := range t.flows {
		limit := idle
		switch {
		case f.reset:
			limit = idleReset
		case !f.opened:
			limit = idleSYN
			if now.Sub(f.synAt) >= synWait {
				f.countIn(&t.seen.Unanswered)
			}
		}
		if now.Sub(f.last) >= limit {
			delete(t.flows, client)
		}
	}
}
