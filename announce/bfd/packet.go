package bfd

import (
	"crypto/sha1"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// State is a session's state (RFC 5880, 4.1).
type State uint8

// The states.
const (
	AdminDown State = iota
	Down
	Init
	Up
)

func (s State) String() string {
	return [...]string{"admin-down", "down", "init", "up"}[s&3]
}

// Diag is the reason for a session's last transition to down (RFC 5880, 4.1).
type Diag uint8

// The diagnostic codes that rhid sends.
const (
	DiagNone      Diag = 0
	DiagExpired   Diag = 1
	DiagNeighbour Diag = 3
	DiagAdmin     Diag = 7
)

func (d Diag) String() string {
	names := [...]string{
		"no diagnostic", "control detection time expired", "echo function failed", "neighbour signalled session down",
		"forwarding plane reset", "path down", "concatenated path down", "administratively down", "reverse concatenated path down",
	}
	if int(d) < len(names) {
		return names[d]
	}
	return fmt.Sprintf("diagnostic %d", uint8(d))
}

const (
	version    = 1
	headerLen  = 24
	maxPacket  = 255 // the length field is one byte
	flagPoll   = 1 << 5
	flagFinal  = 1 << 4
	flagAuth   = 1 << 2
	flagDemand = 1 << 1
	flagMulti  = 1 << 0
)

var errMalformed = errors.New("malformed BFD packet")

// packet holds the fields that rhid uses of a control packet's mandatory section (RFC 5880, 4.1).
type packet struct {
	diag                Diag
	state               State
	poll, final, demand bool
	auth                bool // has an authentication section
	mult                uint8
	my, your            uint32
	minTx, minRx        time.Duration // whole microseconds
}

// parse decodes a control packet and applies the reception rules of RFC 5880, 6.8.6 that need no session. It also
// returns the packet's bytes, without any trailing data.
func parse(b []byte) (packet, []byte, error) {
	bad := func(format string, a ...any) (packet, []byte, error) {
		return packet{}, nil, fmt.Errorf("%w: %s", errMalformed, fmt.Sprintf(format, a...))
	}
	if len(b) < headerLen {
		return bad("%d bytes", len(b))
	}
	if v := b[0] >> 5; v != version {
		return bad("version %d", v)
	}
	flags := b[1]
	length := int(b[3])
	p := packet{
		diag: Diag(b[0] & 31), state: State(flags >> 6),
		poll: flags&flagPoll != 0, final: flags&flagFinal != 0, demand: flags&flagDemand != 0, auth: flags&flagAuth != 0,
		mult: b[2], my: binary.BigEndian.Uint32(b[4:]), your: binary.BigEndian.Uint32(b[8:]),
		minTx: micros(b[12:]), minRx: micros(b[16:]),
	}
	least := headerLen
	if p.auth {
		least += 2
	}
	switch {
	case length < least || length > len(b):
		return bad("length field %d of %d bytes", length, len(b))
	case p.mult == 0:
		return bad("detection multiplier 0")
	case flags&flagMulti != 0:
		return bad("multipoint bit set")
	case p.poll && p.final:
		return bad("poll and final bit set")
	case p.my == 0:
		return bad("my discriminator 0")
	case p.your == 0 && p.state != Down && p.state != AdminDown:
		return bad("your discriminator 0 in state %v", p.state)
	}
	return p, b[:length], nil
}

func micros(b []byte) time.Duration {
	return time.Duration(binary.BigEndian.Uint32(b)) * time.Microsecond
}

// append writes the mandatory section, without an authentication section.
func (p packet) append(b []byte) []byte {
	flags := byte(p.state) << 6
	if p.poll {
		flags |= flagPoll
	}
	if p.final {
		flags |= flagFinal
	}
	if p.demand {
		flags |= flagDemand
	}
	b = append(b, version<<5|byte(p.diag)&31, flags, p.mult, headerLen)
	for _, v := range [...]uint32{p.my, p.your, uint32(p.minTx / time.Microsecond), uint32(p.minRx / time.Microsecond), 0} {
		b = binary.BigEndian.AppendUint32(b, v)
	}
	return b
}

// AuthType is how packets are authenticated.
type AuthType uint8

// The supported authentication types (RFC 5880, 4.1). With AuthNone, only the TTL check keeps out forged packets.
const (
	AuthNone            AuthType = 0
	KeyedSHA1           AuthType = 4
	MeticulousKeyedSHA1 AuthType = 5
)

const (
	authLen = 28 // type, length, key id, reserved, sequence number, digest
	hashAt  = headerLen + 8
)

var errAuth = errors.New("authentication")

// Auth is the authentication of a session; the zero value has none.
type Auth struct {
	Type  AuthType
	KeyID uint8
	Key   string // at most 20 bytes (RFC 5880, 4.4)
}

func (a Auth) sign(b []byte, seq uint32) []byte {
	b[1] |= flagAuth
	b[3] = headerLen + authLen
	b = append(b, byte(a.Type), authLen, a.KeyID, 0)
	b = binary.BigEndian.AppendUint32(b, seq)
	var key [sha1.Size]byte
	copy(key[:], a.Key)
	b = append(b, key[:]...)
	sum := sha1.Sum(b) //nolint:gosec // RFC 5880, 6.7.4
	copy(b[hashAt:], sum[:])
	return b
}

// verify checks the authentication section of a packet that parse has accepted.
func (a Auth) verify(b []byte) (seq uint32, err error) {
	if len(b) != headerLen+authLen || b[headerLen+1] != authLen {
		return 0, fmt.Errorf("%w: section of %d bytes", errAuth, len(b)-headerLen)
	}
	s := b[headerLen:]
	if AuthType(s[0]) != a.Type || s[2] != a.KeyID {
		return 0, fmt.Errorf("%w: type %d with key id %d, want %d with %d", errAuth, s[0], s[2], a.Type, a.KeyID)
	}
	signed := append([]byte(nil), b...)
	var key [sha1.Size]byte
	copy(key[:], a.Key)
	copy(signed[hashAt:], key[:])
	sum := sha1.Sum(signed) //nolint:gosec // RFC 5880, 6.7.4
	if subtle.ConstantTimeCompare(sum[:], b[hashAt:]) != 1 {
		return 0, fmt.Errorf("%w: wrong digest: the keys differ", errAuth)
	}
	return binary.BigEndian.Uint32(s[4:]), nil
}

// inWindow reports whether seq may follow last (RFC 5880, 6.7.4): it is at most three times the multiplier ahead
// and, with meticulous authentication, not equal.
func (a Auth) inWindow(last, seq uint32, mult uint8) bool {
	ahead := seq - last // wraps around
	if a.Type == MeticulousKeyedSHA1 && ahead == 0 {
		return false
	}
	return ahead <= 3*uint32(mult)
}
