package lanwatch

import (
	"net"
	"net/netip"
	"testing"
)

func TestInquiry(t *testing.T) {
	// A text has one character for each round. In host, + means that the host answers a request of that round.
	// In requests, r is a request. In signs, ? is Asking, A is Answered, and s is Silent.
	for name, c := range map[string]struct{ host, requests, signs string }{
		"nobody answers":        {"---------------", "rrrr---------r-", "????sssssssssss"},
		"the host answers":      {"++++++", "r-r-r-", "?AAAAA"},
		"three requests lost":   {"++---+++", "r-rrrr-r", "?AAAAAAA"},
		"the host goes silent":  {"++------", "r-rrrr--", "?AAAAAss"},
		"a host comes later on": {"-----++++++++++", "rrrr---------r-", "????ssssssssssA"},
	} {
		q := inquiry{sign: Asking}
		var requests, signs []byte
		for _, host := range c.host {
			requests = append(requests, '-')
			if q.advance() {
				requests[len(requests)-1] = 'r'
				q.answered = host == '+'
			}
			signs = append(signs, map[Sign]byte{Asking: '?', Answered: 'A', Silent: 's'}[q.sign])
		}
		if string(requests) != c.requests || string(signs) != c.signs {
			t.Errorf("%s: got the requests %s and the signs %s, want %s and %s", name, requests, signs, c.requests, c.signs)
		}
	}
}

func FuzzParseAnswer(f *testing.F) {
	for target, typeOffset := range map[string]int{"10.1.0.100": len(arpHeader) + 1, "fd00::100": ipv6HeaderSize} {
		address := netip.MustParseAddr(target)
		packet, _ := buildRequest(net.HardwareAddr{2, 0, 0, 0, 0, 1}, address, address)
		if _, ok := parseAnswer(packet); ok {
			f.Errorf("a request for %s is taken for an answer", target)
		}
		packet[typeOffset]++ // The type of each answer follows that of its request.
		if got, _ := parseAnswer(packet); got != address {
			f.Errorf("an answer for %s is read as %s", target, got)
		}
		f.Add(packet)
	}
	f.Fuzz(func(t *testing.T, packet []byte) {
		if address, ok := parseAnswer(packet); ok != address.IsValid() {
			t.Errorf("got %v and %t", address, ok)
		}
	})
}
