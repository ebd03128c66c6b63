//go:build integration

package deployment

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

const spareHost = "lb-bj-3"

// TestWeek runs the production page and the routine jobs as printed, and then the faults that an operator meets. Clients at two
// branches run throughout. The BGP cluster begins with the latest release and that release's page, and is upgraded.
// Root follows that page on a node. All else is done from a jump host, while root cannot log in, and no node can log in to another.
//
// Each step is a subtest, so -run 'TestWeek/BGP/(upgrade|node)' runs the setup and those steps alone.
// With BGP, the other steps need those that match "upgrade".
func TestWeek(t *testing.T) {
	t.Parallel()
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	t.Run("BGP", func(t *testing.T) {
		t.Parallel()
		d := startFreshHosts(t, "BGP", hostlab.BuildReleasedDeb(t, lab.LatestRelease), spareHost)
		d.follow(d.setupStepsOfRelease(lab.LatestRelease))
		d.deb = deb
		d.addJumpHost(deb)
		d.forbidRootLogins()
		d.follow(d.job("Move to a jump host"))
		d.startFirstClients()
		d.step("upgrade", d.upgrade)
		d.runWeek()
	})
	t.Run("OSPF", func(t *testing.T) {
		t.Parallel()
		d := startFreshHosts(t, "OSPF", deb, spareHost)
		d.addJumpHost(deb)
		d.forbidRootLogins()
		d.follow(d.setupSteps())
		d.startFirstClients()
		d.step("upgrade", d.upgrade)
		d.runWeek()
	})
}

// setupStepsOfRelease returns the setup from a release's production page.
func (d *deployment) setupStepsOfRelease(commit string) string {
	page := hostlab.Output(d.T, "git", "show", commit+":"+productionPage)
	setup, _ := d.cut(d.forDesk(hostlab.SelectVariant(page, d.variant...)), "## 6. Verify")
	return setup
}

func (d *deployment) runWeek() {
	d.verifyAsPrinted(d.page(productionPage))

	d.follow(d.job("Before a change"))
	d.step("add a service", d.addService)
	d.step("retire a service", d.retireService)
	d.step("add a node", d.addNode)
	d.step("retire a node", d.retireNode)
	d.step("renew the certificate and the gossip key", d.renewKeys)
	d.step("renew the routers' password", d.renewPassword)

	d.step("a proxy dies", d.killProxy)
	d.step("a server dies", d.loseServer)
	d.step("the counters of the proxies have an ordinary day", d.stirCounters)
	d.step("a busy server is deleted from the files", d.removeBusyServer)
	d.step("replace a server", d.replaceServer)
	d.step("release the application", d.releaseApplication)
	d.step("a site's servers die", d.loseServersOfSite)
	d.step("a site's last node fails the service that is active in both", d.failLastNodeOfSite)
	d.step("a standby's firewall loses a port", d.blockStandby)
	d.step("a host dies", d.loseHost)

	// That step had the last job. Everything now comes back with what was saved.
	for _, node := range d.nodes() {
		d.step("patch "+node, func() { d.patch(node) })
	}
	d.step("a patch leaves a node unable to take over", d.patchBadly)
	d.restartRouters()

	d.step("the gateway loses its power", d.powerGatewayOff)
	d.step("the gateway loses its routes", d.stopGatewaysRouting)
	d.step("the line between the sites has gaps", func() { d.sufferLineGaps(gapsInWeek) })
	d.step("an old appliance announces a VIP", d.announceFromAppliance)
	d.step("a site is lost and returns", d.loseSite)
	d.step("a node is restored with an old gossip key", d.restoreWithOldKey)
	d.step("an outage, and a second outage", d.closePortsEverywhere)
	d.step("the acceptance run", d.runAcceptance)
	for _, node := range d.nodes() {
		d.Must(node, "! ls "+d.Hosts[d.Desk].Home()+" | grep -e haproxy -e nftables -e nodes")
	}
}

// job returns a section of the jobs page, for Beijing.
func (d *deployment) job(heading string) string {
	return d.withRouterUpdates(d.section(d.page(jobsPage), heading), "bj")
}

var updateRouters = regexp.MustCompile(`<!-- (?:with (\w+), )?update the routers(?: with (\S+))? -->`)

// withRouterUpdates writes out the commands for a site's routers, where a job only refers to them.
func (d *deployment) withRouterUpdates(steps, site string) string {
	return updateRouters.ReplaceAllStringFunc(steps, func(mark string) (all string) {
		parts := updateRouters.FindStringSubmatch(mark)
		if variant := parts[1]; variant != "" && !slices.Contains(d.variant, variant) {
			return ""
		}
		commands := strings.ReplaceAll(d.section(d.page(jobsPage), "Update a router"), "--secrets", cmp.Or(parts[2], "--secrets"))
		for _, router := range d.routers {
			if router.isIn(site) {
				all += router.adapt(commands)
			}
		}
		return all
	})
}

func (d *deployment) upgrade() {
	d.follow(d.job("Upgrade"))
	for _, node := range d.nodes() {
		if version := d.Hosts[node].Status().Version; !strings.Contains(version, hostlab.TestVersion) {
			d.T.Errorf("%s runs version %q", node, version)
		}
	}
}

// addService has a client try from the start, which must meet no other node than the main one.
func (d *deployment) addService() {
	cards := bankService{"cards", 5, "lb-sh-2"}
	early := d.Lab.Node(d.branches[0]).Probe(cards.address(), connectionPace)
	defer early.Stop()
	d.follow(d.job("Add a service"))
	d.startClients(cards)
	if met := early.Result().Who; len(met) != 1 || met[cards.main] == 0 {
		d.T.Errorf("until the rollout ended, a client met %v, want only %s", met, cards.main)
	}
}

// addNode also checks that with OSPF the new host has joined its site's area, although no command names that.
func (d *deployment) addNode() {
	d.follow(d.job("Add a node"))
	if slices.Contains(d.variant, "OSPF") {
		d.Enter(spareHost, "vtysh -c 'show ip ospf interface eth1' | grep -o 'Area [0-9.]*'", "Area 0.0.0.10")
		d.Enter("tor-bj", "vtysh -c 'show ip ospf neighbor' | grep -c 'Full/DROther'", "3")
	}
}

// retireNode also searches the retired host for the cluster's secrets.
func (d *deployment) retireNode() {
	secrets := d.Must(operatorHost, "cat /etc/rhid/*.password /etc/rhid/viewer.token; tail -n 1 /var/lib/rhid/gossip.keys; "+
		"sed -n 2p /etc/rhid/web.key")
	search := "grep -rlsF -e " + strings.Join(strings.Fields(secrets), " -e ") + " /etc /home /root /run /tmp /var/lib/rhid* /var/log/frr"
	if d.Hosts[spareHost].Ask(search) == "" {
		d.T.Error("the search finds no secret on a running node")
	}
	d.undoChanges(d.job("Add a node"))
	d.follow(d.job("Retire a node"))
	if files := d.Hosts[spareHost].Ask(search); files != "" {
		d.T.Errorf("the retired host still has a live secret in:\n%s", files)
	}
}

func (d *deployment) patch(node string) {
	d.allowLossesAt(node)
	d.follow(strings.ReplaceAll(d.job("Patch and reboot a node"), "lb-bj-2", node))
}

// patchBadly leaves the patch job's node without its routing daemon, or with BGP without its proxy. The services stay on
// the site's other node, so only the job's last command can fail.
func (d *deployment) patchBadly() {
	const node, lastCommand = "lb-bj-2", "rhid status standbys --wait 1m"
	unit := "haproxy"
	if slices.Contains(d.variant, "OSPF") {
		unit = "frr"
	}
	beforeReboot, rest := d.cut(d.job("Patch and reboot a node"), "Patch the host and reboot.")
	d.cut(rest, "ssh "+node+" sudo "+lastCommand)
	d.allowLossesAt(node)
	d.follow(beforeReboot)
	d.Must(node, "systemctl -q disable "+unit)
	d.Enter(node, "reboot", "")
	d.Enter(node, "rhid undrain node:"+node, hostlab.AnyOutput)
	d.Enter(node, "rhid failback --wait 2m", hostlab.AnyOutput)
	_, err := d.Run(node, strings.Replace(lastCommand, "1m", "20s", 1))
	if err == nil || !strings.Contains(err.Error(), node+" is not ready for atm, pos, counter, esign (failed)") {
		d.T.Errorf("the job's last command does not name %s: %v", node, err)
	}
	d.Must(node, "systemctl -q enable --now "+unit)
	d.Enter(node, lastCommand, "standbys: 11 of 11 ready")
	d.failBack()
}

func (d *deployment) retireService() {
	d.stopClients("cards")
	d.undoChanges(d.job("Add a service"))
	d.follow(d.job("Retire a service"))
}

func (d *deployment) renewKeys() {
	const presented = "openssl s_client -connect 10.2.0.12:9152 </dev/null 2>/dev/null | openssl x509 -noout -serial"
	const gossipKey = "cksum /var/lib/rhid/gossip.keys"
	oldCertificate := d.Must(monitorHost, presented)
	oldKey := d.Must("lb-sh-2", gossipKey)
	d.follow(d.job("Renew the web certificate"))
	d.follow(d.job("Renew the gossip key"))
	if d.Must(monitorHost, presented) == oldCertificate || d.Must("lb-sh-2", gossipKey) == oldKey {
		d.T.Error("lb-sh-2 still has the old certificate or the old gossip key")
	}
}

func (d *deployment) renewPassword() {
	create, inBeijing := d.cut(d.section(d.page(jobsPage), "Renew the routers' password"), "### In each site")
	inShanghai := strings.NewReplacer("-bj", "-sh", "beijing", "shanghai").Replace(inBeijing)
	d.follow(create)
	d.follow(d.withRouterUpdates(inBeijing, "bj"))
	d.follow(d.withRouterUpdates(inShanghai, "sh"))
	password := strings.TrimSpace(d.Must(d.Desk, "cat change/*.password && rm change/*.password"))
	for _, router := range d.routers {
		d.Must(router.name, "vtysh -c 'show running-config' | grep -q "+password)
	}
	for _, node := range d.nodes() {
		d.Must(node, "grep -q "+password+" /etc/rhid/*.password")
	}
}
