package daemon

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/test/router"
)

// fleet is several daemon processes on loopback, peering with one router.
type fleet struct {
	*rig
	nodes  map[string]*member
	names  []string
	gossip int
}

type member struct {
	client *controlhttp.Client
	*process
}

// newFleet prepares nodes named by site and number: a1, a2, b1. Checks have long timeouts and damping is off, because a
// busy machine fails some health checks.
func newFleet(t *testing.T, service string, names ...string) *fleet {
	t.Helper()
	t.Setenv("TMPDIR", "/dev/shm") // concurrent builds can block the disk for a minute
	service = strings.ReplaceAll(service, "check: echo", "damping: {penalty: 0}, check: echo")
	f := &fleet{rig: &rig{t: t, dir: t.TempDir()}, nodes: map[string]*member{}, names: names, gossip: freePort(t, "127.101.1.1")}
	addr := func(i int) string { return fmt.Sprintf("127.101.1.%d", i+1) }
	hosts := make([]router.Host, len(names))
	for i, n := range names {
		hosts[i] = router.Host{Name: n, Address: netip.MustParseAddr(addr(i)), ASN: 65010}
	}
	f.connect(hosts...)
	var nodes strings.Builder
	for i, n := range names {
		fmt.Fprintf(&nodes, "  - {name: %s, site: %s, address: %s, vars: {me: %s}, routers: [{name: tor, address: 127.101.0.1, "+
			"asn: 65000, port: %d, source: %s, multihop: 2}]}\n",
			n, n[:1], addr(i), n, f.port, addr(i))
	}
	for _, n := range names {
		text := fmt.Sprintf(`
cluster: {name: test, insecure: true, port: %d, detection: fast, settle_timeout: 2s, state_dir: "%s/${me}"}
control: {socket: "%s/${me}.s"}
bgp: {asn: 65010, port: -1, hold: 3s}
vip: {bind: never}
stop: {drain_time: 200ms, timeout: 5s}
sites: [{name: a}, {name: b}]
nodes:
%schecks:
  echo: {type: tcp, interval: 500ms, timeout: 450ms, fall: 2, rise: 1}
services:
  %s
`, f.gossip, f.dir, f.dir, nodes.String(), service)
		put(t, f.config(n), text)
		f.nodes[n] = &member{client: controlhttp.NewClient(filepath.Join(f.dir, n+".s"))}
	}
	return f
}

func (f *fleet) config(n string) string { return filepath.Join(f.dir, n+".yaml") }

// freePort finds a port below the ephemeral range, where an outgoing connection could take it before the daemon
// listens. The tests of package bgp, which may run concurrently and listen on all addresses, use another range.
func freePort(t *testing.T, addr string) int {
	t.Helper()
	for range 100 {
		port := 10000 + rand.IntN(10000) //nolint:forbidigo // concurrent test processes must differ
		l, err := net.Listen("tcp", net.JoinHostPort(addr, strconv.Itoa(port)))
		if err == nil {
			l.Close() //nolint:errcheck,gosec // it only finds a port
			return port
		}
	}
	t.Fatalf("no port of %s is free", addr)
	return 0
}

// start starts nodes, and waits until each answers on its control socket.
func (f *fleet) start(names ...string) {
	f.t.Helper()
	for _, n := range names {
		f.nodes[n].process = spawn(f.t, f.config(n), n)
	}
	for _, n := range names {
		f.eventually(n+" answers", func() error {
			_, err := f.nodes[n].client.Status(f.t.Context())
			return err
		})
	}
}

// holders waits until the router has routes from exactly these nodes.
func (f *fleet) holders(want ...string) {
	f.t.Helper()
	f.eventually("who announces", func() error {
		var got []string
		for _, p := range f.router.Paths() {
			got = append(got, p.From)
		}
		slices.Sort(got)
		return same(got, want)
	})
}

// stays checks the announcing nodes repeatedly for d.
func (f *fleet) stays(d time.Duration, want ...string) {
	f.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); {
		f.holders(want...)
		<-time.After(20 * time.Millisecond)
	}
}

// awaitNodeEvents waits until node has recorded these events about the node of, in this order.
func (f *fleet) awaitNodeEvents(node, of string, want ...string) {
	f.t.Helper()
	f.eventually(node+" tells people of "+of, func() error {
		evs, err := f.nodes[node].client.Events(f.t.Context(), 0, 0)
		if err != nil {
			return err
		}
		left := want
		for _, e := range evs {
			if len(left) > 0 && e.Kind == "node" && e.Subject == of && e.What == left[0] {
				left = left[1:]
			}
		}
		if len(left) > 0 {
			return fmt.Errorf("no event %q of %q", left[0], want)
		}
		return nil
	})
}

// These are the MEDs of rank 0, and of the worst rank among three nodes.
const bestMED, worstMED = 100, 400

// awaitFailedStandby waits until node has heard that standby cannot serve.
func (f *fleet) awaitFailedStandby(node, standby string) {
	f.t.Helper()
	f.eventually(node+" knows that "+standby+" cannot serve", func() error {
		status, err := f.nodes[node].client.Status(f.t.Context())
		if err != nil {
			return err
		}
		isAboutStandby := func(a control.Alarm) bool { return a.Code == control.AlarmCannotServe && a.AffectedNode == standby }
		if !slices.ContainsFunc(status.Alarms, isAboutStandby) {
			return fmt.Errorf("got %+v", status.Alarms)
		}
		return nil
	})
}

func (f *fleet) hasOnlyRoute(node string, med int) error {
	if paths := f.router.Paths(); len(paths) != 1 || paths[0].From != node || int(paths[0].MED) != med {
		return fmt.Errorf("got %+v", paths)
	}
	return nil
}

// The service follows the order a1, a2, b1 through a crash, a stop and a restart, and b1 records each as an event.
// When no node can serve, the active node keeps its route.
func TestTakeover(t *testing.T) {
	port := strconv.Itoa(freePort(t, "127.101.1.1"))
	serverOfA1 := listen(t, "127.101.1.1:"+port)
	listen(t, "127.101.1.2:"+port)
	serverOfB1 := listen(t, "127.101.1.3:"+port)
	f := newFleet(t, `- {name: s, vips: [10.255.0.10/32], order: [a1, a2, b1], failback: {delay: 500ms}, check: echo, `+
		`servers: {addresses: ["self:`+port+`"]}}`, "a1", "a2", "b1")
	f.start("a1", "a2", "b1")
	f.holders("a1")
	f.stays(3*time.Second, "a1")
	began := time.Now()
	f.nodes["a1"].kill()
	f.holders("a2")
	t.Logf("a1 dies, a2 announces after %s", time.Since(began).Round(time.Millisecond))
	began = time.Now()
	f.nodes["a2"].signal(syscall.SIGTERM)
	f.holders("b1")
	t.Logf("a2 stops, b1 alone announces after %s", time.Since(began).Round(time.Millisecond))
	f.nodes["a2"].ended()
	f.start("a1")
	f.holders("a1")
	f.awaitNodeEvents("b1", "a1", "alive", "dead", "alive")
	f.awaitNodeEvents("b1", "a2", "alive", "left")
	f.stays(time.Second, "a1")
	// If both servers failed at once, a1 might notice first, and would rightly hand over to b1.
	serverOfB1.Close() //nolint:errcheck,gosec // a test server
	f.awaitFailedStandby("a1", "b1")
	serverOfA1.Close() //nolint:errcheck,gosec // a test server
	f.eventually("a1 keeps the last route", func() error { return f.hasOnlyRoute("a1", worstMED) })
	listen(t, serverOfA1.Addr().String())
	f.eventually("a1 has its best route again", func() error { return f.hasOnlyRoute("a1", bestMED) })
}

// Two nodes announce at different ranks, and the second keeps serving when the first dies.
func TestWarmStandby(t *testing.T) {
	srv := listen(t, "")
	f := newFleet(t,
		`- {name: s, vips: [10.255.0.10/32], order: [a1, a2, b1], announcers: 2, check: echo, servers: {addresses: ["`+srv.Addr().String()+`"]}}`,
		"a1", "a2", "b1")
	f.start("a1", "a2", "b1")
	f.holders("a1", "a2")
	f.eventually("a1 is first", func() error { // a2 may have become ready first
		if paths := f.router.Paths(); len(paths) != 2 || paths[0].From != "a1" || paths[0].MED != 100 || paths[1].MED != 200 {
			return fmt.Errorf("got %+v", paths)
		}
		return nil
	})
	f.nodes["a1"].kill()
	f.holders("a2", "b1")
}
