//go:build integration

package twodc

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/announce/forward"
	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

const heldConnections = 1000

// TestKeepConnections runs its steps on one cluster; each starts where the last one ended.
func TestKeepConnections(t *testing.T) {
	t.Parallel()
	play(t, scenario{"ATM", func(d *dc) {
		for _, server := range []string{"srv-a", "srv-b"} {
			d.Node(server).ServeBackend(9101, 9102, 9103, 9104)
		}
		d.up(keepSettings(false))
		for _, step := range []scenario{
			{"OptionOff", testMoveResetsConnections},
			{"SetupFails", testForwardingSetupFails},
			{"PlannedMoves", testPlannedMovesKeepConnections},
			{"PowerLoss", testPowerLossResetsForwardedConnections},
			{"Removal", testForwardingIsRemoved},
		} {
			if !d.t.Run(step.name, func(t *testing.T) { sub := *d; sub.t = t; step.test(&sub) }) {
				return
			}
		}
	}})
}

func keepSettings(on bool) settings {
	return settings{
		drain: "500ms", more: "web: {listen: \"127.0.0.1:9151\"}\n",
		failback: fmt.Sprintf("failback: {mode: auto, delay: 1s}\n    damping: {penalty: 0}\n    keep_connections: %t", on),
	}
}

func (d *dc) startATMs(held, idle int) *lab.Terminals {
	return d.Node("branch-a").StartTerminals(serviceOf("atm").addr(),
		lab.TerminalOptions{Held: held, Idle: idle, TransactionEvery: 50 * time.Millisecond})
}

// dialATM opens a connection and reads the greeting, so that nothing is in flight.
func (d *dc) dialATM() net.Conn {
	d.t.Helper()
	conn, err := d.Node("branch-a").Dial(netip.MustParseAddrPort(serviceOf("atm").addr()), dcUp)
	if err == nil {
		_, err = bufio.NewReader(conn).ReadString('\n')
	}
	if err != nil {
		d.t.Fatal(err)
	}
	return conn
}

// closeSilently leaves a stale socket at the server, like a client that another node has reset.
func (d *dc) closeSilently(conn net.Conn) {
	d.t.Helper()
	raw, err := conn.(syscall.Conn).SyscallConn()
	if err != nil {
		d.t.Fatal(err)
	}
	var repairErr error
	err = raw.Control(func(fd uintptr) { repairErr = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_REPAIR, 1) })
	if err = errors.Join(err, repairErr, conn.Close()); err != nil {
		d.t.Fatal(err)
	}
}

// waitTraffic waits until host alone announces atm and completes transactions, and the held connections have been used.
func (d *dc) waitTraffic(atms *lab.Terminals, host string) {
	d.t.Helper()
	d.waitWire("atm", host)
	before := atms.Result()
	d.until("transactions complete at "+host, func() string {
		now := atms.Result()
		if now.Losses() > 0 {
			d.t.Fatalf("after the move to %s: %v", host, now)
		}
		if now.Transactions[host] <= before.Transactions[host] || now.Requests < before.Requests+now.Held["a1"] {
			return now.String()
		}
		return ""
	})
}

// waitOutput waits until a shell command on a host prints a text.
func (d *dc) waitOutput(host, command, want string) {
	d.t.Helper()
	d.until(fmt.Sprintf("%s on %s prints %q", command, host, want), func() string {
		if out, err := d.Node(host).Run("bash", "-c", command); !strings.Contains(out, want) {
			return fmt.Sprint(out, err)
		}
		return ""
	})
}

func httpGet(path string) string {
	return `exec 3<>/dev/tcp/127.0.0.1/9151; printf 'GET ` + path + ` HTTP/1.0\r\nHost: 127.0.0.1:9151\r\n\r\n' >&3; cat <&3`
}

func (d *dc) hasForwardingAlarm(host string) bool {
	return slices.ContainsFunc(d.status(host).Alarms, func(a control.Alarm) bool { return a.Code == control.AlarmForwarding })
}

func (d *dc) kernelHas(host, object string) bool {
	return strings.Contains(d.Node(host).Must("sh", "-c", "ip addr; nft list tables"), object)
}

func testMoveResetsConnections(d *dc) {
	atms := d.startATMs(heldConnections, heldConnections/5)
	d.Node("b2").Rhid("drain", "service:atm@a1", "--wait", "40s")
	result := atms.Stop()
	d.t.Logf("one drain without keep_connections: %v", result)
	if lost := len(result.Lost) + len(result.LostIdle); lost != heldConnections {
		d.t.Errorf("%d connections were lost, want all", lost)
	}
}

func testForwardingSetupFails(d *dc) {
	a1 := d.Node("a1")
	a1.Must("ip", "link", "add", forward.Device, "type", "bridge")
	a1.Sysctl("net.ipv4.tcp_orphan_retries", "1")
	a1.KillAll("haproxy") // it still has the sessions that the last step orphaned
	d.WaitFor("the end of HAProxy", dcUp, func() bool { return len(a1.Pids("haproxy")) == 0 })
	// Their sockets outlive HAProxy while the FINs go unanswered, and would be counted in the next step.
	d.until("the orphaned sockets expire", func() string {
		return strings.TrimSpace(a1.Must("ss", "-Htn", "src", serviceOf("atm").vip))
	})
	a1.Must("haproxy", "-D", "-f", "/etc/haproxy/haproxy.cfg")
	for _, h := range dcHosts() {
		d.reloadWith(h.name, d.config(keepSettings(true)))
	}
	d.WaitFor("the alarm", dcUp, func() bool { return d.hasForwardingAlarm("a1") })
	a1.Rhid("undrain", "service:atm@a1", "--wait", "40s")
	d.waitWire("atm", "a1")
	d.waitOutput("a2", "rhid status -o wide", "does not answer through the tunnel")
	a1.Must("ip", "link", "del", forward.Device)
	for _, h := range dcHosts() {
		d.WaitFor("the end of the alarm on "+h.name, dcUp, func() bool { return !d.hasForwardingAlarm(h.name) })
	}
}

func testPlannedMovesKeepConnections(d *dc) {
	operator := d.Node("b2")
	atms := d.startATMs(heldConnections, heldConnections/5)
	d.waitTraffic(atms, "a1")

	out := operator.Must("rhid", "drain", "node:a1", "--wait", "40s")
	if !strings.Contains(out, "connections remain on a1") || strings.Contains(out, "safe to stop") {
		d.t.Errorf("drain --wait printed:\n%s", out)
	}
	d.waitTraffic(atms, "a2")
	if out, err := operator.Run("rhid", "drain", "node:a1", "--wait", "40s", "--wait-connections", "200ms"); err == nil {
		d.t.Errorf("--wait-connections succeeded with connections open:\n%s", out)
	}
	d.waitOutput("a1", httpGet("/metrics"), `rhid_service_connections_retained{service="atm"} 1000`)
	d.waitOutput("b2", httpGet("/"), "retained connections: 10")
	later := d.startATMs(50, 10) // at a2, so that the chain has two hops
	abandoned := d.dialATM()

	operator.Rhid("switch", "atm", "--to", "b1")
	d.waitTraffic(atms, "b1")
	d.t.Log(operator.Must("rhid", "status", "paths"))
	d.closeSilently(abandoned) // a2 is safe to stop only after the reset of its keepalive has been forwarded to it

	operator.Rhid("undrain", "node:a1")
	operator.Rhid("switch", "atm", "--auto")
	d.waitTraffic(atms, "a1")

	d.proc["a1"].Signal(syscall.SIGTERM)
	if err := d.proc["a1"].Wait(dcUp); err != nil {
		d.t.Fatalf("stopping rhid: %v", err)
	}
	d.ended("a1")
	d.Node("a1").Rhid("cleanup", "--config", dcConfig, "--keep-connections") // as the unit does after a failure
	d.waitTraffic(atms, "a2")
	d.start("a1")
	d.waitTraffic(atms, "a1")

	for _, result := range []lab.TerminalResult{atms.Stop(), later.Stop()} {
		if d.t.Log(result); result.Losses() > 0 {
			d.t.Errorf("%d connections and transactions were lost", result.Losses())
		}
	}
	if out := operator.Must("rhid", "drain", "service:atm@a2", "--wait-connections", "40s"); !strings.Contains(out, "safe to stop") {
		d.t.Errorf("drain --wait-connections printed:\n%s", out)
	}
	d.WaitFor("a2 removing the VIP", dcUp, func() bool { return !d.kernelHas("a2", serviceOf("atm").vip) })
}

func testPowerLossResetsForwardedConnections(d *dc) {
	const held = 100
	atms := d.Node("branch-a").StartTerminals(serviceOf("atm").addr(),
		lab.TerminalOptions{Held: held, RequestEvery: 200 * time.Millisecond})
	d.Node("b2").Rhid("drain", "node:a1", "--wait", "40s")
	answered := atms.Result().Requests
	d.WaitFor("forwarded requests", dcUp, func() bool { return atms.Result().Requests > answered+2*held })
	if result := atms.Result(); result.Losses() > 0 {
		d.t.Fatalf("before the power loss: %v", result)
	}
	d.Cut("a1:eth2")
	lostAt := time.Now()
	d.kill("a1")
	// A client whose request was acknowledged only waits, so nothing could reset it. Let those answers out.
	d.WaitFor("every client sending", dcUp, func() bool {
		return !strings.Contains(d.Node("branch-a").Must("sh", "-c", "ss -Htn state established dst 10.255.0.10 | awk '$2 == 0'"), ":")
	})
	d.Cut("a1:eth1")
	result := atms.Stop()
	if lab.CountKinds(result.Lost)[lab.ConnReset] != held {
		d.t.Fatalf("want %d resets: %v", held, result)
	}
	took := result.Lost[held-1].At.Sub(lostAt)
	if d.t.Logf("the last client was reset after %s", ms(took)); took > 3*time.Second {
		d.t.Error("that is too late")
	}
}

func testForwardingIsRemoved(d *dc) {
	d.Node("a1").Rhid("cleanup", "--config", dcConfig)
	d.reloadWith("a2", d.config(keepSettings(false)))
	d.proc["b2"].Signal(syscall.SIGTERM) // it has no connections
	for _, host := range []string{"a1", "a2", "b2"} {
		d.WaitFor("a clean kernel on "+host, dcUp, func() bool {
			return !d.kernelHas(host, forward.Device) && !d.kernelHas(host, serviceOf("atm").vip)
		})
	}
}
