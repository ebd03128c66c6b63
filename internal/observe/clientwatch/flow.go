package clientwatch

import (
	"net/netip"
	"time"

	"rhid/internal/sys/capture"
)

const (
	answerTimeout = 300 * time.Millisecond  // for this host's SYN-ACK, or its refusal of a datagram
	clientTimeout = time.Second             // for the client's next segment, or for a datagram to reach its server
	repeatTimeout = 1300 * time.Millisecond // by then either side has repeated a SYN that was lost (RFC 6298, 2.1)
	waitingAfter  = time.Second             // a server that sends nothing for so long leaves its client waiting
	recent        = 2 * time.Second         // a connection is counted for so long after its last packet
	// copyWindow is the time within which a repeated packet is a copy, not a retransmission. The capture shows a packet
	// once on each of a bond, its member, a VLAN and a bridge. A retransmission timeout is at least twice as long.
	copyWindow = 100 * time.Millisecond
	// ackTimeout is the time in which this host, or a server behind it, acknowledges a retransmission.
	ackTimeout = 50 * time.Millisecond
	// maxFirstFlight is the most that a client sends with its SYN, or before the server's first acknowledgement.
	maxFirstFlight = 1 << 16
)

// attempt is how far a handshake or a UDP request has come.
type attempt uint8

const (
	settled    attempt = iota // the attempt is over, or was not seen
	requested                 // a SYN or a request has arrived
	answered                  // a SYN-ACK has left
	challenged                // a segment of an older connection from the same port has answered the SYN
	proxied                   // a SYN proxy has answered, and the server has not yet
	presumed                  // the SYN is outside the sample, but the flow began as a handshake ends
)

// flowID is the part of a flow that stays the same when its client opens a new connection from the same port.
type flowID struct {
	vip    *vip
	port   Port // as it is reported
	server netip.AddrPort
	udp    bool
	hash   uint32
}

// flow is one client's TCP connection, or its UDP requests from one port.
type flow struct {
	flowID
	visible [2]bool // for each phase, whether the sample includes this flow
	foreign bool    // tunnelled to or from another node, or opened by this host
	last    time.Time

	attempt   attempt
	attemptAt time.Time
	deadline  time.Time // zero once the attempt has been counted as failed
	synSeq    uint32
	sawSYN    bool
	isRetry   bool     // the attempt began with a retransmitted SYN
	delivery  delivery // of a UDP attempt
	heard     bool     // see Report.Heard

	datagrams    int  // that the client has sent during a UDP attempt
	misaddressed bool // a UDP attempt was answered from another address

	up           stream    // from the client
	down         stream    // to the client
	workedAt     time.Time // when the client last acknowledged new data
	waitingSince time.Time // since when the server owes an answer to data that its kernel has acknowledged
	dataAt       time.Time // when the client first sent data after the server's last segment, or zero
	unanswered   bool      // the client has sent data since the server last did
	repeatedAt   time.Time // when the client first retransmitted after the server's last segment, or zero
	stalled      bool
	ackIgnored   bool // the stall is one in which the server repeats what the client has acknowledged
	closed       bool
}

// stream is one direction of a TCP connection.
type stream struct {
	next, acked       uint32
	hasData, hasAcked bool
	sentAt            time.Time // when new data was last sent
}

// after compares sequence numbers (RFC 9293, 3.4).
func after(a, b uint32) bool { return int32(a-b) > 0 } //nolint:gosec // the distance is signed

// send records a segment with data, and reports whether it is a retransmission after a timeout.
func (s *stream) send(p *capture.Packet, now time.Time) (again bool) {
	end := p.Seq + p.Length
	if !s.hasAcked && p.Length > 1 { // one byte may be a keepalive
		s.acked = p.Seq
		s.hasAcked = true
	}
	if !s.hasData || after(end, s.next) {
		s.next = end
		s.hasData = true
		s.sentAt = now
		return false
	}
	keepalive := p.Length == 1 && (!s.hasAcked || !after(end, s.acked))
	return !keepalive && now.Sub(s.sentAt) >= copyWindow
}

// acknowledge returns the number of newly acknowledged bytes.
func (s *stream) acknowledge(ack uint32) (bytes uint32) {
	if s.hasAcked && !after(ack, s.acked) {
		return 0
	}
	if s.hasAcked {
		bytes = ack - s.acked
	}
	s.acked = ack
	s.hasAcked = true
	return bytes
}

func (f *flow) counts() *PortReport { return f.vip.ports[f.port] }

// mayRetransmit reports whether the client may still repeat a SYN or data.
func (f *flow) mayRetransmit() bool { return !f.udp && !f.closed }

// begin looks at a flow's first packet.
func (f *flow) begin(p *capture.Packet, dir direction, now time.Time) {
	bareACK := p.Flags == capture.ACK && p.Length == 0
	switch {
	case f.udp:
		f.foreign = dir == toClient && f.port.Number == 0
	case dir == toClient:
		f.foreign = p.Flags&capture.SYN != 0
	case !f.visible[opening] && bareACK && now.Sub(f.vip.gaplessSince) >= maxAckDelay:
		// The ACK must end a handshake: in an old connection, the server's segment before it would have been seen.
		// This finds the real clients during a SYN flood, when few SYNs are sampled.
		f.attempt = presumed
		f.synSeq = p.Seq - 1
	}
}

func (f *flow) packet(p *capture.Packet, dir direction, now time.Time) {
	f.last = now
	switch {
	case dir == toServer && p.Flags&(capture.SYN|capture.ACK) == capture.SYN:
		f.syn(p, now)
	case dir == tunnelled && p.Flags&capture.RST == 0: // A reset says nothing, because every node gets a copy of it.
		f.foreign = true
		f.attempt = settled
	case f.foreign || dir == tunnelled:
		return // The packet is not from a client of this host.
	case f.udp:
		f.datagram(dir, now)
	case dir == toServer:
		f.fromClient(p, now)
	default:
		f.fromServer(p, now)
	}
}

func (f *flow) syn(p *capture.Packet, now time.Time) {
	repeated := f.sawSYN && p.Seq == f.synSeq
	isCopy := repeated && !f.closed && now.Sub(f.attemptAt) < copyWindow // After a reset, a client may try again at once.
	if isCopy {
		return
	}
	if repeated {
		f.fail()
	} else {
		f.expire(now)
	}
	*f = flow{flowID: f.flowID, visible: f.visible, last: now}
	f.attempt = requested
	f.attemptAt = now
	f.deadline = now.Add(answerTimeout)
	f.synSeq = p.Seq
	f.sawSYN = true
	f.isRetry = repeated
}

func (f *flow) synAck(p *capture.Packet, now time.Time) {
	switch {
	case f.attempt == requested || f.attempt == challenged:
		f.attempt = answered
		if p.Window == 0 {
			f.attempt = proxied
		}
		f.awaitClient()
		f.down = stream{acked: p.Seq + 1, hasAcked: true, sentAt: now}
	case f.attempt == answered && !f.visible[established] && now.Sub(f.down.sentAt) >= copyWindow:
		f.fail()
	}
}

// awaitClient gives the client time to react to the answer to its SYN.
func (f *flow) awaitClient() {
	if f.isPending() {
		f.deadline = f.attemptAt.Add(clientTimeout)
	}
}

func (f *flow) fromClient(p *capture.Packet, now time.Time) {
	// A reset shows an older connection only if the server has sent data on it. A prober's kernel also resets a bare ACK.
	isConnected := p.Flags&capture.RST == 0 || f.down.hasData
	if isConnected && !f.sawSYN && !f.heard {
		f.heard = true
		f.vip.heard++
	}
	if p.Flags&capture.RST != 0 {
		f.attempt = settled
		f.closed = true
		return
	}
	if p.Flags&(capture.SYN|capture.ACK) != capture.ACK {
		return
	}
	// A segment of an earlier connection from the same port completes nothing.
	offset := p.Seq - (f.synSeq + 1)
	continues := offset < maxFirstFlight
	switch {
	case continues && (f.attempt == answered || f.awaitsUnseenReply()):
		f.complete()
	case f.attempt == challenged:
		f.attempt = settled // The older connection goes on, so the SYN was a late duplicate.
	case f.attempt == presumed && p.Length > 0 && !f.up.hasData && p.Seq != f.synSeq+1:
		f.attempt = settled // The flow began with a keepalive, not with a handshake.
	}
	bytes := f.down.acknowledge(p.Ack)
	if bytes > 1 || (bytes == 1 && f.down.hasData) { // a FIN counts as one byte
		f.progress(continues, now)
	}
	if p.Length > 0 {
		f.clientData(p, now)
	}
}

func (f *flow) clientData(p *capture.Packet, now time.Time) {
	if f.up.send(p, now) {
		f.stalled = true
		if f.repeatedAt.IsZero() {
			f.repeatedAt = now
		}
	}
	if p.Length > 1 && f.dataAt.IsZero() { // One byte may be a keepalive.
		f.dataAt = now
	}
	f.unanswered = f.unanswered || (p.Length > 1 && f.up.sentAt.Equal(now))
}

// progress records that the client has acknowledged new data.
func (f *flow) progress(continuesSYN bool, now time.Time) {
	f.workedAt = now
	f.endStall()
	switch {
	case f.attempt == presumed && f.up.hasData:
		f.complete()
	case f.attempt == requested && continuesSYN: // the client gets replies that were not seen here
		f.vip.direct = true
		f.complete()
	}
}

func (f *flow) fromServer(p *capture.Packet, now time.Time) {
	switch {
	case p.Flags&capture.RST != 0:
		f.serverReset(p)
	case p.Flags&capture.SYN != 0:
		f.synAck(p, now)
	case f.attempt == requested || f.attempt == challenged:
		// This host still has a connection from that port, for example because the terminal has restarted. It answers
		// with an ACK, so that the client resets that connection and sends its SYN again (RFC 5961, 4.2).
		f.attempt = challenged
		f.awaitClient()
	default:
		f.serverSegment(p, now)
	}
}

// serverReset ends the flow. During a handshake it ignores a reset that the client ignores too, because that reset
// answers a late segment of an older connection from the same port (RFC 9293, 3.10.7.3).
func (f *flow) serverReset(p *capture.Packet) {
	acknowledgesSYN := p.Flags&capture.ACK != 0 && p.Ack-(f.synSeq+1) < maxFirstFlight
	followsSYNACK := f.down.hasAcked && p.Seq == f.down.acked
	isOpening := f.attempt == requested || f.attempt == challenged || f.attempt == answered
	if isOpening && !acknowledgesSYN && !followsSYNACK {
		return
	}
	f.refuse()
	f.closed = true
}

// serverSegment handles a segment from the server that is neither a SYN nor a reset.
func (f *flow) serverSegment(p *capture.Packet, now time.Time) {
	stalledBeforeWatch := f.revealsEarlierStall(p)
	f.repeatedAt = time.Time{}
	f.dataAt = time.Time{}
	if p.Window == 0 {
		f.endStall() // The server reads slowly, and its client repeats a byte to probe the window (RFC 9293, 3.8.6.1).
	}
	speaks := p.Length > 0 || p.Flags&capture.FIN != 0
	switch {
	case f.attempt == proxied && (p.Window > 0 || p.Length > 0), f.attempt == presumed && speaks:
		f.complete()
	case f.attempt == presumed && !f.up.hasData:
		f.attempt = settled // The server has answered a keepalive, so this was no handshake.
	}
	if f.up.acknowledge(p.Ack) > 0 {
		f.endStall()
		if f.unanswered && f.waitingSince.IsZero() {
			f.waitingSince = now
		}
	}
	if p.Length > 0 {
		f.serverData(p, now)
	}
	if speaks {
		f.unanswered = false
		f.waitingSince = time.Time{}
	}
	f.stalled = f.stalled || stalledBeforeWatch
	f.closed = f.closed || p.Flags&capture.FIN != 0
}

// revealsEarlierStall reports whether a server's segment shows that the client has just repeated data from before the
// watch. Such a client has already backed off, so waiting for its next retransmission would double its outage.
func (f *flow) revealsEarlierStall(p *capture.Packet) bool {
	neverSeenToWork := !f.sawSYN && f.workedAt.IsZero()
	answersData := !f.dataAt.IsZero()
	return p.DuplicateSACK && p.Window > 0 && answersData && neverSeenToWork
}

func (f *flow) serverData(p *capture.Packet, now time.Time) {
	if again := f.down.send(p, now); !again {
		return
	}
	// A retransmission counts only if the client has acknowledged that data, so that the server must have missed
	// the acknowledgement. A client that acknowledges nothing may simply have gone away.
	missedAcknowledgement := !after(p.Seq+p.Length, f.down.acked)
	// A client that has just got through the tunnel has not gone away. If it acknowledges no reply, the way back is dead.
	neverAcknowledged := f.vip.mode == Retained && f.up.hasData && f.workedAt.IsZero()
	f.stalled = f.stalled || missedAcknowledgement || neverAcknowledged
	f.ackIgnored = f.ackIgnored || missedAcknowledgement
}

func (f *flow) endStall() {
	f.stalled = false
	f.ackIgnored = false
}

func (f *flow) complete() {
	f.counts().Completed++
	f.attempt = settled
	f.deadline = time.Time{}
}

// isPending reports an attempt that has not been counted yet.
func (f *flow) isPending() bool { return f.attempt != settled && !f.deadline.IsZero() }

// mayFail reports whether a pending attempt can count as failed or refused. An attempt at an unlisted
// UDP port cannot, because anybody may send datagrams that deserve no reply.
func (f *flow) mayFail() bool { return f.isPending() && (!f.udp || f.port.Number != 0) }

// fail counts the attempt as failed. It leaves the attempt open, because that may still complete.
func (f *flow) fail() {
	if f.mayFail() {
		f.counts().Failed++
		if f.isRetry {
			f.counts().Repeated++
		}
		if f.misaddressed {
			f.counts().Misaddressed++
		}
		if f.isLeftUnanswered() {
			f.counts().Silent++
		}
		if !f.udp && f.attempt == requested && !f.down.hasAcked {
			f.noteIgnored()
			f.counts().Direct = f.vip.direct
		}
	}
	f.deadline = time.Time{}
}

// noteIgnored records that this host has not answered a client. That means nothing
// with direct server return, where no answer passes this host.
func (f *flow) noteIgnored() {
	if !f.vip.direct {
		f.counts().Ignored = true
	}
}

// awaitsUnseenReply reports whether a request has arrived whose reply will bypass this host.
func (f *flow) awaitsUnseenReply() bool { return f.attempt == requested && f.vip.direct }

func (f *flow) refuse() {
	if f.mayFail() {
		f.counts().Refused++
	}
	f.attempt = settled
	f.deadline = time.Time{}
}

// expire judges an attempt whose time is up.
func (f *flow) expire(now time.Time) {
	if !f.isPending() || now.Before(f.deadline) {
		return
	}
	age := now.Sub(f.attemptAt)
	unseenReply := f.awaitsUnseenReply()
	switch {
	case f.udp && unseenReply:
		f.attempt = settled
	case f.visible[established] && unseenReply && age < clientTimeout:
		return // The client's next segment may still show that it got a reply.
	case f.visible[established], f.attempt == requested && !unseenReply:
		f.fail()
	case f.attempt != answered: // Only segments outside the sample could show the outcome.
		f.attempt = settled
	case age >= repeatTimeout: // Neither side has repeated its SYN, so the handshake has completed.
		f.complete()
	}
}

// isDataOverdue reports whether this host should have acknowledged the client's data by now, and has sent nothing.
func (f *flow) isDataOverdue(now time.Time) bool {
	awaitsAck := !f.dataAt.IsZero() && after(f.up.next, f.up.acked)
	return awaitsAck && now.Sub(f.dataAt) >= answerTimeout && !f.closed && !f.vip.direct
}

// countConnection counts a client's established TCP connection as stalled, waiting or working.
func (f *flow) countConnection(now time.Time) {
	if f.foreign || f.udp || f.attempt != settled {
		return
	}
	if f.isDataOverdue(now) {
		f.counts().Unanswered++
	}
	switch {
	case f.stalled && !f.closed:
		f.counts().Stalled++
		isOverdue := !f.repeatedAt.IsZero() && now.Sub(f.repeatedAt) >= ackTimeout
		if isOverdue {
			f.noteIgnored()
		}
		if (isOverdue && !f.vip.direct) || f.ackIgnored {
			f.counts().Unacknowledged++
		}
	case !f.closed && !f.waitingSince.IsZero() && now.Sub(f.waitingSince) >= waitingAfter:
		f.counts().Waiting++
	case now.Sub(f.workedAt) < recent:
		f.counts().Working++
	}
}
