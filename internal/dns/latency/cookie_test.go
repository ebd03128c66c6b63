package latency

import (
	"encoding/hex"
	"testing"
	"time"
)

// The secrets, and the cookies that are issued here, are test vectors of RFC 9018.
func TestCookies(t *testing.T) {
	const (
		secret, source, issued = "e5e973e5a6b2a43f48e7dc849e37bfcf", "198.51.100.100", 1559731985
		client, full           = "2464c4abcf10c957", "2464c4abcf10c957010000005cf79f111f8130c3eee29480"
	)
	for _, c := range []struct {
		name, secret, option, source string
		now                          int64
		proven                       bool
		reply                        string // empty: any other than the option
	}{
		{"first query", secret, client, source, issued, false, full},
		{"returned", secret, full, source, issued + 60, true, full},
		{"renewed", secret, full, source, issued + 2400, true, client + "010000005cf7a871d4a564a1442aca77"},
		{"expired", secret, full, source, issued + 3601, false, ""},
		{"from the future", secret, full, source, issued - 301, false, ""},
		{"another source", secret, full, "198.51.100.101", issued, false, ""},
		{"another client cookie", secret, "ff" + full[2:], source, issued, false, ""},
		{"too long", secret, full + "00", source, issued, false, full},
		{"another secret", "00" + secret[2:], full, source, issued, false, ""},
		{
			"IPv6", "445536bcd2513298075a5d379663c962", "22681ab97d52c298", "2001:db8:220:1:59de:d0f4:8769:82b8", 1559741961,
			false, "22681ab97d52c298010000005cf7c609a6bb79d16625507a",
		},
	} {
		key, _ := hex.DecodeString(c.secret)
		option, _ := hex.DecodeString(c.option)
		var reply [CookieSize]byte
		proven := new(CookieSecret(key)).Reply(&reply, option, addr(c.source), time.Unix(c.now, 0))
		if got := hex.EncodeToString(reply[:]); proven != c.proven || (c.reply != "" && got != c.reply) || (c.reply == "" && got == c.option) {
			t.Errorf("%s: proven %t with reply %s, want %t with %q", c.name, proven, got, c.proven, c.reply)
		}
	}
}
