//go:build integration

package clients

import (
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

const (
	// debianHAProxy has the administrator's socket of Debian's file beside rhid's, and HAProxy's default limit for both.
	debianHAProxy = `global
  stats socket /run/haproxy.sock level user
  stats socket /run/admin.sock level admin expose-fd listeners
  stats timeout 1h
defaults
  mode tcp
  maxconn 4000
  timeout connect 5s
  timeout client 1h
  timeout server 1h
listen web
  bind :443
  server app 10.9.1.1:8443 check inter 1s
`
	defaultStatisticsSessions = 10
	// failedChecks outlasts the three failed health checks that move a service.
	failedChecks = 5 * time.Second
)

// startPairWithMaster runs HAProxy in master-worker mode, as systemd does. The service fails back at once, so that nothing but the
// health check keeps it away from a node.
func startPairWithMaster(t *testing.T, keepsConnections bool) *pair {
	t.Helper()
	file := onlyFacts + "    failback: {delay: 1s}\n    damping: {penalty: 0}\n"
	file += "    keep_connections: " + strconv.FormatBool(keepsConnections) + "\n"
	return startPairWithFiles(t, file, debianHAProxy, "-W", "-p", "/run/haproxy.pid")
}

// reloadProxy returns when a new worker answers.
func (p *pair) reloadProxy(n *lab.Node) {
	p.t.Helper()
	const findWorker = "pgrep --newest --parent $(cat /run/haproxy.pid)"
	old := n.Must("sh", "-c", findWorker)
	p.WaitFor("a master that handles SIGUSR2", patience, func() bool {
		_, err := n.Run("sh", "-c", "pid=$(cat /run/haproxy.pid); [ $((0x$(ps -o caught= $pid) & 0x800)) != 0 ] && kill -USR2 $pid")
		return err == nil
	})
	p.WaitFor("a new worker", patience, func() bool {
		worker, err := n.Run("sh", "-c", findWorker)
		return err == nil && worker != old
	})
}

// fillStatisticsSockets holds all sessions that HAProxy allows at its sockets.
func (p *pair) fillStatisticsSockets(n *lab.Node) (release func()) {
	var sessions []net.Conn
	for range defaultStatisticsSessions {
		session, err := net.Dial("unix", "/proc/"+strconv.Itoa(n.Pid())+"/root/run/admin.sock")
		if err != nil {
			p.t.Fatal(err)
		}
		p.t.Cleanup(func() { session.Close() })
		sessions = append(sessions, session)
	}
	return func() {
		for _, session := range sessions {
			session.Close()
		}
	}
}

// wantLostStatistics requires a warning with a cure, and then that nothing pages or moves.
func (p *pair) wantLostStatistics(cure string) {
	p.t.Helper()
	p.awaitAlarm(control.AlarmBlind)
	p.holdView("a served service", "web", failedChecks, p.hosts(), isServed)
	hasCure := func(a control.Alarm) bool { return a.Code == control.AlarmBlind && strings.Contains(a.Detail, cure) }
	if alarms := p.Status(p.lb1).Alarms; !slices.ContainsFunc(alarms, hasCure) {
		p.t.Errorf("want a warning that says %q, got %+v", cure, alarms)
	}
	p.wantNoMove()
}

// wantHangToMove freezes the active node's HAProxy, and returns how long new clients have waited.
func (p *pair) wantHangToMove() time.Duration {
	p.t.Helper()
	client := p.newConnections(firstPort, 20)
	p.lb1.Freeze("haproxy")
	took := p.awaitServed(client, p.lb2, time.Now())
	p.wantRouteHistory("lb-1", "lb-2")
	p.t.Logf("a hung proxy has cost %v", took.Round(10*time.Millisecond))
	return took
}

func TestHAProxyWithFilledSocketsOnlyWarns(t *testing.T) {
	for name, startClients := range map[string]load{"short connections": shortConnections, "quiet terminals": quiet} {
		t.Run(name, func(t *testing.T) {
			p := startPairWithMaster(t, true)
			t.Log(p.lb1.Must("sh", "-c", "haproxy -v | head -1"))
			wantUnharmed := startClients(p)
			p.observe(time.Second)
			releases := []func(){p.fillStatisticsSockets(p.lb1), p.fillStatisticsSockets(p.lb2)}
			p.wantLostStatistics("stats maxconn")
			p.lb1.Rhid("reload")
			p.wantLostStatistics("stats maxconn")
			for _, release := range releases {
				release()
			}
			p.awaitSteadyState()

			p.fillStatisticsSockets(p.lb1)
			p.wantLostStatistics("stats maxconn")
			wantUnharmed()
			p.wantHangToMove()
		})
	}
}

func TestHAProxyWithReplacedSocketOnlyWarns(t *testing.T) {
	p := startPairWithMaster(t, true)
	wantUnharmed := quiet(p)
	_, _ = p.lb1.Run("timeout", "3", "haproxy", "-db", "-f", "/etc/haproxy/haproxy.cfg") // It ends by the timeout.
	const cure = "restart HAProxy"
	p.wantLostStatistics(cure)
	wantUnharmed()

	client := p.newConnections(firstPort, 50)
	p.reloadProxy(p.lb1)
	p.holdView("a served service", "web", failedChecks, p.hosts(), isServed)
	p.wantNoMove()

	p.lb1.KillAll("haproxy")
	t.Logf("a killed proxy has then cost %v", p.awaitServed(client, p.lb2, time.Now()).Round(10*time.Millisecond))
	p.wantRouteHistory("lb-1", "lb-2")
}

func TestHAProxyThatIsStarvedGivesWayOnce(t *testing.T) {
	for name, keepsConnections := range map[string]bool{"keep_connections": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			p := startPairWithMaster(t, keepsConnections)
			client := p.newConnections(firstPort, 10)
			began := time.Now()
			for range 10 {
				p.stallProxy(2 * time.Second)
				<-time.After(200 * time.Millisecond)
			}
			p.wantRouteHistory("lb-1", "lb-2")
			took := p.awaitRoute(p.lb2).Sub(began)
			t.Logf("the service has moved after %v; clients have failed for %v", took.Round(10*time.Millisecond), failedFor(client))
			if took > failedChecks {
				t.Errorf("want a move within %v, got one after %v", failedChecks, took)
			}
			p.awaitSteadyState()
			p.wantRouteHistory("lb-1", "lb-2", planned("lb-1"))
		})
	}
}

func (p *pair) stallProxy(length time.Duration) {
	p.lb1.Freeze("haproxy")
	<-time.After(length)
	p.lb1.Thaw("haproxy")
}

func TestHAProxyThatHangsGivesWayWhenThatIsFree(t *testing.T) {
	t.Run("keep_connections", func(t *testing.T) {
		const halfOfKeepalived = 1600 * time.Millisecond
		p := startPairWithMaster(t, true)
		wantUnharmed := p.unharmedTerminals(p.client.StartTerminals(firstPort, lab.TerminalOptions{Held: terminalCount, Timeout: patience}))
		if took := p.wantHangToMove(); took > halfOfKeepalived {
			t.Errorf("want clients served within %v, got %v", halfOfKeepalived, took)
		}
		p.lb1.Thaw("haproxy")
		p.awaitSteadyState()
		wantUnharmed()
	})
	t.Run("without", func(t *testing.T) {
		p := startPairWithMaster(t, false)
		p.newConnections(firstPort, 20)
		p.stallProxy(2 * time.Second)
		p.observe(failedChecks)
		p.wantNoMove()
	})
}

// The short form has fewer stalls, and a harder pace.
func TestHAProxyStallsOfUnderASecondMoveNothing(t *testing.T) {
	stalls := 5
	pause := 11 * time.Second
	if os.Getenv("RHID_FULL") == "1" {
		stalls = 20
		pause = time.Minute
	}
	p := startPairWithMaster(t, true)
	p.newConnections(firstPort, 20)
	for range stalls {
		p.stallProxy(900 * time.Millisecond)
		<-time.After(pause)
	}
	p.wantNoMove()
}

func TestHAProxyReloadsUnderLoadMoveNothing(t *testing.T) {
	p := startPairWithMaster(t, true)
	for _, n := range []*lab.Node{p.client, p.lb1} { // Closed connections would use up the source ports within seconds.
		n.Sysctl("net.ipv4.tcp_max_tw_buckets", "1000")
	}
	// One ticker cannot keep that pace. Without a limit on the attempts under way, a slow machine would drown in its own clients.
	const perSecond, clients, atOnce = 2000, 20, 10
	var probers []*lab.Prober
	for range clients {
		probers = append(probers, p.client.ProbeAtMost(firstPort, clients*time.Second/perSecond, atOnce))
	}
	began := time.Now()
	for range 20 {
		p.reloadProxy(p.lb1)
		<-time.After(300 * time.Millisecond)
	}
	var served, failed int
	for _, prober := range probers {
		result := prober.Stop()
		served += result.OK
		failed += result.Failed
	}
	t.Logf("%.0f new connections a second, of which %d have failed", float64(served+failed)/time.Since(began).Seconds(), failed)
	if served <= 100*failed {
		t.Error("the proxy has not served the load")
	}
	p.observe(failedChecks)
	p.wantNoMove()
}
