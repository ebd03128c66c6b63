//go:build integration && kernels

package hosts

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// These tests need a distribution's kernel, and may change it for good. scripts/test-kernels.sh runs them in virtual machines.

const dropNewConnections = `nft 'table inet broken { chain input { type filter hook input priority 0;
	tcp dport 9100 tcp flags & (syn | ack) == syn drop; }; }'`

// onHost runs a script outside the lab, whose nodes cannot load modules by name.
func onHost(t *testing.T, script string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "sh", "-ec", script).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// addUplinkAddresses is a script for the device $UP. $IN selects the VRF of the default routes.
const addUplinkAddresses = `
	ip address replace 10.1.0.$N/24 dev $UP; ip address replace fd00:1::$N/64 dev $UP
	ip route replace default via 10.1.0.254 $IN; ip -6 route replace default via fd00:1::fe $IN`

// addVRF is a script. The order of the rules is that of the kernel's manual, and of ifupdown2 and systemd-networkd.
func addVRF(name, table string) string {
	return `ip link add ` + name + ` type vrf table ` + table + `; ip link set ` + name + ` up
	for ip in ip "ip -6"; do
		$ip route add unreachable default metric 4278198272 vrf ` + name + `
		if $ip rule del pref 0 2>/dev/null; then $ip rule add pref 32765 table local; fi
	done
	`
}

// secureSessions adds BFD and a password.
func (p *pair) secureSessions() {
	p.editConfig("asn: 65000,", "asn: 65000, bfd: {interval: 300ms}, password_file: /tmp/bgp.password,")
	p.onBoth("umask 077; echo secret >/tmp/bgp.password")
	p.Node("router").Must("/usr/lib/frr/bfdd", "-d")
	p.loadRouterText()
}

func (p *pair) waitBFD() {
	for _, n := range p.Hosts {
		p.WaitFor("BFD", patience, func() bool {
			return !slices.ContainsFunc(p.MustStatus(n).Neighbours, func(r control.Neighbour) bool {
				return !r.Established || r.BFD == nil || r.BFD.State != "up"
			})
		})
	}
}

// atRest waits for the alarms of the start to end, and wants no other for longer than any takes to appear.
func (p *pair) atRest() {
	p.waitHealthy(p.lb1)
	hasAlarm := func() bool { return len(p.MustStatus(p.lb1).Alarms)+len(p.MustStatus(p.lb2).Alarms) > 0 }
	if _, appeared := lab.Poll(8*time.Second, hasAlarm); appeared {
		p.wantNoAlarm()
	}
}

// failOverByClientEvidence breaks new connections at lb2, beside terminals that go on working.
func (p *pair) failOverByClientEvidence() {
	p.lb1.Rhid("undrain", "node:lb1")
	p.lb1.Rhid("switch", "atm", "--to", "lb2", "--wait", "30s")
	terminals := p.Node("client").StartTerminals(service4, lab.TerminalOptions{Held: 3, RequestEvery: 200 * time.Millisecond})
	defer terminals.Stop()
	shell(p.lb2, dropNewConnections)
	p.waitServed("client", service4, p.lb1)
	p.waitServed("client", service6, p.lb1)
	p.waitAlarm(p.lb2, control.AlarmSteppedDown, "new connections completed")
}

// The uplink is a VLAN on a bond, and an unused management VRF is beside it.
func TestKernelPair(t *testing.T) {
	p := prepare(t, keepConnections, "")
	p.onBoth(addVRF("mgmt", "20") + `ip address flush dev eth1; ip link set eth1 down
		ip link add bond0 type bond mode active-backup miimon 100; ip link set eth1 master bond0; ip link set bond0 up
		ip link add name bond0.7 link bond0 type vlan id 7
		UP=bond0.7; ip link set $UP up` + addUplinkAddresses)
	shell(p.Node("router"), `for port in eth1 eth2; do
		ip link set $port nomaster; ip link add name $port.7 link $port type vlan id 7; ip link set $port.7 master br0 up; done`)
	p.secureSessions()
	p.start().waitBFD()
	p.atRest()
	p.drainKeepingConnections()
	p.failOverByClientEvidence()
}

const proxyInVRF = `defaults
  mode tcp
  timeout connect 5s
  timeout client 1h
  timeout server 1h
listen atm
  bind :::9100 v4v6 interface blue
  server backend 127.0.0.1:9101
`

// moveToVRF puts the uplinks and a real proxy into the VRF blue.
func (p *pair) moveToVRF() {
	p.onBoth(addVRF("blue", "10") + "UP=eth1 IN='vrf blue'; ip link set eth1 master blue" + addUplinkAddresses)
	for _, n := range p.Hosts {
		p.servers[n.Name].Stop()
		n.Serve("127.0.0.1:9101")
		n.WriteFile("/tmp/haproxy.cfg", proxyInVRF)
		n.Must("haproxy", "-D", "-f", "/tmp/haproxy.cfg")
	}
}

func TestKernelVRF(t *testing.T) {
	p := prepare(t, keepConnections, `web: {listen: "127.0.0.1:9152", vrf: mgmt}`)
	p.moveToVRF()
	p.onBoth(addVRF("mgmt", "20") + "ip link set eth9 master mgmt; ip address add 127.0.0.1/8 dev mgmt")
	if out, ok := output(p.lb1, "timeout 20 rhid run --node lb1 --config "+configFile); ok || !strings.Contains(out, "set vrf: blue") {
		t.Errorf("without the setting, want an error that names it:\n%s", out)
	}
	p.editConfig("sites:", "vrf: blue\nsites:")
	p.Node("bystander").Serve(":9200")
	p.editConfig("check: {type: interface, device: lo}", "check: {all: [server, script]}")
	p.editConfig("sites:", `checks:
  server: {type: tcp, address: "10.1.0.3:9200"}
  script: {type: exec, address: "10.1.0.3:9200", warning_is: fail, timeout: 10s, interval: 15s, rise: 1,
    command: [bash, -c, ": </dev/tcp/$RHID_TARGET_HOST/$RHID_TARGET_PORT"]}
sites:`)
	p.secureSessions()
	p.waitHealthy(p.lb2) // before the first start
	p.start().waitBFD()
	p.atRest()
	p.lb1.Must("curl", "--fail", "--interface", "mgmt", "http://127.0.0.1:9152/metrics")
	p.drainKeepingConnections()
	p.failOverByClientEvidence()

	p.daemons["lb1"].Kill()
	p.lb1.Rhid("cleanup", "--config", "/nonexistent")
	if left := p.lb1.Must("sh", "-c", "ip address; ip route show table all; ip -6 route show table all"); strings.Contains(left, "255.0.10") {
		t.Errorf("cleanup has left a VIP:\n%s", left)
	}
}

// The other two places for the gossip, each with AnyIP routes, and a failover after a crash.
func TestKernelVRFGossip(t *testing.T) {
	for name, script := range map[string]string{"default VRF": "", "same VRF": "ip link set eth9 master blue"} {
		t.Run(name, func(t *testing.T) {
			p := prepare(t, keepConnections, "vrf: blue\nvip: {mode: anyip}")
			p.moveToVRF()
			p.onBoth(script)
			p.start().drainKeepingConnections()
			p.wantNoAlarm()
			p.daemons["lb2"].Kill()
			p.lb1.Rhid("undrain", "node:lb1")
			p.waitServed("client", service4, p.lb1)
			p.waitServed("client", service6, p.lb1)
		})
	}
}

// lb1 has its uplink in a VRF, and lb2 has not.
func TestKernelOSPF(t *testing.T) {
	p := prepare(t, "via: [kernel]", "kernel: {readback: {from: [frr]}, next_hop: tier, tier_devices: [tier0, tier1, tier2]}")
	config := p.lb1.Must("cat", configFile)
	nodes := config[strings.Index(config, "nodes:"):strings.Index(config, "services:")]
	p.editConfig(nodes, "nodes: [{name: lb1, site: a, address: 10.9.9.1, vrf: blue}, {name: lb2, site: a, address: 10.9.9.2}]\n")
	shell(p.lb1, addVRF("blue", "10")+"N=1 UP=eth1 IN='vrf blue'; ip link set eth1 master blue"+addUplinkAddresses)
	p.lb1.Sysctl("net.ipv4.tcp_l3mdev_accept", "1")
	p.onBoth(`for i in 0 1 2; do ip link add tier$i up type dummy; [ $N = 2 ] || ip link set tier$i master blue; done`)
	p.startOSPF(p.Node("router"), "--side", "router", "--router-interface", "br0", "--node", "lb1")
	p.Node("router").Must("vtysh", "-c", "configure", "-c", "router ospf", "-c", "redistribute connected", "-c", "exit",
		"-c", "router ospf6", "-c", "redistribute connected")
	for _, n := range p.Hosts {
		p.startOSPF(n, "--side", "host", "--interface", "eth1", "--node", n.Name)
	}
	p.start().waitServed("client", service6, p.lb1)
	p.atRest()
	p.lb1.Rhid("drain", "node:lb1", "--wait", "40s")
	p.waitServed("client", service4, p.lb2)
	p.lb1.Rhid("undrain", "node:lb1")
	p.daemons["lb2"].Kill()
	p.waitServed("client", service4, p.lb1)
	p.waitServed("client", service6, p.lb1)
}

// Both nodes route directly to one real server, behind a stateful firewall.
func TestKernelIPVS(t *testing.T) {
	onHost(t, "modprobe ip_vs")
	p := prepare(t, keepConnections, "")
	server := p.Node("bystander")
	shell(server, `ip address add 10.255.0.10/32 dev lo; ip address add fd00:255::10/128 dev lo
		ip address add fd00:1::3/64 dev eth1; ip route add default via fd00:1::fe`)
	server.Serve(":9100")
	for _, n := range p.Hosts {
		p.servers[n.Name].Stop()
	}
	p.onBoth(`nft 'table inet filter { chain input { type filter hook input priority 0; ct state established accept; }; }'
		ipvsadm -A -t ` + service4 + ` -s rr; ipvsadm -a -t ` + service4 + ` -r 10.1.0.3 -g
		ipvsadm -A -t ` + service6 + ` -s rr; ipvsadm -a -t ` + service6 + ` -r [fd00:1::3]:9100 -g`)
	p.start().atRest()
	var clients []*lab.Terminals
	for _, address := range []string{service4, service6} {
		clients = append(clients, p.Node("client").StartTerminals(address, lab.TerminalOptions{Held: 5, RequestEvery: 200 * time.Millisecond}))
	}
	if out, ok := output(p.lb1, "rhid drain node:lb1 --wait-connections 8s"); ok || !strings.Contains(out, "10 connections") {
		t.Errorf("want a drain that waits for 10 connections:\n%s%s", out, p.lb1.Must("ipvsadm", "-Lnc"))
	}
	for _, terminals := range clients {
		before := terminals.Result().Requests
		p.WaitFor("requests after the move", patience, func() bool { return terminals.Result().Requests > before+20 })
		if result := terminals.Stop(); result.Losses() > 0 {
			t.Errorf("connections were lost: %s", result)
		}
	}
	p.lb1.Rhid("drain", "node:lb1", "--wait-connections", "30s")
}

func TestKernelDelay(t *testing.T) {
	p := prepare(t, "", "")
	p.onBoth("tc qdisc add dev eth9 root netem delay 30ms")
	p.start().waitAlarm(p.lb1, "udp-lost", "set cluster.detection: lan")
	for _, n := range p.Hosts {
		n.StopRhid(p.daemons[n.Name], patience)
	}
	p.editConfig("name: hosts,", "name: hosts, detection: lan,")
	p.start().atRest()
}

func TestKernelStalledDisk(t *testing.T) {
	onHost(t, "modprobe loop")
	p := prepare(t, "", "")
	shell(p.lb1, `truncate -s 16M /tmp/disk; mkfs.ext4 -q /tmp/disk; mkdir -p /var/lib/rhid
		[ -e /dev/loop0 ] || mknod /dev/loop0 b 7 0; losetup /dev/loop0 /tmp/disk; mount /dev/loop0 /var/lib/rhid`)
	p.start().lb1.Must("fsfreeze", "--freeze", "/var/lib/rhid")
	thaw := func() { _, _ = p.lb1.Run("fsfreeze", "--unfreeze", "/var/lib/rhid") }
	defer thaw()
	p.lb1.Rhid("drain", "node:lb1", "--wait", "30s")
	p.editConfig("delay: 1s", "delay: 2s")
	p.lb1.Rhid("reload")
	p.waitAlarm(p.lb1, "disk", "does not respond")
	thaw()
	p.WaitFor("the end of the alarm", patience, func() bool {
		return !slices.ContainsFunc(p.MustStatus(p.lb1).Alarms, func(a control.Alarm) bool { return a.Code == "disk" })
	})
}

// It must run first after a boot, before any of the modules is loaded.
func TestKernelMissingModules(t *testing.T) {
	forbid := func(modules string) {
		onHost(t, `mkdir -p /run/modprobe.d; for m in `+modules+`; do echo "install $m /bin/false"; done >/run/modprobe.d/rhid.conf`)
	}
	p := prepare(t, keepConnections, "")
	for _, missing := range []struct{ modules, evidence string }{
		{"tcp_diag vxlan nft_dup_ipv4 nft_numgen", "tcp_diag"},
		{"vxlan nft_dup_ipv4 nft_numgen", "VXLAN"},
		{"nft_dup_ipv4 nft_numgen", "nftables"},
	} {
		forbid(missing.modules)
		d := p.doctor(p.lb1)
		names := func(f control.Finding) bool {
			return f.Code == "kernel" && strings.Contains(f.Evidence, missing.evidence)
		}
		if d.OK || !slices.ContainsFunc(d.Findings, names) {
			t.Errorf("without %s, doctor reports %+v", missing.modules, d.Findings)
		}
	}
	forbid("nft_numgen")
	p.start().drainKeepingConnections()
}
