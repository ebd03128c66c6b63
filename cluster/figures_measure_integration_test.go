//go:build integration

package cluster

import (
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"time"

	"rhid/cluster/memnet"
)

type figures []time.Duration

func (f figures) String() string {
	s := slices.Sorted(slices.Values(f))
	at := func(p float64) time.Duration { return s[int(float64(len(s)-1)*p)].Round(10 * time.Microsecond) }
	return fmt.Sprintf("n=%d p50=%v p99=%v max=%v", len(s), at(.5), at(.99), at(1))
}

// rounds returns the number of repetitions: many with RHID_FULL, for the figures in DESIGN.md, and few in CI.
func rounds(full, ci int) int {
	if os.Getenv("RHID_FULL") != "" {
		return full
	}
	return ci
}

// serve publishes a state of many services.
func (w *world) serve(m *member, services, load int) {
	s := State{Site: "a", Version: "1", Digest: "d", Load: load, Services: map[string]ServiceState{}}
	for i := range services {
		s.Services[fmt.Sprintf("service-%03d", i)] = ready("2 of 2 servers up, 10.9.%d.1:8080 answered in %d ms", i, (i+load)%9)
	}
	w.must(m.Publish(s))
}

// each waits until ok holds on every node except but, and returns the time that each took.
func each(t *testing.T, list []*member, but *member, what string, ok func(*member) bool) (took figures) {
	began := time.Now()
	left := slices.DeleteFunc(slices.Clone(list), func(m *member) bool { return m == but })
	eventually(t, what, func() bool {
		left = slices.DeleteFunc(left, func(m *member) bool {
			if !ok(m) {
				return false
			}
			took = append(took, time.Since(began))
			return true
		})
		return len(left) == 0
	})
	return took
}

// TestChanges runs 64 nodes with 200 services each in one process.
func TestChanges(t *testing.T) {
	const nodes, services = 64, 200
	mem := memnet.New(1, memnet.Path{Delay: 200 * time.Microsecond})
	// With 64 nodes on two cores, the fast profile would cause false failure detections.
	w, list := inRealTime(t, nodes, mem, func(s *Settings) { s.Detection = "lan" })
	for _, m := range list {
		w.serve(m, services, 0)
	}
	time.Sleep(5 * time.Second)
	was := used(t, mem)
	began := time.Now()
	gone := 0
	for time.Since(began) < time.Duration(rounds(60, 5))*time.Second {
		if !all(list, whole)() {
			gone++
		}
		time.Sleep(50 * time.Millisecond)
	}
	now := used(t, mem)
	d := time.Since(began).Seconds()
	t.Logf("idle, a node sends %.0f packets/s, %.1f kB/s; all together use %.2f cores and %.0f MiB of heap; %d times one was taken for dead",
		(now[0]-was[0])/d/nodes, (now[1]-was[1])/d/nodes/1000, (now[2]-was[2])/d, now[3]/(1<<20), gone)
	var every, last figures
	random := rand.New(rand.NewPCG(1, 2))
	for i := range rounds(60, 20) {
		from := list[random.IntN(len(list))]
		w.serve(from, services, 1+i)
		took := each(t, list, from, "a change is there", func(m *member) bool { return m.see(from.name).State.Load == 1+i })
		every = append(every, took...)
		last = append(last, slices.Max(took))
		time.Sleep(100 * time.Millisecond)
	}
	t.Logf("one change: each node %v; the last node %v", every, last)
	if slices.Sort(every); every[len(every)/2] > time.Second {
		t.Errorf("half of the nodes needed more than a second")
	}
}

// used returns the traffic and the process's resource usage so far.
func used(t *testing.T, mem *memnet.Network) [4]float64 {
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		t.Fatal(err)
	}
	packets, bytes := mem.Traffic()
	runtime.GC()
	return [4]float64{float64(packets), float64(bytes), time.Duration(r.Utime.Nano() + r.Stime.Nano()).Seconds(), float64(heapNow())}
}
