// Package clientwatch counts what becomes of the clients' packets at some VIPs of this host. It sees them on the
// links, before the firewall, so it needs no socket on the host. It reads headers only, and the start of
// a datagram that looks like a path probe. It stores no client data, and does nothing while no VIP is watched.
// It decides nothing; internal/failover does.
package clientwatch

import (
	"net/netip"
	"time"
)

// Interval is how often each watched VIP gets a Report.
const Interval = 100 * time.Millisecond

// LookInterval takes the place of Interval in the mode Look.
const LookInterval = time.Second

// Port is a TCP or UDP port of a VIP.
type Port struct {
	Number uint16 // 0 stands for all ports of both protocols that a Request does not list
	UDP    bool
}

// Mode is how closely a VIP is watched.
type Mode uint8

// The modes.
const (
	Off     Mode = iota
	Sockets      // a report has only the ports' Listener, once a second; no packet is captured
	Packets      // a report has everything
	// Retained is for a node that has withdrawn the VIP and keeps its connections (keep_connections). It is like Packets, but
	// the clients' packets come through the tunnel, and a report has neither Before nor Connections.
	Retained
	// Look is a cheap watch that may stay on for ever. It counts a small sample of a busy port's clients, and all of a quiet
	// port's. After the first report, a VIP gets one only while it has clients, once more when they have gone, when a
	// Listener changes, and every few seconds while service probes arrive.
	// A report has no Before, has Connections only beside TCP attempts that fail, and does not see path probes.
	Look
)

// Request says how to watch a VIP. A change of it starts the watch again.
type Request struct {
	Mode  Mode
	Ports []Port
	// AnswersDue has the UDP ports at which a health check expects an answer. They need not be in Ports.
	AnswersDue []uint16
}

// Report is what has happened at a VIP since its previous report.
type Report struct {
	Ports map[Port]PortReport // every listed port, and Port{} for the rest
	// Packets means that something has arrived for the VIP from the network: from a client, or a probe of any node.
	// It is also true while sampling or an overrun of the capture may hide such a packet.
	Packets bool
	// Senders says whose packets have arrived at each listed port. It has no entry for a port at which nothing has arrived.
	// The entry of Port{} leaves the probes out.
	Senders map[Port]Senders
	// Before is in the first report only. It has the established sockets when the watch began.
	Before map[Port]Established
	// Heard counts the connections that are older than the watch, and whose client has now been seen for the first time.
	Heard int
	// Connections means that the VIP has, or may have, established connections that a move would reset.
	Connections bool
	// Blind says why the kernel cannot show the packets. The report then has no counts.
	Blind string
}

// Established counts a port's connections from other hosts.
type Established struct {
	All    int
	Active int // those that have just received data
}

// Senders is a set of the origins of packets.
type Senders uint8

// The origins.
const (
	Clients Senders = 1 << iota
	Probes
)

// PortReport counts clients only: no probe of rhid, and nothing that this host sends to itself.
//
// An answer is due at a UDP port that is in Request.AnswersDue. Any other UDP port is one-way. A datagram arrives if it passes
// this host's firewall to a socket, to DNAT or to IPVS. A request that is answered after it has failed counts as completed too.
type PortReport struct {
	Completed int // handshakes that have completed, UDP requests that were answered, or datagrams that have arrived at a one-way port
	Failed    int // SYNs, repeated ones too, that have led to no connection in time, or datagrams without a due answer or arrival
	Refused   int // attempts that the host has answered with a reset or an ICMP error; not part of Failed
	Repeated  int // the part of Failed whose SYN was a retransmission, and so no new attempt
	// Misaddressed is the part of Failed that this host has answered from another address than the VIP, as a UDP server
	// on the wildcard address does. Clients discard such an answer.
	Misaddressed int
	// Silent is the part of Failed whose datagram has arrived, and has got no answer. A healthy server treats a scanner's junk so.
	Silent int

	// These are distinct TCP connections that were seen in the last two seconds, so they do not add up over reports.
	Working int // the server has sent data, and the client has acknowledged it
	Stalled int // the client retransmits, or the server repeats what the client has acknowledged
	Waiting int // the kernel has acknowledged the client's data, and for a second the server has sent none
	// Unacknowledged is the part of Stalled that is this host's doing: it has not answered a retransmission at all, or has
	// ignored an acknowledgement. It is 0 with direct server return.
	Unacknowledged int
	// Unanswered counts the connections on which this host has sent nothing for 0.3 s after the client's new data, even if
	// the client has not been seen to repeat that data. They may also be in the other counts. It is 0 with direct server return.
	Unanswered int

	// Ignored means that this host has sent no answer at all to a failed SYN, or to a stalled connection's data.
	// That is the sign of this host's firewall: a packet that was lost on the way would not have been seen at all.
	Ignored bool
	// Direct means that a failed SYN may have been ignored: its answer would bypass this host, as with direct server return.
	Direct bool

	// Connected means that a TCP port has a client's established connection. It is set only beside Failed or Refused,
	// and may be some seconds old.
	Connected bool

	Listener  Listener
	QueueFull bool // the listener's accept queue is full
	Sampled   bool // the port is so busy that the counts cover only a share of its clients
}

// Listener is whether anything on this host would accept a connection to a port.
type Listener uint8

// The states of a listener.
const (
	MayListen Listener = iota // there is no socket, but DNAT, a transparent proxy or IPVS may take the packets
	Listens
	NoListener
)

// Reports holds one report for each VIP.
type Reports map[netip.Prefix]Report
