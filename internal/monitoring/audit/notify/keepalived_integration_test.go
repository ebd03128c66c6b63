//go:build integration

package notify

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/test/testfile"
)

func TestLastCallIsTrueAfterKeepalivedStops(t *testing.T) {
	dir := t.TempDir()
	script := filepath.Join(dir, "notify.sh")
	testfile.Write(t, script, "#!/bin/sh\necho $2 $3 >>$0.calls\n", 0o700)
	testfile.Write(t, dir+"/conf", fmt.Sprintf(`vrrp_instance VI_1 {
  interface rhid-vrrp
  virtual_router_id 7
  advert_int 0.1
  version 3
  virtual_ipaddress {
    10.1.0.100
  }
  notify %s root
}
`, script), 0o600)
	const link = "ip link add rhid-vrrp up type veth peer name rhid-peer; ip link set rhid-peer up; ip address add 10.1.0.11/24 dev rhid-vrrp"
	keepalived := exec.CommandContext(t.Context(), "sh", "-ec", link+"; exec keepalived -nP -f conf -p $PWD/pid -r $PWD/vrrp.pid")
	keepalived.Dir = dir
	keepalived.Cancel = func() error { return keepalived.Process.Signal(syscall.SIGTERM) }
	if err := keepalived.Start(); err != nil {
		t.Fatal(err)
	}
	awaitCalls := func(last string) {
		t.Helper()
		deadline := time.After(30 * time.Second)
		for tick := time.Tick(50 * time.Millisecond); ; {
			calls, err := os.ReadFile(script + ".calls")
			if strings.HasSuffix(string(calls), last) {
				return
			}
			select {
			case <-tick:
			case <-deadline:
				t.Fatalf("the calls are %q (%v), want %q last", calls, err, last)
			}
		}
	}
	awaitCalls("VI_1 MASTER\n")

	n := newNotifier(config.Notify{Exec: &config.Hook{Command: []string{script}, Keepalived: true}})
	n.Journal.Add(control.Event{Kind: "service", Service: "pos", What: "announce"})
	go n.Run(t.Context())
	awaitCalls("pos MASTER\n")
	if err := keepalived.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := keepalived.Wait(); err != nil {
		t.Fatal(err)
	}
	awaitCalls("VI_1 STOP\npos MASTER\n")
}
