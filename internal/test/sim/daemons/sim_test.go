package daemons

import (
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rhid/internal/test/sim/seeds"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(800)
	os.Exit(m.Run())
}

// run runs one world in a bubble, and returns its violations and its trace.
func run(t *testing.T, s Shape, seed uint64, all []step, pauses []time.Duration) (broken []string, trace string) {
	// Go 1.26 may crash in bubbles on several processors (golang/go#78156).
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, s, seed)
		w.run(all, pauses)
		w.driver.close()
		broken, trace = w.Broken(), w.Trace()
	})
	return broken, trace
}

// checkInvariants runs one world and reports its violations, with the fewest steps that cause any.
func checkInvariants(t *testing.T, s Shape, seed uint64, all []step, pauses []time.Duration) {
	t.Helper()
	if broken := runTraced(t, s, seed, all, pauses); len(broken) > 0 {
		reportShrunk(t, s, seed, all, pauses, broken)
	}
}

// runTraced runs one world and returns its violations. It logs the trace if only one seed runs,
// and on a violation, which another order of goroutines may not repeat.
func runTraced(t *testing.T, s Shape, seed uint64, all []step, pauses []time.Duration) []string {
	t.Helper()
	broken, trace := run(t, s, seed, all, pauses)
	if _, single := seeds.Single(t); single || len(broken) > 0 {
		t.Logf("%s\n%s\n%s", s, describe(all, pauses), trace)
	}
	return broken
}

// random is the world of a seed.
func random(seed uint64) (Shape, []step, []time.Duration) {
	r := rand.New(rand.NewPCG(seed, 1))
	s := randomShape(r)
	all, pauses := pick(r, s, 2+r.IntN(7))
	return s, all, pauses
}

// TestSeed logs the trace of one world of TestRandomWorlds, and does not shrink it.
func TestSeed(t *testing.T) {
	seed, single := seeds.Single(t)
	if !single {
		return
	}
	s, all, pauses := random(seed)
	for _, b := range runTraced(t, s, seed, all, pauses) {
		t.Error(b)
	}
}

// TestRandomWorlds checks the invariants in random clusters under random steps.
func TestRandomWorlds(t *testing.T) {
	seeds.Run(t, 12, func(t *testing.T, seed uint64) {
		s, all, pauses := random(seed)
		checkInvariants(t, s, seed, all, pauses)
	})
}

// reportShrunk shrinks a failing world by dropping the steps that are not needed, and reports it.
func reportShrunk(t *testing.T, s Shape, seed uint64, all []step, pauses []time.Duration, broken []string) {
	for again := true; again; {
		again = false
		for i := range all {
			fewer := slices.Delete(slices.Clone(all), i, i+1)
			shorter := slices.Delete(slices.Clone(pauses), i, i+1)
			if b, _ := run(t, s, seed, fewer, shorter); len(b) > 0 {
				all = fewer
				pauses = shorter
				broken = b
				again = true
				break
			}
		}
	}
	t.Errorf("shrunk: %s\n%s  %s", s, describe(all, pauses), strings.Join(broken, "\n  "))
}

// pair is two steps in a small world that has just started.
type pair struct {
	shape Shape
	a, b  step
	pause time.Duration
}

// pairs returns the pairs of steps that may reveal more than either step alone:
//   - An undo step only follows a step that it undoes, because alone it changes nothing.
//   - A timed override equals an override and its removal, which is already a pair. A wrong clock affects nothing else.
//   - Two hosts have one path between them, so only one host's partitions are needed.
//   - Services interact only through capacity, so only that shape has two.
func pairs() []pair {
	var out []pair
	for _, s := range []Shape{
		{Nodes: 2, Sites: 1, Services: 1, Announcers: 1, Failback: "auto", Far: true},
		{Nodes: 2, Sites: 2, Services: 1, Announcers: 1, Failback: "manual", Far: true},
		{Nodes: 2, Sites: 1, Services: 1, Announcers: 0, Failback: "auto", Far: true, Keep: true},
		{Nodes: 3, Sites: 1, Services: 1, Announcers: 2, Failback: "auto", Far: true},
		{Nodes: 3, Sites: 2, Services: 2, Announcers: 1, Failback: "auto", Far: true, Capacity: 1},
	} {
		all := filter(steps(s), func(x step) bool { return !x.brief && (s.Nodes > 2 || x.kind != "partition" || x.of == "n0") })
		for _, a := range all {
			for _, b := range all {
				undoes := b.ends == "all" || (strings.Contains(b.ends, a.kind) && (a.of == b.of || a.kind == "partition"))
				if a.ends != "" || (b.ends != "" && !undoes) {
					continue
				}
				for _, pause := range []time.Duration{300 * time.Millisecond, 7 * time.Second} { // during the reaction to the first step, and after it
					out = append(out, pair{s, a, b, pause})
				}
			}
		}
	}
	r := rand.New(rand.NewPCG(1, 2)) // a fixed order, so that a subset can be rerun
	r.Shuffle(len(out), func(i, j int) { out[i], out[j] = out[j], out[i] })
	return out
}

// TestEveryPair checks the invariants for pairs of steps in small clusters. Seed n is the nth pair.
// After the last pair the list repeats with another seed for the gossip network.
func TestEveryPair(t *testing.T) {
	all := pairs()
	count := uint64(len(all))
	t.Logf("there are %d pairs", count)
	seeds.Run(t, 32, func(t *testing.T, seed uint64) {
		p := all[(seed-1)%count]
		round := (seed - 1) / count
		checkInvariants(t, p.shape, 1+round, []step{p.a, p.b}, []time.Duration{p.pause, 0})
	})
}
