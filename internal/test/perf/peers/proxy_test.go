//go:build bench

package peers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"rhid/internal/test/lab"
)

// serverAddress is where each host has the server behind its HAProxy.
const serverAddress = "127.0.0.1:9101"

// proxyFile is different on each host, because keepalived sees the processes of all labs.
func proxyFile(node *lab.Node) string { return fmt.Sprintf("/etc/proxy-%d.cfg", node.Pid()) }

// startProxy starts HAProxy in master-worker mode, as its systemd unit does.
func startProxy(t *testing.T, node *lab.Node, server string) {
	t.Helper()
	const spareClients = 150 // for the clients that measure, and keepalived's check
	node.WriteFile(proxyFile(node), render(t, "proxy", map[string]any{"Server": server, "MaxClients": terminalCount(t) + spareClients}))
	node.Start(haproxy, haproxy, "-f", proxyFile(node), "-W", "-db")
}

func (b *failoverBench) killProxy() (repair func()) {
	b.primary.KillAll(haproxy)
	return func() { startProxy(b.t, b.primary, serverAddress) }
}

func (b *failoverBench) freezeProxy() (repair func()) {
	b.primary.Freeze(haproxy)
	return func() {
		b.primary.Thaw(haproxy)
		if b.Program == rhid { // It remembers a stall, and would give way sooner at the next one.
			b.primary.StopRhid(b.daemon, deadline)
			b.daemon = b.primary.StartRhid(programFile, "--node", b.primary.Name)
		}
		b.failBack()
	}
}

// startTrackingKeepalived starts keepalived with vrrp_track_process. The kernel reports exits only in the machine's first network and
// PID namespaces. So keepalived starts there, which is where the test's parent runs, and enters the node's network by itself.
func startTrackingKeepalived(t *testing.T, node *lab.Node, s settings) {
	t.Helper()
	s.ProxyFile = proxyFile(node)
	file := filepath.Join(t.TempDir(), "keepalived.conf")
	if err := os.WriteFile(file, []byte(render(t, keepalived, s)), 0o600); err != nil {
		t.Fatal(err)
	}
	const script = `mount -t tmpfs tmpfs /run && mkdir /run/netns && touch /run/netns/rhid-bench &&
		mount --bind "/proc/$1/ns/net" /run/netns/rhid-bench &&
		exec keepalived --namespace rhid-bench --vrrp --dont-fork --log-console --no-syslog --use-file "$2"`
	cmd := exec.CommandContext(t.Context(), "nsenter", fmt.Sprintf("--net=/proc/%d/ns/net", os.Getppid()),
		"unshare", "--mount", "sh", "-c", script, "sh", strconv.Itoa(node.Pid()), file)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // Each of the lab's daemons has its own share of CPU time.
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // It ends with the test's context, which Wait reports as an error.
}
