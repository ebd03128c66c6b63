package policy

import (
	"fmt"
	"net/netip"
	"strings"
)

// AddressTest is what the other sites' address probes show about the address of an answer.
type AddressTest struct {
	Address netip.Addr
	Site    string
	Port    uint16 // the port that decides the finding; 0 with NoPort
	Finding Finding
	From    []string // the sites that report the finding

	// Explained means that the site is down or drained for another reason, or that the answer's link is down.
	Explained bool
}

// Finding is the outcome of an AddressTest.
type Finding uint8

// The findings, best first.
const (
	Connects      Finding = iota + 1
	ConnectsAgain         // It was Unreachable less than the hold-down time ago.
	NoPort                // The configuration names no port to probe.
	NeverAnswered         // No other site probes it, or its probes have never passed.
	Silent                // It has stopped answering, but that is not confirmed, or has a known cause.
	NoWayOut              // It has stopped answering, and the probing sites cannot tell whether the fault is their own.
	Unreachable           // It used to answer, and has stopped.
)

// AddressState is a Finding as reports name it.
type AddressState string

// The states of an address. Only AddressHoldDown and AddressDown change an answer.
const (
	AddressUp         AddressState = "up"
	AddressHoldDown   AddressState = "hold-down"
	AddressUnverified AddressState = "unverified"
	AddressDown       AddressState = "down"
)

// State returns the state of the address.
func (t *AddressTest) State() AddressState {
	switch t.Finding {
	case Connects:
		return AddressUp
	case ConnectsAgain:
		return AddressHoldDown
	case Unreachable:
		return AddressDown
	default:
		return AddressUnverified
	}
}

// Answers reports whether a probe connects now.
func (t *AddressTest) Answers() bool { return t.Finding == Connects || t.Finding == ConnectsAgain }

// Describe returns a sentence for people.
func (t *AddressTest) Describe() string {
	port := fmt.Sprintf("port %d of %s", t.Port, t.Address)
	from := strings.Join(t.From, ", ")
	switch t.Finding {
	case Connects:
		return fmt.Sprintf("probes from %s connect to %s", from, port)
	case ConnectsAgain:
		return port + " recovered less than link_hold_down ago"
	case NoPort:
		return fmt.Sprintf("no port of %s is known; add ports to one of the name's services", t.Address)
	case Silent:
		return fmt.Sprintf("%s does not answer the probes from %s", port, from)
	case NoWayOut:
		return fmt.Sprintf("%s does not answer, but %s may have lost its own way out", port, from)
	case Unreachable:
		return fmt.Sprintf("%s has stopped answering the probes from %s", port, from)
	default:
		return "no probe from another site has connected to " + port
	}
}

// ServiceAddresses holds the addresses of the names that list a service, each once.
type ServiceAddresses struct {
	InUse   []AddressTest // those that clients may be given
	LeftOut []AddressTest // those that are not, only because they are Unreachable
}
