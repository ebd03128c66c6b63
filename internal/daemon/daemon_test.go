package daemon

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/test/router"
)

// rig is a daemon that peers with a real BGP speaker in the test process. It needs no root, because no VIP is bound.
type rig struct {
	t      *testing.T
	dir    string
	port   int
	router *router.Router
	client *controlhttp.Client
	daemon *process
}

// limit is the timeout for an expected condition. Only a failing test waits that long.
const limit = 2 * time.Minute

func newRig(t *testing.T) *rig {
	t.Helper()
	r := &rig{t: t, dir: t.TempDir()}
	r.connect(router.Host{Name: "lb", Address: netip.MustParseAddr("127.101.0.2"), ASN: 65010})
	r.client = controlhttp.NewClient(filepath.Join(r.dir, "s"))
	return r
}

// connect starts a router that peers with hosts.
func (r *rig) connect(hosts ...router.Host) {
	r.t.Helper()
	r.port = freePort(r.t, "127.101.0.1")
	var err error
	r.router, err = router.Start(r.t.Context(),
		router.Settings{ASN: 65000, Address: netip.MustParseAddr("127.101.0.1"), Port: r.port, Hosts: hosts})
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() {
		if err := r.router.Stop(context.Background()); err != nil {
			r.t.Error(err)
		}
	})
}

// eventually retries wrong until it returns nil.
func (r *rig) eventually(what string, wrong func() error) {
	r.t.Helper()
	for end := time.Now().Add(limit); ; {
		err := wrong()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			r.t.Fatalf("%s: not so after %s: %v", what, limit, err)
		}
		select {
		case <-r.router.Changes():
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// same returns an error unless got equals want.
func same(got, want []string) error {
	if !slices.Equal(got, want) {
		return fmt.Errorf("%q, want %q", got, want)
	}
	return nil
}

func (r *rig) file() string { return filepath.Join(r.dir, "rhid.yaml") }

// write writes a configuration with the given services.
func (r *rig) write(services ...string) {
	r.t.Helper()
	text := fmt.Sprintf(`
control: {socket: %s/s}
bgp: {asn: 65010, port: -1, hold: 3s}
vip: {bind: never}
stop: {drain_time: 4s, timeout: 15s}
nodes:
  - {name: lb, address: 127.101.0.2, routers: [{name: tor, address: 127.101.0.1, asn: 65000, port: %d, source: 127.101.0.2, multihop: 2}]}
checks:
  echo: {type: tcp, interval: 200ms, timeout: 150ms, fall: 2, rise: 2}
services:
  %s
cluster: {state_dir: %s/state}
`, r.dir, r.port, strings.Join(services, "\n  "), r.dir)
	put(r.t, r.file(), text)
}

// edit replaces a text in the configuration.
func (r *rig) edit(old, now string) {
	r.t.Helper()
	replace(r.t, r.file(), old, now)
}

func replace(t *testing.T, file, old, now string) {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	put(t, file, strings.Replace(string(b), old, now, 1))
}

func (r *rig) start() {
	r.t.Helper()
	r.daemon = spawn(r.t, r.file(), "lb")
}

// routes waits until the neighbour has exactly the wanted VIPs. An entry may list route attributes after a space.
func (r *rig) routes(want ...string) {
	r.t.Helper()
	r.eventually("the neighbour's routes", func() error {
		var got []string
		for i, p := range r.router.Paths() {
			line := p.Prefix.String()
			if i < len(want) && strings.Contains(want[i], " ") {
				line += " " + p.Attributes()
			}
			got = append(got, line)
		}
		return same(got, want)
	})
}

// exportable waits until the export filter permits exactly these VIPs.
func (r *rig) exportable(want ...string) {
	r.t.Helper()
	r.eventually("the export filter", func() error {
		var got []string
		for _, p := range r.status().Exportable {
			got = append(got, p.String())
		}
		return same(got, want)
	})
}

// event waits for an event.
func (r *rig) event(kind, what string) {
	r.t.Helper()
	r.eventually("the event "+kind+" "+what, func() error {
		evs, err := r.client.Events(r.t.Context(), 0, 0)
		if !slices.ContainsFunc(evs, func(e control.Event) bool { return e.Kind == kind && e.What == what }) {
			return fmt.Errorf("%+v, %v", evs, err) //nolint:errorlint // there may be none
		}
		return nil
	})
}

func (r *rig) status() control.Status {
	r.t.Helper()
	s, err := r.client.Status(r.t.Context())
	if err != nil {
		r.t.Fatal(err)
	}
	return s
}

// listen serves TCP on addr ("" is a free port) until closed.
func listen(t *testing.T, addr string) net.Listener {
	t.Helper()
	if addr == "" {
		addr = "127.101.0.3:0"
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.Close() //nolint:errcheck,gosec // a test server
		}
	}()
	t.Cleanup(func() { l.Close() }) //nolint:errcheck,gosec // may be closed already
	return l
}

func svc(name, vip string, servers ...string) string {
	return fmt.Sprintf("- {name: %s, vips: [%s], check: echo, servers: {addresses: [%s]}}", name, vip, `"`+strings.Join(servers, `", "`)+`"`)
}

const (
	vipA = "10.255.0.10/32"
	vipB = "10.255.0.20/32"
)

func TestAnnounceWithdrawStop(t *testing.T) {
	r := newRig(t)
	a, b := listen(t, ""), listen(t, "")
	r.write(svc("a", vipA, a.Addr().String()), svc("b", vipB, b.Addr().String()))
	r.start()
	r.routes(vipA+" MED 100, AS path 65010, 65010:1:0", vipB)
	a.Close() //nolint:errcheck,gosec // it is a test server
	r.routes(vipB)
	r.until("it tells why", func(s control.Status) bool { // the latest health check may have timed out on a busy machine
		return s.Services[0].Verdict.String() == "withdraw" && strings.Contains(s.Services[0].Reason.Evidence, "refused")
	})
	if e, err := r.client.Explain(t.Context(), "a"); err != nil || e.Service.Verdict.String() != "withdraw" {
		t.Errorf("explain: %+v, %v", e.Service, err)
	}
	listen(t, a.Addr().String())
	r.routes(vipA, vipB)
	r.daemon.signal(syscall.SIGTERM)
	r.routes(vipA+" MED 200, AS path 65010 65010, GRACEFUL_SHUTDOWN, 65010:1:1", vipB)
	r.routes()
	r.daemon.ended()
}

// A second request to stop skips the drain.
func TestStopTwice(t *testing.T) {
	r := newRig(t)
	a := listen(t, "")
	r.write(svc("a", vipA, a.Addr().String()))
	r.edit("drain_time: 4s, timeout: 15s", "drain_time: 60s, timeout: 90s")
	r.start()
	r.routes(vipA)
	began := time.Now()
	r.daemon.signal(syscall.SIGTERM)
	r.event("daemon", "draining")
	r.daemon.signal(syscall.SIGTERM)
	r.routes()
	if d := time.Since(began); d > 30*time.Second {
		t.Errorf("withdrawn after %s, the drain lasts 60 s", d)
	}
}

func TestReload(t *testing.T) {
	r := newRig(t)
	a, b := listen(t, ""), listen(t, "")
	dead := "127.101.0.3:1"
	r.write(svc("a", vipA, a.Addr().String()), svc("down", vipB, dead))
	r.start()
	r.routes(vipA)
	r.event("daemon", "ready")
	r.until("nothing is left to be found out", func(s control.Status) bool { return s.Services[1].Fitness.String() == "out" })
	before := r.status()
	r.exportable(vipA, vipB)

	// An invalid file changes nothing, and the error is reported.
	put(t, r.file(), "services: [")
	if err := reloadVia(t.Context(), r.client); err == nil || !strings.Contains(err.Error(), "rhid.yaml:1:") {
		t.Errorf("a broken file: %v", err)
	}
	if s := r.status(); s.Config.Digest != before.Config.Digest || s.Config.LastError == "" {
		t.Errorf("a refused reload: %+v", s.Config)
	}
	r.routes(vipA)

	// A withdrawn VIP stays withdrawn, a removed one is withdrawn, a new one is announced, and the session stays up.
	third := "10.255.0.30/32"
	r.write(svc("down", vipB, dead), svc("c", third, b.Addr().String()))
	if err := reloadVia(t.Context(), r.client); err != nil {
		t.Fatal(err)
	}
	r.routes(third)
	r.exportable(vipB, third)
	r.routes(third)
	after := r.status()
	if after.Config.LastError != "" || after.Config.Digest == before.Config.Digest {
		t.Errorf("after the reload: %+v", after.Config)
	}
	if !after.Neighbours[0].Established || !after.Neighbours[0].Since.Equal(before.Neighbours[0].Since) {
		t.Errorf("the session was touched: %+v, before %+v", after.Neighbours[0], before.Neighbours[0])
	}
	for _, s := range after.Services {
		if s.Name == "down" && !s.Since.Equal(before.Services[1].Since) {
			t.Errorf("the verdict of a service that did not change is new: %+v", s)
		}
	}
}

// A reload that needs a restart is refused as a whole.
func TestReloadNeedsRestart(t *testing.T) {
	r := newRig(t)
	a := listen(t, "")
	r.write(svc("a", vipA, a.Addr().String()))
	r.start()
	r.routes(vipA)
	b, err := os.ReadFile(r.file())
	if err != nil {
		t.Fatal(err)
	}
	for old, now := range map[string]string{
		"asn: 65010": "asn: 65011", "port: -1": "port: 1790", "/s}": "/t}",
		"nodes:": "bmp: {listen: \"127.0.0.1:11019\"}\nnodes:",
	} {
		text := strings.Replace(strings.Replace(string(b), old, now, 1), vipA, vipA+", "+vipB, 1)
		put(t, r.file(), text)
		err := reloadVia(t.Context(), r.client)
		if control.CodeOf(err) != control.CodeNeedsRestart || !strings.HasSuffix(err.Error(), "restart the daemon") {
			t.Errorf("%s to %s: %v", old, now, err)
		}
	}
	r.routes(vipA)
}

// reloadVia reloads the file, and confirms its removals.
func reloadVia(ctx context.Context, client *controlhttp.Client) error {
	_, err := client.ReloadWith(ctx, control.ReloadRequest{Yes: true})
	return err
}

// heldVia asks for the last hour's history, for which the client has no method.
func heldVia(ctx context.Context, socket string) (held []control.Held, err error) {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://rhid/v1/held?since=1h", nil)
	if err != nil {
		return nil, err
	}
	response, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	err = json.NewDecoder(response.Body).Decode(&held)
	return held, err
}
