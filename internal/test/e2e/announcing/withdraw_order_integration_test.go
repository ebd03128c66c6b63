//go:build integration

package announcing

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/internal/sys/times"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	withdrawRounds  = 4                      // minimum; each has two services per backend
	withdrawTraffic = 400 * time.Millisecond // undisturbed traffic before the pool fails
	withdrawStreams = 2                      // for each VIP
	withdrawEvery   = 20 * time.Millisecond  // between two new connections to each VIP
	withdrawLimit   = 30 * time.Second       // for each step of a withdrawal
	withdrawJitter  = 20 * time.Millisecond  // tolerance of the measured linger
)

// TestRouteIsWithdrawnBeforeAddress fails pools under traffic, two per backend at a time, and checks the order:
// the withdrawal is sent, the routers update their tables, and only then is the VIP removed. No connection is
// refused while routers still send traffic. RHID_RUNS repeats it.
func TestRouteIsWithdrawnBeforeAddress(t *testing.T) {
	t.Parallel()
	// Alternate between two sets of services, so that one is re-announced while the other is tested.
	turns := [2][]*bankService{
		{
			{name: "bgp-a", via: "bgp", number: 30}, {name: "bgp-b", via: "bgp", number: 31},
			{name: "kernel-a", via: "kernel", number: 40}, {name: "kernel-b", via: "kernel", number: 41},
		},
		{
			{name: "bgp-c", via: "bgp", number: 32}, {name: "bgp-d", via: "bgp", number: 33},
			{name: "kernel-c", via: "kernel", number: 42}, {name: "kernel-d", via: "kernel", number: 43},
		},
	}
	b := startBank(startSite(t, lab.Options{}), slices.Concat(turns[0], turns[1])...)
	s := &withdrawOrderLab{bank: b, wire: b.lb.Capture(""), figures: map[string]labcluster.Samples{}}
	good := map[string]int{}
	rounds := max(withdrawRounds, labcluster.Runs(t))
	for i := range rounds {
		for _, r := range s.run(i+1, turns[i%2]) {
			if r.ok {
				good[r.svc.via]++
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.figures)) {
		t.Logf("%-42s %v", name, s.figures[name])
	}
	t.Logf("in order: bgp %d of %d runs, kernel %d of %d runs", good["bgp"], 2*rounds, good["kernel"], 2*rounds)
	if good["bgp"] != 2*rounds || good["kernel"] != 2*rounds {
		t.Errorf("not every run was in order")
	}
}

type withdrawOrderLab struct {
	*bank
	wire    *lab.Capture
	figures map[string]labcluster.Samples
}

// withdrawRun is one withdrawal of one service under traffic.
type withdrawRun struct {
	svc     *bankService
	died    time.Time // when the pool failed
	ok      bool
	streams map[string]*lab.Streams
	probers map[string]*lab.Prober
}

// withdrawSequence holds the time of each step for one VIP.
type withdrawSequence struct {
	left     map[string]time.Time // withdrawal sent, by router
	fib      map[string]time.Time // route deleted, by router and at the branch
	first    time.Time            // earliest of left
	released time.Time            // rhid considered the withdrawal complete
	change   time.Time            // the first change in any router's table
	last     time.Time            // latest of fib
	gone     time.Time            // the VIP is no longer local
}

// run fails the services' pools simultaneously, with traffic to their VIPs.
func (s *withdrawOrderLab) run(number int, services []*bankService) []*withdrawRun {
	s.t.Helper()
	var runs []*withdrawRun
	for _, svc := range services {
		s.waitAnnounced(svc)
		runs = append(runs, s.traffic(svc))
	}
	time.Sleep(withdrawTraffic)
	s.wire.Reset()
	for _, r := range runs {
		s.forget(r.svc)
	}
	for _, r := range runs {
		r.died = time.Now()
		r.svc.health.Stop()
	}
	for _, r := range runs {
		r.ok = true
		for _, vip := range r.svc.vips() {
			r.ok = s.judge(number, r, vip, s.order(r.svc, vip)) && r.ok
		}
	}
	s.rest(runs)
	return runs
}

// traffic opens long streams to the service's VIPs, and keeps opening new connections.
func (s *withdrawOrderLab) traffic(svc *bankService) *withdrawRun {
	s.t.Helper()
	r := &withdrawRun{svc: svc, streams: map[string]*lab.Streams{}, probers: map[string]*lab.Prober{}}
	for _, vip := range svc.vips() {
		r.streams[vip] = s.client.LongStreams(bankAddr(vip), withdrawStreams)
		r.probers[vip] = s.client.Probe(bankAddr(vip), withdrawEvery)
	}
	return r
}

// rest stops the traffic and restores the pools. It also destroys the sockets, whose kernels would otherwise keep
// trying to close the streams once the VIP returns.
func (s *withdrawOrderLab) rest(runs []*withdrawRun) {
	s.t.Helper()
	var ending sync.WaitGroup
	for _, r := range runs {
		for _, vip := range r.svc.vips() {
			ending.Go(func() { r.streams[vip].Close() })
			ending.Go(func() { r.probers[vip].Stop() })
		}
	}
	ending.Wait()
	s.client.ResetTCP(bankPort)
	s.lb.ResetTCP(bankPort)
	for _, r := range runs {
		r.svc.health.Resume()
	}
}

// order waits for every step of a VIP's withdrawal. It waits for the last step first, by when the others must have been seen.
func (s *withdrawOrderLab) order(svc *bankService, vip string) withdrawSequence {
	s.t.Helper()
	o := withdrawSequence{left: map[string]time.Time{}, fib: map[string]time.Time{}}
	host := s.watches["lb1"][vip]
	o.gone = host.Wait("no longer local", withdrawLimit, isLocalGone).At
	for _, w := range bankUplinks(svc.via) {
		left := s.wire.Wait("the withdraw of "+vip+" to "+w.router, withdrawLimit, w.withdraws(vip)).At
		o.left[w.router] = left
		o.first = times.MinNonZero(o.first, left)
		o.released = times.Max(o.released, left)
		s.gone(&o, w.router, vip)
	}
	s.gone(&o, "branch", vip)
	if svc.via == "kernel" { // complete once rhid's own route is deleted
		o.released = times.MinNonZero(o.first, host.Wait("no longer announced", withdrawLimit, isDelete).At)
	}
	return o
}

// gone records how a node lost a VIP's route.
func (s *withdrawOrderLab) gone(o *withdrawSequence, node, vip string) {
	s.t.Helper()
	s.WaitFor(vip+" gone from "+node, withdrawLimit, func() bool { return len(s.Node(node).Kernel(vip)) == 0 })
	s.watches[node][vip].WaitGone(withdrawLimit)
	for _, e := range s.watches[node][vip].Events() {
		o.change = times.MinNonZero(o.change, e.At)
		if isDelete(e) {
			o.fib[node] = times.Max(o.fib[node], e.At)
		}
	}
	o.last = times.Max(o.last, o.fib[node])
}

// judge checks the order of one VIP's steps and the clients' results.
func (s *withdrawOrderLab) judge(number int, r *withdrawRun, vip string, o withdrawSequence) bool {
	s.t.Helper()
	var wrong []string
	bad := func(format string, args ...any) { wrong = append(wrong, fmt.Sprintf(format, args...)) }
	var line strings.Builder
	since := func(at time.Time) string { return labcluster.Milliseconds(at.Sub(r.died)) }
	for _, w := range bankUplinks(r.svc.via) {
		left := o.left[w.router]
		fib := o.fib[w.router]
		if !left.Before(fib) {
			bad("%s lost its route %v before the withdraw left", w.router, left.Sub(fib))
		}
		fmt.Fprintf(&line, "%s: withdraw %s, FIB %s; ", w.router, since(left), since(fib))
		s.note("withdraw leaves → FIB of "+w.router, fib.Sub(left))
		s.note("FIB of "+w.router+" → address gone", o.gone.Sub(fib))
	}
	s.note("pool dies → withdraw leaves, "+r.svc.via, o.first.Sub(r.died))
	s.note("withdraw leaves → FIB of branch, "+r.svc.via, o.fib["branch"].Sub(o.first))
	s.note("withdraw over for rhid → address gone, "+r.svc.via, o.gone.Sub(o.released))
	if o.change.Before(o.first) {
		bad("a router's table changed %v before the first withdraw left", o.first.Sub(o.change))
	}
	if !o.last.Before(o.gone) {
		bad("the VIP went %v before the last router had lost its route", o.last.Sub(o.gone))
	}
	if kept := o.gone.Sub(o.released); kept < bankLinger-withdrawJitter {
		bad("the VIP stayed for %v after the withdraw instead of %v", kept, bankLinger)
	}
	wrong = append(wrong, s.refusals(r, vip, o)...)
	wrong = append(wrong, r.clients(vip, o)...)
	s.t.Logf("run %d %s %s: %sFIB of branch %s, address gone %s",
		number, r.svc.name, vip, line.String(), since(o.fib["branch"]), since(o.gone))
	for _, w := range wrong {
		s.t.Errorf("run %d %s %s: %s", number, r.svc.name, vip, w)
	}
	return len(wrong) == 0
}

func (s *withdrawOrderLab) note(name string, d time.Duration) {
	s.figures[name] = append(s.figures[name], d)
}

// refusals returns the TCP resets from the VIP and the ICMP unreachables on the host's uplinks while the VIP was
// local. It ignores completed connections: TCP answers a repeated last ACK with a reset that no client notices.
func (s *withdrawOrderLab) refusals(r *withdrawRun, vip string, o withdrawSequence) []string {
	s.t.Helper()
	over := map[netip.AddrPort]bool{}
	for _, a := range r.probers[vip].Attempts() {
		over[a.Local] = a.Error == ""
	}
	var out []string
	for _, e := range s.wire.Events(func(e lab.Event) bool { return e.Iface != "eth5" && e.Iface != "lo" && e.At.Before(o.gone) }) {
		to := netip.MustParseAddrPort(bankAddr(vip))
		reset := e.Kind == lab.TCPReset && ((e.Src == to && !over[e.Dst]) || (e.Dst == to && !over[e.Src]))
		if reset || e.Kind == lab.Unreachable {
			out = append(out, fmt.Sprintf("%s %v before the address went, at %s (sent %v, %v to %v)",
				e.Kind, o.gone.Sub(e.At), e.Iface, e.Sent, e.Src, e.Dst))
		}
	}
	return out
}

// clients returns the client failures that count: any before the first withdrawal was sent, and refusals while the
// VIP was local. A failure between the withdrawal and the routers' update would show as a refusal. The time of
// that update is not used, because this process may observe it later than its effects.
func (r *withdrawRun) clients(vip string, o withdrawSequence) []string {
	var out []string
	for _, brk := range r.streams[vip].Breaks() {
		if brk.At.Before(o.first) || (brk.At.Before(o.gone) && brk.Kind == lab.ConnReset) {
			out = append(out, fmt.Sprintf("a stream broke (%s) %v after the withdraw left", brk.Kind, brk.At.Sub(o.first)))
		}
	}
	ok := 0
	for _, a := range r.probers[vip].Attempts() {
		end := a.Start.Add(a.Took)
		switch {
		case a.Error == "" && end.Before(o.first):
			ok++
		case a.Error == "":
		case end.Before(o.first), end.Before(o.gone) && (a.Error == lab.ConnReset || a.Error == lab.ConnRefused):
			out = append(out, fmt.Sprintf("a new connection failed (%s) %v after the withdraw left", a.Error, end.Sub(o.first)))
		}
	}
	if ok == 0 {
		out = append(out, "no new connection was made before the withdraw")
	}
	return out
}
