//go:build integration

package proxy

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/operate/setup/starter"
	"rhid/internal/test/hostlab"
)

const (
	restoreOwnFile = "sed -i '/stats socket/d' /etc/haproxy/haproxy.cfg; "
	restoreLine    = "cp /root/with-socket.cfg /etc/haproxy/haproxy.cfg; "
	killProxy      = "systemctl kill --signal KILL haproxy; systemctl stop haproxy"
)

// TestProxyWithoutSocket lets the configuration management take rhid's line out of HAProxy's file. rhid runs as its own user.
func TestProxyWithoutSocket(t *testing.T) {
	p := newPair(t)
	p.lb1.Run(proxyExitInit)
	p.start()
	p.lb1.Run("rhid failback --wait 1m")
	hosts := []*hostlab.Host{p.lb1, p.lb2}
	onBoth := func(command string) {
		for _, h := range hosts {
			h.Run(command)
		}
	}
	onBoth("cp /etc/haproxy/haproxy.cfg /root/with-socket.cfg")

	p.wantServed("a socket of another owner", 0, []string{"lb-1"}, func() {
		onBoth("chown root " + starter.HAProxySocket)
		p.awaitLostSocket("may not use", hosts...)
	})
	p.wantServed("a reload without the line", 0, []string{"lb-1"}, func() {
		onBoth("chown rhid " + starter.HAProxySocket + "; " + restoreOwnFile + "systemctl reload haproxy")
		p.awaitLostSocket("no longer listens", hosts...)
	})
	p.wantServed("a standby that starts without the socket", 0, []string{"lb-1"}, func() {
		p.lb2.Run("rm " + starter.HAProxySocket + "; systemctl restart haproxy rhid")
		p.awaitLostSocket("does not exist", p.lb2)
		p.reloadProxy(3)
	})
	t.Log(p.lb1.Run("rhid status || true; rhid doctor || true"))
	p.wantServed("a killed proxy", exitWait, []string{"lb-1", "lb-2"}, func() { p.lb1.Run(killProxy) })

	p.wantServed("restarts of the first node", 0, []string{"lb-2"}, func() {
		p.lb1.Run("systemctl restart haproxy rhid")
		p.awaitLostSocket("no longer listens", p.lb1)
		t.Log(p.lb1.Run("rhid failback 2>&1 || true"))
	})
	p.wantServed("a killed proxy that rhid has never read", exitWait, []string{"lb-2", "lb-1"}, func() { p.lb2.Run(killProxy) })

	p.wantServed("the line's return", 0, []string{"lb-1"}, func() {
		onBoth(restoreLine + "systemctl reload-or-restart haproxy")
		for _, h := range hosts {
			h.Until("no alarm", func() bool { return len(h.Status().Alarms) == 0 })
		}
	})
	p.wantServed("a file without the backend", patience, []string{"lb-1", "lb-2"}, func() {
		p.lb1.Run("sed -i 's/^listen web/listen other/' /etc/haproxy/haproxy.cfg; systemctl reload haproxy")
		p.lb2.Until("an alarm that names the backend", func() bool {
			return slices.ContainsFunc(p.lb2.Status().Alarms, func(a control.Alarm) bool { return strings.Contains(a.Detail, "has no backend") })
		})
	})
}

// wantServed requires that these nodes serve the clients in turn, without a page and with no longer outage than limit.
func (p *pair) wantServed(what string, limit time.Duration, want []string, event func()) {
	p.t.Helper()
	servers, outage := p.watchClient(event)
	p.t.Logf("%s: clients have failed for %s", what, outage)
	if !slices.Equal(servers, want) || outage > limit {
		p.t.Fatalf("%s: served by %v with an outage of %s, want %v and at most %s", what, servers, outage, want, limit)
	}
}

// awaitLostSocket waits until both nodes show a warning about each of the hosts, with the fault and the line of `rhid init`.
func (p *pair) awaitLostSocket(fault string, hosts ...*hostlab.Host) {
	p.t.Helper()
	for _, h := range hosts {
		for _, asked := range []*hostlab.Host{p.lb1, p.lb2} {
			isWarning := func(a control.Alarm) bool {
				hasAdvice := strings.Contains(a.Detail, fault) && strings.Contains(a.Detail, starter.HAProxySocketLine)
				return cmp.Or(a.Node, asked.Name) == h.Name && a.Cause == alarm.CauseLostSocket && a.Severity == control.Warning && hasAdvice
			}
			asked.Until("the warning "+fault+" about "+h.Name, func() bool { return slices.ContainsFunc(asked.Status().Alarms, isWarning) })
		}
	}
}
