//go:build integration

package proxy

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	proxyExitInit = `cd /root; rhid init --node lb-1=10.1.0.11,lb-2=10.1.0.12 --router 10.1.0.1 --router-asn 65000 --asn 65010 \
		--vip 10.255.0.10 --port 443 --haproxy 10.9.1.1:8443`
	// exitWait is far below the 2 s of three failed health checks.
	exitWait = 500 * time.Millisecond
	// afterEvent outlasts three failed health checks, and the wait of an alarm.
	afterEvent = 5 * time.Second
)

// TestProxyExitsUnderSystemd runs rhid as its own user beside HAProxy's unit, with the files of `rhid init`.
func TestProxyExitsUnderSystemd(t *testing.T) {
	p := newPair(t)
	p.lb1.Run(proxyExitInit)
	p.start()
	p.lb1.Run("rhid failback --wait 1m")

	t.Log(p.lb1.Run("haproxy -v | head -1"))
	p.reloadProxyBesideTerminals()
	p.restartAllProxies()
	for _, command := range []string{
		"systemctl restart haproxy",
		"systemctl stop haproxy",
		"systemctl kill --signal KILL --kill-whom main haproxy",
		"pkill -SEGV --newest --exact haproxy",
	} {
		servers, outage := p.watchClient(func() {
			p.reloadProxy(3)
			p.lb1.Run(command)
		})
		t.Logf("%s: clients have waited for %s", command, outage)
		if !slices.Equal(servers, []string{"lb-1", "lb-2"}) || outage > exitWait {
			t.Errorf("%s: served by %v after %s, want one move within %s", command, servers, outage, exitWait)
		}
		p.lb1.Run("systemctl start haproxy")
		p.failBack()
	}
}

// reloadProxy waits after each reload until the old worker, which has no terminals, has exited.
func (p *pair) reloadProxy(times int) {
	p.t.Helper()
	const workers = "pgrep --parent $(cat /run/haproxy.pid)"
	for range times {
		old := strings.Fields(p.lb1.Run(workers))
		p.lb1.Run("systemctl reload haproxy")
		p.lb1.Until("a new worker", func() bool {
			now := strings.Fields(p.lb1.Run(workers))
			return len(now) == 1 && !slices.Contains(old, now[0])
		})
	}
}

// reloadProxyBesideTerminals leaves old workers that exit at once, and one that has the terminals until they stop.
func (p *pair) reloadProxyBesideTerminals() {
	p.t.Helper()
	var terminals lab.TerminalResult
	servers, outage := p.watchClient(func() {
		held := p.client.StartTerminals(service, lab.TerminalOptions{Held: 16, RequestEvery: 200 * time.Millisecond})
		for range 20 {
			p.lb1.Run("systemctl reload haproxy")
		}
		// This is all that an upgrade of Debian's package does to the running proxy.
		p.lb1.Run("rm -f /usr/sbin/policy-rc.d; DPKG_MAINTSCRIPT_PACKAGE=haproxy DPKG_MAINTSCRIPT_NAME=postinst " +
			"/var/lib/dpkg/info/haproxy.postinst configure 2.4.0-1")
		terminals = held.Stop()
	})
	if !slices.Equal(servers, []string{"lb-1"}) || outage > 0 || terminals.Losses() > 0 {
		p.t.Errorf("reloads: served by %v with an outage of %s; terminals: %v", servers, outage, terminals)
	}
}

func (p *pair) restartAllProxies() {
	p.t.Helper()
	route := p.Node("router").WatchFIB("10.255.0.10/32")
	var away time.Duration
	_, outage := p.watchClient(func() {
		began := time.Now()
		var restarts sync.WaitGroup
		for _, h := range []*hostlab.Host{p.lb1, p.lb2} {
			restarts.Go(func() { h.Run("systemctl restart haproxy") })
		}
		restarts.Wait()
		away = time.Since(began)
	})
	p.t.Logf("a restart on all nodes has taken %s, and clients have waited for %s", away, outage)
	if outage > away+time.Second {
		p.t.Errorf("a restart on all nodes has taken %s, but clients have waited for %s", away, outage)
	}
	if events := route.Events(); slices.ContainsFunc(events, func(e lab.FIBEvent) bool { return e.Kind == lab.FIBDelete }) {
		p.t.Errorf("a restart on all nodes has left the router without a route: %v", events)
	}
	p.lb1.Run("rhid failback --wait 1m")
}

// watchClient returns the nodes that have served new connections during an event and afterwards, and the sum of the outages.
// No alarm may be critical.
func (p *pair) watchClient(event func()) (servers []string, outage time.Duration) {
	p.t.Helper()
	client := p.client.Probe(service, 10*time.Millisecond)
	p.WaitFor("a first connection", patience, func() bool { return len(client.Attempts()) > 0 })
	event()
	for began := time.Now(); time.Since(began) < afterEvent; time.Sleep(afterEvent / 50) {
		for _, alarm := range p.lb2.Status().Alarms {
			if alarm.Severity == control.Critical {
				p.t.Errorf("somebody would be paged: %+v", alarm)
			}
		}
	}
	client.Stop()
	for _, period := range labcluster.Periods(client.Attempts()) {
		if period.IsOutage() {
			outage += period.Length()
		} else {
			servers = append(servers, period.Server)
		}
	}
	return slices.Compact(servers), outage
}
