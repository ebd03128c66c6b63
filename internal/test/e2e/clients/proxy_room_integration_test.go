//go:build integration

package clients

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	bankATM = "10.255.0.10:8001" // Its main node is lb-bj-1.
	bankPOS = "10.255.0.20:8002" // Its main node is lb-bj-2, and its first standby lb-bj-1.

	// headOf070 is the part above the services in the haproxy.cfg of 0.7.0, with 40 connections in place of 4000.
	headOf070 = `global
  user haproxy
  group haproxy
  maxconn 40
  stats socket /run/haproxy-rhid.sock user rhid mode 600 level user

defaults
  mode tcp
  timeout connect 2s
  timeout client 24h
  timeout server 24h
  option clitcpka
  clitcpka-idle 5s
  clitcpka-intvl 5s
  clitcpka-cnt 60
`
)

// bank is the reference deployment, with room for 40 connections where `rhid init` gives 50000.
type bank struct {
	*labcluster.Cluster

	t       *testing.T
	client  *lab.Node
	network *banklab.Network // nil unless it is the reference deployment
	servers *lab.Server      // Beijing's, if startDeployment has started them
}

func startBank(t *testing.T, editHAProxy func(string) string) *bank {
	t.Helper()
	n := banklab.StartDeployment(t, banklab.Deployment{Protocol: banklab.BGP, EditFiles: func(dir string) {
		for _, name := range []string{"haproxy-beijing.cfg", "haproxy-shanghai.cfg"} {
			file := filepath.Join(dir, name)
			text, err := os.ReadFile(file)
			if err == nil {
				err = os.WriteFile(file, []byte(editHAProxy(string(text))), 0o600) //nolint:gosec // it is the test's directory
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}})
	n.Node("srv-bj").ServeBackend(9000)
	n.Node("srv-sh").ServeBackend(9000)
	return &bank{Cluster: labcluster.Join(t, n.Lab, banklab.Nodes()...), t: t, client: n.Node("client-bj")}
}

// TestSharedMaxconnOfOldFile has a node with 25 ATM terminals take over 20 POS terminals, and room for 40 in all.
func TestSharedMaxconnOfOldFile(t *testing.T) {
	t.Parallel()
	b := startBank(t, func(text string) string {
		_, sections, _ := strings.Cut(text, "\nlisten ")
		return headOf070 + "\nlisten " + sections
	})
	atm := b.client.StartTerminals(bankATM, lab.TerminalOptions{Held: 25})
	pos := b.client.StartTerminals(bankPOS, lab.TerminalOptions{Held: 20})
	b.wantWarnings("the HAProxy of lb-bj-1 has no room for the 20 connections of pos beside its own 25")
	pos.Stop()

	b.failOverPOS()
	leave := b.crowdPOS(20)
	b.awaitFull("atm", "pos", "esign")
	b.wantActive("atm", "lb-bj-1")
	b.wantActive("pos", "lb-bj-1")

	leave()
	b.Await("the end of the alarms", 15*time.Second, func(s control.Status) bool {
		return !slices.ContainsFunc(s.Alarms, isProxyFull) && s.Services[0].State == control.StateUp
	}, b.Node("lb-sh-1"))
	if result := atm.Stop(); result.Losses() > 0 {
		t.Errorf("the ATM terminals: %s", result)
	}
}

// TestServicesHaveTheirOwnRoom has the file of `rhid init`, with a standby that has less room than the active node.
// It ends with the death of a server.
func TestServicesHaveTheirOwnRoom(t *testing.T) {
	t.Parallel()
	b := startBank(t, func(text string) string { return replaceOnce(t, text, "  maxconn 50000", "  maxconn 40") })
	atm := b.client.StartTerminals(bankATM, lab.TerminalOptions{Held: 26})
	pos := b.client.StartTerminals(bankPOS, lab.TerminalOptions{Held: 20})
	if out := b.rhid("doctor"); strings.Contains(out, "proxy-room") {
		t.Errorf("there is room, but doctor says:\n%s", out)
	}
	b.setPOSLimit("15")
	b.wantWarnings("the HAProxy of lb-bj-1 has no room for the 20 connections of pos beside its own 0: the maxconn of frontend pos is 15")
	b.setPOSLimit("40")
	pos.Stop()

	b.failOverPOS()
	b.client.StartTerminals(bankPOS, lab.TerminalOptions{Held: 20})
	b.client.CountNewConnections(bankPOS, 3)
	leave := b.crowdPOS(25)
	b.awaitFull("pos")
	b.client.CountNewConnections(bankATM, 3)
	leave()
	if result := atm.Stop(); result.Losses() > 0 {
		t.Errorf("the ATM terminals: %s", result)
	}

	b.silenceServer()
}

// silenceServer requires that the terminals of a silent server are closed when its connections time out, and are served by the other.
func (b *bank) silenceServer() {
	b.t.Helper()
	terminals := b.client.StartTerminals(bankATM, lab.TerminalOptions{Held: 10, Timeout: 2 * closeTime})
	route := b.Node("tor-bj").WatchFIB("10.255.0.10/32")
	route.Reset()
	b.Node("srv-bj").Must("nft", "table inet silence { chain input { type filter hook input priority 0; ip daddr 10.9.1.11 drop; }; }")
	took := b.WaitFor("the close of that server's terminals", closeTime, func() bool { return len(terminals.Result().Lost) == 5 })
	b.client.StartTerminals(bankATM, lab.TerminalOptions{Held: 5}).Stop()
	result := terminals.Stop()
	b.t.Logf("closed after %s: %s", took, result)
	if result.Losses() != 5 || lab.CountKinds(result.Lost)[lab.ConnTimeout] > 0 || len(route.Events()) > 0 {
		b.t.Errorf("want five closed terminals and no move, got %s and %v", result, route.Events())
	}
	b.wantActive("atm", "lb-bj-1")
}

// rhid runs a command on a node that has no part in the moves, and returns its output as one line, whatever its exit status.
func (b *bank) rhid(arguments string) string {
	b.t.Helper()
	return strings.Join(strings.Fields(b.Node("lb-sh-1").Must("sh", "-c", "rhid "+arguments+" 2>&1; true")), " ")
}

// setPOSLimit gives pos a maxconn on its standby. The old process keeps the connections of atm.
func (b *bank) setPOSLimit(limit string) {
	b.t.Helper()
	node := b.Node("lb-bj-1")
	old := node.Pids("haproxy")
	node.Must("sh", "-ec", "sed '/^listen pos/a maxconn "+limit+"' /etc/haproxy/haproxy.cfg >/tmp/haproxy.cfg")
	node.Must("haproxy", "-D", "-f", "/tmp/haproxy.cfg")
	for _, pid := range old {
		if err := syscall.Kill(pid, syscall.SIGUSR1); err != nil && !errors.Is(err, syscall.ESRCH) {
			b.t.Fatal(err)
		}
	}
}

// wantWarnings requires a sentence of doctor, and of a drain before it takes effect. It undoes the drain.
func (b *bank) wantWarnings(sentence string) {
	b.t.Helper()
	if out := b.rhid("doctor"); !strings.Contains(out, "PROBLEM proxy-room on lb-bj-1: if lb-bj-2 fails, "+sentence) {
		b.t.Errorf("doctor lacks %q:\n%s", sentence, out)
	}
	warnings, _, isInForce := strings.Cut(b.rhid("drain node:lb-bj-2 --yes --wait 30s"), "in force:")
	if !isInForce || !strings.Contains(warnings, "warning: "+sentence) {
		b.t.Errorf("the drain lacks %q:\n%s", sentence, warnings)
	}
	b.rhid("undrain node:lb-bj-2")
	b.rhid("failback --wait 30s")
	b.wantActive("pos", "lb-bj-2")
}

func (b *bank) failOverPOS() {
	b.t.Helper()
	b.Node("lb-bj-2").KillAll("haproxy")
	b.wantActive("pos", "lb-bj-1")
	probe := b.client.Probe(bankPOS, 200*time.Millisecond)
	b.WaitFor("a served client of pos", 15*time.Second, func() bool {
		return slices.ContainsFunc(labcluster.Periods(probe.Attempts()), func(p labcluster.Period) bool { return p.Server == "lb-bj-1" })
	})
	probe.Stop()
}

// crowdPOS opens connections, whether or not HAProxy accepts them.
func (b *bank) crowdPOS(count int) (leave func()) {
	b.t.Helper()
	var crowd []net.Conn
	for range count {
		conn, err := b.client.Dial(netip.MustParseAddrPort(bankPOS), 5*time.Second)
		if err != nil {
			b.t.Fatal(err)
		}
		crowd = append(crowd, conn)
	}
	return func() {
		for _, conn := range crowd {
			conn.Close()
		}
	}
}

func (b *bank) wantActive(service, node string) {
	b.t.Helper()
	b.Await(service+" on "+node, 30*time.Second, func(status control.Status) bool {
		return slices.ContainsFunc(status.Services, func(s control.Service) bool {
			return s.Name == service && len(s.Holders) == 1 && s.Holders[0].Node == node && len(s.Handovers) == 0
		})
	}, b.Node("lb-sh-1"))
}

// awaitFull requires that every node reports just these services as locked out, and that each is paged.
func (b *bank) awaitFull(names ...string) {
	b.t.Helper()
	b.Await("proxy-full", 15*time.Second, func(status control.Status) bool {
		return !slices.ContainsFunc(status.Services, func(s control.Service) bool {
			hasAlarm := slices.ContainsFunc(status.Alarms, func(a control.Alarm) bool { return isProxyFull(a) && a.Service == s.Name })
			if !slices.Contains(names, s.Name) {
				return hasAlarm || s.State != control.StateUp
			}
			if len(s.Holders) > 1 { // The service has `scope: site`, and the other site still serves.
				return !hasAlarm || s.State != control.StateDegraded
			}
			return !hasAlarm || s.State != control.StateDown
		})
	}, b.Hosts...)
	b.t.Log(b.Node("lb-bj-1").Must("sh", "-c", "rhid status -o wide; rhid explain "+names[0]+"; true"))
	b.WaitFor("the pages", time.Minute, func() bool {
		alerts := b.Node("monitor").Must("amtool", "--alertmanager.url=http://127.0.0.1:9093", "-o", "extended",
			"alert", "query", "--receiver", "on-duty", "alertname=RhidProxyFull")
		return !slices.ContainsFunc(names, func(name string) bool { return !strings.Contains(alerts, `service="`+name+`"`) })
	})
}
