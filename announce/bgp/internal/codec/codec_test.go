package codec

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
)

func TestNotificationNames(t *testing.T) {
	for in, want := range map[[2]uint8]string{
		{6, 2}:   "cease: administrative shutdown (6/2)",
		{6, 10}:  "cease: BFD down (6/10)",
		{2, 2}:   "OPEN message error: bad peer AS (2/2)",
		{4, 0}:   "hold timer expired (4/0)",
		{8, 0}:   "send hold timer expired (8/0)",
		{3, 7}:   "UPDATE message error (3/7)",
		{6, 99}:  "cease (6/99)",
		{0, 0}:   "unknown (0/0)",
		{200, 1}: "unknown (200/1)",
	} {
		if got := notificationName(in[0], in[1]); got != want {
			t.Errorf("%v: %q, want %q", in, got, want)
		}
	}
}

// A malformed attribute that a remote AS can cause must never reset the session (RFC 7606).
func TestMalformedAttributes(t *testing.T) {
	all := func(netip.Prefix, bool) bool { return true }
	bare := func(attrs ...[]byte) []byte {
		a := slices.Concat(attrs...)
		return slices.Concat([]byte{0, 0, 0, byte(len(a))}, a, []byte{32, 192, 0, 2, 10})
	}
	origin := attribute(FlagTransitive, AttrOrigin, 0)
	path := attribute(FlagTransitive, AttrASPath)
	hop := attribute(FlagTransitive, AttrNextHop, 1, 2, 3, 4)
	for _, tt := range []struct {
		name  string
		body  []byte
		why   string
		reset uint8 // subcode
	}{
		{"good", bare(origin, path, hop), "", 0},
		{"unknown optional", bare(origin, path, hop, attribute(0xc0, 99, 1)), "", 0},
		{"an aggregate", bare(origin, path, hop, attribute(0x40, AttrAtomic), attribute(0xc0, 7, make([]byte, 8)...)), "", 0},
		{"unknown well-known", bare(origin, path, hop, attribute(0x40, 99, 1)), "an unknown well-known attribute", 0},
		{"no ORIGIN", bare(path, hop), "no ORIGIN", 0},
		{"no NEXT_HOP", bare(origin, path), "no NEXT_HOP", 0},
		{"ORIGIN 3", bare(attribute(0x40, AttrOrigin, 3), path, hop), "ORIGIN", 0},
		{"confederation", bare(origin, attribute(0x40, AttrASPath, 3, 1, 0, 0, 0, 1), hop), "AS_PATH", 0},
		{"segment of nobody", bare(origin, attribute(0x40, AttrASPath, 2, 0), hop), "AS_PATH", 0},
		{"communities of 3 bytes", bare(origin, path, hop, attribute(0xc0, AttrComms, 1, 2, 3)), "COMMUNITIES", 0},
		{"large ones of 13", bare(origin, path, hop, attribute(0xc0, AttrLarge, make([]byte, 13)...)), "LARGE_COMMUNITIES", 0},
		{"flags", bare(attribute(0xc0, AttrOrigin, 0), path, hop), "attribute flags", 0},
		{"overrun", bare(origin, path, hop, []byte{0xc0, 99, 7}), "attributes overrun their length", 0},
		{"MP_REACH twice", bare(origin, path, hop, attribute(0x80, AttrMPReach, 0, 99, 1, 0, 0), attribute(0x80, AttrMPReach, 0, 99, 1, 0, 0)),
			"", 1},
		{"MP_REACH cut", bare(origin, path, hop, attribute(0x80, AttrMPReach, 0, 2, 1, 16)), "", 9},
	} {
		r := &UpdateParser{FourOctet: true, Want: all}
		u, note := r.Parse(tt.body)
		switch {
		case tt.reset != 0 && (note == nil || note.Code != 3 || note.Subcode != tt.reset):
			t.Errorf("%s: %+v, want the end of the session with 3/%d", tt.name, note, tt.reset)
		case tt.reset != 0:
		case note != nil || u.Malformed != tt.why:
			t.Errorf("%s: %q, %v; want %q", tt.name, u.Malformed, note, tt.why)
		case tt.why == "" && fmt.Sprint(u.Announced) != "[192.0.2.10/32]",
			tt.why != "" && (len(u.Announced) != 0 || fmt.Sprint(u.Withdrawn) != "[192.0.2.10/32]"):
			t.Errorf("%s: announced %v, withdrawn %v", tt.name, u.Announced, u.Withdrawn)
		}
	}
}

func FuzzOpen(f *testing.F) {
	for _, o := range []OpenMessage{
		{ASN: 65000, Hold: 9, ID: [4]byte{1, 2, 3, 4}, V4: true, V6: true, Extended: true, FourOctet: true, Refresh: true, Host: "r1"},
		{ASN: 4200000000, Hold: 3, ID: [4]byte{1}, FourOctet: true},
	} {
		f.Add(o.Pack()[HeaderLen:])
	}
	f.Add([]byte{4, 0, 1, 0, 9, 1, 2, 3, 4, 255, 255, 0, 5, 2, 0, 2, 2, 0}) // RFC 9072
	f.Fuzz(func(t *testing.T, body []byte) {
		o, note := ParseOpen(body)
		if note != nil || (!o.V4 && !o.V6) { // which the speaker refuses
			return
		}
		again, note := ParseOpen(o.Pack()[HeaderLen:])
		again.multiprotocolListed = false
		o.multiprotocolListed = false
		if note != nil || (!o.FourOctet && o.ASN > 65535) || again.V6 != o.V6 || again.V4 != o.V4 || again.ASN != o.ASN ||
			again.Extended != o.Extended {
			t.Errorf("%+v became %+v, %v", o, again, note)
		}
	})
}

func attribute(flags, kind byte, value ...byte) []byte {
	return append([]byte{flags | FlagExtLength, kind, byte(len(value) >> 8), byte(len(value))}, value...)
}
