//go:build integration

package haproxy

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/internal/test/lab"
)

const haproxyPreamble = `
global
  stats socket %[1]s/user.sock level user
  stats socket %[1]s/admin.sock level admin
  max-spread-checks 1ms
defaults
  mode http
  timeout connect 1h
  timeout client 1h
  timeout server 1h
frontend stats
  bind 127.0.0.1:8404
  stats uri /haproxy?stats
`

// reloadableHAProxy is a HAProxy in the namespace of the calling thread.
type reloadableHAProxy struct {
	dir     string
	process *checktest.Server
}

func newReloadableHAProxy(t *testing.T) *reloadableHAProxy {
	t.Helper()
	lab.Command(t, "ip link set lo up")
	return &reloadableHAProxy{dir: t.TempDir()}
}

// load starts or reloads HAProxy, and waits until only the new process answers.
func (h *reloadableHAProxy) load(t *testing.T, proxies string) {
	t.Helper()
	file := filepath.Join(h.dir, "haproxy.cfg")
	if err := os.WriteFile(file, []byte(fmt.Sprintf(haproxyPreamble, h.dir)+proxies), 0o600); err != nil {
		t.Fatal(err)
	}
	old := h.process
	args := []string{"-db", "-f", file}
	if old != nil {
		args = append(args, "-st", strconv.Itoa(old.Cmd.Process.Pid))
	}
	h.process = checktest.StartServer(t, "tcp 8404", lab.HAProxy(t), args...)
	if old != nil {
		_ = old.Cmd.Wait() // the new process terminates it
	}
	for _, socket := range []string{"user.sock", "admin.sock"} {
		checktest.Eventually(t, socket+" is open", func() bool {
			conn, err := net.Dial("unix", filepath.Join(h.dir, socket))
			return err == nil && conn.Close() == nil
		})
	}
}

// probers returns one for the socket and one for the page.
func (h *reloadableHAProxy) probers(t *testing.T, backend, frontend string) map[string]checks.Prober {
	t.Helper()
	probers := map[string]checks.Prober{}
	for via, socket := range map[string]string{"socket": filepath.Join(h.dir, "user.sock"), "page": ""} {
		target := checks.Target{Limit: probeLimit}
		if socket == "" {
			target.Host = "127.0.0.1"
			target.Port = 8404
		}
		p, err := newProber(&options{Socket: socket, Backend: backend, Frontend: frontend}, target)
		if err != nil {
			t.Fatal(err)
		}
		probers[via] = p
	}
	return probers
}

func TestHAProxyFrontends(t *testing.T) {
	const proxies = `
listen both
  bind 127.0.0.1:8001
  server a 127.0.0.1:9001
frontend same
  bind 127.0.0.1:8002
backend same
  server a 127.0.0.1:9001
backend first
  server a 127.0.0.1:9001
frontend first
  bind 127.0.0.1:8003
frontend empty
  bind 127.0.0.1:8004
backend empty
backend pool:name-longer-than-a-scope
  server a 127.0.0.1:9001
`
	const up = "ok: backend is UP..."
	tests := []struct{ backend, frontend, enabled, disabled string }{
		{"both", "", up, "answer: frontend both is disabled..."},
		{"both", "none", up, up},
		{"same", "", up, "answer: frontend same is disabled..."},
		{"first", "", up, up},
		{"first", "first", up, "answer: frontend first is disabled..."},
		{"empty", "", "degraded: the backend has no servers...", "answer: frontend empty is disabled..."},
		{"pool:name-longer-than-a-scope", "", up, up},
		{"pool:name-longer-than-a-scope", "same", up, "answer: frontend same is disabled..."},
		{"both", "typo", `answer: HAProxy has no frontend "typo"`, `answer: HAProxy has no frontend "typo"`},
		{"stats", "", `answer: HAProxy has no backend "stats"`, `answer: HAProxy has no backend "stats"`},
	}
	lab.InNamespace(t, func(t *testing.T) {
		h := newReloadableHAProxy(t)
		var probers []map[string]checks.Prober
		for _, tt := range tests {
			probers = append(probers, h.probers(t, tt.backend, tt.frontend))
		}
		for _, config := range []string{proxies, "backend shifts-all-ids\n" + proxies} {
			h.load(t, config)
			for i, tt := range tests {
				for _, p := range probers[i] {
					checktest.WantOutcome(t, p.Probe(t.Context()), tt.enabled)
				}
			}
			for _, name := range []string{"both", "same", "first", "empty"} {
				haproxyCommand(t, filepath.Join(h.dir, "admin.sock"), "disable frontend "+name)
			}
			for i, tt := range tests {
				for _, p := range probers[i] {
					checktest.WantOutcome(t, p.Probe(t.Context()), tt.disabled)
				}
			}
		}
	})
}

func TestHAProxyReloadKeepsState(t *testing.T) {
	const proxies = `
backend app
  option httpchk
  server a 127.0.0.1:9001 check inter 1h
backend tracking
  server a 127.0.0.1:9001 track app/a
`
	lab.InNamespace(t, func(t *testing.T) {
		h := newReloadableHAProxy(t)
		statuses := make(chan int, 1) // HAProxy's first check waits for one
		defer close(statuses)
		answering(t, "127.0.0.1:9001", func(conn net.Conn) { fmt.Fprintf(conn, "HTTP/1.0 %d X\r\n\r\n", <-statuses) })
		probers := h.probers(t, "app", "")
		probers["tracking"] = h.probers(t, "tracking", "")["socket"]
		healthy := true
		for _, status := range []int{200, 503, 503, 200} {
			h.load(t, proxies)
			for name, p := range probers {
				if res := p.Probe(t.Context()); !res.Inconclusive || res.OK != healthy {
					t.Errorf("%s, before HAProxy's first check: %+v, want inconclusive with OK %t", name, res, healthy)
				}
			}
			statuses <- status
			healthy = status == 200
			for name, p := range probers {
				checktest.Eventually(t, name+" follows HAProxy's first check", func() bool {
					res := p.Probe(t.Context())
					return !res.Inconclusive && res.OK == healthy
				})
			}
		}
	})
}
