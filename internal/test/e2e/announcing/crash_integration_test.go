//go:build integration

package announcing

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// guardComm is the process name of the lease guard.
const guardComm = "exe"

// crash is the state of the crash scenario.
type crash struct {
	*siteLab
	rhid          *lab.Proc
	host          *siteKernel
	far           map[string]*lab.FIBWatch // at branch
	client, other *lab.Prober              // of the kernel backend's VIPs
}

// TestCrash kills rhid without a lease. Its BGP routes disappear. Its kernel objects keep serving
// until the next process adopts them unchanged or removes the undesired ones, or `rhid cleanup` runs. For the
// lease, which is the default, see TestHostLossRemovesOSPFRoutes and TestLeaseIsAdopted.
func TestCrash(t *testing.T) {
	t.Parallel()
	s := &crash{siteLab: startSite(t, lab.Options{}), far: map[string]*lab.FIBWatch{}}
	s.rhid = s.run(s.unleased())
	s.host = watchKernel(t, s.lb)
	for _, v := range siteVIPs() {
		s.far[v] = s.branch.WatchFIB(v)
	}
	s.killAndAwaitWithdrawal()
	time.Sleep(1500 * time.Millisecond) // longer than any timer that the process could have left
	for _, m := range append(s.moved("while rhid is dead"), s.adopted()...) {
		t.Error(m)
	}
	s.cleanedUp()
	s.unwantedRemoved()
}

// probe starts client connections, at a rate that the load balancer can accept on a busy machine.
func (s *crash) probe() {
	s.client = s.siteLab.client.ProbeHTTP("10.255.0.20:9200", 20*time.Millisecond)
	s.other = s.siteLab.client.ProbeHTTP("[fd00:255::20]:9200", 20*time.Millisecond)
}

// atRest waits until everything is announced, then resets the watches.
func (s *crash) atRest() {
	s.t.Helper()
	s.settled()
	s.wholeAt(s.host, siteUp, siteVIPs()...)
	s.forget()
}

func (s *crash) forget() {
	s.host.reset()
	for _, w := range s.far {
		w.Reset()
	}
}

// killAndAwaitWithdrawal kills rhid, and waits until its BGP routes are gone. TestBFDDetectsHostLoss bounds that time.
func (s *crash) killAndAwaitWithdrawal() {
	s.t.Helper()
	if !s.rhid.Running() {
		s.rhid = s.lb.StartRhid(siteConfig)
	}
	s.atRest()
	if s.client == nil {
		s.probe()
	}
	watches := map[string]*lab.FIBWatch{}
	for _, n := range []*lab.Node{s.torFRR, s.torBird} {
		for _, v := range []string{siteATM, siteATM6} {
			watches[n.Name+" "+v] = n.WatchFIB(v)
		}
	}
	killed := time.Now()
	s.rhid.Kill()
	for what, w := range watches {
		took := w.WaitGone(siteUp).At.Sub(killed)
		s.t.Logf("kill -9: %-26s gone from the kernel after %s", what, labcluster.Milliseconds(took))
		w.Close()
	}
	for _, v := range []string{siteATM, siteATM6} {
		took := s.far[v].WaitGone(siteUp).At.Sub(killed)
		s.t.Logf("kill -9: %-26s gone from the kernel after %s", "branch "+v, labcluster.Milliseconds(took))
		for _, n := range []*lab.Node{s.torFRR, s.torBird} {
			s.WaitFor(n.Name+" without a path to "+v, siteUp, func() bool { return len(n.BGPPaths(v)) == 0 })
		}
	}
}

// moved lists any changes to rhid's leftovers on the host or at the branch, and any client failures.
func (s *crash) moved(when string) (all []string) {
	s.t.Helper()
	bad := func(format string, args ...any) { all = append(all, when+": "+fmt.Sprintf(format, args...)) }
	for _, v := range siteVIPs() {
		if got := s.host.of(v); len(got) > 0 {
			bad("%s changed on the host: %v", v, got)
		}
		if got := s.form(s.host, v); got != siteWhole(v) {
			bad("%s stands in the kernel as %+v, want %+v", v, got, siteWhole(v))
		}
	}
	for _, v := range []string{siteCounter, siteCounter6} {
		if got := changes(s.far[v].Events()); len(got) > 0 {
			bad("the route of %s changed at branch: %v", v, got)
		}
	}
	for _, p := range []*lab.Prober{s.client, s.other} {
		r := p.Result()
		s.t.Logf("%s: %d connections, %d failed %v", when, r.OK+r.Failed, r.Failed, r.Errors)
		if r.Failed > 0 {
			bad("connections failed: %d %v, for %v since %v", r.Failed, r.Errors, r.LongestOutage, r.OutageFrom.Format(time.StampMilli))
		}
	}
	return all
}

// changes omits routes that a routing daemon deleted and re-added unchanged within one SPF run, as FRR does for
// every external route when one is withdrawn.
func changes(all []lab.FIBEvent) (out []lab.FIBEvent) {
	for _, e := range all {
		if n := len(out) - 1; n >= 0 && e.At.Sub(out[n].At) < time.Millisecond && out[n].Kind != e.Kind &&
			reflect.DeepEqual(out[n].Hops, e.Hops) {
			out = out[:n]
			continue
		}
		out = append(out, e)
	}
	return out
}

// adopted restarts rhid over its leftovers, and returns any changes.
func (s *crash) adopted() (moved []string) {
	s.t.Helper()
	began := time.Now()
	s.rhid = s.lb.StartRhid(siteConfig)
	s.waitEvent(0, "daemon", "ready", siteUp)
	ready := time.Since(began)
	s.settled()
	s.t.Logf("restart: ready after %v, all VIPs at branch after %v", ready.Round(time.Millisecond), time.Since(began).Round(time.Millisecond))
	time.Sleep(1500 * time.Millisecond) // allow for a full comparison after every service is decided
	moved = s.moved("restart")
	s.client.Stop()
	s.other.Stop()
	s.WaitFor("status saying that all is as wanted", siteUp, func() bool {
		for _, svc := range s.status().Services {
			for _, v := range svc.VIPs {
				if !v.Local.Differs.IsZero() || !v.Local.Settled() {
					return false
				}
				for _, r := range v.Routes {
					if !r.Differs.IsZero() || !r.Settled() {
						return false
					}
				}
			}
		}
		return true
	})
	return moved
}

// unwantedRemoved starts rhid over the leftovers of a service that is no longer configured, and of one whose
// servers have failed meanwhile. Both are removed, but only after every service is decided.
func (s *crash) unwantedRemoved() {
	s.t.Helper()
	s.rhid = s.lb.StartRhid(siteConfig)
	s.atRest()
	s.rhid.Kill()
	for _, n := range []*lab.Node{s.srv1, s.srv2} {
		n.KillAll("haproxy")
	}
	text := s.unleased()
	before, _, _ := strings.Cut(text, "  - name: atm")
	to := strings.Index(text, "  - name: counter")
	s.configure(before + text[to:] + "    vip: {linger: 500ms}\n")
	s.forget()
	began := time.Now()
	s.rhid = s.lb.StartRhid(siteConfig)
	decided := s.waitEvent(0, "service", "withdraw", siteUp).Time
	for _, v := range siteVIPs() {
		s.WaitFor(v+" gone from lb1", siteUp, func() bool { return s.form(s.host, v) == siteForm{} })
	}
	gone := time.Since(began)
	for _, v := range []string{siteCounter, siteCounter6} {
		s.far[v].WaitGone(siteUp)
	}
	for _, c := range s.host.where(func(c siteChange) bool { return c.Gone && c.At.Before(decided) }) {
		s.t.Errorf("unwanted leftovers: %v before the service was decided: %v", decided.Sub(c.At), c)
	}
	s.t.Logf("unwanted leftovers: decided %v after the start, all gone after %v",
		decided.Sub(began).Round(time.Millisecond), gone.Round(time.Millisecond))
}

// unleased is the shipped configuration without the lease.
func (s *siteLab) unleased() string {
	s.t.Helper()
	text := strings.Replace(s.shipped(), "kernel:\n", "kernel:\n  lease: false\n", 1)
	if text == s.shipped() {
		s.t.Fatal("the shipped configuration has no kernel section")
	}
	return text
}

// cleanedUp kills rhid and removes its leftovers with rhid cleanup.
func (s *crash) cleanedUp() {
	s.t.Helper()
	const others = "ip -o addr; ip -4 route show table all; ip -6 route show table all"
	mine := func(line string) bool {
		for _, v := range []string{"10.255.0.", "fd00:255:", "10.3.0.", "fd00:3:", "fd00:2:", "10.2."} { // the rest is learned by OSPF
			if strings.Contains(line, v) {
				return true
			}
		}
		return false
	}
	rest := func() string {
		var out strings.Builder
		for line := range strings.Lines(s.lb.Must("sh", "-c", others)) {
			if !mine(line) {
				out.WriteString(line)
			}
		}
		return out.String()
	}
	s.forget()
	s.rhid.Kill()
	s.far[siteATM].WaitGone(siteUp)
	before := rest()
	s.forget()
	began := time.Now()
	out := s.lb.Rhid("cleanup", "--config", siteConfig)
	took := time.Since(began)
	for _, v := range siteVIPs() {
		if got := s.form(s.host, v); got != (siteForm{}) {
			s.t.Errorf("cleanup: %s still stands in the kernel as %+v", v, got)
		}
		if addr, _, _ := strings.Cut(v, "/"); !strings.Contains(out, addr) {
			s.t.Errorf("cleanup: does not say that it removed %s:\n%s", v, out)
		}
	}
	if after := rest(); after != before {
		s.t.Errorf("cleanup: other addresses or routes of lb1 changed:\n%s\nwere\n%s", after, before)
	}
	for _, v := range []string{siteCounter, siteCounter6} {
		s.t.Logf("cleanup: %s gone from branch %s after its start", v, labcluster.Milliseconds(s.far[v].WaitGone(siteUp).At.Sub(began)))
	}
	s.t.Logf("cleanup: took %v and said\n%s", took.Round(time.Millisecond), out)
	if n := strings.Count(out, "\n"); n != 6 { // two addresses, two AnyIP routes, two announcements
		s.t.Errorf("cleanup: removed %d objects, want 6", n)
	}
	if again := s.lb.Rhid("cleanup", "--config", siteConfig); again != "nothing to remove\n" {
		s.t.Errorf("cleanup: the second time it says %q", again)
	}
}
