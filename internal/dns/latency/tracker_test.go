package latency

import (
	"hash/maphash"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

var addresses = cmpopts.EquateComparable(netip.Addr{})

type trackerRig struct {
	*tracker
	settings *Settings
	now      time.Time
}

func newTrackerRig() *trackerRig {
	now := time.Now()
	r := &trackerRig{newTracker(now), defaults(), now}
	for !r.separates(resolver, next, nthNetwork(0), nthNetwork(1), nthNetwork(2)) {
		r.seed = maphash.MakeSeed()
	}
	return r
}

// separates reports whether the networks have different slots, which makes their counts exact.
func (r *trackerRig) separates(sources ...netip.Addr) bool {
	slots := map[uint64]bool{}
	for _, source := range sources {
		slots[maphash.Comparable(r.seed, keyOf(source))%sketchSlots] = true
	}
	return len(slots) == len(sources)
}

// query returns the number of challenges.
func (r *trackerRig) query(source netip.Addr, proven bool, times int) (challenges int) {
	for range times {
		if r.observe(r.settings, keyOf(source), source, proven, true) {
			challenges++
		}
	}
	return challenges
}

func (r *trackerRig) after(d time.Duration) (listed []netip.Addr) {
	r.now = r.now.Add(d)
	r.maintain(r.settings, r.now)
	for _, resolver := range busiestFirst(*r.proven.Load()) {
		listed = append(listed, resolver.Address)
	}
	return listed
}

func TestBusyResolverIsChallengedOncePerPeriod(t *testing.T) {
	r := newTrackerRig()
	got := []int{
		r.query(resolver, false, busyQueries-1), r.query(resolver, false, 1000), len(r.after(time.Second)),
		r.query(resolver, false, 1000), len(r.after(decayPeriod)), r.query(resolver, false, 1000),
		r.query(resolver, true, 1), len(r.after(decayPeriod)), r.query(resolver, false, 1000),
	}
	if want := []int{0, 1, 0, 0, 0, 1, 0, 1, 0}; !cmp.Equal(got, want) {
		t.Errorf("challenges and table sizes %v, want %v", got, want)
	}
}

func TestChallengesAreRateLimited(t *testing.T) {
	r := newTrackerRig()
	for range 3 {
		challenges := 0
		for i := range 1000 {
			challenges += r.query(nthNetwork(i), false, 10)
		}
		if listed := r.after(time.Second); challenges != challengesPerSecond || listed != nil {
			t.Errorf("%d challenges in a second, and %v listed; want %d and none", challenges, listed, challengesPerSecond)
		}
	}
}

func TestOnlyTheProvenAddressOfANetworkIsListed(t *testing.T) {
	r := newTrackerRig()
	r.settings.Deny = prefixes("198.51.100.0/24")
	r.query(resolver.Next(), false, 100)
	r.query(resolver, true, 1)
	r.query(resolver.Prev(), false, 100)
	challenges := r.query(next, false, 100) + r.query(next, true, 1)
	if got := r.after(time.Second); !cmp.Equal(got, []netip.Addr{resolver}, addresses) || challenges != 0 {
		t.Errorf("listed %v after %d challenges of a denied resolver, want only %s and none", got, challenges, resolver)
	}
}

func TestProofCountsInASlotOfForgedQueries(t *testing.T) {
	r := newTrackerRig()
	for i := range r.sketch {
		r.sketch[i].Store(1000)
	}
	r.query(resolver, true, 1)
	if got := r.after(time.Second); !cmp.Equal(got, []netip.Addr{resolver}, addresses) {
		t.Errorf("listed %v, want %s", got, resolver)
	}
}

func TestFullTableKeepsTheBusiest(t *testing.T) {
	r := newTrackerRig()
	r.settings.MaxResolvers = 2
	for i, queries := range []int{10, 30, 20} {
		r.query(nthNetwork(i), true, 1)
		r.after(time.Second)
		r.query(nthNetwork(i), true, queries)
		r.after(time.Second)
	}
	challenges := r.query(resolver, false, 5) // too few for a place
	want := []netip.Addr{nthNetwork(1), nthNetwork(2)}
	if got := r.after(time.Second); !cmp.Equal(got, want, addresses) || challenges != 0 {
		t.Errorf("listed %v after %d challenges, want %v and none", got, challenges, want)
	}
}

func TestProofExpiresUnlessRenewed(t *testing.T) {
	for _, renews := range []bool{true, false} {
		r := newTrackerRig()
		r.query(resolver, true, 10)
		listed := r.after(time.Second)
		for range proofLifetime / decayPeriod {
			if r.query(resolver, false, 100) > 0 && renews {
				r.query(resolver, true, 1)
			}
			listed = r.after(decayPeriod)
		}
		if (listed != nil) != renews {
			t.Errorf("answers challenges: %t; listed: %v", renews, listed)
		}
	}
}

func TestObserveDoesNotAllocate(t *testing.T) {
	m := StartMonitor(&Plan{Settings: *defaults()}, nil, func() bool { return false })
	m.Stop()
	i := 0
	if allocations := testing.AllocsPerRun(1000, func() { i++; m.Observe(nthNetwork(i/4), i%8 == 0, true) }); allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}
