package readback

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

// ownLSAText is what FRR 8.4 prints for one self-originated LSA.
func ownLSAText(age int, sequence uint32) string {
	return fmt.Sprintf(`
  LS age: %d
  Options: 0x2  : *|-|-|-|-|-|E|-
  LS Type: AS-external-LSA
  Link State ID: 10.255.0.20 (External Network Number)
  Advertising Router: 10.1.0.11
  LS Seq Number: %08x
  Network Mask: /32
`, age, sequence)
}

func TestContinuedLSA(t *testing.T) {
	current := func(n uint32) string { return ownLSAText(1, 0x80000000+n) }
	flushed := func(n uint32) string { return ownLSAText(maxAge, 0x80000000+n) }
	for _, tt := range []struct {
		name    string
		replies []string
		want    bool
	}{
		{"the first announcement", []string{"", current(1)}, false},
		{"a return", []string{current(3), flushed(3), current(4)}, true},
		{"a later version of it", []string{flushed(3), current(4), current(5)}, true},
		{"past the sign bit", []string{ownLSAText(maxAge, 0xffffffff), ownLSAText(1, 0)}, true},
		{"withdrawn again", []string{flushed(3), current(4), flushed(4)}, false},
		{"forgotten", []string{flushed(3), current(1)}, false},
		{"forgotten, with the same number", []string{flushed(1), current(1)}, false},
		{"forgotten, and corrected by a router", []string{flushed(3), current(1), current(4)}, false},
	} {
		var k lsaKeeper
		for _, reply := range tt.replies {
			k.learn(ownLSAsOf(t, reply))
		}
		if got := k.hasContinued(vip); got != tt.want {
			t.Errorf("%s: continued is %t, want %t", tt.name, got, tt.want)
		}
	}
}

func ownLSAsOf(t *testing.T, reply string) map[netip.Prefix]ownLSA {
	t.Helper()
	lsas, err := parseOspfdText([]byte(reply))
	if err != nil {
		t.Fatal(err)
	}
	own := map[netip.Prefix]ownLSA{}
	addOwnLSAs(own, lsas)
	return own
}

func TestTimerRestarts(t *testing.T) {
	const keep = 70 * time.Second
	for _, tt := range []struct {
		name     string
		age      int
		requests []time.Duration // the pause before each
		want     []time.Duration
	}{
		{"a withdrawal", maxAge, []time.Duration{0}, []time.Duration{0, 10 * time.Second}},
		{"a second one", maxAge, []time.Duration{0, 4 * time.Second}, []time.Duration{0, 4 * time.Second, 14 * time.Second}},
		{"no flushed LSA of its own", 1, []time.Duration{0}, nil},
		{"no request", maxAge, nil, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			var got []time.Duration
			began := time.Now()
			r := New(Settings{From: []string{FRR}, Interval: time.Minute}, slog.New(slog.DiscardHandler))
			p := r.processes[0]
			p.dial = new(daemon).dial
			p.ask = func(*conn) (answer, error) { return answer{own: ownLSAsOf(t, ownLSAText(tt.age, 0x80000001))}, nil }
			p.keeper.restartTimer = func(context.Context) error {
				got = append(got, time.Since(began))
				return nil
			}
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			go func() {
				for _, pause := range tt.requests {
					<-time.After(pause)
					r.KeepFlushedLSAs(time.Now().Add(keep))
				}
			}()
			p.run(ctx)
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("%s: restarts (-want +got):\n%s", tt.name, diff)
			}
		})
	}
}
