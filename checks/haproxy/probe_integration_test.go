//go:build integration

package haproxy

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/internal/test/lab"
)

// haproxyConfig has a backend for each failure mode, behind its own frontend. Only backend pair has health
// checks; its server a tolerates the failures that a busy machine may cause. With one thread, HAProxy has
// counted a request by the time the client sees it end.
const haproxyConfig = `
global
  stats socket %s/admin.sock mode 600 level admin
  nbthread 1
defaults
  mode http
  timeout connect 30s
  timeout client 30s
  timeout server 30s
  timeout queue 30s
  retries 0
frontend stats
  bind 127.0.0.1:8404
  stats enable
  stats uri /haproxy?stats
  stats auth ops:s3cret
frontend third
  bind 127.0.0.1:8001
  default_backend third
backend third
  server a 127.0.0.1:9001
frontend reset
  bind 127.0.0.1:8002
  default_backend reset
backend reset
  server a 127.0.0.1:9002
frontend hole
  bind 127.0.0.1:8003
  default_backend hole
backend hole
  timeout connect 1s
  server a 127.0.0.1:9003
frontend raw
  mode tcp
  bind 127.0.0.1:8004
  default_backend raw
backend raw
  mode tcp
  server a 127.0.0.1:9002
frontend slow
  bind 127.0.0.1:8005
  default_backend slow
backend slow
  server a 127.0.0.1:9004 maxconn 2
backend empty
backend pair
  server a 127.0.0.1:9001 weight 10 check inter 100ms fall 1000
  server b 127.0.0.1:9009 weight 30 check inter 100ms fall 1
`

// startHAProxy starts a HAProxy with haproxyConfig and its servers in the
// namespace of the calling thread, and returns the server and the path of its
// socket. Port 9001 answers 500 to every third request, 9002 accepts and
// resets, 9003 is a black hole, 9004 does not answer.
func startHAProxy(t *testing.T) (*checktest.Server, string) {
	t.Helper()
	lab.Command(t, "ip link set lo up")
	asked := 0
	answering(t, "127.0.0.1:9001", func(conn net.Conn) {
		status := "200 OK"
		if asked++; asked%3 == 0 {
			status = "500 Internal Server Error"
		}
		_, _ = fmt.Fprintf(conn, "HTTP/1.1 %s\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", status)
	})
	checktest.Accept(t, "tcp", "127.0.0.1:9002", func(conn net.Conn) {
		_ = conn.(*net.TCPConn).SetLinger(0)
		conn.Close()
	})
	checktest.Dropped("tcp dport 9003")(t)
	checktest.Accept(t, "tcp", "127.0.0.1:9004", func(conn net.Conn) {
		go func() {
			defer conn.Close()
			_, _ = io.Copy(io.Discard, conn) // until HAProxy closes
		}()
	})
	dir := t.TempDir()
	path := filepath.Join(dir, "haproxy.cfg")
	if err := os.WriteFile(path, fmt.Appendf(nil, haproxyConfig, dir), 0o600); err != nil {
		t.Fatal(err)
	}
	ha := checktest.StartServer(t, "tcp 8404", lab.HAProxy(t), "-db", "-f", path)
	socket := filepath.Join(dir, "admin.sock")
	// HAProxy creates the socket last, after all ports are open.
	for end := time.Now().Add(probeLimit); ; time.Sleep(5 * time.Millisecond) {
		conn, err := net.Dial("unix", socket)
		if err == nil {
			conn.Close()
			return ha, socket
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}

// answering reads one request of each connection and lets f answer it.
func answering(t *testing.T, addr string, f func(net.Conn)) {
	t.Helper()
	checktest.Accept(t, "tcp", addr, func(conn net.Conn) {
		defer conn.Close()
		if _, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
			f(conn)
		}
	})
}

// sendRequests makes n HTTP requests, eight at a time and each on its own connection. It returns the
// number of responses by status, with 0 for no response. It calls meanwhile repeatedly while it waits.
func sendRequests(t *testing.T, port uint16, n int, meanwhile func()) map[int]int {
	t.Helper()
	got := map[int]int{}
	for left := n; left > 0; left -= 8 {
		var conns []net.Conn
		for range min(left, 8) {
			conn, err := net.Dial("tcp", netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), port).String())
			if err != nil {
				t.Fatal(err)
			}
			if _, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"); err != nil {
				t.Error(err)
			}
			conns = append(conns, conn)
		}
		for _, conn := range conns {
			got[answered(conn, meanwhile)]++
		}
	}
	return got
}

// answered waits for an answer and returns its status, 0 without one.
func answered(conn net.Conn, meanwhile func()) int {
	defer conn.Close()
	var answer []byte
	buf := make([]byte, 4096)
	for end := time.Now().Add(probeLimit); time.Now().Before(end); {
		_ = conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
		n, err := conn.Read(buf)
		answer = append(answer, buf[:n]...)
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
		meanwhile()
	}
	resp, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(answer)), nil)
	if err != nil {
		return 0
	}
	return resp.StatusCode
}

// haproxyCommand sends a command to HAProxy's runtime socket.
func haproxyCommand(t *testing.T, socket, line string) {
	t.Helper()
	conn, err := net.Dial("unix", socket)
	if err != nil {
		t.Error(err)
		return
	}
	defer conn.Close()
	if _, err := fmt.Fprintln(conn, line); err != nil {
		t.Error(err)
	}
	if out, err := io.ReadAll(conn); err != nil || len(out) > 1 {
		t.Errorf("%s: %s, %v", line, out, err)
	}
}

// The haproxy check against HAProxy, over its socket and its statistics page.
func TestHAProxyFailureModes(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		ha, socket := startHAProxy(t)
		page := func(o options) *options {
			o.User = "ops"
			o.Password = "s3cret"
			return &o
		}
		at := func(o options) *options {
			o.Socket = socket
			return &o
		}
		admin := func(line, undo string) func(*testing.T) func() {
			return func(t *testing.T) func() {
				haproxyCommand(t, socket, line)
				return func() { haproxyCommand(t, socket, undo) }
			}
		}
		none := checks.Target{Limit: probeLimit}
		limit := checks.Target{Limit: shortLimit}
		busy := func(t *testing.T) func() {
			var conns []net.Conn
			for range 5 {
				c, err := net.Dial("tcp", "127.0.0.1:8005")
				if err != nil {
					t.Error(err)
					continue
				}
				_, _ = io.WriteString(c, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
				conns = append(conns, c)
			}
			checktest.Eventually(t, "HAProxy has read them", func() bool {
				return !probeOnce(t, at(options{Backend: "slow", MaxSessions: 4}), none).OK &&
					!probeOnce(t, at(options{Backend: "slow", MaxQueue: 2}), none).OK
			})
			return func() {
				for _, c := range conns {
					c.Close()
				}
			}
		}
		checktest.Eventually(t, "HAProxy's own checks see that 9009 is closed", func() bool {
			res := probeOnce(t, at(options{Backend: "pair", Server: "b"}), none)
			return strings.Contains(res.Detail, "the server b is DOWN")
		})
		tests := []struct {
			name    string
			options *options
			target  checks.Target
			fault   func(*testing.T) (heal func()) // lasts for one probe
			want    string
		}{
			{"healthy, socket", at(options{Backend: "third"}), none, nil,
				"ok: ...backend is UP: 1 of 1 active servers up with 100 % of the weight, 0 sessions, 0 waiting..."},
			{"healthy, page", page(options{Backend: "third"}), on(8404, probeLimit), nil,
				"ok: ...backend is UP: 1 of 1..."},
			{"one server of two, enough", at(options{Backend: "pair", MinServers: 1}), none, nil,
				"ok: ...1 of 2 active servers up with 25 % of the weight..."},
			{"too few servers", at(options{Backend: "pair", MinServers: 2}), none, nil,
				"answer: ...1 of 2 active servers are up, min_servers is 2..."},
			{"no servers", at(options{Backend: "empty"}), none, nil, "degraded: the backend has no servers..."},
			{"no servers, one needed", page(options{Backend: "empty", MinServers: 1}), on(8404, probeLimit), nil,
				"answer: 0 of 0 active servers are up, min_servers is 1"},
			{"too little weight", page(options{Backend: "pair", MinWeight: 50}), on(8404, probeLimit), nil,
				"answer: ...25 % of the active servers' weight is up, min_weight is 50 %..."},
			{"server down", at(options{Backend: "pair", Server: "b"}), none, nil,
				"answer: ...the server b is DOWN..."},
			{"backend in maintenance", at(options{Backend: "third"}),
				none, admin("set server third/a state maint", "set server third/a state ready"), "answer: ...the backend is DOWN..."},
			{"too many sessions", at(options{Backend: "slow", MaxSessions: 4}), none, busy,
				"answer: ...5 sessions, max_sessions is 4..."},
			{"queue too long", at(options{Backend: "slow", MaxQueue: 2}), none, busy,
				"answer: ...requests are waiting, max_queue is 2..."},
			{"no such backend", at(options{Backend: "none"}), none, nil,
				`answer: ...HAProxy has no backend "none"...`},
			{"wrong password", &options{Backend: "third", User: "ops", Password: "x"}, on(8404, probeLimit), nil,
				"answer: ...HTTP status 401..."},
			{"not the statistics page", page(options{Backend: "third", Path: "/x"}), on(8001, probeLimit), nil,
				"answer: ...the statistics of HAProxy..."},
			{"no socket", &options{Socket: socket + "x", Backend: "third"}, none, nil,
				"refused: ...does not exist: HAProxy does not run..."},
			{"nothing behind the socket's path", &options{Socket: t.TempDir(), Backend: "third"}, none, nil,
				"refused: ...HAProxy does not run..."},
			{"hung process, socket", at(options{Backend: "third"}), limit, ha.Hung,
				"timeout: ...within 300ms..."},
			{"hung process, page", page(options{Backend: "third"}), on(8404, shortLimit), ha.Hung,
				"timeout: connected, but no answer within 300ms"},
		}
		for _, tt := range tests {
			heal := func() {}
			if tt.fault != nil {
				heal = tt.fault(t)
			}
			res := probeOnce(t, tt.options, tt.target)
			heal()
			if !checktest.Matches(res, tt.want) {
				t.Errorf("%s:\n%s, want\n%s", tt.name, checktest.ResultText(res), tt.want)
			}
		}
	})
}

// A haproxy check computes its rates from the traffic between two probes.
func TestHAProxyRatesOfRealTraffic(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		_, socket := startHAProxy(t)
		tests := []struct {
			backend string
			port    uint16
			n       int
			ok      bool
			detail  string
		}{
			{"third", 8001, 30, false, "33.3 % of 30 answers were of class 5xx"},
			{"reset", 8002, 30, false, "100 % of 30 sessions had a connection that failed or broke"},
			{"hole", 8003, 20, false, "100 % of 20 sessions had a connection that failed or broke"},
			{"raw", 8004, 30, false, "100 % of 30 sessions had a connection that failed or broke"},
			{"third", 8001, 19, true, "too few to judge max_5xx; 19 sessions in "},
		}
		for _, tt := range tests {
			p, err := newProber(&options{Socket: socket, Backend: tt.backend, Max5xx: 20, MaxErrors: 10},
				checks.Target{Limit: probeLimit})
			if err != nil {
				t.Error(err)
				return
			}
			if res := p.Probe(t.Context()); !res.OK {
				t.Errorf("%s, without traffic: %+v", tt.backend, res)
			}
			answers := sendRequests(t, tt.port, tt.n, func() {})
			res := p.Probe(t.Context())
			t.Logf("%-5s | answers by status %v | %s", tt.backend, answers, res.Detail)
			if res.OK != tt.ok || !strings.Contains(res.Detail, tt.detail) {
				t.Errorf("%s: %+v, want %t, %q", tt.backend, res, tt.ok, tt.detail)
			}
		}
	})
}

const shortLimit = checktest.ShortLimit // for probes that should time out

// on returns a target on the loopback address.
func on(port uint16, limit time.Duration) checks.Target {
	return checks.Target{Host: "127.0.0.1", Port: port, Limit: limit}
}

func optionsOf(name string, fields map[string]any) checks.Options {
	return checktest.OptionsOf(allTypes(), name, fields)
}

func probeOnce(t *testing.T, o checks.Options, to checks.Target) checks.Result {
	t.Helper()
	p, err := newProber(o, to)
	if err != nil {
		t.Fatal(err)
	}
	return checktest.ProbeOnce(t, p, to.Limit)
}
