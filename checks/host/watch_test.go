package host

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/checks/tcpwatch"
)

// counter is a fake watch that returns fixed counts.
type counter struct {
	good   uint64
	broken error
	closed chan struct{}
}

func (c *counter) Read() (tcpwatch.Seen, error) { return tcpwatch.Seen{Good: c.good}, c.broken }

func (c *counter) Close() error {
	close(c.closed)
	return nil
}

// watching returns a watchProbe that opens counters and appends them to opened.
func watching(opened *[]*counter) *watchProbe {
	return &watchProbe{
		target: checks.Target{Addr: netip.MustParseAddr("127.0.0.1"), Port: 80, Limit: probeLimit},
		keep:   &watchState{},
		open: func(netip.AddrPort) (watch, error) {
			c := &counter{good: 10, closed: make(chan struct{})}
			*opened = append(*opened, c)
			return c, nil
		},
		count: func(s *tcpwatch.Seen) checks.Counts { return checks.Counts{OK: s.Good} },
	}
}

// A watch survives a reload, reopens after an error, and stays closed after Release.
func TestWatchProbe(t *testing.T) {
	var opened []*counter
	p := watching(&opened)
	counts := func(p checks.Prober) checks.Counts {
		t.Helper()
		res := p.Probe(t.Context())
		if !res.OK || res.Counts == nil {
			t.Fatalf("%+v", res)
		}
		return *res.Counts
	}
	if d := cmp.Diff(checks.Counts{Detail: "has begun to watch"}, counts(p)); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff(checks.Counts{OK: 10}, counts(p)); d != "" {
		t.Error(d)
	}
	next := watching(&opened)
	next.Inherit(p)
	if d := cmp.Diff(checks.Counts{OK: 10}, counts(next)); d != "" || len(opened) != 1 {
		t.Errorf("after a reload: %s, opened %d times", d, len(opened))
	}
	opened[0].broken = errors.New("the kernel is out of sorts")
	if d := cmp.Diff(checks.Counts{OK: 10}, counts(next)); d != "" {
		t.Errorf("what it read before an error: %s", d)
	}
	<-opened[0].closed
	counts(next) // opens a new watch
	opened[1].good = 0
	opened[1].broken = opened[0].broken
	if res := next.Probe(t.Context()); res.OK || res.Cause != checks.CauseInternal || res.Detail != "the kernel is out of sorts" {
		t.Errorf("%+v", res)
	}
	<-opened[1].closed
	if d := cmp.Diff(checks.Counts{Detail: "has begun to watch"}, counts(next)); d != "" {
		t.Error(d)
	}
	next.Release()
	<-opened[2].closed
	if res := next.Probe(t.Context()); res.OK || len(opened) != 3 {
		t.Errorf("after it was let go: %+v, opened %d times", res, len(opened))
	}
}

func TestDiagCounts(t *testing.T) {
	seen := tcpwatch.Seen{Good: 6, Unanswered: 2, Refused: 2, Reset: 1, Segments: 100, Retransmits: 20, Open: 4, RTT: 1500000}
	const detail = "of 11 connections 2 got no answer to their SYN, 2 were refused, 1 were reset before an answer; " +
		"100 segments sent, 20 retransmitted; 4 open, round trip time 1.5ms"
	if d := cmp.Diff(checks.Counts{OK: 6, Fail: 5, Latency: 1500000, Detail: detail}, (&tcpDiagOptions{}).counts(&seen)); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff(checks.Counts{OK: 80, Fail: 20, Latency: 1500000, Detail: detail},
		(&tcpDiagOptions{Count: countSegments}).counts(&seen)); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff(checks.Counts{Latency: 1500000}, (&tcpDiagOptions{}).counts(&tcpwatch.Seen{Open: 4, RTT: 1500000})); d != "" {
		t.Errorf("without traffic: %s", d)
	}
}

func TestCaptureCounts(t *testing.T) {
	seen := tcpwatch.Seen{
		Good: 10, Unanswered: 1, Refused: 2, Reset: 3, Handshake: tcpwatch.Delay{N: 4, Sum: 400000},
		Segments: 100, Retransmits: 7, Answers: 50, ZeroWindows: 5, Sample: 8,
		Status: [6]uint64{0, 0, 20, 3, 4, 6}, NoAnswer: 2, FirstByte: tcpwatch.Delay{N: 10, Sum: 50000000}, Packets: 500,
	}
	const (
		connections = "of 16 connections 1 got no answer to their SYN, 2 were refused, 3 were reset before an answer; "
		rest        = "100 segments, 7 retransmitted; 5 of 50 segments of the server closed the window; one connection in 8 is sampled"
		requests    = "HTTP status 2xx 20, 3xx 3, 4xx 4, 5xx 6, no answer 2, first byte after 5ms; "
	)
	for what, want := range map[string]checks.Counts{
		"":            {OK: 10, Fail: 6, Latency: 100000, Detail: connections + rest},
		countRequests: {OK: 27, Fail: 14, Latency: 5000000, Detail: connections + requests + rest},
		countSegments: {OK: 93, Fail: 7, Detail: connections + rest},
		countWindows:  {OK: 45, Fail: 5, Detail: connections + rest},
	} {
		o := &captureOptions{Count: what}
		if d := cmp.Diff(want, o.counts(&seen)); d != "" {
			t.Errorf("%s: %s", what, d)
		}
		if d := cmp.Diff(checks.Counts{}, o.counts(&tcpwatch.Seen{Sample: 8})); d != "" {
			t.Errorf("%s, without traffic: %s", what, d)
		}
	}
}
