package clientwatch

import (
	"net/netip"
	"slices"
	"time"
)

// This file judges UDP. Silence is a failure only where an answer is due: at a port that has answered before, or whose
// health check expects an answer. Any other port is one-way, as syslog is, and is served if its datagrams arrive.
//
// A datagram on the link has not arrived yet, because this host's firewall may drop it. The difference matters for
// every UDP service: at a node's first watch, even a port that answers has not been seen to do so.

// maxAnswering limits the remembered ports, because a media server can answer from every port.
const maxAnswering = 1 << 16

// delivery is how far into this host the datagram of an attempt is known to have come.
type delivery uint8

const (
	onLink    delivery = iota // it has only been seen on the link
	unchecked                 // there were too many datagrams to find out
	local                     // it has passed the firewall, and is for a socket of this host
	passedOn                  // DNAT or IPVS has taken it, or nothing more can be known
)

// answeringPorts holds the UDP ports that have answered a client. It outlives the watches.
type answeringPorts map[vipPort]bool

type vipPort struct {
	vip    netip.Prefix
	number uint16
}

func (f *flow) datagram(dir direction, now time.Time) {
	switch {
	case dir == toClient && !f.attemptAt.IsZero():
		f.noteAnswer()
		if f.attempt == requested {
			f.complete()
		}
	case dir == toServer && !f.isPending():
		f.attempt = requested
		f.attemptAt = now
		f.deadline = now.Add(clientTimeout)
		f.delivery = onLink
		f.datagrams = 1
		f.misaddressed = false
	case dir == toServer:
		f.datagrams++
	}
}

// noteMisaddressed records an answer from another address, which shows that an answer is due. The attempt
// fails only when its time is up, because the client may have asked both addresses from one socket.
func (f *flow) noteMisaddressed() {
	f.noteAnswer()
	f.misaddressed = true
}

// isInsistent reports a client that has sent many datagrams, none of which was answered. One such client can exceed
// the whole budget of a look. Its attempt outlasts the loss of packets, because otherwise it would never be judged.
func (f *flow) isInsistent() bool {
	const many = 16
	return f.vip.mode == Look && f.isPending() && f.datagrams >= many
}

func (f *flow) noteAnswer() {
	isListed := f.port.Number != 0
	if isListed || len(f.vip.answering) < maxAnswering {
		f.vip.answering[vipPort{f.vip.prefix, f.server.Port()}] = true
	}
}

// isOneWay reports whether the flow's datagrams need no answer. That is never known with direct server return,
// where no answer passes this host.
func (f *flow) isOneWay() bool {
	number := f.server.Port()
	answerIsDue := slices.Contains(f.vip.answersDue, number) || f.vip.answering[vipPort{f.vip.prefix, number}]
	return f.udp && !answerIsDue && !f.vip.direct
}

// settleOneWay counts a datagram to a one-way port once it has arrived. It first leaves time for an answer or a refusal.
// A local datagram also needs a socket, because the kernel sends each client only one "port unreachable" a second.
func (f *flow) settleOneWay(now time.Time) {
	if !f.udp || !f.isPending() || now.Sub(f.attemptAt) < answerTimeout || !f.isOneWay() {
		return
	}
	switch f.delivery {
	case onLink: // The attempt fails when its time is up.
	case unchecked:
		f.attempt = settled
	case local:
		if listener, _ := f.vip.listeners.at(f.vip, Port{Number: f.server.Port(), UDP: true}); listener != NoListener {
			f.complete()
		}
	case passedOn:
		f.complete()
	}
}
