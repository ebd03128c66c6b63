// Package diagnose finds MD5 password and TTL security mismatches that keep a session down.
package diagnose

import (
	"bytes"
	"cmp"
	"crypto/md5" //nolint:gosec // RFC 2385
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/ipaddr"
)

// Neighbour holds the session settings that both sides must agree on.
type Neighbour struct {
	Address, Source   netip.Addr
	Password          string
	TTLSecurity, IBGP bool
}

// Capture holds copies of a neighbour's TCP segments during session setup. It is needed because the kernel
// silently drops segments with a wrong MD5 signature or TTL.
type Capture struct{ *os.File }

const (
	maxSegments  = 64 // limit on segments examined
	flagReset    = 4
	optionMD5    = 19 // RFC 2385
	tcpHeaderLen = 20
)

// Start begins a capture. Without CAP_NET_RAW, the capture stays empty.
func Start(n Neighbour) Capture {
	family := unix.AF_INET6
	level := unix.IPPROTO_IPV6
	option := unix.IPV6_RECVHOPLIMIT
	if n.Address.Is4() {
		family = unix.AF_INET
		level = unix.IPPROTO_IP
		option = unix.IP_RECVTTL
	}
	fd, err := unix.Socket(family, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.IPPROTO_TCP)
	if err != nil {
		return Capture{}
	}
	c := Capture{os.NewFile(uintptr(fd), "capture")}
	err = unix.SetsockoptInt(fd, level, option, 1)
	if n.Source.IsValid() {
		err = errors.Join(err, unix.Bind(fd, sockaddr(n.Source)))
	}
	if errors.Join(err, unix.Connect(fd, sockaddr(n.Address))) != nil {
		_ = c.Close()
		return Capture{}
	}
	return c
}

func sockaddr(a netip.Addr) unix.Sockaddr {
	if a.Is4() {
		return &unix.SockaddrInet4{Addr: a.As4()}
	}
	to := &unix.SockaddrInet6{Addr: a.As16()}
	if ifi, err := net.InterfaceByName(a.Zone()); err == nil {
		to.ZoneId = uint32(ifi.Index) //nolint:gosec // small
	}
	return to
}

type segment struct {
	ttl             int
	hasData         bool
	signed          bool
	passwordMatches bool   // signed with the password that is configured here
	digest          []byte // of the signature
	tcp             []byte
}

// Stage is how far a connection progressed before it failed.
type Stage int

// The stages of a connection.
const (
	NotConnected Stage = iota // the TCP handshake failed
	Connected                 // the handshake completed, so the passwords match
	Answered                  // the neighbour received this host's data
)

// Explain describes the mismatch between n and this host, or returns "" if the capture shows none.
func (c Capture) Explain(n Neighbour, r Stage) string {
	if c.File == nil {
		return ""
	}
	rc, err := c.SyscallConn()
	if err != nil {
		return "" // closed
	}
	var segments []segment
	_ = rc.Control(func(fd uintptr) {
		buf := make([]byte, 256)
		oob := make([]byte, 64)               // the segments of a setup are short
		own, err := unix.Getsockname(int(fd)) //nolint:gosec // a descriptor
		if err != nil {
			return
		}
		for range maxSegments {
			size, more, _, from, err := unix.Recvmsg(int(fd), buf, oob, unix.MSG_DONTWAIT) //nolint:gosec // a descriptor
			if err != nil {
				return
			}
			if ipaddr.OfSocket(from).Addr() != n.Address.WithZone("") { // before it was connected, the socket received from any source
				continue
			}
			if s, ok := parseSegment(buf[:size], oob[:more], n.Address.Is4()); ok {
				truncated := size == len(buf) // such a segment cannot be verified
				s.passwordMatches = truncated || s.signedWith(n.Password, n.Address, ipaddr.OfSocket(own).Addr())
				segments = append(segments, s)
			}
		}
	})
	return explainAll(segments, n, r)
}

// explainAll returns the last mismatch that the segments show. If the neighbour's BGP daemon has sent data, the TTL of
// that segment counts for all, because FRR's listening socket always uses 255.
func explainAll(segments []segment, n Neighbour, r Stage) (why string) {
	fromDaemon := slices.IndexFunc(segments, func(s segment) bool { return s.hasData })
	for _, s := range segments {
		if fromDaemon >= 0 {
			s.ttl = segments[fromDaemon].ttl
		}
		why = cmp.Or(s.explain(n, r), why)
	}
	return why
}

func (s segment) explain(n Neighbour, r Stage) string {
	switch {
	case s.ttl < 255 && n.TTLSecurity:
		return "the neighbour has no TTL security for this host, and it is configured here; is this host configured there?"
	case s.ttl == 255 && !n.TTLSecurity && !n.IBGP && r < Answered: // some routers always use 255 for iBGP
		return "the neighbour has TTL security for this host, and none is configured here"
	case r >= Connected:
		return ""
	case s.signed && n.Password == "":
		return "the neighbour has an MD5 password for this host, and none is configured here"
	case s.signed && s.passwordMatches:
		return ""
	case s.signed:
		return "the neighbour has another MD5 password for this host than is configured here"
	case n.Password != "":
		return "the neighbour has no MD5 password for this host, and one is configured here"
	}
	return ""
}

// signedWith reports whether the segment's MD5 signature matches password (RFC 2385).
func (s segment) signedWith(password string, from, to netip.Addr) bool {
	size := len(s.tcp)
	pseudo := []byte{0, unix.IPPROTO_TCP, byte(size >> 8), byte(size)}
	if to.Is6() {
		pseudo = []byte{0, 0, byte(size >> 8), byte(size), 0, 0, 0, unix.IPPROTO_TCP}
	}
	header := slices.Clone(s.tcp[:tcpHeaderLen])
	header[16], header[17] = 0, 0 // the checksum
	data := s.tcp[min(size, 4*int(s.tcp[12]>>4)):]
	sum := md5.Sum(slices.Concat(from.AsSlice(), to.AsSlice(), pseudo, header, data, []byte(password))) //nolint:gosec // required by RFC 2385
	return bytes.Equal(sum[:], s.digest)
}

// parseSegment parses a TCP header, skipping any IPv4 header, and reads the TTL from the control message.
func parseSegment(b, control []byte, v4 bool) (s segment, ok bool) {
	if v4 {
		if len(b) < 1 || len(b) < 4*int(b[0]&15) {
			return s, false
		}
		b = b[4*int(b[0]&15):]
	}
	if len(b) < tcpHeaderLen || b[13]&flagReset != 0 { // BGP daemons do not sign resets
		return s, false
	}
	messages, err := unix.ParseSocketControlMessage(control)
	if err != nil || len(messages) != 1 || len(messages[0].Data) != 4 {
		return s, false
	}
	s.tcp = b
	s.ttl = int(binary.NativeEndian.Uint32(messages[0].Data))
	s.hasData = len(b) > 4*int(b[12]>>4)
	for options := b[tcpHeaderLen:max(tcpHeaderLen, min(len(b), 4*int(b[12]>>4)))]; len(options) > 0; {
		switch kind := options[0]; {
		case kind == 1:
			options = options[1:]
		case kind == 0, len(options) < 2 || options[1] < 2 || int(options[1]) > len(options):
			return s, true
		default:
			if kind == optionMD5 {
				s.signed = true
				s.digest = options[2:options[1]]
			}
			options = options[options[1]:]
		}
	}
	return s, true
}
