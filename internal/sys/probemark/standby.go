package probemark

import (
	"encoding/binary"
	"net/netip"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
)

// A standby probe looks like the SYN of a service probe, or like a path probe, and has these marks too.
const (
	// StandbyPort is its source port. It is not one of the service probes, so that a firewall rule which admits
	// only those does not make a standby look ready.
	StandbyPort = FirstPort + Ports
	// StandbySequence is the upper half of its TCP sequence number. The lower half is a token.
	StandbySequence = 0x7268
	// StandbyHeader begins its UDP payload, and the token follows.
	StandbyHeader = "\x01\x01stby"
)

// StandbyPayload returns the UDP payload of a standby probe.
func StandbyPayload(to netip.Addr, token uint16) []byte {
	payload := make([]byte, PathProbeSize)
	copy(payload, StandbyHeader)
	binary.BigEndian.PutUint16(payload[len(StandbyHeader):], token)
	address := to.As16()
	copy(payload[PathProbeAddressAt:], address[:])
	return payload
}

// StandbyToken returns the token of a standby probe, even after DNAT. It reports false for any other packet.
func StandbyToken(p *capture.Packet) (token uint16, ok bool) {
	const tokenEnd = len(StandbyHeader) + 2
	switch {
	case p.Src.Port() != StandbyPort:
		return 0, false
	case p.Protocol == unix.IPPROTO_TCP:
		return uint16(p.Seq), p.Flags == capture.SYN && p.Window == Window && p.Seq>>16 == StandbySequence
	case len(p.Data) >= tokenEnd && string(p.Data[:len(StandbyHeader)]) == StandbyHeader:
		return binary.BigEndian.Uint16(p.Data[len(StandbyHeader):]), true
	}
	return 0, false
}

// IsStandbyProbe reports whether a packet is a standby probe. It has passed no router, so its arrival proves no route.
func IsStandbyProbe(p *capture.Packet) bool {
	_, ok := StandbyToken(p)
	return ok
}
