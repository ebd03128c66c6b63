package latency

import (
	"net/netip"
	"testing"
	"time"

	"rhid/internal/dns/policy"
)

var (
	addr           = netip.MustParseAddr
	bj, sh, gz     = policy.Path{Site: "bj"}, policy.Path{Site: "sh"}, policy.Path{Site: "gz"}
	resolver, next = addr("192.0.2.53"), addr("198.51.100.53")
)

// defaults returns the default settings of a node that measures the given paths.
func defaults(own ...policy.Path) *Settings {
	s := &Settings{
		Paths: []policy.Path{bj, sh, gz}, MaxResolvers: 500, Gap: 8 * time.Millisecond,
		Interval: 5 * time.Second, Rounds: 5, Margin: 0.25, MinMargin: 5 * time.Millisecond,
	}
	for _, path := range own {
		s.Sources = append(s.Sources, Source{Path: path})
	}
	return s
}

func prefixes(texts ...string) (list []netip.Prefix) {
	for _, text := range texts {
		list = append(list, netip.MustParsePrefix(text))
	}
	return list
}

// nthNetwork returns an address in a /24 of its own.
func nthNetwork(i int) netip.Addr {
	return netip.AddrFrom4([4]byte{byte(20 + i>>16), byte(i >> 8), byte(i), 53})
}

func TestPermits(t *testing.T) {
	everything := prefixes("0.0.0.0/0", "::/0")
	for _, c := range []struct {
		addresses   []string
		allow, deny []netip.Prefix
		want        bool
	}{
		{[]string{"192.0.2.1", "10.0.0.1", "2001:db8::1"}, nil, nil, true},
		{[]string{"127.0.0.1", "::1"}, nil, nil, false},
		{[]string{"127.0.0.1", "::1", "::ffff:127.0.0.1", "0.0.0.0", "0.1.2.3", "::", "2001:db8::1%eth0"}, everything, nil, false},
		{[]string{"224.0.0.1", "ff02::1", "255.255.255.255", "240.0.0.1", "169.254.1.1", "fe80::1"}, everything, nil, false},
		{[]string{"127.0.0.2"}, prefixes("127.0.0.0/8"), nil, true},
		{[]string{"192.0.2.1"}, prefixes("192.0.2.0/24"), prefixes("192.0.2.128/25"), true},
		{[]string{"192.0.2.129", "198.51.100.1", "2001:db8::1"}, prefixes("192.0.2.0/24"), prefixes("192.0.2.128/25"), false},
	} {
		for _, address := range c.addresses {
			if got := (&Settings{Allow: c.allow, Deny: c.deny}).Permits(addr(address)); got != c.want {
				t.Errorf("%s with allow %v and deny %v: %t, want %t", address, c.allow, c.deny, got, c.want)
			}
		}
	}
	if defaults().Permits(netip.Addr{}) {
		t.Error("the zero address is permitted")
	}
}
