//go:build integration

package clients

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
	"rhid/internal/test/testfile"
)

// In this lab HAProxy accepts the clients, and cannot connect them to a server in any site, so somebody must be paged.
// The package workloads has the faults that a move ends. Each service has another HAProxy configuration:
//
//	atm      checks only a health page on another port
//	pos      has two ports and one backend, as `rhid init` of 0.10.0 wrote it
//	counter  has two ports, as `rhid init` writes it now

// heardWithin is how long clients may fail before somebody is paged.
const heardWithin = 15 * time.Second

// behindProxyLab is the reference deployment with Prometheus, and with a client of the port that fails at each service.
type behindProxyLab struct {
	*bank

	clients map[string]*lab.Prober // by service
	began   time.Time              // of the present step
	pagedAt map[string]time.Time   // by service, in the present step
}

func TestClientsThatFailBehindTheProxy(t *testing.T) {
	l := startBehindProxyLab(t)
	l.closePortsInBothSites()
	l.useUpSourcePorts()
}

func startBehindProxyLab(t *testing.T) *behindProxyLab {
	t.Helper()
	n := banklab.StartDeployment(t, banklab.Deployment{Protocol: banklab.BGP})
	for _, machine := range []string{"srv-bj", "srv-sh"} {
		n.Node(machine).ServeBackend(9000, 8002, 8003, 8004)
		listener, err := n.Node(machine).Listen(":9001")
		if err != nil {
			t.Fatal(err)
		}
		page := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}}
		page.Start()
		t.Cleanup(page.Close)
	}
	dir := initWithTwoPorts(t)
	for _, name := range banklab.Nodes() {
		site := "beijing"
		if strings.Contains(name, "-sh-") {
			site = "shanghai"
		}
		node := n.Node(name)
		node.WriteFile("/etc/haproxy/haproxy.cfg", varyChecks(testfile.Read(t, dir, "haproxy-"+site+".cfg")))
		n.ReloadHAProxy(name)
	}
	for _, name := range banklab.Nodes() {
		n.Node(name).Must("sed", "-i", `s/ports: \[8003\]/ports: [8003, 8004]/; s/ports: \[8002\]/ports: [8002, 8003]/`, "/etc/rhid/rhid.yaml")
		n.Node(name).Must("grep", "-q", "8002, 8003", "/etc/rhid/rhid.yaml")
		n.Node(name).Rhid("reload")
	}
	n.AwaitServicesAtHome()
	l := &behindProxyLab{bank: &bank{Cluster: labcluster.Join(t, n.Lab, banklab.Nodes()...), t: t, client: n.Node("client-bj"), network: n}}
	l.clients = map[string]*lab.Prober{}
	for service, address := range map[string]string{
		"atm": bankATM, "pos": "10.255.0.20:8003", "counter": "10.255.0.30:8004",
		"first port of pos": bankPOS, "first port of counter": "10.255.0.30:8003",
	} {
		l.clients[service] = l.client.Probe(address, 100*time.Millisecond)
	}
	l.WaitFor("Prometheus to scrape the nodes", patience, func() bool { return strings.Contains(l.query("count(up == 1)"), "=> 4 @") })
	return l
}

// initWithTwoPorts returns the directory with HAProxy's files for a deployment in which pos and counter have two ports.
func initWithTwoPorts(t *testing.T) (dir string) {
	t.Helper()
	const flags = `init --asn 65010 --router beijing=10.1.0.2,shanghai=10.2.0.2 --router-asn 65000 --keep-connections
		--node beijing:lb-bj-1=10.1.0.11 --node shanghai:lb-sh-1=10.2.0.11
		--vip atm=10.255.0.10 --port atm=8001 --haproxy atm=beijing:10.9.1.1:9000,10.9.1.11:9000,shanghai:10.9.2.1:9000
		--vip pos=10.255.0.20 --port pos=8002,8003 --haproxy pos=beijing:10.9.1.2,shanghai:10.9.2.2
		--vip counter=10.255.0.30 --port counter=8003,8004 --haproxy counter=beijing:10.9.1.3,shanghai:10.9.2.3
		--vip esign=10.255.0.40 --port esign=8004 --haproxy esign=beijing:10.9.1.4:9000,shanghai:10.9.2.4:9000`
	command := exec.CommandContext(t.Context(), lab.BuildRhid(t, false), strings.Fields(flags)...)
	command.Dir = t.TempDir()
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("rhid init: %v\n%s", err, out)
	}
	return command.Dir
}

func varyChecks(file string) string {
	for _, edit := range [][2]string{
		{`(?m)^listen atm\n`, "$0  option httpchk GET /health\n"},
		{`(?m)^  server atm-.* check`, "$0 port 9001"},
		{`(?m)^  use_backend pos:.*\n|^backend pos:.*\n(  server .*\n)+`, ""},
	} {
		file = regexp.MustCompile(edit[0]).ReplaceAllString(file, edit[1])
	}
	return file
}

func (l *behindProxyLab) query(expression string) string {
	out, _ := l.Node("monitor").Run("promtool", "query", "instant", "http://localhost:9090", expression) // It may still be starting.
	return out
}

func (l *behindProxyLab) beginStep() {
	for _, client := range l.clients {
		client.Reset()
	}
	l.began = time.Now()
	l.pagedAt = map[string]time.Time{}
}

// watchPages notes the services for which Prometheus pages, for some time.
func (l *behindProxyLab) watchPages(duration time.Duration) {
	for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		for line := range strings.Lines(strings.TrimSpace(l.query(`ALERTS{alertstate="firing",severity="critical"}`))) {
			_, service, _ := strings.Cut(line, `service="`)
			if service, _, _ = strings.Cut(service, `"`); l.pagedAt[service].IsZero() {
				l.pagedAt[service] = time.Now()
			}
		}
	}
}

// closePorts has a machine's servers refuse connections to some addresses and ports.
func (l *behindProxyLab) closePorts(machine string, targets ...string) {
	l.Node(machine).Must("nft", "table ip fault { chain in { type filter hook input priority 0; ip daddr . tcp dport { "+
		strings.ReplaceAll(strings.Join(targets, ", "), ":", " . ")+" } reject with tcp reset; }; }")
}

func (l *behindProxyLab) repair(machines ...string) {
	for _, machine := range machines {
		l.Node(machine).Must("nft", "delete table ip fault")
	}
}

// judge compares a service's availability report with its client, and checks which nodes have served that client.
func (l *behindProxyLab) judge(step, service string, wantNodes ...string) {
	l.t.Helper()
	var report struct{ Services []journal.Availability }
	text := l.Node("lb-bj-2").Rhid("audit", "availability", "--service", service, "--since", l.began.Format(time.RFC3339Nano), "-o", "json")
	if err := json.Unmarshal([]byte(text), &report); err != nil || len(report.Services) != 1 {
		l.t.Fatalf("%v:\n%s", err, text)
	}
	failed := failedFor(l.clients[service])
	reported := time.Duration(report.Services[0].OutageSeconds * float64(time.Second))
	_, nodes := serverClient{Prober: l.clients[service]}.experience()
	l.t.Logf("%s: %s has failed for %v, the report says %v, and the client has met %v", step, service, failed, reported, nodes)
	if (failed - reported).Abs() > max(time.Second, failed/5) {
		l.t.Errorf("%s: the report of %s is wrong: %+v", step, service, report.Services[0].Outages)
	}
	if !slices.Equal(nodes, wantNodes) {
		l.t.Errorf("%s: want %s at %v", step, service, wantNodes)
	}
}

// wantPage demands a page in time, and an alarm whose detail has some texts.
func (l *behindProxyLab) wantPage(service string, texts ...string) {
	l.t.Helper()
	outages := labcluster.Outages(l.clients[service].Attempts())
	firstFailure := slices.IndexFunc(l.clients[service].Attempts(), func(a lab.Attempt) bool { return a.Error != "" })
	if len(outages) == 0 || l.pagedAt[service].IsZero() {
		l.t.Errorf("%s has had the outages %v, and the pages were %v", service, outages, l.pagedAt)
		return
	}
	took := l.pagedAt[service].Sub(l.clients[service].Attempts()[firstFailure].Start)
	alarms := l.MustStatus(l.Node("lb-bj-2")).Alarms
	at := slices.IndexFunc(alarms, func(a control.Alarm) bool { return a.Service == service && a.Code == control.AlarmClientsFailing })
	if at < 0 {
		l.t.Errorf("%s lacks the alarm: %+v", service, alarms)
		return
	}
	l.t.Logf("%s has paged after %v: %s", service, took, alarms[at].Detail)
	if took > heardWithin || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(alarms[at].Detail, text) }) {
		l.t.Errorf("want a page for %s within %v that names %q", service, heardWithin, texts)
	}
}

func (l *behindProxyLab) closePortsInBothSites() {
	const step = "both sites"
	l.beginStep()
	l.closePorts("srv-sh", "10.9.2.1:9000", "10.9.2.2:8003", "10.9.2.3:8004")
	l.closePorts("srv-bj", "10.9.1.1:9000", "10.9.1.11:9000", "10.9.1.2:8003", "10.9.1.3:8004")
	l.watchPages(heardWithin + time.Second)
	l.wantPage("atm", "10.9.1.1:9000")
	l.wantPage("pos", "10.9.1.2", "port 8003 ")
	l.wantPage("counter", "10.9.2.3:8004", "port 8004")
	l.repair("srv-bj", "srv-sh")
	l.watchPages(6 * time.Second)
	for service, home := range map[string]string{"atm": "lb-bj-1", "pos": "lb-bj-2", "counter": "lb-sh-1"} {
		l.judge(step, service, home)
	}
	for _, port := range []string{"first port of pos", "first port of counter"} {
		if result := l.clients[port].Result(); result.Failed > 0 {
			l.t.Errorf("%s: the %s has failed too: %+v", step, port, result)
		}
	}
}

// useUpSourcePorts leaves the active node of atm too few ports for the connections that wait in TIME-WAIT.
func (l *behindProxyLab) useUpSourcePorts() {
	const step = "source ports"
	for service, client := range l.clients {
		if service != "atm" {
			client.Stop()
		}
	}
	l.WaitFor("the end of the pages", patience, func() bool { return strings.TrimSpace(l.query(`ALERTS{severity="critical"}`)) == "" })
	active := serverClient{Prober: l.clients["atm"]}.lastServer()
	l.beginStep()
	l.Node(active).Sysctl("net.ipv4.ip_local_port_range", "61000 61019")
	l.watchPages(heardWithin + 8*time.Second)
	l.wantPage("atm", "source ports", active)
	l.Node(active).Sysctl("net.ipv4.ip_local_port_range", "32768 60999")
	l.watchPages(5 * time.Second)
	l.judge(step, "atm", active)
}
