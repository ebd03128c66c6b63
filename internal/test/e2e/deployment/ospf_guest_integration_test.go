//go:build integration

package deployment

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

// guestLab is a pair whose operator comes in through a management link. testdata/guest.clab.yml has the addresses.
type guestLab struct {
	*hostlab.Reader

	lb1, lb2 *hostlab.Host
}

// TestFRRIsAGuest runs prepare-host.sh on hosts that have more than an uplink.
func TestFRRIsAGuest(t *testing.T) {
	t.Parallel()
	g := startGuestLab(t)
	sysctls := g.sysctls()
	installed := g.lb1.Network.Start("monitor", "ip", "monitor", "route")
	session := g.Lab.Node("operator").Start("session",
		sshFrom("10.8.9.5", "10.7.0.11", "echo open; until [ -e end ]; do sleep 1; done; echo survived")...)
	g.Lab.WaitFor("the operator's session", time.Minute, func() bool { return strings.Contains(session.Output(), "open") })

	g.Lab.Node("operator").Must(sshFrom("10.8.9.5", "10.7.0.11", "sh prepare-host.sh host-lb-1.conf")...)
	g.wantOperatorAndOSPFRoutes()
	g.wrongKeyIsNamed()
	g.lb1.Run("cd /root; sh prepare-host.sh host-lb-1.conf")
	g.restartFRR()
	g.wantOperatorAndOSPFRoutes()
	if diff := cmp.Diff(sysctls, g.sysctls()); diff != "" {
		t.Errorf("the sysctls have changed (-before +after):\n%s", diff)
	}

	g.lb1.Run("touch /root/end")
	if err := session.Wait(time.Minute); err != nil || !strings.Contains(session.Output(), "survived") {
		t.Errorf("the operator's session: %v\n%s", err, session.Output())
	}
	for _, subnet := range []string{"10.8.9.0/24", "fd00:8:9::/64", "10.7.0.0/28"} {
		if routes := installed.Output(); strings.Contains(routes, subnet) || !strings.Contains(routes, "10.3.0.0/24") {
			t.Errorf("the kernel should never have had %s, but the clients' subnet:\n%s", subnet, routes)
		}
	}
	g.forwardingIsLeftAlone()
	g.laterRouteIsProtected()
	g.cloneGetsItsOwnID()
	g.clientsAreServedPastTheGateway()
}

func startGuestLab(t *testing.T) *guestLab {
	t.Helper()
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	l := lab.Start(t, "testdata/guest.clab.yml", lab.Options{})
	hosts := hostlab.BootWithSSH(t, l, deb, "lb-1", "lb-2")
	g := &guestLab{Reader: &hostlab.Reader{T: t, Lab: l, Hosts: hosts}, lb1: hosts["lb-1"], lb2: hosts["lb-2"]}
	for name, h := range hosts {
		g.Must(name, "apt install ./rhid_*.deb")
		h.Network.ServeHTTP(":8080")
	}
	g.Must("lb-1", "rhid init --ospf frr --interface eth1 --router-interface lan --node lb-1=10.1.0.11,lb-2=10.1.0.12 "+
		"--vip 10.255.0.10,fd00:255::10 --port 8080")
	g.startOSPF("gateway", "10.1.0.1", "wan1")
	g.startOSPF("router", "10.1.0.2", "wan2")
	g.startOSPF("branch", "10.3.0.1", "wan1", "wan2", "eth1")
	g.Must("branch", "vtysh -c configure -c 'router ospf' -c 'default-information originate always'")
	// The gateway is never the designated router, whose loss is another fault.
	g.Must("gateway", "vtysh -c configure -c 'interface lan' -c 'ip ospf priority 0' -c 'ipv6 ospf6 priority 0'")
	for _, router := range []string{"gateway", "router"} {
		g.Copy("lb-1", "router-main.conf", router)
		g.Must(router, "vtysh -f router-main.conf")
	}
	l.Node("operator").WriteFile("/root/key", g.Must("lb-1", "cat .ssh/id_ed25519"))
	g.Must("operator", "chmod 600 key")
	return g
}

// startOSPF gives a router what it has before rhid comes.
func (g *guestLab) startOSPF(router, id string, devices ...string) {
	g.T.Helper()
	var conf strings.Builder
	fmt.Fprintf(&conf, "router ospf\n ospf router-id %s\nexit\nrouter ospf6\n ospf6 router-id %[1]s\nexit\n", id)
	for _, device := range devices {
		fmt.Fprintf(&conf, "interface %s\n", device)
		for _, ospf := range (hostlab.WANRouter{}).Protocols() {
			fmt.Fprintf(&conf, " %s hello-interval 1\n %[1]s dead-interval 4\n %[1]s area 0\n", ospf)
		}
	}
	g.Lab.Node(router).WriteFile("/root/wan.conf", conf.String())
	g.Must(router, "vtysh -f wan.conf")
}

// sshFrom returns the operator's command that logs in from one of their addresses.
func sshFrom(source, address, command string) []string {
	return []string{
		"ssh", "-F", "/dev/null", "-i", "/root/key", "-b", source, "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null",
		"-o", "KexAlgorithms=curve25519-sha256", "-o", "BatchMode=yes", "-o", "ConnectTimeout=20",
		"-o", "ServerAliveInterval=10", "root@" + address, command,
	}
}

func (g *guestLab) sysctls() []string {
	return strings.Split(g.lb1.Ask("grep -rs . /proc/sys/net/ipv4 /proc/sys/net/ipv6 | sort"), "\n")
}

// restartFRR restarts FRR on lb-1. Its unit allows only three starts in three minutes.
func (g *guestLab) restartFRR() {
	g.T.Helper()
	g.lb1.Run("systemctl reset-failed frr; systemctl restart frr")
	g.awaitOSPFRoute(g.lb1, "10.3.0.0/24")
}

func (g *guestLab) awaitOSPFRoute(h *hostlab.Host, subnet string) {
	g.T.Helper()
	family := "-4"
	if strings.Contains(subnet, ":") {
		family = "-6"
	}
	h.Until("OSPF's route to "+subnet, func() bool { return strings.Contains(h.Ask("ip "+family+" route show "+subnet), "proto ospf") })
}

// wantOperatorAndOSPFRoutes opens new sessions to lb-1, once OSPF has had its chance to lock the operator out.
func (g *guestLab) wantOperatorAndOSPFRoutes() {
	g.T.Helper()
	g.awaitOSPFRoute(g.lb1, "10.3.0.0/24")
	g.awaitOSPFRoute(g.lb1, "fd00:3::/64")
	known := g.lb1.Run("vtysh -c 'show ip ospf route' -c 'show ipv6 ospf6 route'")
	for _, subnet := range []string{"10.8.9.0/24", "fd00:8:9::/64", "10.7.0.0/28"} {
		if !strings.Contains(known, subnet) {
			g.T.Errorf("OSPF does not carry %s:\n%s", subnet, known)
		}
	}
	g.Lab.Node("operator").Must(sshFrom("10.8.9.5", "10.7.0.11", "true")...)
	g.Lab.Node("operator").Must(sshFrom("fd00:8:9::5", "fd00:7::11", "true")...)
}

// wrongKeyIsNamed loads a wrong file over a working one, whose adjacency lasts for a few seconds more.
func (g *guestLab) wrongKeyIsNamed() {
	g.T.Helper()
	_, err := g.lb1.Stdout(`sed "s/$(cat ospf.password)/wrong/" host-lb-1.conf >wrong.conf; sh prepare-host.sh wrong.conf`)
	for _, want := range []string{"exit status 1", "no OSPF adjacency for IPv4 on eth1", "the key", "passive", "area type", "protocol 89"} {
		if !strings.Contains(fmt.Sprint(err), want) {
			g.T.Errorf("no %q in: %v", want, err)
		}
	}
}

// forwardingIsLeftAlone changes forwarding behind FRR's back, as a container engine does.
func (g *guestLab) forwardingIsLeftAlone() {
	g.T.Helper()
	const switches = "/proc/sys/net/ipv4/ip_forward /proc/sys/net/ipv6/conf/all/forwarding"
	g.lb1.Run("vtysh -c configure -c 'ip forwarding' -c 'ipv6 forwarding'") // what a reload of FRR sends
	if got := g.lb1.Run("cat " + switches); got != "0\n0" {
		g.T.Errorf("FRR has turned forwarding on: %q", got)
	}
	g.lb1.Run("vtysh -c 'write memory'; echo 1 | tee " + switches)
	g.restartFRR()
	if got := g.lb1.Run("cat " + switches); got != "1\n1" {
		g.T.Errorf("a restart of FRR has turned forwarding off: %q", got)
	}
	g.lb1.Run("echo 0 | tee " + switches)
}

func (g *guestLab) laterRouteIsProtected() {
	g.T.Helper()
	g.awaitOSPFRoute(g.lb1, "10.6.9.0/24")
	g.lb1.Run("cd /root; ip route add 10.6.0.0/16 via 10.7.0.1; sh prepare-host.sh --routes")
	g.lb1.Until("the new route is used", func() bool { return strings.Contains(g.lb1.Ask("ip route get 10.6.9.5"), "dev eth2") })
	if lists := g.lb1.Run("grep -o '^ip prefix-list RHID-OTHER[^ ]*' /etc/frr/frr.conf | sort -u | wc -l"); lists != "1" {
		g.T.Errorf("FRR has saved %s lists of the other links", lists)
	}
}

// cloneGetsItsOwnID boots lb-2 with the FRR of lb-1. Its default route leaves by the management link.
func (g *guestLab) cloneGetsItsOwnID() {
	g.T.Helper()
	g.Must("lb-1", "scp /etc/frr/frr.conf /etc/frr/daemons 10.1.0.12:/etc/frr/ && scp prepare-host.sh host-lb-2.conf 10.1.0.12:")
	g.lb2.Run("systemctl start frr")
	g.lb2.Until("the clone runs OSPF", func() bool { return strings.Contains(g.lb2.Ask("vtysh -c 'show ip ospf'"), "ID: 10.1.0.11") })
	// Without an adjacency, FRR would take the new router ID at once, and the script would have nothing to correct.
	g.lb2.Until("the clone's adjacency", func() bool { return strings.Contains(g.lb2.Ask("vtysh -c 'show ip ospf neighbor'"), "Full") })
	out := g.lb2.Run("cd /root; sh prepare-host.sh host-lb-2.conf")
	for _, want := range []string{"as on a cloned host", "the IPv4 default route does not leave by eth1"} {
		if !strings.Contains(out, want) {
			g.T.Errorf("no %q in:\n%s", want, out)
		}
	}
	g.Enter("router", "vtysh -c 'show ip ospf neighbor' -c 'show ipv6 ospf6 neighbor' | grep -c '^10.1.0.1[12] .*Full'", "4")
	g.Enter("router", "vtysh -c 'show ip ospf neighbor' -c 'show ipv6 ospf6 neighbor' | grep -c '^10.1.0.12 '", "2")
	g.awaitOSPFRoute(g.lb2, "10.3.0.0/24")
	g.lb2.Until("the operator is behind eth2", func() bool { return strings.Contains(g.lb2.Ask("ip route get 10.8.9.5"), "dev eth2") })
	g.Lab.Node("operator").Must(sshFrom("10.8.9.5", "10.7.0.12", "true")...)
}

// clientsAreServedPastTheGateway leaves the hosts' default gateway without routes, and then silences the active node.
func (g *guestLab) clientsAreServedPastTheGateway() {
	g.T.Helper()
	g.Must("lb-1", "echo 10.1.0.12 lb-2 >>/etc/hosts; rhid rollout rhid.yaml")
	const ask = "curl -s -m 2 http://10.255.0.10:8080/"
	g.Enter("client", ask, "lb-1")
	g.awaitOSPFRoute(g.lb2, "10.255.0.10/32") // Only the default route through the management link covers it.

	g.Must("gateway", "/usr/lib/frr/frrinit.sh stop")
	g.lb1.Until("the clients' route avoids the gateway", func() bool {
		return strings.Contains(g.lb1.Ask("ip route get 10.3.0.2"), "via 10.1.0.2 ")
	})
	g.Enter("client", ask, "lb-1")
	g.Lab.Blackhole("lb-1:eth1")
	g.Enter("client", ask, "lb-2")
}
