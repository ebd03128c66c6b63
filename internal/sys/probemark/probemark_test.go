package probemark

import (
	"encoding/hex"
	"net/netip"
	"strings"
	"testing"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/sockets"
)

// The probes here have the form that the latest release sends. They are written out, so that a change of a constant fails the test.
func TestIsProbe(t *testing.T) {
	const (
		addresses4 = "0a000002 c0000201"
		addresses6 = "fd000000000000000000000000000002 20010db8000000000000000000000001"
		tcp20      = "45000028 00004000 40060000" + addresses4
		tcp24      = "4500002c 00004000 40060000" + addresses4
		tcp40      = "4500003c 00004000 40060000" + addresses4
		udp4       = "4500004e 00004000 40110000" + addresses4
		udp6       = "60000000 003a1140" + addresses6
		echo4      = "45000020 00004000 40010000" + addresses4

		toPort80     = "0050 00000063 00000000"
		mss          = "00000000 020404c4"
		linuxOptions = "00000000 020405b4 0402080a 00000001 00000000 01030307"

		nonceAndSender = "1111111111111111 2222222222222222"
		vip4           = "00000000000000000000ffffc0000201"
		vip6           = "20010db8000000000000000000000001"
		signature      = "33333333333333333333333333333333"
	)
	for _, c := range []struct {
		name, packet string
		want         bool
	}{
		{"SYN", tcp24 + "f003" + toPort80 + "6002 1ea7" + mss, true},
		{"SYN behind NAT", tcp24 + "0400" + toPort80 + "6002 1ea7" + mss, true},
		{"SYN with added options", tcp40 + "f003" + toPort80 + "a002 1ea7" + linuxOptions, true},
		{"reset behind NAT", tcp20 + "0400" + toPort80 + "5004 1ea7 00000000", true},
		{"client at a probe's port", tcp40 + "f003" + toPort80 + "a002 faf0" + linuxOptions, false},
		{"small client at a probe's port", tcp24 + "f003" + toPort80 + "6002 1310" + mss, false},
		{"client with a probe's window", tcp40 + "c350" + toPort80 + "a002 1ea7" + linuxOptions, false},
		{"client's ACK with a probe's port and window", tcp20 + "f003" + toPort80 + "5010 1ea7 00000000", false},

		{"path probe", udp4 + "1ea7 1ea7 003a0000 0101" + nonceAndSender + vip4 + signature, true},
		{"path probe behind NAT", udp6 + "0400 1ea7 003a0000 0101" + nonceAndSender + vip6 + signature, true},
		{"datagram with a path probe's size and ports", udp4 + "ee48 1ea7 003a0000" + strings.Repeat("41", 50), false},
		{"datagram that begins like a path probe", udp4 + "0714 0714 003a0000" + strings.Repeat("01", 50), false},
		{"datagram whose payload was not captured", udp4 + "1ea7 1ea7 003a0000", false},

		{"echo request", echo4 + "08000000 f0ff0000 00000007", true},
		{"echo request in a padded frame", echo4 + "08000000 f0ff0000 00000007" + strings.Repeat("00", 14), true},
		{"echo request over IPv6", "60000000 000c3a40" + addresses6 + "80000000 f0000000 00000007", true},
		{"echo reply", echo4 + "00000000 f0ff0000 00000007", false},
		{"small ping with a probe's identifier", echo4 + "08000000 f0ff0001 00000007", false},
		{"ping with a probe's identifier", "45000054 00004000 40010000" + addresses4 + "08000000 f0ff0000" + strings.Repeat("00", 56), false},
	} {
		data, err := hex.DecodeString(strings.ReplaceAll(c.packet, " ", ""))
		p, ok := capture.ParseAny(data)
		if err != nil || !ok {
			t.Fatalf("%s: the packet is malformed: %v", c.name, err)
		}
		if got := IsProbe(&p); got != c.want {
			t.Errorf("%s: IsProbe is %t", c.name, got)
		}
	}
}

func TestIsAbandonedHandshake(t *testing.T) {
	for _, c := range []struct {
		state sockets.States
		port  uint16
		want  bool
	}{
		{sockets.Opening, 61440, true},
		{sockets.Opening, 61695, true},
		{sockets.Opening, 61439, false},
		{sockets.Opening, 61696, false},
		{sockets.Established, 61440, false},
	} {
		s := sockets.Socket{State: c.state, Remote: netip.AddrPortFrom(netip.MustParseAddr("10.0.0.2"), c.port)}
		if got := IsAbandonedHandshake(s); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
