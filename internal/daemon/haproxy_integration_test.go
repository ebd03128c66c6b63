//go:build integration

package daemon

import (
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"rhid/checks/checktest"
	"rhid/internal/test/router"
)

// Each HAProxy process checks the server once, and assumes it is up until it answers.
const haproxyConfig = `
global
  stats socket %s
  max-spread-checks 1ms
defaults
  mode http
  timeout connect 1h
  timeout client 1h
  timeout server 1h
listen app
  bind %[1]s.app
  option httpchk
  server a %s check inter 1h
`

// loadHAProxy starts HAProxy, in place of old unless that is nil.
func loadHAProxy(t *testing.T, file string, old *exec.Cmd) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "haproxy", "-db", "-f", file)
	if old != nil {
		cmd.Args = append(cmd.Args, "-sf", strconv.Itoa(old.Process.Pid))
	}
	cmd.Stderr = t.Output()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // killed by the context
	return cmd
}

func TestHAProxyReloadDoesNotAnnounceDeadService(t *testing.T) {
	r := newRig(t)
	statuses := make(chan int, 1)
	defer close(statuses)
	server := checktest.Accept(t, "tcp", "127.0.0.1:0", func(c net.Conn) {
		defer c.Close()
		_, _ = c.Read(make([]byte, 1024))
		fmt.Fprintf(c, "HTTP/1.0 %d X\r\n\r\n", <-statuses)
	})
	file, socket := filepath.Join(r.dir, "haproxy.cfg"), filepath.Join(r.dir, "h")
	put(t, file, fmt.Sprintf(haproxyConfig, socket, server))
	r.write("- {name: app, vips: ["+vipA+"], check: proxy, failback: {delay: 0s}}", "- {name: other, vips: ["+vipB+"], check: present}")
	r.edit("checks:", "checks:\n  proxy: {type: haproxy, socket: "+socket+", backend: app, interval: 200ms, rise: 1}"+
		"\n  present: {type: interface, device: lo, interval: 200ms}")
	r.start()
	r.routes(vipB) // the session is established

	staysWithdrawn := func(detail string) {
		t.Helper()
		probes := map[uint64]bool{}
		r.eventually("five probes report "+detail, func() error {
			e, err := r.client.Explain(t.Context(), "app")
			if err != nil {
				return err
			}
			routed := slices.ContainsFunc(r.router.Paths(), func(p router.Path) bool { return p.Prefix.String() == vipA })
			if routed || e.Service.Verdict.String() == "announce" {
				t.Fatalf("the dead service is announced: %+v", e.Checks)
			}
			for _, c := range e.Checks {
				if strings.Contains(c.Last.Detail, detail) {
					probes[c.Runs] = true
				}
			}
			if len(probes) < 5 {
				return fmt.Errorf("%+v", e.Checks)
			}
			return nil
		})
	}
	var haproxy *exec.Cmd
	for range 2 { // a start and a reload
		haproxy = loadHAProxy(t, file, haproxy)
		staysWithdrawn("not yet checked")
		statuses <- 503
		staysWithdrawn("DOWN")
	}
	loadHAProxy(t, file, haproxy)
	statuses <- 200
	r.routes(vipA, vipB)
}
