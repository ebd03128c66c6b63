//go:build integration

package hosts

import (
	"net"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// A client on the active node has the VIP as its own address too, so no other host can reset it.
func TestLocalClientIsReset(t *testing.T) {
	t.Parallel()
	for name, service := range map[string]string{
		"address": "", "keep_connections": keepConnections, "anyip": "vip: {mode: anyip}, " + resetConnections,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := prepare(t, service, "").start()
			var clients []*lab.Terminals
			for _, address := range []string{service4, service6} {
				clients = append(clients, p.lb1.StartTerminals(address, lab.TerminalOptions{Held: 1, RequestEvery: 50 * time.Millisecond}))
			}
			p.lb1.Rhid("drain", "node:lb1", "--wait", "30s")
			for _, client := range clients {
				p.WaitFor("an error at the client", patience, func() bool { return client.Result().Losses() > 0 })
				if result := client.Stop(); lab.CountKinds(result.Lost)[lab.ConnTimeout] > 0 {
					t.Errorf("the client hung: %s", result)
				}
			}
		})
	}
}

// With AnyIP, a node that keeps its connections still delivers a local client's packets to itself.
func TestLocalClientOfAnyIPIsKept(t *testing.T) {
	t.Parallel()
	p := prepare(t, "vip: {mode: anyip}", "").start()
	client := p.lb1.StartTerminals(service4, lab.TerminalOptions{Held: 1, RequestEvery: 50 * time.Millisecond})
	p.lb1.Rhid("drain", "node:lb1", "--wait", "30s")
	before := client.Result().Requests
	p.WaitFor("further requests", patience, func() bool { return client.Result().Requests > before+40 })
	if result := client.Stop(); result.Losses() > 0 {
		t.Errorf("the client has lost its connection: %s", result)
	}
}

func TestRedirectsAreReported(t *testing.T) {
	t.Parallel()
	p := prepare(t, "", "")
	p.Node("router").Sysctl("net.ipv4.conf.all.send_redirects", "1")
	p.start().waitFinding(p.lb1, p.lb2, warning, "redirects") // of the standby's own probes
	p.waitServed("bystander", service4, p.lb1)
	p.lb1.Rhid("drain", "node:lb1", "--wait", "30s")
	p.Node("bystander").Must("ip", "route", "flush", "cache")
	defer p.Node("bystander").LongStreams(service4, 1).Close()
	p.waitFinding(p.lb1, p.lb2, problem, "redirects")
	p.waitAlarm(p.lb2, control.AlarmHost, "ICMP redirects")
}

func TestSecondDaemonRefusesToStart(t *testing.T) {
	t.Parallel()
	p := prepare(t, "", "").start()
	p.lb1.WriteFile("/tmp/second.yaml", `control: {socket: /tmp/second.sock}
cluster: {state_dir: /tmp/second}
nodes: [{name: lb1, address: 10.9.9.1}]
services: [{name: pos, vips: [10.255.0.20/32], via: [kernel], check: {type: interface, device: lo}}]
`)
	for _, command := range []string{"run", "doctor"} {
		out, ok := output(p.lb1, "timeout 20 rhid "+command+" --config /tmp/second.yaml --node lb1")
		if ok || !strings.Contains(out, "kernel.protocol") {
			t.Errorf("rhid %s: want a refusal that names the keys, got\n%s", command, out)
		}
	}
	p.waitServed("client", service4, p.lb1)
	p.wantNoAlarm()
}

func TestServerThatEnumeratesAddresses(t *testing.T) {
	t.Parallel()
	p := prepare(t, "vip: {mode: anyip}", "").start()
	for _, address := range []string{"127.0.0.1:9100", "10.1.0.2:9100"} {
		var socket net.PacketConn
		var err error
		if p.lb2.Go(func() { socket, err = net.ListenPacket("udp4", address) }); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { socket.Close() })
	}
	p.waitFinding(p.lb1, p.lb2, problem, "anyip-listener")
	p.waitAlarm(p.lb2, control.AlarmHost, "vip.mode")
}
