//go:build integration

package haproxy

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/checks/host"
	"rhid/internal/sys/hostnet"
)

// Nothing listens on the ports 9100 and 8012, and the ports 9000 and 8011 take every client.
const clientsBehindHAProxy = `
defaults
  mode tcp
  timeout client 1h
  timeout server 1h
  timeout connect 600ms
  retries 15
  option redispatch 1
listen refused
  bind 127.0.0.1:8001
  server one 127.0.0.1:9100 check port 9000
listen half
  bind 127.0.0.1:8002
  server one 127.0.0.1:9100 check port 9000
  server two 127.0.0.1:9000 check
listen unchecked
  bind 127.0.0.1:8003
  server one 127.0.0.1:9100
listen second
  bind 127.0.0.1:8005,127.0.0.1:8006
  use_backend second:8006 if { dst_port 8006 }
  server one 127.0.0.1:9000 check
backend second:8006
  server one 127.0.0.1:9100 check
listen sticky
  bind 127.0.0.1:8007
  balance source
  timeout queue 500ms
  server one 127.0.0.1:9000 check maxconn 1
  server two 127.0.0.1:9000 check maxconn 1
listen portless
  bind 127.0.0.2:8011,127.0.0.2:8012
  server one 127.0.0.1 check port 8011
listen repaired
  bind 127.0.0.1:8008
  server one 127.0.0.1:9200 check port 9000
`

// watchedBackend is a check of one backend, and the clients of its service.
type watchedBackend struct {
	t      *testing.T
	prober checks.Prober
	tester checks.ServerTester
}

func watchBackend(t *testing.T, h *reloadableHAProxy, backend string, ports ...int) *watchedBackend {
	t.Helper()
	clients := host.NewClientPorts(hostnet.NewView(""), nil)
	clients.AddService("test", []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, ports)
	o := options{Socket: filepath.Join(h.dir, "user.sock"), Backend: backend, WatchServers: true, WatchMaxconn: true}
	p, err := o.newProbe(checks.Target{Limit: probeLimit, Clients: clients})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Release)
	w := &watchedBackend{t: t, prober: p, tester: p}
	checktest.Eventually(t, "HAProxy has checked its servers", func() bool { return !w.probe().Inconclusive })
	return w
}

func (w *watchedBackend) probe() checks.Result {
	ctx, cancel := context.WithTimeout(w.t.Context(), probeLimit)
	defer cancel()
	res := w.prober.Probe(ctx)
	if !res.OK {
		w.t.Fatalf("the health check fails: %+v", res)
	}
	return res
}

func (w *watchedBackend) connect(address string) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { conn.Close() })
}

// await waits for a report that begins as wanted.
func (w *watchedBackend) await(want string) {
	w.t.Helper()
	checktest.Eventually(w.t, "the report "+want, func() bool { return strings.HasPrefix(w.describe(), want) })
}

func (w *watchedBackend) describe() string {
	res := w.probe()
	switch {
	case res.ClientFailures != nil:
		f := res.ClientFailures.List[0]
		causes := map[checks.ClientFailureCause]string{checks.ServersFailClients: "test", checks.PortLacksServers: "checks"}
		return fmt.Sprintf("%s %v, unused %t, outage %t: %s", causes[f.Cause], f.Ports, f.Unused, !f.Since.IsZero(), f.Servers)
	case res.Full:
		return "full: " + res.Detail
	default:
		return "nothing"
	}
}

// The test's connections come from other threads, so these cases use the network namespace of the whole test binary.
func TestOwnTestOfServers(t *testing.T) {
	hold := func(conn net.Conn) {
		go func() {
			defer conn.Close()
			_, _ = io.Copy(io.Discard, conn) // until the other side closes
		}()
	}
	checktest.Accept(t, "tcp", "127.0.0.1:9000", hold)
	checktest.Accept(t, "tcp", "127.0.0.1:8011", hold)
	h := newReloadableHAProxy(t)
	h.load(t, clientsBehindHAProxy)

	t.Run("one client finds a closed port behind a health page", func(t *testing.T) {
		w := watchBackend(t, h, "refused")
		w.connect("127.0.0.1:8001")
		w.await("test [], unused false, outage true: one (127.0.0.1:9100)")
	})
	t.Run("a server without a check keeps failing its client", func(t *testing.T) {
		w := watchBackend(t, h, "unchecked")
		w.connect("127.0.0.1:8003")
		w.await("test [], unused false, outage true")
	})
	t.Run("one dead server of two is no failure", func(t *testing.T) {
		w := watchBackend(t, h, "half")
		for range 40 {
			w.connect("127.0.0.1:8002")
			if got := w.describe(); got != "nothing" {
				t.Fatal(got)
			}
			time.Sleep(50 * time.Millisecond)
		}
	})
	t.Run("a dead backend is an outage from its second client on", func(t *testing.T) {
		w := watchBackend(t, h, "second")
		w.await("checks [8006], unused true, outage false")
		w.connect("127.0.0.1:8006")
		w.await("checks [8006], unused false, outage false")
		w.connect("127.0.0.1:8006")
		w.await("checks [8006], unused false, outage true: one (127.0.0.1:9100)")
	})
	t.Run("sticky clients time out at a full server", func(t *testing.T) {
		w := watchBackend(t, h, "sticky")
		for range 4 {
			w.connect("127.0.0.1:8007")
		}
		w.await("full: backend sticky is full")
	})
	t.Run("a server without a port is tested at each port of the service", func(t *testing.T) {
		w := watchBackend(t, h, "portless", 8011, 8012)
		w.connect("127.0.0.2:8012")
		w.await("test [8012], unused false, outage false: one (127.0.0.1:8012)")
	})
	t.Run("a standby tests on request, and sees the repair", func(t *testing.T) {
		w := watchBackend(t, h, "repaired")
		w.tester.TestServers("repaired")
		w.await("test []")
		h.load(t, clientsBehindHAProxy)
		if got := w.describe(); !strings.HasPrefix(got, "test []") {
			t.Errorf("after a reload of HAProxy, the report is %s", got)
		}
		checktest.Accept(t, "tcp", "127.0.0.1:9200", hold)
		w.await("nothing")
	})
}
