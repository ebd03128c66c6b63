package importer

import (
	"testing"
	"time"
)

// A failure is noticed no later than by ExaBGP, and a command still has its whole timeout.
func TestExaBGPTimersAreKept(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		options                     string
		timeout, failsAtOnce, hangs time.Duration // ExaBGP's, at worst
		checks                      int
	}{
		{"", 5 * s, 7 * s, 22 * s, 2},
		{"--timeout 1", s, 7 * s, 10 * s, 1},
		{"--timeout 2", 2 * s, 7 * s, 13 * s, 1},
		{"--fall 1", 5 * s, 5 * s, 10 * s, 1},
		{"--fall 2", 5 * s, 6 * s, 16 * s, 2},
		{"--fall 10", 5 * s, 14 * s, 64 * s, 2},
		{"--fast-interval 0.5", 5 * s, 6 * s, 21 * s, 2},
		{"--interval 30 --timeout 10", 10 * s, 32 * s, 62 * s, 1},
	} {
		for _, command := range []string{"/bin/check", "'curl -f http://localhost/'"} {
			out, err := importTexts(t, ExaBGP, nodesOnly(), healthcheck("--ip 10.255.0.10 --cmd "+command+" "+tt.options))
			if err != nil {
				t.Fatal(err)
			}
			checks := load(t, out, "lb-1").Checks
			var timeout, failsAtOnce, hangs time.Duration
			for _, c := range checks { // the service is down when all are
				detection := c.Interval + time.Duration(c.Fall-1)*c.FastInterval
				timeout = max(timeout, c.Timeout)
				failsAtOnce = max(failsAtOnce, detection)
				missedStarts := time.Duration(c.Fall-1) * c.FastInterval // by runs that end at their timeout
				hangs = max(hangs, detection+missedStarts+c.Timeout)
			}
			keepsTimeout := (tt.timeout - timeout).Abs() <= 10*time.Millisecond
			if len(checks) != tt.checks || !keepsTimeout || failsAtOnce > tt.failsAtOnce || hangs > tt.hangs {
				t.Errorf("%q: timeout %s, failure after %s, hang after %s:\n%s", tt.options, timeout, failsAtOnce, hangs, out)
			}
		}
	}
}
