package clientwatch

import (
	"slices"
	"time"
)

// This file judges UDP. Silence is a failure only where an answer is due, which is at a port whose health check expects one.
// Any other port is one-way, as syslog is, and is served if its datagrams arrive. An answer counts however late it comes.
//
// A datagram on the link has not arrived yet, because this host's firewall may drop it.

// slowAnswerTimeout is how long a server may take to answer a datagram that has reached it. A RADIUS server that
// asks a directory or a second factor takes seconds.
const slowAnswerTimeout = 5 * time.Second

// delivery is how far into this host the datagram of an attempt is known to have come.
type delivery uint8

const (
	onLink    delivery = iota // it has only been seen on the link
	unchecked                 // there were too many datagrams to find out
	local                     // it has passed the firewall, and is for a socket of this host
	passedOn                  // DNAT or IPVS has taken it, or nothing more can be known
)

func (f *flow) datagram(dir direction, now time.Time) {
	switch {
	case dir == toClient && f.attempt == requested:
		f.complete()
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

// isInsistent reports a client that has sent many datagrams, none of which was answered. One such client can exceed
// the whole budget of a look. Its attempt outlasts the loss of packets, because otherwise it would never be judged.
func (f *flow) isInsistent() bool {
	const many = 16
	return f.vip.mode == Look && f.isPending() && f.datagrams >= many
}

// isOneWay reports whether the flow's attempt needs no answer. That is never known with direct server return, where no answer
// passes this host. An answer from another address shows that the client waits for one.
func (f *flow) isOneWay() bool {
	answerIsDue := slices.Contains(f.vip.answersDue, f.server.Port()) || f.misaddressed
	return f.udp && !answerIsDue && !f.vip.direct
}

// mayHaveArrived reports that nothing shows this host to have dropped the datagram of an attempt.
// A local datagram also needs a socket, because the kernel sends each client only one "port unreachable" a second.
func (f *flow) mayHaveArrived() bool {
	if f.delivery != local {
		return f.delivery != onLink
	}
	listener, _ := f.vip.listenerAt(Port{Number: f.server.Port(), UDP: true})
	return listener != NoListener
}

// isLeftUnanswered reports that the server has got the datagram of an attempt, and has sent nothing so far.
func (f *flow) isLeftUnanswered() bool { return f.udp && !f.misaddressed && f.mayHaveArrived() }

// awaitsAnswer reports a UDP attempt that an answer would still complete, even if it has been counted as failed.
func (f *flow) awaitsAnswer() bool { return f.udp && f.attempt == requested }

// settleDatagram counts a datagram to a one-way port once it has arrived. It first leaves time for an answer or a refusal.
// Where an answer is due, it gives a server that has got the datagram more time. Any other attempt fails when its time is up.
func (f *flow) settleDatagram(now time.Time) {
	if !f.isPending() || now.Sub(f.attemptAt) < answerTimeout || !f.isLeftUnanswered() || f.vip.direct {
		return
	}
	switch {
	case !f.isOneWay():
		f.deadline = f.attemptAt.Add(slowAnswerTimeout)
	case f.delivery == unchecked:
		f.attempt = settled
	default:
		f.complete()
	}
}
