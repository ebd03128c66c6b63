// Package tcpwatch passively monitors TCP connections to a server. It counts connections that are
// unanswered, refused or reset, and retransmitted segments. It has two sources.
//
// Sockets reads the kernel's statistics of this host's own connections (sock_diag(7)), including their
// round-trip time. A dump lists the open connections to the server. A multicast group reports each
// connection as it ends, with its final counters, so that short connections between two dumps count too.
// Kernel filters exclude all other connections from both.
//
// The counts are correct but incomplete. The kernel clears the counters of a connection that its program
// aborts (SO_LINGER of 0, as HAProxy does to save ports), and of one whose failure a second connect(2) has
// reported. These count only if a dump finds them open. If the server runs on this host, its own sockets
// are not counted.
//
// Capture reads the packets on an interface, including forwarded traffic and that of other network
// namespaces. It also sees zero windows and, for plain HTTP/1, status classes and the time to first byte.
// To keep it cheap, a BPF filter passes only the start of each segment, for a sample of the server's
// connections. Above MaxPackets a second it halves the sample repeatedly; if the smallest sample still
// exceeds the limit, it pauses for a second. After a missed packet it drops the state of all connections,
// instead of judging them on partial data.
package tcpwatch

import "time"

// Seen holds the statistics of the connections to a server since the last Read.
type Seen struct {
	// Connections, each counted once.
	Good       uint64 // the server sent data, or the connection closed normally
	Unanswered uint64 // no reply to the SYN within 250 ms (Sockets) or 1 s (Capture)
	Refused    uint64 // the SYN was answered with a reset
	Reset      uint64 // reset by the server before it sent data

	Segments    uint64 // data segments: to the server (Sockets) or in both directions (Capture)
	Retransmits uint64 // retransmitted data segments and SYNs
	Missed      uint64 // dropped packets (Capture) or notification overflows (Sockets)

	// Sockets only: current values.
	Open int           // established connections
	RTT  time.Duration // median of their smoothed round-trip times; 0 without connections

	// Capture only.
	Handshake   Delay  // from SYN to SYN-ACK
	Answers     uint64 // segments from the server, without SYN and RST
	ZeroWindows uint64 // those of Answers that advertised a zero window
	Packets     uint64 // packets inspected
	Skipped     uint64 // connections ignored because the flow table was full
	Sample      int    // one connection in Sample is inspected; 0 while the capture is paused

	// Only with Settings.HTTP.
	Status    [6]uint64 // final answers by class; [0] is any other
	NoAnswer  uint64    // requests after which the server closed or reset without a response
	FirstByte Delay     // from the request's first segment to the answer's
}

// Bad returns the number of connections that failed because of the server.
func (s *Seen) Bad() uint64 { return s.Unanswered + s.Refused + s.Reset }

// Delay is a number of delays and their sum.
type Delay struct {
	N   uint64
	Sum time.Duration
}

func (d *Delay) add(t time.Duration) {
	d.N++
	d.Sum += t
}

// Mean returns the mean delay, or 0 without samples.
func (d Delay) Mean() time.Duration {
	if d.N == 0 {
		return 0
	}
	return d.Sum / time.Duration(d.N) //nolint:gosec // the count is far below the limit of int64
}
