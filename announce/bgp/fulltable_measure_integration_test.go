//go:build integration

package bgp

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rhid/announce"
	"rhid/internal/test/lab"
)

// fullTable is the number of prefixes that BIRD sends, simulating a missing export filter.
const fullTable = 200_000

const (
	// shortestHold bounds a withdrawal, even while a full table arrives: by then, a router with the shortest hold time
	// would have detected the failure itself.
	shortestHold = 3 * time.Second
	// attempts is how often a measurement is tried: other load may spoil one attempt, but a failure of all is rhid's.
	attempts = 5
	// floods is the number of table transfers measured together: one has too few withdrawals for a p99.
	floods = 20
)

// birdFlood returns a BIRD configuration with n prefixes and one session.
func birdFlood(n int) string {
	var b strings.Builder
	b.WriteString(`
router id 192.0.2.254;
protocol device { }
protocol bgp near {
  local as 65000; neighbor 192.0.2.1 as 65010; password "s3cret-bank"; ttl security on;
  hold time 60; connect retry time 1; connect delay time 1; error wait time 1, 2;
  ipv4 { import all; export all; };
}
protocol static {
  ipv4;
`)
	for i := range n {
		a := netip.AddrFrom4([4]byte{20, byte(i >> 16), byte(i >> 8), byte(i)})
		fmt.Fprintf(&b, "  route %v/32 blackhole;\n", a)
	}
	b.WriteString("}\n")
	return b.String()
}

// cost is the heap usage and the withdrawal latencies.
type cost struct {
	heap, peak    uint64          // bytes: final and peak, including garbage
	took          []time.Duration // sorted
	p50, p99, max time.Duration
}

// and merges two measurements.
func (c cost) and(o cost) cost {
	took := slices.Sorted(slices.Values(append(c.took, o.took...)))
	return cost{
		heap: max(c.heap, o.heap), peak: max(c.peak, o.peak), took: took,
		p50: took[len(took)/2], p99: took[len(took)*99/100], max: took[len(took)-1],
	}
}

func (c cost) String() string {
	return fmt.Sprintf("heap %.1f MB (peak %.1f), %d withdraws: p50 %v p99 %v max %v", float64(c.heap)/1e6, float64(c.peak)/1e6,
		len(c.took), c.p50.Round(time.Microsecond), c.p99.Round(time.Microsecond), c.max.Round(time.Microsecond))
}

// measure repeatedly announces and withdraws a VIP until done, and times the withdrawal's arrival at r. Pauses
// spread the samples over the process's other work.
func (b *harness) measure(r *router, done func() bool) cost {
	b.t.Helper()
	var c cost
	var took []time.Duration
	runtime.GC()
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	for began := time.Now(); !done(); {
		if time.Since(began) > 3*time.Minute {
			b.t.Fatalf("still waiting: %+v", b.Neighbours())
		}
		if len(took)%100 == 0 {
			r.keepalive() // a measurement may last longer than the hold time
		}
		b.put(vip4, announce.Attrs{Metric: 100})
		r.update()
		time.Sleep(3 * time.Millisecond)
		at := time.Now()
		b.remove(vip4)
		r.update()
		took = append(took, time.Since(at))
		metrics.Read(heap)
		c.peak = max(c.peak, heap[0].Value.Uint64())
	}
	debug.FreeOSMemory()
	metrics.Read(heap)
	c.heap = heap[0].Value.Uint64()
	return c.and(cost{took: took})
}

// stopAfter ends a measurement after n withdrawals.
func stopAfter(n int) func() bool { return func() bool { n--; return n < 0 } }

// A full table from one neighbour costs no memory and does not delay withdrawals to others, during or after the transfer.
func TestFullTable(t *testing.T) {
	if !inside(t) {
		return
	}
	h := newHost(t)
	run(t, "ip", "addr", "add", "127.0.1.1/8", "dev", "lo")
	conf := h.file("bird.conf", birdFlood(fullTable))
	// A real router is another machine, so it must not compete with rhid for the CPU here.
	run(t, "chrt", "--all-tasks", "--rr", "--pid", "20", strconv.Itoa(os.Getpid()))
	h.daemon("chrt", "--other", "0", "bird", "-f", "-c", conf, "-s", filepath.Join(h.dir, "bird.ctl"), "-P", filepath.Join(h.dir, "bird.pid"))

	r := newRouter(t, "127.0.1.1", routeASN)
	st := routerSettings()
	st.Neighbours = []Neighbour{r.neighbour()}
	b := startWith(t, st)
	b.addr = netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), 179)
	b.join(r)
	alone := b.measure(r, stopAfter(500))
	t.Logf("%-28s %v", "without it:", alone)

	within := func(what string, c cost, megabytes float64) (misses []string) {
		t.Helper()
		more := (float64(c.heap) - float64(alone.heap)) / 1e6
		t.Logf("%-28s %v: %.1f MB more, withdraw p50 × %.2f, p99 × %.2f", what+":", c, more, ratio(c.p50, alone.p50), ratio(c.p99, alone.p99))
		if c.max > shortestHold {
			misses = append(misses, fmt.Sprintf("%s: a withdraw took %v", what, c.max))
		}
		if c.p99 > 2*alone.p99 {
			misses = append(misses, fmt.Sprintf("%s: withdraw p99 %v, without it %v", what, c.p99, alone.p99))
		}
		if more > megabytes {
			misses = append(misses, fmt.Sprintf("%s: %.1f MB more than without it, at most %.0f are right", what, more, megabytes))
		}
		return misses
	}
	steady := func(what string, megabytes float64) {
		t.Helper()
		p50 := 3*alone.p50 + time.Millisecond
		p99 := 3*alone.p99 + 5*time.Millisecond
		for range attempts {
			c := b.measure(r, stopAfter(500))
			if len(within(what, c, megabytes)) == 0 && c.p50 <= p50 && c.p99 <= p99 {
				return
			}
		}
		t.Errorf("%s: more than %.0f MB, or withdraws take longer than p50 %v, p99 %v", what, megabytes, p50, p99)
	}

	quiet := st
	noisy := routerNeighbours()[0]
	noisy.Hold = 60 * time.Second
	noisy.Keepalive = 20 * time.Second
	noisy.IPv6 = false
	flood := func(what string, megabytes float64, done func() bool) {
		t.Helper()
		st.Neighbours = []Neighbour{r.neighbour(), noisy}
		lab.Measure(t, func() []string {
			var all cost
			for range floods {
				for _, set := range []Settings{quiet, st} { // resets the session
					if err := b.Configure(t.Context(), set); err != nil {
						t.Fatal(err)
					}
				}
				b.until("the first of its routes", func() (bool, string) { return b.Neighbours()[1].Received > 0, "none" })
				all = all.and(b.measure(r, done))
			}
			return within(what, all, megabytes)
		})
	}
	flood("while it comes", 20, func() bool { return b.Neighbours()[1].Received > fullTable*98/100 })
	steady("all taken", 10)
	if got := len(b.Overlaps()) + len(b.Sightings()); got != 0 {
		t.Errorf("%d of them are kept", got)
	}
}

func ratio(a, b time.Duration) float64 { return float64(a) / float64(b) }
