//go:build integration

package ospf

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/sys/times"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	ospfUp   = 40 * time.Second // until everything is announced: BIRD waits up to 5 s between two LSAs
	ospfHold = 3 * time.Second  // kernel.witness_hold, in the tests that set it

	rhidProtocol = 151 // the protocol number of rhid's kernel routes

	ospfRest  = 6 * time.Second // until BIRD can re-announce a prefix without delay: 5 s plus its 1 s tick
	ospfTrial = 3 * time.Second // hold-down of a node that has just started
)

// ospfVIP is a service's VIP with its standby.
type ospfVIP struct{ prefix, service, next, family string }

// ospfVIPs returns the VIPs of atm (order lb1, lb2, both with FRR) and pos (order lb1, bird). IPv6 is included only in long runs.
func ospfVIPs() []ospfVIP {
	vips := []ospfVIP{{"10.255.0.10/32", "atm", "lb2", "IPv4"}, {"10.255.0.11/32", "pos", "bird", "IPv4"}}
	if os.Getenv("RHID_FULL") != "" {
		vips = append(vips, ospfVIP{"fd00:255::10/128", "atm", "lb2", "IPv6"}, ospfVIP{"fd00:255::11/128", "pos", "bird", "IPv6"})
	}
	return vips
}

// ospfLab is three hosts that announce over OSPF only; lb1 is active for all VIPs.
type ospfLab struct {
	*labcluster.Cluster
	t     *testing.T
	procs map[string]*lab.Proc
	file  string // path of the configuration on each host
	vips  []ospfVIP
	via   map[ospfVIP]*lab.FIBWatch // at core
	seen  map[ospfVIP]*lab.FIBWatch // at the standby
}

// ospfHosts maps each host to core's interface towards it.
func ospfHosts() map[string]string {
	return map[string]string{"lb1": "eth1", "lb2": "eth2", "bird": "eth3"}
}

// newOSPFLab starts the network without rhid.
func newOSPFLab(t *testing.T) *ospfLab {
	t.Helper()
	l := &ospfLab{
		Cluster: labcluster.Start(t, "testdata/ospf/ospf.clab.yml"), t: t,
		procs: map[string]*lab.Proc{}, vips: ospfVIPs(),
		via: map[ospfVIP]*lab.FIBWatch{}, seen: map[ospfVIP]*lab.FIBWatch{},
	}
	for _, v := range l.vips {
		l.via[v] = l.Node("core").WatchFIB(v.prefix)
		l.seen[v] = l.Node(v.next).WatchFIB(v.prefix)
	}
	return l
}

func startOSPF(t *testing.T) *ospfLab {
	t.Helper()
	l := newOSPFLab(t)
	l.startAll("/tmp/rhid.yaml", l.config())
	l.settled()
	return l
}

// config returns the shipped configuration with the VIPs under test.
func (l *ospfLab) config() string {
	l.t.Helper()
	text, err := l.Node("lb1").ReadFile("/etc/rhid/rhid.yaml")
	if err != nil {
		l.t.Fatal(err)
	}
	if !slices.ContainsFunc(l.vips, func(v ospfVIP) bool { return v.family == "IPv6" }) {
		text = regexp.MustCompile(`, "fd00:[^]]*`).ReplaceAllString(text, "")
	}
	return text
}

// startAll starts rhid on hosts, all of them by default.
func (l *ospfLab) startAll(file, text string, hosts ...string) {
	l.t.Helper()
	l.file = file
	if hosts == nil {
		hosts = slices.Collect(maps.Keys(ospfHosts()))
	}
	for _, host := range hosts {
		l.Node(host).WriteFile(file, text)
		l.start(host)
	}
}

func (l *ospfLab) start(host string) {
	l.t.Helper()
	l.procs[host] = l.Node(host).StartRhid(l.file, "--node", host)
}

// leads reports whether core routes a VIP to exactly this host.
func (l *ospfLab) leads(v ospfVIP, host string) bool {
	hops := l.Node("core").Kernel(v.prefix)
	return len(hops) == 1 && hops[0].Dev == ospfHosts()[host]
}

// settled waits until only lb1 announces the VIPs, and the other hosts' kernels show that.
func (l *ospfLab) settled() {
	l.t.Helper()
	for _, v := range l.vips {
		l.WaitFor("lb1 holding "+v.prefix+", and "+v.next+" seeing it", ospfUp, func() bool {
			return l.leads(v, "lb1") && l.learned(v)
		})
	}
}

// learned reports whether the standby's kernel has a VIP's route from OSPF and none of its own.
func (l *ospfLab) learned(v ospfVIP) bool {
	hops := l.Node(v.next).Kernel(v.prefix)
	return len(hops) == 1 && hops[0].Dev == "eth1" && hops[0].Proto != rhidProtocol
}

// takeover returns the time from began until core routed a VIP to its standby.
func (l *ospfLab) takeover(v ospfVIP, began time.Time) time.Duration {
	l.t.Helper()
	e := l.via[v].Wait("leading to "+v.next, ospfUp, func(e lab.FIBEvent) bool {
		return e.At.After(began) && e.Kind != lab.FIBDelete &&
			slices.ContainsFunc(e.Hops, func(h lab.KernelRoute) bool { return h.Dev == ospfHosts()[v.next] })
	})
	return e.At.Sub(began)
}

// reaction returns the time from the standby's loss of a service's last route until it installed its own. A node
// counts as present while any of its VIPs is routed.
func (l *ospfLab) reaction(v ospfVIP, began time.Time) time.Duration {
	l.t.Helper()
	var gone time.Time
	for _, other := range l.vips {
		if other.service != v.service {
			continue
		}
		e := l.seen[other].Wait("deleted", ospfUp, func(e lab.FIBEvent) bool {
			return e.At.After(began) && e.Kind == lab.FIBDelete && e.Hops[0].Proto != rhidProtocol
		})
		gone = times.Max(gone, e.At)
	}
	own := l.seen[v].Wait("added by rhid", ospfUp, func(e lab.FIBEvent) bool {
		return e.At.After(began) && e.Kind == lab.FIBAdd && e.Hops[0].Proto == rhidProtocol
	})
	return max(0, own.At.Sub(gone))
}

// rested waits until BIRD's 5 s between two LSAs of a prefix have passed, and no node is in hold-down.
func (l *ospfLab) rested() {
	l.t.Helper()
	var last time.Time
	for _, v := range l.vips {
		for _, e := range l.via[v].Events() {
			last = times.Max(last, e.At)
		}
	}
	<-time.After(max(ospfTrial, time.Until(last.Add(ospfRest))))
}

// powerOff kills rhid on lb1 and cuts all its links.
func (l *ospfLab) powerOff() time.Time {
	l.t.Helper()
	began := time.Now()
	l.procs["lb1"].Signal(syscall.SIGKILL)
	l.Cut("lb1:eth2")
	l.Cut("lb1:eth1")
	return began
}

// powerOn restores lb1 as after a boot, and waits until it is active for the VIPs.
func (l *ospfLab) powerOn() {
	l.t.Helper()
	if err := l.procs["lb1"].Wait(5 * time.Second); err == nil {
		l.t.Error("rhid on lb1 was not killed")
	}
	l.Node("lb1").Must("ip", "route", "flush", "proto", "151")
	l.Heal("lb1:eth2")
	l.Heal("lb1:eth1")
	l.start("lb1")
	l.settled()
}

// hold restarts rhid on all hosts with kernel.witness_hold, and without the lease, which would remove a dead daemon's routes.
func (l *ospfLab) hold() {
	l.t.Helper()
	for _, host := range []string{"lb2", "bird", "lb1"} { // The active node stops last, so that nothing is handed over.
		l.Node(host).StopRhid(l.procs[host], 10*time.Second)
	}
	l.startAll("/tmp/hold.yaml", strings.Replace(l.config(), "kernel: {", "kernel: {lease: false, witness_hold: "+ospfHold.String()+", ", 1))
	l.awaitHoldDown()
}

// TestOSPFWitness tests failure detection on hosts that use only OSPF, through FRR and BIRD. If the active host
// fails, gossip detects it first. If only its data network is cut, only the kernel's table shows it. If only its
// daemon dies, kernel.witness_hold prevents a failover while its route remains, at the cost of detecting a host
// failure later. RHID_RUNS repeats the first two.
func TestOSPFWitness(t *testing.T) {
	t.Parallel()
	l := startOSPF(t)
	figures := map[string]labcluster.Samples{}
	for range labcluster.Runs(t) {
		l.steady(figures, l.deaths)
	}
	l.hold()
	l.daemonDies()
	off := false
	l.steady(figures, func() (all []ospfFigure) {
		if off {
			l.powerOn()
			l.awaitHoldDown()
		}
		l.rested()
		began := l.powerOff()
		off = true
		for _, v := range l.vips {
			all = append(all, ospfFigure{fmt.Sprintf("power off, with kernel.witness_hold %s, %s takes over, %s", ospfHold, v.next, v.family),
				l.takeover(v, began), ospfHold + time.Second})
		}
		return all
	})
	for _, what := range slices.Sorted(maps.Keys(figures)) {
		t.Logf("%s: %s", what, figures[what])
	}
}

// ospfFigure is a measured time with its limit.
type ospfFigure struct {
	what        string
	took, limit time.Duration
}

// steady runs a measurement, and keeps its figures if all are within their limits. Otherwise the test fails.
func (l *ospfLab) steady(keep map[string]labcluster.Samples, measure func() []ospfFigure) {
	l.t.Helper()
	lab.Measure(l.t, func() (misses []string) {
		all := measure()
		for _, f := range all {
			if f.took > f.limit {
				misses = append(misses, fmt.Sprintf("%s: %s is longer than %s", f.what, labcluster.Milliseconds(f.took), f.limit))
			}
		}
		if len(misses) == 0 {
			for _, f := range all {
				keep[f.what] = append(keep[f.what], f.took)
			}
		}
		return misses
	})
}

// deaths fails and restores the active host, and then its data network.
func (l *ospfLab) deaths() (all []ospfFigure) {
	l.t.Helper()
	note := func(what string, took, limit time.Duration) { all = append(all, ospfFigure{what, took, limit}) }
	l.rested()
	began := l.powerOff()
	for _, v := range l.vips {
		note("power off, "+v.taken(), l.takeover(v, began), 1500*time.Millisecond) // two-dc tests gossip's own bounds
	}
	l.powerOn()
	l.rested()
	began = time.Now()
	l.Cut("lb1:eth1")
	for _, v := range l.vips {
		limit := 4 * time.Second
		if v.next == "bird" {
			limit = 8 * time.Second
		}
		note("data network cut, gossip intact, "+v.taken(), l.takeover(v, began), limit)
		note("of that since the kernel lost the route, "+v.taken(), l.reaction(v, began), time.Second) // The manual says 0.9 s.
	}
	l.Heal("lb1:eth1")
	began = time.Now()
	l.settled()
	note("data network back, until there is one holder", time.Since(began), 15*time.Second)
	return all
}

// taken labels the takeover of a VIP.
func (v ospfVIP) taken() string { return v.next + " takes over, " + v.family }

// daemonDies kills rhid on lb1, whose route stays. Gossip detects the failure, but the route prevents a failover.
func (l *ospfLab) daemonDies() {
	l.t.Helper()
	began := time.Now()
	l.procs["lb1"].Signal(syscall.SIGKILL)
	l.WaitFor("lb2 saying that it still sees the route", ospfHold, func() bool {
		return strings.Contains(l.Node("lb2").Rhid("explain", "atm", "-o", "wide"), "route-seen")
	})
	for time.Since(began) < ospfHold-time.Second {
		<-time.After(50 * time.Millisecond)
	}
	for v, w := range l.via {
		for _, e := range w.Events() {
			if e.At.After(began) && e.At.Before(began.Add(ospfHold)) {
				l.t.Errorf("%s moved at core after %v: %v", v.prefix, e.At.Sub(began), e)
			}
		}
	}
	l.t.Logf("rhid was killed on the holder: nothing has moved for %s", time.Since(began).Round(100*time.Millisecond))
	l.start("lb1")
	l.awaitHoldDown()
}

// awaitHoldDown waits out the hold-down after a start, during which other nodes may take over. A node also has no
// route evidence until it has seen the active node's route and state.
func (l *ospfLab) awaitHoldDown() {
	l.t.Helper()
	l.settled()
	<-time.After(ospfTrial)
	l.settled()
}
