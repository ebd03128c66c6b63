//go:build integration

package announcing

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// TestLeaseIsAdopted kills rhid and restarts it before the lease expires. No route may change.
func TestLeaseIsAdopted(t *testing.T) {
	t.Parallel()
	s := &crash{siteLab: startSite(t, lab.Options{}), far: map[string]*lab.FIBWatch{}}
	s.rhid = s.run(s.shipped())
	s.host = watchKernel(t, s.lb)
	for _, v := range siteVIPs() {
		s.far[v] = s.branch.WatchFIB(v)
	}
	lab.Measure(t, s.leaseAdopted)
}

// leaseAdopted returns any route changes.
func (s *crash) leaseAdopted() (moved []string) {
	s.t.Helper()
	s.atRest()
	s.probe()
	// Kill just after a renewal, so that the whole lease remains.
	s.WaitFor("the lease being renewed", siteUp, func() bool { return len(s.host.of(siteLease)) > 0 })
	s.rhid.Signal(syscall.SIGKILL) // Kill would wait for the guard, which keeps the output open
	for syscall.Kill(s.rhid.Pid(), 0) == nil {
		time.Sleep(time.Millisecond) // otherwise its socket could be mistaken for the next process's
	}
	moved = s.adopted()
	// The old guard exits, and the new one stays idle.
	s.WaitFor("the end of the old life's guard", siteUp, func() bool { return len(s.lb.Pids(guardComm)) == 1 })
	s.host.reset()
	time.Sleep(2 * time.Second)
	for _, c := range s.host.where(func(c siteChange) bool { return slices.Contains(siteVIPs(), c.Prefix.String()) }) {
		moved = append(moved, fmt.Sprintf("after the restart: %v", c))
	}
	return moved
}
