package ippacket

import (
	"encoding/hex"
	"net/netip"
	"strings"
	"testing"
)

func TestPacket(t *testing.T) {
	address := netip.MustParseAddr
	for _, c := range []struct {
		header            Header
		want              string
		transportChecksum uint16
	}{
		{
			Header{From: address("192.0.2.1"), To: address("192.0.2.2"), Protocol: 17, HopLimit: 64, ID: 7, DontFragment: true},
			"4500 0016 0007 4000 4011 b6cc c0000201 c0000202 abcd", 0xd01a,
		},
		{
			Header{From: address("2001:db8::1"), To: address("2001:db8::2"), Protocol: 17, HopLimit: 64, ID: 7},
			"6000 0007 0002 1140 20010db8000000000000000000000001 20010db8000000000000000000000002 abcd", 0xf8a9,
		},
	} {
		payload := Words(0xabcd)
		if got := hex.EncodeToString(c.header.Packet(payload)); got != strings.ReplaceAll(c.want, " ", "") {
			t.Errorf("%+v gives %s, want %s", c.header, got, c.want)
		}
		if got := c.header.TransportChecksum(payload); got != c.transportChecksum {
			t.Errorf("%+v has the transport checksum %#x, want %#x", c.header, got, c.transportChecksum)
		}
	}
}

func TestChecksumOfTheExampleInRFC1071(t *testing.T) {
	if got, want := Checksum(Words(0x0001, 0xf203, 0xf4f5, 0xf6f7)), ^uint16(0xddf2); got != want {
		t.Errorf("got %#x, want %#x", got, want)
	}
}
