//go:build integration

package announcing

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// The timing of every check in this scenario.
const (
	isoInterval = 500 * time.Millisecond
	isoTimeout  = 400 * time.Millisecond
	isoFall     = 2
	isoServices = 200
	isoLimit    = isoFall*isoInterval + isoTimeout // from a failure to its detection

	isoVictim, isoVictimK = "10.255.0.1/32", "10.255.0.2/32" // of the services that fail, over BGP and by the kernel
	isoPort, isoHolePort  = 9300, 9400
)

// isoServicesText returns 200 services with one server each. The first two use the server that fails, and every
// fifth is announced by kernel routes.
func isoServicesText() string {
	var b strings.Builder
	for i := 1; i <= isoServices; i++ {
		via := "bgp"
		target := fmt.Sprintf("10.9.2.%d:%d", i, isoPort)
		if i%5 == 2 {
			via = "kernel"
		}
		if i <= 2 {
			target = fmt.Sprintf("10.9.1.1:%d", isoPort+1)
		}
		fmt.Fprintf(&b, "  - {name: svc-%03d, vips: [10.255.0.%d/32], via: [%s], servers: {addresses: [%q]}, check: shop}\n", i, i, via, target)
	}
	return b.String()
}

// isoMonsters are services whose health checks misbehave in every way.
const isoMonsters = `
  - name: deaf
    vips: [10.255.0.201/32]
    check: {type: exec, interval: 500ms, timeout: 400ms, shell: true,
      command: ["trap '' TERM; (trap '' TERM; exec sleep 611) & while :; do sleep 612; done"]}
  - name: loud
    vips: [10.255.0.202/32]
    check: {type: exec, interval: 500ms, timeout: 400ms, command: [yes, without end]}
  - {name: holes, vips: [10.255.0.203/32], servers: {addresses: [%[1]s]}, check: shop}
  - {name: mute-http, vips: [10.255.0.204/32], servers: {addresses: [%[1]s]}, check: {type: http, interval: 500ms, timeout: 400ms}}
  - {name: mute-udp, vips: [10.255.0.205/32], servers: {addresses: [%[1]s]}, check: {type: udp, send: x, interval: 500ms, timeout: 400ms}}
  - {name: mute-dns, vips: [10.255.0.206/32], servers: {addresses: [%[1]s]}, check: {type: dns, query: x, interval: 500ms, timeout: 400ms}}
`

func isoConfig(monsters bool) string {
	text := `
bgp: {asn: 65010, hold: 3s}
vip: {linger: 100ms}
sites:
  - name: beijing
    routers:
      - {name: tor-frr, address: 10.1.1.2, asn: 65001, ttl_security: true, password_file: /etc/rhid/bgp.pw, families: [ipv4]}
nodes:
  - {name: lb1, site: beijing, address: 10.1.0.11}
checks:
  shop: {type: tcp, interval: 500ms, timeout: 400ms, fall: 2, rise: 2}
services:
` + isoServicesText()
	if monsters {
		var holes []string
		for i := 1; i <= 10; i++ {
			holes = append(holes, fmt.Sprintf("%q", fmt.Sprintf("10.9.3.%d:%d", i, isoHolePort)))
		}
		text += fmt.Sprintf(isoMonsters, strings.Join(holes, ", "))
	}
	return text
}

// iso is the state of the isolation scenario.
type iso struct {
	*siteLab
	rhid      *lab.Proc
	server    *lab.Server // of the two services that fail
	wire      *lab.Capture
	host, far *siteKernel
	bgp       siteSession // at tor-frr, once all is up
}

// TestBadChecksDoNotAffectOtherServices checks that neither a misbehaving health check nor a failed service
// affects another service. RHID_FULL=1 also watches for resource leaks for ten minutes.
func TestBadChecksDoNotAffectOtherServices(t *testing.T) {
	s := startIso(t)
	quiet := s.flaps("without monsters", 4)
	_, files := lab.Uses(s.rhid.Pid())

	s.reload(true, func() { s.WaitFor("the monsters' checks being down", siteUp, s.monstersDown) })
	length := 12 * time.Second
	if os.Getenv("RHID_FULL") != "" {
		length = 10 * time.Minute
	}
	growth := s.watchGrowth(length)
	loud := s.flaps("with monsters", 4)
	growth.report()

	ratio := float64(median(loud)) / float64(median(quiet))
	t.Logf("median with monsters / without: %.2f", ratio)
	if lab.Measuring() && ratio > 1.25 {
		t.Errorf("the monsters delay the detection of another service's failure: %v to %v", median(quiet), median(loud))
	}
	s.reload(false, func() { s.wantNoLeftovers(files) })
}

func startIso(t *testing.T) *iso {
	t.Helper()
	used := []string{"lb1", "tor-frr", "srv1", "srv2", "sw"}
	s := &iso{siteLab: startSite(t, lab.Options{Skip: func(node, line string) bool {
		return !slices.Contains(used, node) || (node == "lb1" && !strings.HasPrefix(line, "ip ") && !strings.HasPrefix(line, "install "))
	}})}
	s.lb.Must("ip", "route", "add", "10.9.2.0/24", "via", "10.9.1.1")
	s.lb.Must("ip", "route", "add", "10.9.3.0/24", "via", "10.9.1.2")
	s.srv1.Must("ip", "route", "add", "local", "10.9.2.0/24", "dev", "lo")
	s.srv2.Must("nft",
		"add table ip hole; add chain ip hole in { type filter hook prerouting priority -300; }; add rule ip hole in ip daddr 10.9.3.0/24 drop")
	s.srv1.Serve(fmt.Sprintf(":%d", isoPort))
	s.server = s.srv1.Serve(fmt.Sprintf(":%d", isoPort+1))
	s.host = watchKernel(t, s.lb)
	s.far = watchKernel(t, s.torFRR)
	s.wire = s.torFRR.Capture("eth1")
	s.rhid = s.run(isoConfig(false))
	s.WaitFor("all BGP services at tor-frr", siteUp, func() bool {
		there := map[netip.Prefix]bool{}
		for _, c := range s.far.where(isVIP) {
			if there[c.Prefix] = true; c.Gone {
				delete(there, c.Prefix)
			}
		}
		return len(there) == isoServices*4/5
	})
	s.WaitFor("all kernel services on lb1", siteUp, func() bool { return s.announcedHere() == isoServices/5 })
	s.allAnnounced()
	time.Sleep(time.Second) // let pending events reach this process
	return s
}

// allAnnounced waits until all well-behaved services are announced, and records the session's state.
func (s *iso) allAnnounced() {
	s.t.Helper()
	s.WaitFor("every service settled", siteUp, func() bool { return !slices.ContainsFunc(s.status().Services, unsettled) })
	s.bgp = s.session(s.torFRR, "10.1.1.1")
}

// unsettled reports whether a well-behaved service is not yet announced and read back.
func unsettled(v control.Service) bool {
	if !strings.HasPrefix(v.Name, "svc-") {
		return false
	}
	for _, vip := range v.VIPs {
		for _, r := range vip.Routes {
			if !r.Wanted || !r.Here || !r.Differs.IsZero() {
				return true
			}
		}
	}
	return v.Verdict.String() != "announce"
}

func isVIP(c siteChange) bool {
	return netip.MustParsePrefix("10.255.0.0/24").Contains(c.Prefix.Addr())
}

// announcedHere counts the announcement routes on lb1.
func (s *iso) announcedHere() int {
	n := 0
	for i := 2; i <= isoServices; i += 5 {
		n += len(s.lb.Kernel(fmt.Sprintf("10.255.0.%d/32", i)))
	}
	return n
}

func (s *iso) forget() {
	s.wire.Reset()
	s.host.reset()
	s.far.reset()
}

// touched lists changes to any VIP but the victims', on the wire, in the router's kernel and on the host.
func (s *iso) touched(when string) (wrong []string) {
	s.t.Helper()
	victim := func(p netip.Prefix) bool { return p.String() == isoVictim || p.String() == isoVictimK }
	updates := s.wire.Events(func(e lab.Event) bool { // ignore the router's own, which answer the route refresh after a reload
		return e.Kind == lab.BGPUpdate && !e.Sent &&
			slices.ContainsFunc(slices.Concat(e.Announced, e.Withdrawn), func(p netip.Prefix) bool { return !victim(p) })
	})
	other := func(c siteChange) bool { return isVIP(c) && !victim(c.Prefix) }
	fib := s.far.where(other)
	host := s.host.where(other)
	if len(updates)+len(fib)+len(host) > 0 {
		wrong = append(wrong,
			fmt.Sprintf("%s: other services were touched: UPDATEs %v, router's kernel %v, host's kernel %v", when, updates, fib, host))
	}
	if now := s.session(s.torFRR, "10.1.1.1"); !now.same(s.bgp) {
		wrong = append(wrong, fmt.Sprintf("%s: the BGP session was disturbed: %+v, was %+v", when, now, s.bgp))
	}
	return wrong
}

// flaps repeatedly fails and restores the victims' server, and returns the time from each failure to the
// withdrawal at the router.
func (s *iso) flaps(when string, count int) []time.Duration {
	s.t.Helper()
	var bgp, kernel []time.Duration
	for i := range count {
		lab.Measure(s.t, func() []string {
			b, k, wrong := s.flap(when, i)
			if len(wrong) == 0 {
				bgp = append(bgp, b)
				kernel = append(kernel, k)
			}
			return wrong
		})
	}
	s.t.Logf("%s: death to withdraw over BGP %v, by the kernel %v (limit %v)", when, bgp, kernel, isoLimit)
	return bgp
}

// flap performs one failure and recovery.
func (s *iso) flap(when string, number int) (bgp, kernel time.Duration, wrong []string) {
	s.t.Helper()
	s.allAnnounced()
	s.forget()
	s.sleepToMidSlot()
	died := time.Now()
	s.server.Stop()
	gone := s.wire.Wait("the withdraw", siteUp, func(e lab.Event) bool { return e.Kind == lab.BGPUpdate && e.Withdraws(isoVictim) })
	s.WaitFor("the kernel route going", siteUp, func() bool { return len(s.hostRoutes(true)) > 0 })
	bgp = gone.At.Sub(died)
	kernel = s.hostRoutes(true)[0].At.Sub(died)
	time.Sleep(200 * time.Millisecond) // until the addresses are removed after linger
	s.server.Resume()
	s.wire.Wait("the announcement", siteUp, func(e lab.Event) bool { return e.Kind == lab.BGPUpdate && e.Announces(isoVictim) })
	s.WaitFor("the kernel route coming", siteUp, func() bool { return len(s.hostRoutes(false)) > 0 })
	time.Sleep(100 * time.Millisecond)
	if max(bgp, kernel) > isoLimit {
		wrong = append(wrong, fmt.Sprintf("%s, death %d: seen after %v over BGP and %v by the kernel, limit interval × fall + timeout = %v",
			when, number, bgp, kernel, isoLimit))
	}
	updates := s.wire.Events(func(e lab.Event) bool {
		return e.Kind == lab.BGPUpdate && !e.Sent && len(e.Announced)+len(e.Withdrawn) > 0
	}) // no End-of-RIB
	if n := len(updates); n != 2 {
		wrong = append(wrong,
			fmt.Sprintf("%s, death %d: tor-frr received %d UPDATEs, want 2: the withdraw and the announcement", when, number, n))
	}
	return bgp, kernel, append(wrong, s.touched(when)...)
}

// hostRoutes returns the changes to the second victim's announcement route on lb1.
func (s *iso) hostRoutes(gone bool) []siteChange {
	s.t.Helper()
	return s.host.where(func(c siteChange) bool {
		return c.Prefix.String() == isoVictimK && c.Kind == "route" && c.Table == 254 && c.Gone == gone
	})
}

// sleepToMidSlot waits until the victims' next health check is half an interval away, so that the detection time is repeatable.
func (s *iso) sleepToMidSlot() {
	s.t.Helper()
	var e control.Explanation
	if err := json.Unmarshal([]byte(s.lb.Rhid("explain", "svc-001", "-o", "json")), &e); err != nil {
		s.t.Fatalf("rhid explain: %v", err)
	}
	at := e.Checks[0].NextRun.Add(isoInterval / 2)
	for time.Until(at) < 0 {
		at = at.Add(isoInterval)
	}
	time.Sleep(time.Until(at))
}

func (s *iso) monstersDown() bool {
	down := 0
	for _, v := range s.status().Services {
		if !strings.HasPrefix(v.Name, "svc-") && v.Verdict.String() == "withdraw" {
			down++
		}
	}
	return down == 6
}

// reload adds or removes the misbehaving services, waits for the effect, and checks that no other service is touched.
func (s *iso) reload(monsters bool, happened func()) {
	s.t.Helper()
	load := func(monsters bool) {
		since := s.lastEvent()
		s.configure(isoConfig(monsters))
		s.lb.Rhid("reload", "--yes")
		s.waitEvent(since, "daemon", "reloaded", siteUp)
	}
	lab.Measure(s.t, func() []string {
		s.allAnnounced()
		s.forget()
		load(monsters)
		happened()
		return s.touched(fmt.Sprintf("reload, monsters: %v", monsters))
	})
}

// wantNoLeftovers waits until the misbehaving checks' processes and descriptors are gone.
func (s *iso) wantNoLeftovers(files int) {
	s.t.Helper()
	took := s.WaitFor("no process of the monsters being left", siteUp, func() bool {
		return len(s.lb.Pids("yes"))+len(s.lb.Pids("sleep"))+len(s.lb.Pids("sh")) == 1 // the node's own `sleep infinity`
	})
	s.t.Logf("the monsters' processes are gone %v after the reload", took.Round(time.Millisecond))
	s.WaitFor("no descriptor of theirs being open", siteUp, func() bool {
		_, open := lab.Uses(s.rhid.Pid())
		return open <= files+3
	})
}

// growth samples a process's resource usage over time.
type growth struct {
	s               *iso
	stop            chan struct{}
	done            chan struct{}
	files, children []int
	memory          []int // KiB
}

// watchGrowth samples every 300 ms, for at least the given time.
func (s *iso) watchGrowth(atLeast time.Duration) *growth {
	g := &growth{s: s, stop: make(chan struct{}), done: make(chan struct{})}
	go func() {
		defer close(g.done)
		tick := time.NewTicker(300 * time.Millisecond) // does not divide the check interval, to avoid aliasing
		defer tick.Stop()
		stop := g.stop
		for end := time.Now().Add(atLeast); stop != nil || time.Now().Before(end); {
			kib, files := lab.Uses(s.rhid.Pid())
			g.memory = append(g.memory, kib)
			g.files = append(g.files, files)
			g.children = append(g.children, descendants(s.rhid.Pid()))
			select {
			case <-stop:
				stop = nil
			case <-tick.C:
			}
		}
	}()
	return g
}

// report fails the test if the minimum of the last third exceeds that of the first. A leak shows in every sample,
// whereas running checks do not.
func (g *growth) report() {
	close(g.stop)
	<-g.done
	for name, all := range map[string][]int{"descriptors": g.files, "processes": g.children, "KiB": g.memory} {
		third := len(all) / 3
		first, last := slices.Min(all[:third]), slices.Min(all[len(all)-third:])
		g.s.t.Logf("%s of rhid over %d counts: first third %d at least (most %d), last third %d at least (most %d)",
			name, len(all), first, slices.Max(all[:third]), last, slices.Max(all[len(all)-third:]))
		if last > first+3 && (name != "KiB" || last > first+first/5) {
			g.s.t.Errorf("%s grow from %d to %d: %v", name, first, last, all)
		}
	}
}

// descendants counts the processes below pid, zombies too.
func descendants(pid int) int {
	n := 0
	kids, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid)) // the pattern is valid
	for _, k := range kids {
		text, err := os.ReadFile(k)
		if err != nil {
			continue // the thread has exited
		}
		for f := range strings.FieldsSeq(string(text)) {
			if child, err := strconv.Atoi(f); err == nil {
				n += 1 + descendants(child)
			}
		}
	}
	return n
}

func median[T int | time.Duration](all []T) T {
	sorted := slices.Sorted(slices.Values(all))
	return sorted[len(sorted)/2]
}
