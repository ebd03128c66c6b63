//go:build integration

package cli

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"rhid/checks/checktest"
	"rhid/internal/test/router"
)

const monitoredConfig = `
control: {socket: %[1]s/s, monitor_socket: %[1]s/monitor, monitor_group: %[3]s}
cluster: {state_dir: %[1]s/state}
bgp: {asn: 65010, port: -1}
vip: {bind: never}
stop: {drain_time: 100ms}
nodes:
  - {name: lb, address: 127.110.0.2, routers: [{address: 127.110.0.1, asn: 65000, port: %[2]d, source: 127.110.0.2, multihop: 2}]}
services:
  - {name: s, vips: [10.255.0.10/32], check: {type: file, path: %[1]s/healthy}}
`

const nobody = 65534

// monitoredDaemon is a real daemon with one service, which is healthy while its file exists.
type monitoredDaemon struct {
	*exec.Cmd

	bin, dir string
}

func startMonitoredDaemon(t *testing.T) monitoredDaemon {
	t.Helper()
	d := monitoredDaemon{bin: buildForAll(t)}
	d.dir = filepath.Dir(d.bin)
	group, err := user.LookupGroupId(strconv.Itoa(nobody))
	if err != nil {
		t.Fatal(err)
	}
	bgp := unusedAddress(t, "127.110.0.1")
	r, err := router.Start(t.Context(), router.Settings{
		ASN: 65000, Address: bgp.Addr(), Port: int(bgp.Port()), Hosts: []router.Host{{Name: "lb", Address: bgp.Addr().Next(), ASN: 65010}},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := r.Stop(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
	for name, content := range map[string]string{"rhid.yaml": fmt.Sprintf(monitoredConfig, d.dir, bgp.Port(), group.Name), "healthy": ""} {
		if err := os.WriteFile(filepath.Join(d.dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	d.Cmd = exec.CommandContext(t.Context(), d.bin, "run", "-c", filepath.Join(d.dir, "rhid.yaml"))
	d.Stderr = t.Output()
	if err := d.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Wait() }) // after a failure, until the test's context has killed it
	return d
}

// awaitPlugin runs the plugin as nobody until its first line begins as wanted, and checks its exit status.
func (d monitoredDaemon) awaitPlugin(t *testing.T, socket, want string, wantCode int) {
	t.Helper()
	checktest.Eventually(t, want, func() bool {
		cmd := exec.CommandContext(t.Context(), d.bin, "status", "-o", "nagios", "--socket", filepath.Join(d.dir, socket))
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
		out, err := cmd.Output()
		if cmd.ProcessState == nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(checkPluginOutput(t, string(out)), want) {
			return false
		}
		t.Logf("%s", out)
		if code := cmd.ProcessState.ExitCode(); code != wantCode {
			t.Errorf("%q has the exit status %d, want %d", out, code, wantCode)
		}
		return true
	})
}

func TestPluginThroughTheMonitorSocket(t *testing.T) {
	d := startMonitoredDaemon(t)
	do := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	operate := func(args ...string) {
		t.Helper()
		do(exec.CommandContext(t.Context(), d.bin, append(args, "--socket", filepath.Join(d.dir, "s"))...).Run())
	}
	d.awaitPlugin(t, "monitor", "RHID OK: the service is", 0)
	d.awaitPlugin(t, "s", "RHID UNKNOWN: this user may not open", 3)

	operate("drain", "service:s", "--yes", "--why", "a | b=1")
	d.awaitPlugin(t, "monitor", "RHID OK: 1 service drained", 0)
	operate("undrain", "service:s")
	d.awaitPlugin(t, "monitor", "RHID OK: the service is", 0)

	do(os.Remove(filepath.Join(d.dir, "healthy")))
	d.awaitPlugin(t, "monitor", "RHID WARNING: ", 1)
	d.awaitPlugin(t, "monitor", "RHID CRITICAL: ", 2)

	do(d.Process.Signal(syscall.SIGSTOP))
	d.awaitPlugin(t, "monitor", "RHID UNKNOWN: the daemon hangs", 3)
	do(d.Process.Signal(syscall.SIGCONT))
	do(d.Process.Signal(syscall.SIGTERM))
	do(d.Wait())
	d.awaitPlugin(t, "monitor", "RHID UNKNOWN: the daemon is stopped", 3)
}
