//go:build integration

package cli

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/checks/checktest"
	"rhid/internal/test/router"
)

const blockedLogConfig = `
control: {socket: %[1]s/s}
cluster: {state_dir: %[1]s/state}
web: {listen: "%[3]s"}
bgp: {asn: 65010, port: -1}
vip: {bind: never}
stop: {drain_time: 100ms}
nodes:
  - {name: lb, address: 127.109.0.2, routers: [{address: 127.109.0.1, asn: 65000, port: %[2]d, source: 127.109.0.2, multihop: 2}]}
services:
  - {name: s, vips: [10.255.0.10/32], check: {type: file, path: %[1]s/rhid.yaml}}
`

func TestRoutingDoesNotDependOnStderr(t *testing.T) {
	bin := os.Getenv("RHID_BIN")
	if bin == "" {
		bin = buildForAll(t)
	}
	for _, stderr := range []string{"full", "closed"} {
		t.Run(stderr, func(t *testing.T) {
			dir := t.TempDir()
			bgp := unusedAddress(t, "127.109.0.1")
			web := unusedAddress(t, "127.109.0.2")
			file := filepath.Join(dir, "rhid.yaml")
			if err := os.WriteFile(file, fmt.Appendf(nil, blockedLogConfig, dir, bgp.Port(), web), 0o600); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
			defer cancel()
			reader, writer := fullPipe(t)
			cmd := exec.CommandContext(ctx, bin, "run", "-c", file, "--log-level", "debug")
			cmd.Stderr = writer
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = cmd.Wait() }) // after a failure, until cancel has killed it
			routeThenReset(t, bgp, web.Addr())
			if stderr == "closed" {
				reader.Close()
				checktest.Eventually(t, "the metric counts drops", func() bool { return countsDrops(web) })
			}
			routeThenReset(t, bgp, web.Addr())
			if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
				t.Fatal(err)
			}
			if err := cmd.Wait(); err != nil {
				t.Errorf("after SIGTERM: %v", err)
			}
		})
	}
}

// routeThenReset runs a router until it has the host's route.
func routeThenReset(t *testing.T, at netip.AddrPort, host netip.Addr) {
	t.Helper()
	r, err := router.Start(t.Context(), router.Settings{
		ASN: 65000, Address: at.Addr(), Port: int(at.Port()), Hosts: []router.Host{{Name: "lb", Address: host, ASN: 65010}},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := r.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	checktest.Eventually(t, "the router has the route", func() bool { return len(r.Paths()) == 1 })
}

func fullPipe(t *testing.T) (reader, writer *os.File) {
	t.Helper()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { reader.Close(); writer.Close() })
	size, err := unix.FcntlInt(writer.Fd(), unix.F_GETPIPE_SZ, 0)
	if err == nil {
		_, err = writer.Write(make([]byte, size))
	}
	if err != nil {
		t.Fatal(err)
	}
	return reader, writer
}

func unusedAddress(t *testing.T, host string) netip.AddrPort {
	t.Helper()
	l, err := net.Listen("tcp", host+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return netip.MustParseAddrPort(l.Addr().String())
}

func countsDrops(web netip.AddrPort) bool {
	resp, err := http.Get("http://" + web.String() + "/metrics")
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	metrics, err := io.ReadAll(resp.Body)
	return err == nil && regexp.MustCompile(`(?m)^rhid_log_dropped_lines_total [1-9]`).Match(metrics)
}
