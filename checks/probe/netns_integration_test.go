//go:build integration

package probe

import (
	"os"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/internal/test/lab"
)

// inNamespace runs f in a network namespace of its own.
func inNamespace(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	lab.InNamespace(t, f)
}

// ipCommand runs a command in the namespace of the calling thread.
func ipCommand(t *testing.T, line string) {
	t.Helper()
	lab.Command(t, line)
}

func setSysctl(t *testing.T, name, value string) {
	t.Helper()
	path := "/proc/sys/" + strings.ReplaceAll(name, ".", "/")
	if err := os.WriteFile(path, []byte(value), 0); err != nil {
		t.Error(err)
	}
}

// Both kinds of socket, and a host that answers no echo request.
func TestICMPSockets(t *testing.T) {
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		for _, group := range []string{"1 0", "0 2147483647"} { // raw, datagram
			setSysctl(t, "net.ipv4.ping_group_range", group)
			for _, host := range []string{"127.0.0.1", "::1"} {
				o := &icmpOptions{Count: 3, Spacing: time.Millisecond}
				to := checks.Target{Host: host, Limit: probeLimit}
				if res := probeOnce(t, o, to); !res.OK {
					t.Errorf("group range %s, %s: %+v", group, host, res)
				}
			}
			setSysctl(t, "net.ipv4.icmp_echo_ignore_all", "1")
			begin := time.Now()
			res := probeOnce(t, &icmpOptions{Count: 3, Spacing: 50 * time.Millisecond}, checks.Target{Host: "127.0.0.1", Limit: shortLimit})
			checktest.WantOutcome(t, res, "timeout: no answer within 300ms (0 of 3 echo requests answered)")
			if d := time.Since(begin); d < shortLimit {
				t.Errorf("gave up after %s", d)
			}
			setSysctl(t, "net.ipv4.icmp_echo_ignore_all", "0")
		}
	})
}
