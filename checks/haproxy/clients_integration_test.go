//go:build integration

package haproxy

import (
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/internal/test/lab"
)

// Nothing listens on port 9100, and port 9000 takes every client.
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
listen first
  bind 127.0.0.1:8003
  server one 127.0.0.1:9100 check
backend first:8004
  server one 127.0.0.1:9000 check
listen second
  bind 127.0.0.1:8005
  server one 127.0.0.1:9000 check
backend second:8006
  server one 127.0.0.1:9100 check
`

func TestHAProxyFindsFailingClients(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		h := newReloadableHAProxy(t)
		checktest.Accept(t, "tcp", "127.0.0.1:9000", func(conn net.Conn) {
			go func() {
				defer conn.Close()
				_, _ = io.Copy(io.Discard, conn) // until HAProxy closes
			}()
		})
		h.load(t, clientsBehindHAProxy)
		watch := func(backend string) func() []checks.ClientFailure {
			options := options{Socket: filepath.Join(h.dir, "user.sock"), Backend: backend, WatchServers: true}
			p, err := newProber(&options, checks.Target{Limit: probeLimit})
			if err != nil {
				t.Fatal(err)
			}
			return func() []checks.ClientFailure {
				res := checktest.ProbeWithin(t, p, probeLimit)
				if !res.OK {
					t.Fatalf("the health check of %s fails: %+v", backend, res)
				}
				if res.ClientFailures == nil {
					return nil
				}
				return res.ClientFailures.List
			}
		}
		connect := func(address string) *net.TCPConn {
			conn, err := net.Dial("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { conn.Close() })
			return conn.(*net.TCPConn)
		}
		await := func(what string, failures func() []checks.ClientFailure) (found []checks.ClientFailure) {
			checktest.Eventually(t, what, func() bool { found = failures(); return found != nil })
			return found
		}

		got := await("a dead first port", watch("first"))[0]
		if got.Cause != checks.PortLacksServers || !slices.Equal(got.OtherPorts, []uint16{8004}) {
			t.Errorf("a dead first port: %+v", got)
		}
		got = await("a dead second port", watch("second"))[0]
		if got.Cause != checks.PortLacksServers || !slices.Equal(got.Ports, []uint16{8006}) {
			t.Errorf("a dead second port: %+v", got)
		}

		half := watch("half")
		for round := range 20 {
			if round == 10 {
				h.load(t, clientsBehindHAProxy)
			}
			for range 10 {
				connect("127.0.0.1:8002")
				resetting := connect("127.0.0.1:8002")
				_ = resetting.SetLinger(0)
				resetting.Close()
			}
			if got := half(); got != nil {
				t.Fatalf("resets, a reload and one dead server of two count as failing clients: %+v", got)
			}
		}

		refused := watch("refused")
		for range 2 {
			refused()
			time.Sleep(50 * time.Millisecond) // HAProxy checks the server for the first time.
		}
		connect("127.0.0.1:8001")
		got = await("one refused client", refused)[0]
		if got.Cause != checks.ServersFailClients || !strings.Contains(got.Servers, "one (127.0.0.1:9100)") {
			t.Errorf("one refused client: %+v", got)
		}
	})
}

// Each frontend comes before the backend of its name, so that the socket finds the backend only by its ID.
const listedBehindHAProxy = `
defaults
  mode tcp
  timeout connect 600ms
frontend web
  bind 127.0.0.1:8001
frontend atm
  bind 127.0.0.1:8002
backend web
  server one 127.0.0.1:9100 check
backend api
  server one 127.0.0.1:9100 check
backend atm
  server one 127.0.0.1:9000 check
`

func TestHAProxyReadsListedBackends(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		h := newReloadableHAProxy(t)
		checktest.Accept(t, "tcp", "127.0.0.1:9000", func(conn net.Conn) { conn.Close() })
		h.load(t, listedBehindHAProxy)
		for entries, want := range map[string]string{
			"web:80 web:443 atm:9100":  "up; [80 443] partly false",
			"web:80 atm:80":            "up; [80] partly true",
			"web:80 api:80 atm:9100":   "up; [80] partly false; [80] partly false",
			"web:80 atm:9100 typo:443": "degraded; [80] partly false",
			"web:80 api:443":           "down; [80] partly false; [443] partly false",
		} {
			options := options{WatchServers: true, BackendPorts: strings.Fields(entries), Frontend: "atm",
				accessOptions: accessOptions{Socket: filepath.Join(h.dir, "user.sock"), Backend: "web"}}
			p, err := newProber(&options, checks.Target{Limit: probeLimit})
			if err != nil {
				t.Fatal(err)
			}
			gives := func() bool { return describePorts(checktest.ProbeWithin(t, p, probeLimit)) == want }
			checktest.Eventually(t, entries+" to give "+want, gives)
			if !gives() {
				t.Errorf("%s: the reading by the backends' IDs differs", entries)
			}
		}
	})
}

func describePorts(res checks.Result) string {
	text := "up"
	if !res.OK {
		text = "down"
	} else if res.Degraded {
		text = "degraded"
	}
	if res.ClientFailures != nil {
		for _, failure := range res.ClientFailures.List {
			text += fmt.Sprint("; ", failure.Ports, " partly ", failure.Partial)
		}
	}
	return text
}
