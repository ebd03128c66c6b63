//go:build integration

package host

import (
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"rhid/checks/internal/batch"
	"rhid/internal/test/lab"
)

// Checks that share a dump each get their own prefix, table and namespace.
func TestConcurrentRouteChecks(t *testing.T) {
	const prefixes = 12
	var probing sync.WaitGroup
	start := make(chan struct{})
	for parity := range 2 {
		lab.InNamespace(t, func(t *testing.T) {
			namespace, err := unix.Open("/proc/thread-self/ns/net", unix.O_RDONLY|unix.O_CLOEXEC, 0)
			if err != nil {
				t.Error(err)
				return
			}
			t.Cleanup(func() { unix.Close(namespace) })
			for i := range prefixes {
				o := &routeOptions{Prefix: netip.MustParsePrefix(fmt.Sprintf("10.%d.0.0/16", i)), Table: 100 + i%3}
				present := i%2 == parity
				if present {
					lab.Command(t, fmt.Sprintf("ip route add %s dev lo table %d", o.Prefix, o.Table))
				}
				probing.Go(func() {
					runtime.LockOSThread() // the thread ends with the goroutine
					p, err := newProber(o, here(probeLimit))
					if err = errors.Join(err, unix.Setns(namespace, unix.CLONE_NEWNET)); err != nil {
						t.Error(err)
						return
					}
					<-start
					if res := p.Probe(t.Context()); res.OK != present {
						t.Errorf("%s in namespace %d: %+v, want OK %t", o.Prefix, parity, res, present)
					}
				})
			}
		})
	}
	close(start)
	probing.Wait()
}

func TestWaitForSharedDumpIsNotLatency(t *testing.T) {
	reset := func() { routeDumps = batch.Group[routeTable, netip.Prefix, routeDump]{} }
	reset()
	defer reset()
	synctest.Test(t, func(t *testing.T) {
		p, err := newProber(&routeOptions{Prefix: netip.MustParsePrefix("10.0.0.0/8")}, here(probeLimit))
		if err != nil {
			t.Fatal(err)
		}
		first, second := p.Probe(t.Context()), p.Probe(t.Context())
		if wait := second.Start.Sub(first.Start); wait != 100*time.Millisecond || second.Took != 0 {
			t.Errorf("the second probe waited %s and took %v; want one window, and 0 in virtual time", wait, second.Took)
		}
	})
}
