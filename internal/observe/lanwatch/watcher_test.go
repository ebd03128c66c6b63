package lanwatch

import (
	"net"
	"net/netip"
	"slices"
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
				if host == '+' {
					q.answer = Answered
				}
			}
			signs = append(signs, map[Sign]byte{Asking: '?', Answered: 'A', Silent: 's'}[q.sign])
		}
		if string(requests) != c.requests || string(signs) != c.signs {
			t.Errorf("%s: got the requests %s and the signs %s, want %s and %s", name, requests, signs, c.requests, c.signs)
		}
	}
}

func TestClassify(t *testing.T) {
	node, gateway, other := net.HardwareAddr{2, 0, 0, 0, 0, 1}, net.HardwareAddr{0, 0, 0x5e, 0, 1, 1}, net.HardwareAddr{2, 0, 0, 0, 0, 3}
	for name, c := range map[string]struct {
		answer answer
		want   Sign
	}{
		"a node that OSPF has made a next hop":       {answer{sender: node, mac: node}, AnsweredByNode},
		"a switch that answers for a node":           {answer{sender: gateway, mac: node}, AnsweredByNode},
		"the gateway":                                {answer{sender: gateway}, Unasked},
		"a virtual MAC address only in the payload":  {answer{sender: other, mac: gateway}, Unasked},
		"a host or a router that rhid does not know": {answer{sender: other, mac: other}, Answered},
	} {
		if got := c.answer.classify([]net.HardwareAddr{node}, []net.HardwareAddr{gateway, node}); got != c.want {
			t.Errorf("%s: got the sign %d, want %d", name, got, c.want)
		}
	}
}

func FuzzParseAnswer(f *testing.F) {
	for target, typeOffset := range map[string]int{"10.1.0.100": len(arpHeader) + 1, "fd00::100": ipv6HeaderSize} {
		address := netip.MustParseAddr(target)
		mac := net.HardwareAddr{2, 0, 0, 0, 0, 1}
		packet, _ := buildRequest(mac, address, address)
		if _, ok := parseAnswer(packet); ok {
			f.Errorf("a request for %s is taken for an answer", target)
		}
		packet[typeOffset]++ // The type of each answer follows that of its request.
		if address.Is6() {
			copy(packet[ipv6HeaderSize+discoverySize:], targetLinkAddress)
		}
		if got, _ := parseAnswer(packet); got.address != address || !slices.Equal(got.mac, mac) {
			f.Errorf("an answer for %s is read as %s at %s", target, got.address, got.mac)
		}
		f.Add(packet)
	}
	f.Fuzz(func(t *testing.T, packet []byte) {
		if a, ok := parseAnswer(packet); ok != a.address.IsValid() {
			t.Errorf("got %v and %t", a, ok)
		}
	})
}
