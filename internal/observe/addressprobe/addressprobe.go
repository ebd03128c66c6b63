// Package addressprobe tests the addresses that DNS steering gives out for the other sites.
//
// An address probe has the packets of a service probe: a TCP SYN that is never completed, so that no application sees a
// connection, or an ICMP echo request. It leaves by the host's routing table. The package reports changes in the replies, and
// internal/failover/dns decides what they mean.
package addressprobe

import (
	"net/netip"
	"time"
)

// Interval is the time between two probes of a port that answers, or that has only just stopped.
const Interval = 250 * time.Millisecond

// Target is a TCP port to probe. Port 0 stands for an echo request.
type Target struct {
	To        netip.AddrPort
	IsControl bool // It is only compared with the other targets, so it is probed less often.
}

// State says whether a target answers.
type State uint8

// The states of a target.
const (
	Pending    State = iota // There is no result yet.
	Untestable              // The address is local, or a SYN proxy answers in its place.
	Answered
	Missing // No probe has connected for the loss time.
	Lost    // No probe has connected for twice the loss time, which is longer than a gateway needs to fail over.
)

// Way says what shows, while a target is Lost, that the fault is not in this node's own way out.
type Way uint8

// The values of Result.Way.
const (
	NothingAnswers  Way = iota
	CannotSend          // This host has no route to the target, or its own firewall drops the probes.
	OnlyEchoAnswers     // The address answers an echo request, but no TCP port of its family answers, so an own edge may block TCP.
	OthersAnswer        // A TCP port of another address of the same family answers.
	AddressAnswers      // Some TCP port of the same family answers, and the address itself answers an echo request or at another port.
)

// Result is the outcome of the recent probes of a target.
type Result struct {
	State State
	Way   Way // only if the State is Lost
}

// Results holds a Result for each of some targets.
type Results map[netip.AddrPort]Result
