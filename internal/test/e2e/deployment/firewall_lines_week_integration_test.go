//go:build integration

package deployment

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

// TestFirewallLines pushes the production page's firewall without each of its lines in turn, while clients and terminals use every
// service. No client may notice anything.
func TestFirewallLines(t *testing.T) {
	t.Parallel()
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	for _, c := range []struct{ name, protocol, deadInterval string }{
		{"BGP", "BGP", ""}, {"OSPF", "OSPF", "4s"}, {"slow OSPF", "OSPF", "40s"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			d := startFreshHosts(t, c.protocol, deb)
			setup := d.setupSteps()
			if c.deadInterval == "40s" {
				setup = d.withSlowOSPF(setup)
			}
			d.follow(setup)
			if c.protocol == "OSPF" {
				d.Must(operatorHost, "vtysh -c 'show ip ospf interface eth1' | grep 'Dead "+c.deadInterval+"'")
			}
			d.startFirstClients()
			d.judgeRest()
			d.step("each line is deleted", func() { d.deleteEachFirewallLine(c.protocol) })
			if c.protocol == "BGP" {
				d.step("the unit loads another file", d.pushBesideForeignUnit)
				d.step("a table is added and removed", d.addAndRemoveTable)
			}
		})
	}
}

// withSlowOSPF changes the page's steps, so that the nodes' LANs get the routers' default timers.
func (d *deployment) withSlowOSPF(setup string) string {
	const lastFlag = "--area beijing=10,shanghai=20"
	before, after := d.cut(setup, lastFlag)
	return before + lastFlag + ` && sed -i -E 's/(dead.interval:?) 4/\1 40/; s/hello-interval 1$/&0/' rhid.yaml host-*.conf` + after
}

// refusalWithout returns what a push must say about a firewall that lacks a line, or "" if no node needs that line.
func refusalWithout(line, protocol string) string {
	for _, c := range []struct{ part, refusal string }{
		{"type filter hook", ""}, // The chain then filters nothing.
		{"# replaces this table", "at the next boot"},
		{"delete table", "does not delete it"},
		{"iif lo", "on lo"},
		{"ct state", "which gossip needs"},
		{"icmp", "ICMP echo"},
		{"dport 22", "ssh cannot log in"},
		{"tcp dport 7946", "TCP port 7946"},
		{"4151", "which the tunnel of kept connections needs"},
		{"# " + protocol, "which " + protocol + " needs"},
		{"# BGP", ""},
		{"# OSPF", ""},
		{"# BFD", "which BFD needs"},
		{"# Prometheus", "web.listen"},
		{"ip daddr", "which a service probe of"},
	} {
		if strings.Contains(line, c.part) {
			return c.refusal
		}
	}
	return "is not valid"
}

func (d *deployment) deleteEachFirewallLine(protocol string) {
	d.Must(operatorHost, "cp nftables.conf whole.nft")
	for i, line := range strings.Split(d.Must(operatorHost, "cat whole.nft"), "\n") {
		if line = strings.Join(strings.Fields(line), " "); line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		d.Must(operatorHost, fmt.Sprintf("sed %dd whole.nft >nftables.conf", i+1))
		before := d.runningFirewalls()
		began := time.Now()
		out, err := d.Run(operatorHost, "rhid-push-files")
		d.logf("without %q, after %.1f s: %v\n%s", line, time.Since(began).Seconds(), err, out)
		switch refusal := refusalWithout(line, protocol); {
		case refusal == "" && err == nil:
			d.wantFilesInForce()
			d.Must(operatorHost, "cp whole.nft nftables.conf && rhid-push-files")
		case refusal == "" || err == nil || !strings.Contains(err.Error(), refusal):
			d.T.Errorf("without %q, the push must say %q", line, refusal)
		case strings.Count(err.Error(), "nftables has loaded") > 1:
			d.T.Errorf("without %q, the push has gone beyond the first node", line)
		}
		if d.runningFirewalls() != before {
			d.T.Fatalf("without %q, the nodes do not have their previous rules", line)
		}
	}
	d.Must(operatorHost, "mv whole.nft nftables.conf")
	d.wantFilesInForce()
}

// runningFirewalls returns the installed file and the kernel's table of every node.
func (d *deployment) runningFirewalls() (all string) {
	for _, node := range d.nodes() {
		all += d.Hosts[node].Run("cat /etc/nftables.conf; nft -s list table inet filter")
	}
	return all
}

// pushBesideForeignUnit imitates the unit of RHEL, which loads a file that has only comments.
func (d *deployment) pushBesideForeignUnit() {
	const dropIn = "/etc/systemd/system/nftables.service.d"
	for _, node := range d.nodes() {
		d.Hosts[node].Run("mkdir -p " + dropIn + "; echo '# empty' >/etc/other.nft; " +
			`printf '[Service]\nExecReload=\nExecReload=/usr/sbin/nft -f /etc/other.nft\n' >` + dropIn + "/other.conf; systemctl daemon-reload")
	}
	before := d.runningFirewalls()
	d.Must(operatorHost, "sed -i 's/dport 22 /dport { 22, 2222 } /' nftables.conf")
	d.wantFailure(operatorHost, "rhid-push-files", "status 1", "whether the unit loads another file", "every node has its previous files")
	if d.runningFirewalls() != before {
		d.T.Error("the nodes do not have their previous rules")
	}
	for _, node := range d.nodes() {
		d.Hosts[node].Run("rm " + dropIn + "/other.conf; systemctl daemon-reload")
	}
}

func (d *deployment) addAndRemoveTable() {
	d.Must(operatorHost, "echo 'table inet extra {}' >>nftables.conf && rhid-push-files && sed -i /extra/d nftables.conf && rhid-push-files")
	for _, node := range d.nodes() {
		if tables := d.Hosts[node].Run("nft list tables"); strings.Contains(tables, "extra") {
			d.T.Errorf("%s keeps a table that the file no longer has:\n%s", node, tables)
		}
	}
}
