package latency

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/miekg/dns"
)

func TestProbeCountsOnlyAMatchingReply(t *testing.T) {
	for _, matching := range []bool{true, false} {
		server, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		result := make(chan error)
		source := addr("127.0.0.2")
		go func() {
			_, err := Probe(t.Context(), []netip.Addr{addr("::1"), source}, netip.MustParseAddrPort(server.LocalAddr().String()))
			result <- err
		}()
		packet := make([]byte, 512)
		query := new(dns.Msg)
		size, from, err := server.ReadFromUDPAddrPort(packet)
		if err := errors.Join(err, query.Unpack(packet[:size])); err != nil {
			t.Fatal(err)
		}
		want := []dns.Question{{Name: ".", Qtype: dns.TypeSOA, Qclass: dns.ClassINET}}
		if from.Addr() != source || query.RecursionDesired || !cmp.Equal(query.Question, want) {
			t.Errorf("probe from %s:\n%v", from, query)
		}
		refusal := func(id uint16) *dns.Msg {
			return &dns.Msg{Id: id, Response: true, Rcode: dns.RcodeRefused}
		}
		replies := []*dns.Msg{query, refusal(query.Id + 1)}
		wantErr := ErrNoReply
		if matching {
			replies = append(replies, refusal(query.Id))
			wantErr = nil
		}
		for _, reply := range replies {
			packet, _ = reply.Pack()
			if _, err := server.WriteToUDPAddrPort(packet, from); err != nil {
				t.Fatal(err)
			}
		}
		if err := <-result; !errors.Is(err, wantErr) {
			t.Errorf("with a matching reply: %t; error %v, want %v", matching, err, wantErr)
		}
		server.Close()
	}
}

func TestWindow(t *testing.T) {
	const lost = 0
	for name, c := range map[string]struct {
		rounds []time.Duration
		want   Measurement
	}{
		"too few":        {[]time.Duration{1, 2}, Measurement{}},
		"latest":         {[]time.Duration{9, 3, 1, 2}, Measurement{Min: 1, Median: 2, Max: 3}},
		"some loss":      {[]time.Duration{1, lost, 2, 3, lost, lost}, Measurement{Min: 1, Median: 2, Max: 3}},
		"silent":         {[]time.Duration{1, 2, 3, lost, lost, lost}, Measurement{Silent: true}},
		"one late reply": {[]time.Duration{1, 2, 3, lost, lost, lost, 4}, Measurement{}},
	} {
		var w window
		for _, rtt := range c.rounds {
			w.add(rtt*time.Microsecond, rtt != lost, 3)
		}
		if got := w.measurement(3); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestProbesKeepToTheRateAndTheLists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plan := &Plan{Settings: *defaults(bj, sh), Targets: []Target{{Address: addr("127.0.0.1")}, {Address: resolver}}}
		plan.Settings.Deny = prefixes("192.0.2.0/24")
		for i := range 500 {
			plan.Targets = append(plan.Targets, Target{Address: nthNetwork(i)})
		}
		var sent atomic.Int64
		var stale atomic.Bool
		m := StartMonitor(plan, func(_ context.Context, _ []netip.Addr, target netip.AddrPort) (time.Duration, error) {
			if sent.Add(1); target.Addr().As4()[0] != 20 || target.Port() != 53 {
				t.Errorf("probed %s", target)
			}
			return time.Millisecond, nil
		}, func() bool { return !stale.Load() })
		defer m.Stop()
		<-time.After(time.Millisecond) // between two probes
		sent.Store(0)
		for second := range 60 {
			<-time.After(time.Second)
			if got := sent.Swap(0); got != 125 {
				t.Fatalf("%d probes in second %d, want 125", got, second)
			}
		}
		stale.Store(true)
		if <-time.After(time.Minute); sent.Load() != 0 {
			t.Errorf("%d probes without the daemon", sent.Load())
		}
	})
}

func TestUnsentProbeIsNotALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plan := &Plan{Settings: *defaults(bj), Targets: []Target{{Address: resolver}}}
		m := StartMonitor(plan, func(context.Context, []netip.Addr, netip.AddrPort) (time.Duration, error) {
			return 0, errors.New("no such address")
		}, func() bool { return true })
		defer m.Stop()
		<-time.After(59 * time.Second)
		if got := m.Report(); got.Counters != (Counters{Unsent: 12, Error: "bj: no such address"}) || len(got.Paths[0].Results) > 0 {
			t.Errorf("report %+v", got)
		}
	})
}
