//go:build integration

package deployment

import (
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

// TestDeploymentUpgradesFromV08Release builds the cluster of that release's production page, and follows the upgrade notes.
func TestDeploymentUpgradesFromV08Release(t *testing.T) {
	const routing = "## 2. Configure the routing"
	const esignInEachSite = "```diff fragment\n# rhid.yaml\n   - name: esign\n+    scope: site\n```\n"
	d := startFreshHosts(t, "BGP", hostlab.BuildReleasedDeb(t, lab.V08Release), spareHost)
	d.deliverPackage(testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb")))
	before, after := d.cut(d.setupStepsOfRelease(lab.V08Release), routing)
	d.follow(before + esignInEachSite + routing + after)
	d.startFirstClients()
	d.step("upgrade", d.upgrade)
	d.step("the pasted script after the upgrade", d.runPastedScript)
	d.step("upgrade to servers in each site", d.changeToServersInEachSite)
	d.step("the way back", d.goBackToV08)
}

// runPastedScript repairs a standby's firewall with the copy of push-files that the operator took from the release's page.
func (d *deployment) runPastedScript() {
	const standby = "lb-sh-2"
	d.closePort(standby, atm)
	d.Must(monitorHost, "touch -d yesterday /etc/prometheus/rhid-nodes.yml")
	d.Must(operatorHost, "./push-files")
	d.Must(standby, "nft list table inet filter | grep -q 'dport 8001 '")
	d.Must(monitorHost, "find /etc/prometheus/rhid-nodes.yml -mmin -1 | grep -q .")
}

// changeToServersInEachSite follows the upgrade notes, which must move no service and lose no connection.
func (d *deployment) changeToServersInEachSite() {
	_, steps := d.cut(d.section(d.page(upgradingPage), "From 0.8.0"), "### Change to servers in each site")
	steps, _ = d.cut(steps, wayBackHeading)
	d.follow(steps)
	for _, node := range d.nodes() {
		site := "shanghai"
		if isSameSite(node, operatorHost) {
			site = "beijing"
		}
		d.Must(node, "cmp haproxy-"+site+".cfg /etc/haproxy/haproxy.cfg && grep -q watch_servers /etc/rhid/rhid.yaml")
	}
}

const wayBackHeading = "### Go back to 0.8.0"

// goBackToV08 follows the printed way back, after which the release's script must work again.
func (d *deployment) goBackToV08() {
	_, steps := d.cut(d.section(d.page(upgradingPage), "From 0.8.0"), wayBackHeading)
	d.follow(steps)
	d.Must(operatorHost, "rm new/*.deb")
	hostlab.Output(d.T, "cp", hostlab.BuildReleasedDeb(d.T, lab.V08Release), d.Hosts[operatorHost].File("/root/new/"))
	const lastCommand = "rhid status standbys"
	job, _ := d.cut(d.job("Upgrade"), operatorHost+"# "+lastCommand+" --wait") // 0.8.0 lacks the flag.
	d.follow(job + "```\n")
	if standbys := d.Must(operatorHost, lastCommand); strings.Contains(standbys, "blocked") {
		d.T.Errorf("a standby is blocked after the way back:\n%s", standbys)
	}
	d.runPastedScript()
}
