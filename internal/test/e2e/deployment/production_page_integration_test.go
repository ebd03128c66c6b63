//go:build integration

package deployment

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/internal/test/banklab"
	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

const (
	productionPage     = "../../../../docs/getting-started/production.md"
	twoDataCentresPage = "../../../../docs/getting-started/two-data-centres.md"
	jobsPage           = "../../../../docs/how-to/jobs.md"

	operatorHost = "lb-bj-1" // It answers the questions about the cluster, and root works there unless there is a jump host.
	monitorHost  = "monitor"

	// sharedConnections saves the CPU time of hundreds of logins.
	sharedConnections = "ControlMaster auto\nControlPath %d/.ssh/shared-%C\nControlPersist 5m\nServerAliveInterval 3\n"
)

// deployment is the cluster of the production page, with its monitoring, and with clients at its branches.
type deployment struct {
	*hostlab.Reader

	whole    *testing.T       // The reader reports to the current step instead.
	variant  []string         // the words in a page's "only" comments that apply
	deb      string           // this tree's package
	network  *banklab.Network // nil in the case study
	routers  []siteRouter
	branches []string // the clients' machines
	began    time.Time
	pager    *pager

	services    []*watchedService
	expected    expectations // of the current step
	judgedUntil time.Time    // Connections that began earlier belong to an earlier step.

	lastOutageEnd time.Time // of any service, in the steps so far
	isMixed       bool      // The nodes run two versions.
}

// TestProductionPage runs docs/getting-started/production.md on fresh hosts, and on the running cluster of the case study.
// The cluster that CI runs, with OSPF, then meets the first fault of TestWeek.
func TestProductionPage(t *testing.T) {
	t.Parallel()
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	for _, protocol := range []string{"BGP", "OSPF"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			d := startFreshHosts(t, protocol, deb)
			if protocol == "OSPF" { // With BGP and in the case study, root types the commands on a node.
				d.addJumpHost(deb)
				d.forbidRootLogins()
			}
			d.follow(d.setupSteps())
			d.startFirstClients()
			d.verifyAsPrinted(d.page(productionPage))
			if protocol == "OSPF" {
				d.step("a proxy dies", d.killProxy)
			}
		})
	}
	t.Run("case study", func(t *testing.T) {
		t.Parallel()
		d := startCaseStudy(t, deb)
		d.startClients(atm, pos, bankService{counter.name, counter.number, "lb-bj-3"})
		d.step("the setup", func() { d.follow(d.setupStepsOfCaseStudy()) })
		d.verifyAsPrinted(strings.NewReplacer("4 of 4 services", "3 of 3 services", "4 of 4 nodes", "5 of 5 nodes", "to 4 services",
			"to 3 services", "11 of 11 ready", "9 of 12 ready; untested: lb-sh-1; see rhid status standbys",
			"=> 4", "=> 5").Replace(d.page(productionPage)))
	})
}

// startFreshHosts starts the machines of the page, and any further hosts. Each has the package deb in /root.
func startFreshHosts(t *testing.T, protocol, deb string, more ...string) *deployment {
	t.Helper()
	network := banklab.Start(t, banklab.Protocol(strings.ToLower(protocol)))
	d := newDeployment(&hostlab.Reader{T: t, Lab: network.Lab}, deb, append(more, banklab.Nodes()...))
	d.network = network
	d.variant = []string{protocol}
	d.routers = []siteRouter{{"tor-bj", "10.1.0.2"}, {"tor-bj2", "10.1.0.3"}, {"tor-sh", "10.2.0.2"}, {"tor-sh2", "10.2.0.3"}}
	d.branches = []string{"client-bj", "client-sh"}
	return d
}

func startCaseStudy(t *testing.T, deb string) *deployment {
	t.Helper()
	r := &hostlab.Reader{T: t, Lab: lab.Start(t, hostlab.Testdata(t, "bank/bank.clab.yml"), lab.Options{})}
	d := newDeployment(r, deb, []string{"lb-bj-1", "lb-bj-2", "lb-bj-3", "lb-bj-4", "lb-sh-1"})
	d.variant = []string{"BGP"}
	d.routers = []siteRouter{{"tor-bj", "10.1.0.1"}, {"tor-sh", "10.2.0.1"}}
	d.branches = []string{"client"}
	setup, _ := d.cut(testfile.Read(t, ".", twoDataCentresPage), "## Ask what a failure would do")
	d.Read(setup)
	return d
}

func newDeployment(r *hostlab.Reader, deb string, nodes []string) *deployment {
	r.T.Helper()
	d := &deployment{Reader: r, whole: r.T, deb: deb, began: time.Now()}
	r.HasEchoServers = true
	r.Desk = operatorHost
	r.BootProxies(deb, append(nodes, monitorHost)...)
	d.Must(monitorHost, "systemctl stop haproxy")
	testfile.Write(r.T, d.Hosts[operatorHost].File("/root/.ssh/config"), hostlab.SSHConfig+sharedConnections, 0o600)
	d.Must(monitorHost, "echo 127.0.0.1 pager.bank.example mail.bank.example >>/etc/hosts")
	d.pager = startPager(r.T, r.Lab.Node(monitorHost))
	return d
}

// logf logs progress. The prefix keeps it out of the summary of failures, where it would displace the errors.
func (d *deployment) logf(format string, args ...any) {
	d.T.Helper()
	d.T.Logf("== [%.1f s] %s", time.Since(d.began).Seconds(), fmt.Sprintf(format, args...))
}

// nodes returns the cluster's nodes, from the operator's list.
func (d *deployment) nodes() []string { return strings.Fields(d.Must(d.Desk, "cat nodes")) }

// page returns a page without the blocks for other variants.
func (d *deployment) page(path string) string {
	return d.forDesk(hostlab.SelectVariant(testfile.Read(d.T, ".", path), d.variant...))
}

func (d *deployment) cut(page, at string) (before, after string) {
	d.T.Helper()
	before, after, found := strings.Cut(page, at)
	if !found {
		d.T.Fatalf("the page lacks %q", at)
	}
	return before, after
}

// section returns the text under a heading of the second level.
func (d *deployment) section(page, heading string) string {
	d.T.Helper()
	_, rest := d.cut(page, "\n## "+heading+"\n")
	section, _, _ := strings.Cut(rest, "\n## ")
	return section
}

func (d *deployment) setupSteps() string {
	setup, _ := d.cut(d.page(productionPage), "## 6. Verify")
	return setup
}

// setupStepsOfCaseStudy returns the last section of the case study, with the steps of the production page that it refers to.
func (d *deployment) setupStepsOfCaseStudy() string {
	production := d.page(productionPage)
	before, after := d.cut(d.section(d.page(twoDataCentresPage), "Take the cluster into production"), "<!-- steps 3 and 4 -->")
	return strings.Join([]string{
		forEachRouter.FindString(d.section(production, "1. Prepare the hosts and routers")),
		before,
		d.section(production, "3. Firewall and HAProxy"),
		d.section(production, "4. Start rhid"),
		after,
		d.section(production, "5. Monitor"),
	}, "\n")
}

var (
	codeBlock     = regexp.MustCompile("(?ms)^```([^\n]*)\n(.*?\n)```")
	wholeFile     = regexp.MustCompile(`^# (~?/\S+)\n`)
	forEachRouter = regexp.MustCompile(`(?s)<!-- for each router -->(.*?)<!-- end -->`)
)

// siteRouter is a router of a data centre, with its address on the nodes' LAN.
type siteRouter struct{ name, address string }

func (r siteRouter) isIn(site string) bool { return strings.HasPrefix(r.name, "tor-"+site) }

// adapt changes commands for tor-bj into those for this router.
func (r siteRouter) adapt(commands string) string {
	if r.isIn("sh") {
		commands = strings.NewReplacer("--node lb-bj-1", "--node lb-sh-1", "10.1.0.0/24", "10.2.0.0/24").Replace(commands)
	}
	return strings.NewReplacer("tor-bj", r.name, "10.1.0.2", r.address).Replace(commands)
}

// follow carries out a part of a page. Besides what the reader does, it writes whole files, and repeats steps for each router.
func (d *deployment) follow(steps string) {
	d.T.Helper()
	steps = forEachRouter.ReplaceAllStringFunc(steps, func(commands string) (all string) {
		for _, router := range d.routers {
			all += router.adapt(commands)
		}
		return all
	})
	for _, block := range codeBlock.FindAllStringSubmatch(steps, -1) {
		if file := wholeFile.FindStringSubmatch(block[2]); file != nil {
			if name, isInHome := strings.CutPrefix(file[1], "~/"); isInHome {
				d.Hosts[d.Desk].WriteInHome(name, block[2], 0o644)
				continue
			}
			host := operatorHost
			if strings.HasPrefix(file[1], "/etc/prometheus/") {
				host = monitorHost
			}
			testfile.Write(d.T, d.Hosts[host].File(file[1]), block[2], 0o644)
			continue
		}
		d.Read(block[0])
	}
}

// undoChanges takes the changes to files that a part of a page shows back.
func (d *deployment) undoChanges(steps string) {
	d.T.Helper()
	for _, block := range slices.Backward(codeBlock.FindAllStringSubmatch(steps, -1)) {
		if block[1] == "diff fragment" {
			d.Hosts[d.Desk].Unpatch(block[2])
		}
	}
}

// verifyAsPrinted runs the last two sections of the production page.
func (d *deployment) verifyAsPrinted(page string) {
	d.step("the verification", func() { d.follow(d.section(page, "6. Verify")) })
	d.step("the test of the pager", func() {
		before, after := d.cut(d.section(page, "7. Test the pager"), "<!-- the pager rings -->")
		d.follow(before)
		d.awaitPage(30 * time.Second)
		if alerts := d.pager.alerts(); !slices.Equal(alerts, []string{"RhidClusterDown"}) {
			d.T.Errorf("the pager has %q, want RhidClusterDown", alerts)
		}
		d.follow(after)
	})
}

// pager is the receiver of Alertmanager's critical alerts.
type pager struct {
	t *testing.T

	mu     sync.Mutex
	known  map[string]bool // the alerts that it has ever got
	unread []string        // the names of the new alerts
}

func startPager(t *testing.T, monitor *lab.Node) *pager {
	t.Helper()
	listener, err := monitor.Listen("127.0.0.1:8080")
	if err != nil {
		t.Fatal(err)
	}
	p := &pager{t: t, known: map[string]bool{}}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: p}}
	server.Start()
	t.Cleanup(server.Close)
	return p
}

func (p *pager) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var message struct {
		Alerts []struct {
			Status, Fingerprint, StartsAt string
			Labels, Annotations           map[string]string
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
		p.t.Error(err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, alert := range message.Alerts {
		id := alert.Fingerprint + alert.StartsAt
		if alert.Status == "firing" && !p.known[id] {
			p.known[id] = true
			p.unread = append(p.unread, alert.Labels["alertname"])
			p.t.Logf("page: %s: %v", alert.Labels["alertname"], alert.Annotations)
		}
	}
}

func (p *pager) alerts() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.unread)
}

// acknowledge returns the new alerts, and forgets them.
func (p *pager) acknowledge() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	alerts := p.unread
	p.unread = nil
	return alerts
}
