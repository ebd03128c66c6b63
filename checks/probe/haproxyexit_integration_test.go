//go:build integration

package probe

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/checks/internal/procexit"
	"rhid/internal/test/lab"
)

// In each mode, the check must name a process whose exit ends HAProxy.
func TestHAProxyNamesItsProcess(t *testing.T) {
	for _, mode := range []string{"-db", "-W -db", "-D", "-W -D"} {
		t.Run(mode, func(t *testing.T) {
			inNamespace(t, func(t *testing.T) {
				dir := newReloadableHAProxy(t).dir
				file := filepath.Join(dir, "haproxy.cfg")
				text := fmt.Sprintf(haproxyPreamble, dir) + "backend atm\n  server a 127.0.0.1:9001\n"
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
				startServer(t, "tcp 8404", lab.HAProxy(t), append(strings.Fields(mode), "-f", file)...)
				options := haproxyOptions{haproxyAccess: haproxyAccess{Socket: filepath.Join(dir, "user.sock"), Backend: "atm"}, WatchExit: true}
				p, err := newProber(&options, checks.Target{Limit: probeLimit})
				if err != nil {
					t.Fatal(err)
				}
				var res checks.Result
				checktest.Eventually(t, "a running process is named", func() bool {
					res = checktest.ProbeWithin(t, p, probeLimit)
					return res.OK && procexit.Runs(res.PID)
				})
				if err := syscall.Kill(res.PID, syscall.SIGKILL); err != nil {
					t.Fatal(err)
				}
				checktest.Eventually(t, "HAProxy has ended with that process", func() bool {
					res = checktest.ProbeWithin(t, p, probeLimit)
					return res.Cause == checks.CauseRefused && res.PID == 0
				})
			})
		})
	}
}
