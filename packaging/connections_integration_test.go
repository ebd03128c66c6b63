//go:build integration

package packaging

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/announce/forward"
	"rhid/internal/api/control"
	"rhid/internal/test/hostlab"
)

const keepConnectionsConf = `
cluster: {name: test, key_file: /var/lib/rhid/gossip.keys, settle_timeout: 2s}
stop: {drain_time: 200ms}
nodes: [{name: lb-2, address: 10.0.0.2}, {name: lb-3, address: 10.0.0.3}]
services:
  - name: web
    vips: [10.255.0.1/32, "fd00:255::1/128"]
    order: [lb-2, lb-3]
    via: [kernel]
    failback: {delay: 200ms}
    check: {type: interface, device: lo, interval: 200ms}
    keep_connections: true
`

// keepConnectionsUnderShippedUnit shows that the unit's sandbox allows forwarding, and that
// connections outlast each way in which systemd ends and restarts the daemon.
func keepConnectionsUnderShippedUnit(t *testing.T, deb string) {
	router, nodes := startRoutedHosts(t, deb, keepConnectionsConf)
	old, active := nodes[0], nodes[1]
	old.Until("it has both VIPs", func() bool {
		return old.Ask("(ip route get 10.255.0.1; ip route get fd00:255::1) | grep -c ^local") == "2"
	})
	held := []heldConnection{connectFrom(router, old, "10.255.0.1"), connectFrom(router, old, "fd00:255::1")}
	old.Until("both nodes are up", func() bool { return old.Alive() == 2 })
	old.Run("rhid drain node:lb-2 --wait 60s")
	router.Run("ip route replace 10.255.0.1 via 10.0.0.3; ip route replace fd00:255::1 via fd00::3")

	// Without the marker, ExecStopPost treats a crash as a failure and runs rhid cleanup.
	const fail = "rm /run/rhid/decided; " + crashAndWait
	for _, step := range []struct {
		name          string
		host          *hostlab.Host
		script, inLog string
	}{
		{"drain", old, "true", ""},
		{"stop", old, "systemctl stop rhid", "stay in the kernel"},
		{"start", old, "systemctl start rhid", ""},
		{"crash", old, crashAndWait, "leaving its routes"},
		{"failure", old, fail, "removing its routes"},
		{"restart", active, "systemctl restart rhid", ""},
		{"failure", active, fail, "removing its routes"},
	} {
		step.host.Run(step.script)
		step.host.Until("the log has "+step.inLog, func() bool { return strings.Contains(step.host.Ask("journalctl -o cat"), step.inLog) })
		active.Until("it forwards after the "+step.name, func() bool { return forwardsTo(active, old, len(held)) })
		for _, c := range held {
			if err := c.exchange(); err != nil {
				t.Fatalf("after the %s of %s: %v", step.name, step.host.Name, err)
			}
		}
	}
	wantVIPsToExpire(t, old)
	for _, node := range nodes {
		if denied := node.Ask("journalctl -o cat -u rhid | grep -iE 'forward.*not (permitted|supported)|Control process exited'"); denied != "" {
			t.Errorf("%s logged:\n%s", node.Name, denied)
		}
	}

	old.Run("dpkg -r rhid")
	left := old.Run("ip addr; ip route show table all; nft list tables")
	if strings.Contains(left, forward.Device) || strings.Contains(left, "10.255.0.1") || strings.Contains(left, "fd00:255::1") {
		t.Errorf("removing the package left:\n%s", left)
	}
}

// wantVIPsToExpire checks that the VIPs with retained connections end with the tunnel while the daemon is stopped, and only then.
func wantVIPsToExpire(t *testing.T, h *hostlab.Host) {
	const countExpiring = "ip route show table all proto 151 | grep -cE '^local (10.255.0.1 dev rhid-forward|fd00:255::1 .*expires)'"
	h.Run("systemctl stop rhid")
	if count := h.Ask(countExpiring); count != "2" {
		t.Errorf("%s of 2 VIPs expire after a stop:\n%s", count, h.Run("ip addr; ip route show table all"))
	}
	if addresses := h.Run("ip -4 addr show dev " + forward.Device); strings.Contains(addresses, "forever") {
		t.Errorf("the tunnel does not expire:\n%s", addresses)
	}
	h.Run("systemctl start rhid")
	h.Until("no VIP expires under the running daemon", func() bool { return h.Ask(countExpiring) == "0" })
}

// crashAndWait kills the unit's daemon and waits until systemd has restarted it.
const crashAndWait = `before=$(systemctl show -p NRestarts rhid)
systemctl kill --kill-who=main -s KILL rhid
for _ in $(seq 600); do
	if [ "$(systemctl show -p NRestarts rhid)" != "$before" ] && systemctl is-active rhid; then exit 0; fi
	sleep 0.1
done
exit 1`

// forwardsTo reports that the host announces the service, and knows of the connections that peer retains.
func forwardsTo(h *hostlab.Host, peer *hostlab.Host, count int) bool {
	var status control.Status
	if json.Unmarshal([]byte(h.Ask("rhid status -o json 2>/dev/null")), &status) != nil || len(status.Services) == 0 {
		return false
	}
	retained := func(c control.Connections) bool { return c.Node == peer.Name && c.Retained && c.Count == count }
	broken := func(a control.Alarm) bool { return a.Code == control.AlarmForwarding }
	announced := slices.ContainsFunc(status.Services[0].Holders, func(n control.Holder) bool { return n.Node == h.Name })
	return announced && slices.ContainsFunc(status.Services[0].Connections, retained) && !slices.ContainsFunc(status.Alarms, broken)
}

type heldConnection struct{ client, server net.Conn }

// connect opens a connection from this host to a VIP on server.
func connectFrom(h *hostlab.Host, server *hostlab.Host, vip string) (c heldConnection) {
	h.T.Helper()
	var listener net.Listener
	inNetwork(server, func() (err error) { listener, err = net.Listen("tcp", ":0"); return err })
	h.T.Cleanup(func() { _ = listener.Close() })
	address := net.JoinHostPort(vip, fmt.Sprint(listener.Addr().(*net.TCPAddr).Port))
	inNetwork(h, func() (err error) {
		if c.client, err = (&net.Dialer{Timeout: time.Minute, KeepAlive: -1}).Dial("tcp", address); err != nil {
			return err
		}
		if c.server, err = listener.Accept(); err != nil {
			return err
		}
		// The router's static routes do not follow a restart, so nothing may be sent during one.
		return c.server.(*net.TCPConn).SetKeepAlive(false)
	})
	h.T.Cleanup(func() {
		_ = c.client.Close()
		_ = c.server.Close()
	})
	return c
}

// exchange sends a byte each way. The client sends last, so it owes no delayed acknowledgement.
func (c heldConnection) exchange() error {
	for _, ends := range [][2]net.Conn{{c.server, c.client}, {c.client, c.server}} {
		_, err := ends[0].Write([]byte{1})
		if err = errors.Join(err, ends[1].SetReadDeadline(time.Now().Add(30*time.Second))); err == nil {
			_, err = io.ReadFull(ends[1], make([]byte, 1))
		}
		if err != nil {
			return fmt.Errorf("connection to %s: %w", c.server.LocalAddr(), err)
		}
	}
	return nil
}

// inNetwork runs open in the host's network namespace, where its sockets then stay.
func inNetwork(h *hostlab.Host, open func() error) {
	h.T.Helper()
	namespace, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", h.Pid))
	if err != nil {
		h.T.Fatal(err)
	}
	defer namespace.Close()
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		err := unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			err = open()
		}
		done <- err
	}()
	if err := <-done; err != nil {
		h.T.Fatalf("%s: %v", h.Name, err)
	}
}
