//go:build integration

package announcing

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/announce"
	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// repairLimit is how long a repair may take.
const repairLimit = 2 * time.Second

// removalProbe is the interval between connections to each VIP, which the load balancer can sustain on a busy machine.
const removalProbe = 50 * time.Millisecond

// foreignRemoval is an external change to lb1's kernel state.
type foreignRemoval struct {
	name              string
	lines             []string // commands
	after             []string // commands that restore objects that rhid does not own
	affected          []string // VIPs that must be repaired
	far               []string // VIPs whose route may leave the far routers meanwhile
	stays             []string // VIPs in affected that the kernel restores itself
	interruptsClients bool     // the change itself interrupts client traffic
	once              bool     // rhid must not repair anything between two commands
}

// spares returns the VIPs that must be unaffected.
func (r foreignRemoval) spares() []string {
	return slices.DeleteFunc(siteVIPs(), func(v string) bool { return slices.Contains(r.affected, v) })
}

func foreignRemovals() []foreignRemoval {
	four := []string{siteATM, siteCounter}
	others := []string{"ip addr add 127.0.0.1/8 dev lo", "ip addr add 10.1.0.11/32 dev lo"}
	return []foreignRemoval{
		{name: "address deleted", lines: []string{"ip addr del " + siteATM + " dev lo"}, affected: []string{siteATM}},
		{name: "only the IPv6 address deleted", lines: []string{"ip addr del " + siteATM6 + " dev lo"}, affected: []string{siteATM6}},
		{name: "local route of the address deleted",
			lines: []string{"ip route del local " + siteATM + " dev lo table local"}, affected: []string{siteATM}},
		{name: "IPv6 local route of the address deleted",
			lines: []string{"ip -6 route del local " + siteATM6 + " dev lo table local"}, affected: []string{siteATM6}},
		{name: "AnyIP route deleted", lines: []string{"ip route del local " + siteCounter + " dev lo table local"},
			affected: []string{siteCounter}},
		{name: "IPv6 AnyIP route deleted",
			lines: []string{"ip -6 route del local " + siteCounter6 + " dev lo table local"}, affected: []string{siteCounter6}},
		{name: "announcement deleted", lines: []string{"ip route del " + siteCounter + " proto 151"},
			affected: []string{siteCounter}, far: []string{siteCounter}},
		{name: "IPv6 announcement deleted", lines: []string{"ip -6 route del " + siteCounter6 + " proto 151"},
			affected: []string{siteCounter6}, far: []string{siteCounter6}},
		{name: "route flush", lines: []string{"ip -4 route flush table all proto 151"},
			affected: []string{siteCounter}, far: []string{siteCounter}},
		{name: "IPv6 route flush", lines: []string{"ip -6 route flush table all proto 151"},
			affected: []string{siteCounter6}, far: []string{siteCounter6}},
		{
			name:  "last other address of lo deleted",
			lines: []string{"ip addr del 127.0.0.1/8 dev lo", "ip addr del 10.1.0.11/32 dev lo"}, after: others,
		},
		{ // the kernel then silently deletes every IPv4 route via lo
			name: "every IPv4 address of lo deleted, the VIP as the last",
			lines: []string{"ip addr del 127.0.0.1/8 dev lo", "ip addr del 10.1.0.11/32 dev lo", "ip addr del " + siteATM + " dev lo",
				"ip addr del " + siteLease + " dev lo"}, after: others,
			affected: four, far: four[1:], once: true,
		},
		{ // the kernel deletes the IPv4 routes; the guard deletes the IPv6 ones if it polls before the renewal
			name: "the lease deleted", lines: []string{"ip addr del " + siteLease + " dev lo"},
			affected: []string{siteCounter, siteCounter6}, far: []string{siteCounter, siteCounter6}, stays: []string{siteCounter6},
		},
		{name: "every IPv6 address of lo flushed", lines: []string{"ip -6 addr flush dev lo"},
			after: []string{"ip addr add ::1/128 dev lo"}, affected: []string{siteATM6}},
		{name: "lo down and up", lines: []string{"ip link set lo down", "ip link set lo up"}, affected: siteVIPs(),
			far: []string{siteCounter, siteCounter6}, stays: []string{siteATM}},
	}
}

// foreignRemovalLab is the state of the scenario.
type foreignRemovalLab struct {
	*siteLab
	host   *siteKernel
	wire   *lab.Capture // at tor-frr
	far    map[string]*lab.FIBWatch
	probes map[string]*lab.Prober
	since  time.Time // time of the last forget
	rhid   *lab.Proc
	misses []string // of the current removal
}

// TestDeletedRoutesAreRestored removes rhid's kernel objects externally. Each is restored in time and exactly
// once, without disturbing other VIPs on the host or at the routers.
func TestDeletedRoutesAreRestored(t *testing.T) {
	t.Parallel()
	s := &foreignRemovalLab{siteLab: startSite(t, lab.Options{}), far: map[string]*lab.FIBWatch{}, probes: map[string]*lab.Prober{}}
	s.rhid = s.run(s.shipped())
	s.waitBranch(siteVIPs()...)
	s.host = watchKernel(t, s.lb)
	s.wholeAt(s.host, siteUp, siteVIPs()...)
	s.wire = s.torFRR.Capture("eth1")
	for _, v := range siteVIPs() {
		s.far[v] = s.branch.WatchFIB(v)
	}
	s.probes[siteATM] = s.client.Probe("10.255.0.10:9100", removalProbe)
	s.probes[siteATM6] = s.client.Probe("[fd00:255::10]:9100", removalProbe)
	s.probes[siteCounter] = s.client.ProbeHTTP("10.255.0.20:9200", removalProbe)
	s.probes[siteCounter6] = s.client.ProbeHTTP("[fd00:255::20]:9200", removalProbe)
	s.settled()
	s.calm(slices.Collect(maps.Values(s.far))...)
	for _, r := range foreignRemovals() {
		lab.Measure(t, func() []string { return s.remove(r) })
	}
	lab.Measure(t, s.lostInFRR)
	s.calm(slices.Collect(maps.Values(s.far))...)
	s.restartZebra()
	for _, p := range s.probes {
		p.Stop()
	}
}

// remove performs one removal, checks the repair, and returns the failed expectations.
func (s *foreignRemovalLab) remove(r foreignRemoval) []string {
	s.t.Helper()
	s.forget()
	if r.once {
		s.rhid.Stop()
	}
	var began time.Time
	for _, line := range r.lines {
		began = time.Now()
		s.lb.Must("sh", "-c", line)
	}
	if r.once {
		s.rhid.Cont()
	}
	repaired := s.wholeAt(s.host, siteUp, r.affected...)
	began = s.removedAt(r, began)
	hostTook := max(0, repaired.Sub(began))
	if hostTook > repairLimit {
		s.bad("%s: repaired on the host after %v, limit %v", r.name, hostTook, repairLimit)
	}
	farTook := time.Duration(0) // 0 if no route was lost
	for _, v := range r.far {
		s.WaitFor(v+" at branch again", siteUp, func() bool { return len(s.branch.Kernel(v)) > 0 })
		if at := s.lastThere(v); !at.IsZero() {
			farTook = max(farTook, at.Sub(began))
		}
	}
	if farTook > repairLimit {
		s.bad("%s: repaired at branch after %v, limit %v", r.name, farTook, repairLimit)
	}
	for _, line := range r.after {
		s.lb.Must("sh", "-c", line)
	}
	time.Sleep(1200 * time.Millisecond) // rhid's next full comparison must change nothing
	s.t.Logf("%-58s host %9s, branch %9s, longest outages %s",
		r.name, labcluster.Milliseconds(hostTook), labcluster.Milliseconds(farTook), s.outages())
	s.check(r)
	return s.misses
}

func (s *foreignRemovalLab) bad(format string, args ...any) {
	s.misses = append(s.misses, fmt.Sprintf(format, args...))
}

// removedAt returns the time of the first deletion event, or began if there was none: the kernel does not report every deletion.
func (s *foreignRemovalLab) removedAt(r foreignRemoval, began time.Time) time.Time {
	s.t.Helper()
	lost := s.host.where(func(c siteChange) bool {
		return c.Gone && c.At.After(began) && slices.Contains(r.affected, c.Prefix.String())
	})
	if len(lost) > 0 {
		return lost[0].At
	}
	return began
}

// check verifies that the removal had no side effects.
func (s *foreignRemovalLab) check(r foreignRemoval) {
	s.t.Helper()
	for _, v := range siteVIPs() {
		if got := s.form(s.host, v); got != siteWhole(v) {
			s.bad("%s: %s stands in the kernel as %+v, want %+v", r.name, v, got, siteWhole(v))
		}
	}
	for _, v := range r.affected {
		if slices.Contains(r.stays, v) {
			continue
		}
		if back := s.host.where(func(c siteChange) bool { return c.Prefix.String() == v && !c.Gone }); len(back) == 0 {
			s.bad("%s: nothing of %s was put back, so nothing was taken away", r.name, v)
		}
	}
	for _, v := range r.spares() {
		if got := s.host.of(v); len(got) > 0 {
			s.bad("%s: %s was touched: %v", r.name, v, got)
		}
		if failed := s.failures(v); len(failed) > 0 && !r.interruptsClients {
			s.bad("%s: %d connections to %s failed, the first: %+v", r.name, len(failed), v, failed[0])
		}
	}
	for _, v := range siteVIPs() {
		if slices.Contains(r.far, v) {
			continue
		}
		if got := s.far[v].Events(); len(got) > 0 {
			s.bad("%s: the route of %s changed at branch: %v", r.name, v, got)
		}
	}
	if n := s.wire.Count(lab.BGPUpdate, false); n > 0 {
		s.bad("%s: tor-frr received %d UPDATEs, want none: the address came back in time", r.name, n)
	}
}

// forget waits until the network has converged, then resets the recorded events.
func (s *foreignRemovalLab) forget() {
	s.t.Helper()
	s.settled()
	s.misses = nil
	s.since = time.Now()
	s.host.reset()
	s.wire.Reset()
	for _, v := range siteVIPs() {
		s.far[v].Reset()
		s.probes[v].Reset()
	}
}

// lastThere returns when a route last returned to the branch router, or zero if it never left.
func (s *foreignRemovalLab) lastThere(vip string) time.Time {
	s.t.Helper()
	var at time.Time
	gone := false
	for _, e := range s.far[vip].Events() {
		if e.Kind == lab.FIBDelete {
			gone = true
		} else if gone {
			at = e.At
			gone = false
		}
	}
	return at
}

// failures returns the failed connections to a VIP since forget.
func (s *foreignRemovalLab) failures(vip string) []lab.Attempt {
	return slices.DeleteFunc(s.probes[vip].Attempts(), func(a lab.Attempt) bool {
		return a.Error == "" || a.Start.Before(s.since)
	})
}

// outages formats the longest outages for the report.
func (s *foreignRemovalLab) outages() string {
	out := ""
	for _, v := range siteVIPs() {
		out += " " + labcluster.Milliseconds(s.probes[v].Result().LongestOutage)
	}
	return out
}

// healLimit is how soon a route that FRR lost must be back at the far router: rhid polls once a second, gives FRR
// another half second, and reinstalls it.
const healLimit = 3 * time.Second

// lostInFRR makes FRR lose routes that are still in the kernel, by adding and deleting a route with the same
// destination and metric. rhid must notice that in FRR's database, report it and repair it. It returns the failed
// expectations.
func (s *foreignRemovalLab) lostInFRR() []string {
	s.t.Helper()
	s.calm(slices.Collect(maps.Values(s.far))...) // FRR re-originates an LSA only 5 s after the last (MinLSInterval, RFC 2328)
	s.forget()
	s.WaitFor("an end of what is told of the removals before", siteUp, func() bool {
		return !slices.ContainsFunc(s.status().Services, func(of control.Service) bool {
			return slices.ContainsFunc(of.VIPs, func(v announce.VIPStatus) bool { return !v.Routes["kernel"].Differs.IsZero() })
		})
	})
	last := s.lastEvent() // BIRD may lose its routes to the appended ones
	for _, line := range []string{
		"ip route append " + siteCounter + " dev lo metric 10 proto static",
		"ip -6 route append " + siteCounter6 + " via fd00:9:1::99 dev eth5 metric 10 proto static",
	} {
		s.lb.Must("sh", "-c", line)
	}
	time.Sleep(200 * time.Millisecond) // let FRR see the change
	began := time.Now()
	s.lb.Must("ip", "route", "del", siteCounter, "dev", "lo", "metric", "10", "proto", "static")
	s.lb.Must("ip", "-6", "route", "del", siteCounter6, "via", "fd00:9:1::99", "dev", "eth5", "metric", "10", "proto", "static")
	four := false
	six := false
	s.WaitFor("status telling that FRR lost both", siteUp, func() bool {
		four = four || s.lostByFRR(siteCounter)
		six = six || s.lostByFRR(siteCounter6)
		return four && six
	})
	told := time.Since(began)
	for _, v := range []string{siteCounter, siteCounter6} {
		s.WaitFor(v+" in FRR's database again", siteUp, func() bool { return !s.lostByFRR(v) })
	}
	s.fromHost(s.coreFRR, siteCounter, siteCounter6)
	took := time.Since(began)
	lost := s.waitEvent(last, "route", "lost", siteUp)
	back := s.waitEvent(last, "route", "repaired", siteUp)
	s.t.Logf("events: %v later %s %s; then %s", lost.Time.Sub(began).Round(time.Millisecond), lost.What, lost.Detail, back.Detail)
	s.t.Logf("forgotten by FRR: told after %s, healed at core-frr after %s", labcluster.Milliseconds(told), labcluster.Milliseconds(took))
	if took > healLimit {
		s.bad("forgotten by FRR: healed after %v, limit %v", took, healLimit)
	}
	for _, v := range siteVIPs() {
		if got := s.form(s.host, v); got != siteWhole(v) {
			s.bad("forgotten by FRR: %s stands in the kernel as %+v, want %+v", v, got, siteWhole(v))
		}
	}
	return s.misses
}

// lostByFRR reports whether the status shows a route as missing from FRR.
func (s *foreignRemovalLab) lostByFRR(vip string) bool {
	s.t.Helper()
	for _, svc := range s.status().Services {
		for _, v := range svc.VIPs {
			if v.Prefix.String() == vip {
				return slices.ContainsFunc(v.Routes["kernel"].Places, func(p announce.Place) bool {
					return p.Name == "frr" && p.State != announce.Present
				})
			}
		}
	}
	s.t.Fatalf("status has no %s", vip)
	return false
}

// restartZebra restarts lb1's zebra. rhid's kernel objects stay untouched, the routers keep their routes, and FRR
// handles the next change.
func (s *foreignRemovalLab) restartZebra() {
	s.t.Helper()
	s.forget()
	before := s.lb.Pids("zebra")
	began := time.Now()
	s.lb.Must("/usr/lib/frr/watchfrr.sh", "restart", "zebra")
	if slices.Equal(before, s.lb.Pids("zebra")) {
		s.t.Fatalf("zebra was not restarted: it is process %v as before", before)
	}
	read := s.WaitFor("zebra on lb1 having the kernel's route", siteUp, func() bool {
		out, err := s.lb.Run("vtysh", "-c", "show ip route "+siteCounter)
		return err == nil && strings.Contains(out, `Known via "kernel"`)
	})
	s.WaitFor("ospfd on lb1 being zebra's client again", siteUp, func() bool { // FRR tries every 10 s
		time.Sleep(200 * time.Millisecond) // polling vtysh without a pause would add load
		return strings.Contains(s.lb.Must("vtysh", "-c", "show zebra client summary"), "ospf ")
	})
	s.t.Logf("zebra restarted: it has the kernel's routes after %v, ospfd's after %v",
		read.Round(time.Millisecond), time.Since(began).Round(time.Millisecond))
	s.check(foreignRemoval{name: "zebra restarted", interruptsClients: true}) // the return routes to the client come from FRR
	for _, m := range s.misses {
		s.t.Error(m)
	}
	s.WaitFor("lb1 having a way back to the client", siteUp, func() bool {
		return len(s.lb.Kernel("10.3.0.0/24")) > 0 && len(s.lb.Kernel("fd00:3::/64")) > 0
	})
	again := foreignRemoval{
		name: "announcement deleted after zebra's restart", lines: []string{"ip route del " + siteCounter + " proto 151"},
		affected: []string{siteCounter}, far: []string{siteCounter},
	}
	lab.Measure(s.t, func() []string { return s.remove(again) })
}
