//go:build integration

package deployment

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

// The names of the two packages in each node's /root.
const (
	releasedDeb = "released.deb"
	currentDeb  = "current.deb"
)

// TestMixedDeployment builds the reference deployment from the latest release's package and page, upgrades it node by node, and
// takes it back. While each site has a node of each version, an operator works from either version. Clients and terminals at two
// branches run throughout, and judge each step.
func TestMixedDeployment(t *testing.T) {
	t.Parallel()
	released := hostlab.BuildReleasedDeb(t, lab.LatestRelease)
	current := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	d := startFreshHosts(t, "BGP", released)
	d.follow(d.setupStepsOfRelease(lab.LatestRelease))
	for _, node := range d.nodes() {
		hostlab.Output(t, "cp", released, d.Hosts[node].File("/root/"+releasedDeb))
		hostlab.Output(t, "cp", current, d.Hosts[node].File("/root/"+currentDeb))
	}
	d.startFirstClients()
	installInTurn := func(deb string, nodes ...string) {
		for _, node := range nodes {
			d.step(node+" gets "+deb, func() { d.installAndRestart(node, deb) })
		}
	}

	installInTurn(currentDeb, "lb-bj-1", "lb-sh-2")
	for _, side := range []struct{ name, host, otherVersion string }{
		{"this version", "lb-bj-1", "lb-bj-2"},
		{"the release", "lb-bj-2", "lb-bj-1"},
	} {
		d.step("a site switch from "+side.name, func() { d.switchToShanghaiAndBack(side.host) })
		d.step("a drill from "+side.name, func() { d.drillNode(side.host, side.otherVersion) })
		d.step("a rollout from "+side.name, func() { d.rollOutNewKey(side.host) })
		d.step("a push from "+side.name, func() { d.pushComment(side.host) })
	}
	installInTurn(currentDeb, "lb-bj-2", "lb-sh-1")
	installInTurn(releasedDeb, d.nodes()...)
}

// installAndRestart changes the version of one node, and returns its services to it.
func (d *deployment) installAndRestart(node, deb string) {
	d.Must(node, "dpkg -i "+deb)
	d.Enter(node, "rhid drain node:"+node+" --wait 1m", hostlab.AnyOutput)
	d.Must(node, "systemctl restart rhid")
	d.Enter(node, "rhid undrain node:"+node, hostlab.AnyOutput)
	d.Enter(node, "rhid failback --wait 2m", hostlab.AnyOutput)
	version := d.Hosts[node].Status().Version
	if strings.Contains(version, hostlab.TestVersion) != (deb == currentDeb) {
		d.T.Errorf("with %s, %s runs version %q", deb, node, version)
	}
	d.isMixed = slices.ContainsFunc(d.nodes(), func(other string) bool { return d.Hosts[other].Status().Version != version })
}

// switchToShanghaiAndBack expects the moves of a loss of Beijing, except for esign, which stays active in each site.
func (d *deployment) switchToShanghaiAndBack(host string) {
	moves := d.plannedMoves("site:beijing")
	d.Enter(host, "rhid switch site:beijing --to site:shanghai --wait 1m", hostlab.AnyOutput)
	for _, move := range moves {
		if move.Service != esign.name {
			d.expectMove(move.Service, move.After)
			d.awaitAnswersFrom(d.service(move.Service), move.After...)
		}
	}
	d.Enter(host, "rhid switch site:beijing --auto", hostlab.AnyOutput)
	d.Enter(host, "rhid failback --wait 2m", hostlab.AnyOutput)
}

// drillNode has the node's standbys serve the clients. The command fails if one of them misses the RTO.
func (d *deployment) drillNode(host, node string) {
	// A drill fails the node as a real fault does. Until the standby's route has spread, clients may fail or reach the other site.
	d.expected.networkWait = time.Second
	d.expected.detours["esign"] = []string{"lb-sh-2"}
	d.foreseeFailure("node:" + node)
	d.logf("%s", d.Must(host, "rhid drill node:"+node+" --for 5s --rto 10s --why mixed"))
	d.Enter(host, "rhid failback --wait 2m", hostlab.AnyOutput)
}

// rollOutNewKey gives atm a fail-back delay, or another one than it has. Every node must then run the new file.
func (d *deployment) rollOutNewKey(host string) {
	before := d.Hosts[host].Status().Config.Digest
	d.Must(host, "rhid config fetch --dir mixed")
	delay := "31s"
	if host != operatorHost {
		delay = "32s"
	}
	d.Must(host, fmt.Sprintf(`sed -i -e '/^    failback:/d' -e '/^  - name: atm$/a\    failback: {delay: %s}' mixed/rhid.yaml`, delay))
	d.Enter(host, "rhid rollout mixed/rhid.yaml --why mixed", hostlab.AnyOutput)
	after := d.Hosts[host].Status().Config.Digest
	for _, node := range d.nodes() {
		if digest := d.Hosts[node].Status().Config.Digest; digest == before || digest != after {
			d.T.Errorf("%s runs the configuration %s; it was %s, and is now %s on %s", node, digest, before, after, host)
		}
	}
}

// pushComment changes the files of both programs, so that every node reloads them.
func (d *deployment) pushComment(host string) {
	comment := "'# pushed from " + host + "'"
	d.Must(host, "for file in nftables.conf haproxy-*.cfg; do echo "+comment+" >>$file; done")
	d.Enter(host, "rhid-push-files", hostlab.AnyOutput)
	for _, node := range d.nodes() {
		d.Must(node, "grep -q "+comment+" /etc/nftables.conf && grep -q "+comment+" /etc/haproxy/haproxy.cfg")
	}
	d.wantFilesInForce()
}
