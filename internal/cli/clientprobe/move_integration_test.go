//go:build integration

package clientprobe_test

import (
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

func TestUnprivilegedProbeSeesVIPMoveAndOutage(t *testing.T) {
	for _, tt := range []struct{ name, vip, lb1, lb2 string }{
		{"IPv4", "10.255.0.10", "10.0.1.2", "10.0.2.2"}, {"IPv6", "fd00:ff::10", "fd00:1::2", "fd00:2::2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			l := lab.Start(t, "testdata/anycast.clab.yml", lab.Options{Binds: map[string]string{"/usr/bin/rhid": lab.BuildRhid(t, false)}})
			l.Node("lb1").Serve(":9100")
			l.Node("lb2").Serve(":9100")
			branch := l.Node("branch")
			for _, gateway := range []string{tt.lb1, tt.lb2} { // fill the neighbour table first
				branch.CountNewConnections(net.JoinHostPort(gateway, "9100"), 1)
			}
			branch.Must("ip", "route", "add", tt.vip, "via", tt.lb1)
			probe := branch.Start("probe", "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups",
				"rhid", "probe", net.JoinHostPort(tt.vip, "9100"), "--held=3", "--held-timeout=4s", "--expect=lb")
			waitFor := func(text string, count int) {
				t.Helper()
				l.WaitFor(text, 30*time.Second, func() bool { return strings.Count(probe.Output(), text) >= count })
			}
			const holding = "all held connections are open"
			waitFor(holding, 1)

			// The connections are idle, so only keepalives can reveal the move and the black hole.
			branch.Must("ip", "route", "replace", tt.vip, "via", tt.lb2)
			waitFor("s: reset", 3)
			l.WaitFor("reconnection", 30*time.Second, func() bool {
				out := probe.Output()
				return strings.LastIndex(out, holding) > strings.LastIndex(out, "s: reset")
			})
			l.Node("lb2").DropTCP(9100)
			waitFor("outage: timeout", 1)
			waitFor("s: timeout", 3)
			l.Node("lb2").AcceptTCP(9100)
			waitFor("recovered after", 1)

			probe.Signal(syscall.SIGINT)
			if err := probe.Wait(30 * time.Second); err == nil || !strings.Contains(err.Error(), "exit status 1") {
				t.Errorf("ended with %v, want exit status 1", err)
			}
			waitFor("6 lost (3 reset, 3 timeout)", 1)
			t.Log(probe.Output())
		})
	}
}
