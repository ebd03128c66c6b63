//go:build integration

package haproxy

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/checks/host"
	"rhid/internal/test/lab"
)

const (
	proxyMaxconn = 8 // and so the backlog

	// limitedConfig takes the socket's path, the global maxconn and that of the frontend echo.
	limitedConfig = `
global
  stats socket %s level user
  nbthread 1
  maxconn %d
defaults
  timeout connect 30s
  timeout client 1m
  timeout server 1m
listen echo
  maxconn %d
  bind :::8001 v4v6
  server a 127.0.0.1:9001
frontend health
  mode http
  bind 127.0.0.1:8404
  monitor-uri /
`
)

// limitedProxy is HAProxy before an echo server, with the checks that should outlast its overload.
type limitedProxy struct {
	*checktest.Server
	t                 *testing.T
	tcp, http, socket checks.Prober
	terminals         []net.Conn
}

func startLimitedProxy(t *testing.T, globalMaxconn int) *limitedProxy {
	t.Helper()
	checktest.Accept(t, "tcp", "127.0.0.1:9001", func(conn net.Conn) {
		go func() {
			defer conn.Close()
			_, _ = io.Copy(conn, conn) // until HAProxy closes
		}()
	})
	dir := t.TempDir()
	file, socket := filepath.Join(dir, "haproxy.cfg"), filepath.Join(dir, "sock")
	if err := os.WriteFile(file, fmt.Appendf(nil, limitedConfig, socket, globalMaxconn, proxyMaxconn), 0o600); err != nil {
		t.Fatal(err)
	}
	p := &limitedProxy{Server: checktest.StartServer(t, "tcp 8404", lab.HAProxy(t), "-db", "-f", file), t: t}
	p.tcp = p.prober(optionsOf("tcp", nil), "127.0.0.1", 8001, host.Backlog{ConnectsOnly: true}.NewGuard())
	p.http = p.prober(optionsOf("http", map[string]any{"Path": "/"}), "127.0.0.1", 8404, host.Backlog{}.NewGuard())
	p.socket = p.prober(&options{Socket: socket, Backend: "echo", WatchMaxconn: true}, "", 0, nil)
	checktest.Eventually(t, "HAProxy answers", func() bool { return p.probe(p.socket).OK })
	return p
}

func (p *limitedProxy) prober(o checks.Options, addr string, port uint16, guard checks.Guard) checks.Prober {
	p.t.Helper()
	to := checks.Target{Host: addr, Port: port, Limit: shortLimit}
	prober, err := checktest.TypeOf(allTypes(), o).NewProber(o, to, checks.Common{Guard: guard})
	if err != nil {
		p.t.Fatal(err)
	}
	return prober
}

func (p *limitedProxy) probe(prober checks.Prober) checks.Result {
	p.t.Helper()
	return checktest.ProbeOnce(p.t, prober, shortLimit)
}

// connect opens connections that stay open, whether or not HAProxy accepts them.
func (p *limitedProxy) connect(n int) (conns []net.Conn) {
	p.t.Helper()
	for range n {
		conn, err := net.DialTimeout("tcp", "127.0.0.1:8001", probeLimit)
		if err != nil {
			p.t.Fatal(err)
		}
		p.t.Cleanup(func() { conn.Close() })
		conns = append(conns, conn)
	}
	return conns
}

// request sends a byte on each terminal, and reads the echo if there should be one.
func (p *limitedProxy) request(answered bool) {
	p.t.Helper()
	for _, conn := range p.terminals {
		err := conn.SetDeadline(time.Now().Add(probeLimit))
		if err == nil {
			_, err = conn.Write([]byte{0})
		}
		if err == nil && answered {
			_, err = conn.Read([]byte{0})
		}
		if err != nil {
			p.t.Fatal(err)
		}
	}
}

// fill brings HAProxy to its limit.
func (p *limitedProxy) fill() {
	p.terminals = p.connect(proxyMaxconn)
	p.request(true)
}

func (p *limitedProxy) signal(s syscall.Signal) {
	p.t.Helper()
	if err := p.Cmd.Process.Signal(s); err != nil {
		p.t.Fatal(err)
	}
}

// await probes until the result matches. If the server is healthy, no probe on the way may count as a failure.
func (p *limitedProxy) await(prober checks.Prober, healthy bool, want string) {
	p.t.Helper()
	var res checks.Result
	for range 20 {
		res = p.probe(prober)
		if checktest.Matches(res, want) || (healthy && !res.OK && !res.Inconclusive) {
			break
		}
		time.Sleep(shortLimit / 3)
	}
	checktest.WantOutcome(p.t, res, want)
}

func TestBacklogOfFullHAProxy(t *testing.T) {
	for name, test := range map[string]struct {
		globalMaxconn int
		health        string
	}{
		"frontend maxconn": {100, "ok: HTTP status 200..."},
		"global maxconn":   {proxyMaxconn, "degraded: the server at port 8404 is full...: 1 waiting in the accept queue, backlog 8..."},
	} {
		t.Run(name, func(t *testing.T) {
			lab.InNamespace(t, func(t *testing.T) {
				p := startLimitedProxy(t, test.globalMaxconn)
				p.fill()
				p.await(p.http, true, test.health)
				p.await(p.socket, true, "degraded: frontend echo is full: 8 connections, maxconn is 8; backend is UP...")

				time.Sleep(shortLimit) // The kernel's coarse clock must show that the terminals fell quiet before the other clients came.
				waiting := p.connect(proxyMaxconn + 1)
				time.Sleep(shortLimit)
				const full = "degraded: the server at port 8001 is full: 9 waiting in the accept queue, backlog 8"
				// The terminals are quiet.
				checktest.WantOutcome(t, p.probe(p.tcp), "degraded: the server at port 8001 is full or hangs: 9 waiting...a haproxy check...")
				p.request(true)
				checktest.WantOutcome(t, p.probe(p.prober(optionsOf("tcp", map[string]any{"Expect": "x"}), "::1", 8001, host.Backlog{})), full)
				checktest.WantOutcome(t, p.probe(p.prober(optionsOf("tcp", nil), "127.0.0.1", 8001, nil)), "timeout: no answer within 300ms...")

				// The same port of another host.
				lab.Command(t, "ip link add far type veth")
				lab.Command(t, "ip link set veth0 up")
				lab.Command(t, "ip link set far up")
				lab.Command(t, "ip addr add 192.0.2.1/24 dev far")
				if res := p.probe(p.prober(optionsOf("tcp", nil), "192.0.2.2", 8001, host.Backlog{})); res.OK || res.Inconclusive {
					t.Errorf("another host: %+v", res)
				}

				for _, conn := range append(waiting, p.terminals...) {
					conn.Close()
				}
				p.await(p.tcp, true, "ok: connected")
				p.await(p.http, true, "ok: HTTP status 200...")
				p.await(p.socket, true, "ok: backend is UP...")
			})
		})
	}
}

func TestBacklogOfHungHAProxy(t *testing.T) {
	t.Run("full", func(t *testing.T) {
		lab.InNamespace(t, func(t *testing.T) {
			p := startLimitedProxy(t, proxyMaxconn)
			p.fill()
			p.await(p.tcp, true, "degraded: the server at port 8001 is full...")
			p.signal(syscall.SIGSTOP)
			time.Sleep(shortLimit)
			p.request(false)
			p.await(p.tcp, false, "timeout: the server at port 8001 hangs: it has served no client for ...")
			p.await(p.http, false, "timeout: the server at port 8404 hangs: it has served no client for ...")
			p.await(p.socket, false, "timeout: ...")
			p.signal(syscall.SIGCONT)
			p.await(p.tcp, false, "degraded: the server at port 8001 is full...")

			p.End()
			checktest.WantOutcome(t, p.probe(p.tcp), "refused: connection refused")
			checktest.WantOutcome(t, p.probe(p.http), "refused: connection refused")
		})
	})
	t.Run("on a standby", func(t *testing.T) {
		lab.InNamespace(t, func(t *testing.T) {
			p := startLimitedProxy(t, 100)
			p.signal(syscall.SIGSTOP)
			p.await(p.tcp, false, "timeout: the server at port 8001 hangs: it has no clients and accepts none...")
			p.await(p.http, false, "timeout: the server at port 8404 hangs: it has no clients and accepts none...")
		})
	})
}
