package server

import (
	"context"
	"encoding/hex"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"

	"rhid/internal/dns/feed"
	"rhid/internal/dns/latency"
	"rhid/internal/dns/policy"
)

const clientCookie = "0102030405060708"

func preferLatency(s feed.Snapshot) feed.Snapshot {
	for i := range s.Table.Zones[0].Names {
		s.Table.Zones[0].Names[i].Prefer = []policy.Criterion{policy.PreferLatency}
	}
	return s
}

// latencyPlan has no sources, so it causes no probe. Beijing is faster for its targets.
func latencyPlan(targets ...netip.Addr) *latency.Plan {
	plan := &latency.Plan{Settings: latency.Settings{
		Paths: []policy.Path{{Site: "bj"}, {Site: "sh"}}, MaxResolvers: 500, Gap: time.Millisecond, Interval: 5 * time.Second, Rounds: 5,
		Challenges: true, NonceSecret: latency.SharedSecret([]byte("key")),
	}}
	for _, address := range targets {
		plan.Targets = append(plan.Targets, latency.Target{Address: address, Faster: []policy.PathSet{0, 0b01}})
	}
	return plan
}

// newMeasuringResponder passes the probes' targets to probed, and sends nothing.
func newMeasuringResponder(t testing.TB, settings feed.Settings, plan *latency.Plan, probed func(netip.Addr)) *responder {
	r := newResponder(t, settings)
	snapshot := preferLatency(testSnapshot())
	r.server.probe = func(_ context.Context, _ []netip.Addr, target netip.AddrPort) (time.Duration, error) {
		probed(target.Addr())
		return time.Millisecond, nil
	}
	snapshot.Settings = settings
	r.server.ApplyLatency(plan)
	if err := r.server.Apply(snapshot); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.server.close)
	return r
}

func queryWithOptions(options ...dns.EDNS0) *dns.Msg {
	query := new(dns.Msg).SetQuestion("www.g.test.", dns.TypeA).SetEdns0(maxUDPSize, false)
	query.IsEdns0().Option = options
	return query
}

func cookieOption(text string) dns.EDNS0 {
	return &dns.EDNS0_LOCAL{Code: dns.EDNS0COOKIE, Data: must(hex.DecodeString(text))}
}

// exchangeCookie returns the address, "truncated" or the response code, and the response's cookie.
func (r *responder) exchangeCookie(query *dns.Msg, source netip.Addr) (result, cookie string) {
	var reply dns.Msg
	if err := reply.Unpack(r.respond(must(query.Pack()), source, time.Now(), nil)); err != nil {
		return err.Error(), ""
	}
	for _, option := range reply.IsEdns0().Option {
		if c, ok := option.(*dns.EDNS0_COOKIE); ok {
			cookie = c.Cookie
		}
	}
	switch {
	case reply.Truncated:
		return "truncated", cookie
	case len(reply.Answer) == 2:
		return "alias:" + dns.Field(reply.Answer[1], 1), cookie
	case len(reply.Answer) == 1:
		return dns.Field(reply.Answer[0], 1), cookie
	}
	return dns.RcodeToString[reply.Rcode], cookie
}

func TestLatencyDecidesOnlyWithoutAUsableSubnet(t *testing.T) {
	const beijing, shanghai = "192.0.2.1", "192.0.2.2"
	resolver := addr("10.2.0.53") // in the south
	for subnet, want := range map[string]string{"": beijing, "192.168.0.0": beijing, "10.2.0.0": shanghai} {
		r := newMeasuringResponder(t, feed.Settings{}, latencyPlan(resolver), nil)
		query := queryWithOptions()
		if subnet != "" {
			ecs := &dns.EDNS0_SUBNET{Code: dns.EDNS0SUBNET, Family: familyIPv4, SourceNetmask: 24, Address: addr(subnet).AsSlice()}
			query = queryWithOptions(ecs)
		}
		if got, _ := r.exchangeCookie(query, resolver.Next()); got != want {
			t.Errorf("subnet %q: %s, want %s", subnet, got, want)
		}
	}
}

func TestCookiesAreAlwaysAnsweredAndChallengesNeedLatency(t *testing.T) {
	r := newMeasuringResponder(t, feed.Settings{}, latencyPlan(), nil)
	query := queryWithOptions(cookieOption(clientCookie))
	cookieOnly := queryWithOptions(cookieOption(clientCookie))
	wrongCookieOnly := queryWithOptions(cookieOption(strings.Repeat(clientCookie, 3)))
	cookieOnly.Question = nil
	wrongCookieOnly.Question = nil
	for _, want := range []struct {
		source, results string
		latency         bool
	}{
		{"10.2.1.1", "192.0.2.2 192.0.2.2 alias:192.0.2.2 192.0.2.2 NOERROR BADCOOKIE", true},
		{"10.2.2.1", "192.0.2.2 192.0.2.2 192.0.2.2 192.0.2.2 NOERROR BADCOOKIE", false},
	} {
		var results []string
		for _, q := range []*dns.Msg{query, query, query, query, cookieOnly, wrongCookieOnly} {
			result, cookie := r.exchangeCookie(q, addr(want.source))
			results = append(results, result)
			if len(cookie) != 48 || !strings.HasPrefix(cookie, clientCookie) {
				t.Errorf("latency on: %t; cookie %q", want.latency, cookie)
			}
		}
		if got := strings.Join(results, " "); got != want.results {
			t.Errorf("latency on: %t; got %s, want %s", want.latency, got, want.results)
		}
		if err := r.server.Apply(testSnapshot()); err != nil {
			t.Fatal(err)
		}
	}
}

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestSpoofedSourcesCauseNoProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var probed sync.Map
		plan := latencyPlan()
		plan.Settings.Sources = []latency.Source{{Site: "bj"}}
		r := newMeasuringResponder(t, feed.Settings{}, plan, func(target netip.Addr) { probed.Store(target, true) })
		coordinator := latency.NewCoordinator("a", nil)
		nextSecond := func() {
			synctest.Sleep(time.Second)
			r.server.Confirm()
			coordinator.Exchange(t.Context(), &plan.Settings, nil, r.server.LatencyReport(), r.server.ApplyLatency)
		}
		byCookie, byTCP := addr("198.51.100.53"), addr("2001:db8::53")
		_, cookie := r.exchangeCookie(queryWithOptions(cookieOption(clientCookie)), byCookie)
		var packets [][]byte // the last has a cookie that is valid for another address
		guessed := cookie[:32] + clientCookie
		for _, options := range [][]dns.EDNS0{nil, {cookieOption(clientCookie)}, {cookieOption(guessed)}, {cookieOption(cookie)}} {
			packets = append(packets, must(queryWithOptions(options...).Pack()))
		}
		const sources, seconds = 100_000, 20
		buffer := make([]byte, maxUDPSize)
		before := liveHeap()
		for i := range sources {
			source := netip.AddrFrom4([4]byte{byte(20 + i>>16), byte(i >> 8), byte(i), 1})
			if i%2 == 1 {
				source = netip.AddrFrom16([16]byte{0x3f, 0xff, 0, byte(i >> 16), byte(i >> 8), byte(i), 15: 1})
			}
			for _, packet := range packets {
				r.respond(packet, source, time.Now(), buffer)
			}
			if (i+1)%(sources/seconds) == 0 {
				nextSecond()
			}
		}
		growth := liveHeap() - before
		report := r.server.LatencyReport()
		t.Logf("the heap grew by %d bytes; %d challenges", growth, report.Counters.Challenges)
		if len(report.Resolvers) > 0 || report.Counters.Challenges > 10*seconds || growth > 64<<10 {
			t.Errorf("%d resolvers listed; want none, at most 10 challenges a second, and under 64 KiB", len(report.Resolvers))
		}

		r.respond(packets[3], byCookie, time.Now(), buffer)
		(&responder{server: r.server}).respond(packets[0], byTCP, time.Now(), buffer)
		for range 10 {
			nextSecond()
		}
		var targets []netip.Addr
		for target := range probed.Range {
			targets = append(targets, target.(netip.Addr)) //nolint:errcheck // the keys are addresses
		}
		if slices.SortFunc(targets, netip.Addr.Compare); !slices.Equal(targets, []netip.Addr{byCookie, byTCP}) {
			t.Errorf("probed %v, want only the two proven addresses", targets)
		}
	})
}

// latencyLoad is a responder with 500 resolvers, which are in its table if it measures.
type latencyLoad struct {
	*responder
	sources []netip.Addr
	packets [][]byte
	buffer  []byte
}

func newLatencyLoad(t testing.TB, kind string, on bool) *latencyLoad {
	settings := feed.Settings{RateLimit: feed.RateLimit{PerSecond: 1 << 30}}
	l := &latencyLoad{responder: newResponder(t, settings), buffer: make([]byte, maxUDPSize)}
	for i := range 500 {
		l.sources = append(l.sources, netip.AddrFrom4([4]byte{10, byte(2 + i>>8), byte(i), 53}))
	}
	if on {
		l.responder = newMeasuringResponder(t, settings, latencyPlan(l.sources...), nil)
	}
	for _, source := range l.sources {
		packet := must(queryWithOptions().Pack())
		switch kind {
		case "subnet":
			packet = fromHex(rawQueries[0].packet)
		case "cookie":
			_, cookie := l.exchangeCookie(queryWithOptions(cookieOption(clientCookie)), source)
			packet = must(queryWithOptions(cookieOption(clientCookie + strings.TrimPrefix(cookie, clientCookie))).Pack())
		}
		l.packets = append(l.packets, packet)
	}
	tcp := &responder{server: l.server}
	for on && len(l.server.LatencyReport().Resolvers) < len(l.sources) {
		for _, source := range l.sources {
			tcp.outcome(queryFor("www.g.test."), source.String())
		}
		<-time.After(100 * time.Millisecond)
	}
	return l
}

func (l *latencyLoad) run() time.Duration {
	start := time.Now()
	for i, source := range l.sources {
		l.respond(l.packets[i], source, start, l.buffer)
	}
	return time.Since(start)
}

func TestLatencyDoesNotAllocate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		load := newLatencyLoad(t, "cookie", true)
		if allocations := testing.AllocsPerRun(10, func() { load.run() }); allocations != 0 {
			t.Errorf("%v allocations", allocations)
		}
	})
}

// BenchmarkLatency alternates between off and on, and compares the first deciles, which other work on the machine has not interrupted.
func BenchmarkLatency(b *testing.B) {
	for _, kind := range []string{"subnet", "plain", "cookie"} {
		b.Run(kind, func(b *testing.B) {
			loads := [2]*latencyLoad{newLatencyLoad(b, kind, false), newLatencyLoad(b, kind, true)}
			var times [2][]time.Duration
			for b.Loop() {
				for i, load := range loads {
					times[i] = append(times[i], load.run())
				}
			}
			decile := func(i int) float64 {
				slices.Sort(times[i])
				return float64(times[i][len(times[i])/10]) / float64(len(loads[i].sources))
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(decile(0), "ns/query-off")
			b.ReportMetric(decile(1), "ns/query-on")
			b.ReportMetric(100*decile(0)/decile(1), "%-of-rate")
		})
	}
}
