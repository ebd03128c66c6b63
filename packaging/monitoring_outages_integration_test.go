//go:build integration

package packaging

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
	"rhid/internal/test/testfile"
)

const (
	monitorHost = "monitor"
	pageWait    = 25 * time.Second // longer than any critical alert needs to reach the pager
)

// inbox stands for both receivers of the Alertmanager example.
type inbox struct {
	t *testing.T

	mu    sync.Mutex
	lines []string // the receiver, status, service and name of each alert, once for each time that it began
	known map[string]bool
}

func (in *inbox) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var message struct {
		Receiver string
		Alerts   []struct {
			Status, Fingerprint, StartsAt string
			Labels, Annotations           map[string]string
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
		in.t.Error(err)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, a := range message.Alerts {
		if id := a.Status + a.Fingerprint + a.StartsAt; !in.known[id] {
			in.known[id] = true
			line := strings.Join([]string{message.Receiver, a.Status, a.Labels["service"], a.Labels["alertname"]}, " ")
			in.lines = append(in.lines, line)
			in.t.Logf("%s %s: %s", time.Now().Format(time.TimeOnly), line, a.Annotations["summary"])
		}
	}
}

func (in *inbox) has(pattern string) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.ContainsFunc(in.lines, regexp.MustCompile(pattern).MatchString)
}

// startWithInbox starts the reference deployment, whose Alertmanager sends pages and mails to the result.
func startWithInbox(t *testing.T) (*banklab.Network, *inbox) {
	t.Helper()
	const address = "127.0.0.1:8080"
	example, err := os.ReadFile("monitoring/alertmanager.yml")
	if err != nil {
		t.Fatal(err)
	}
	routes := regexp.MustCompile(`\w+_configs: .*`).ReplaceAllString(string(example), `webhook_configs: [{url: "http://`+address+`"}]`)
	network := banklab.StartDeployment(t, banklab.Deployment{Protocol: banklab.BGP, EditFiles: func(dir string) {
		testfile.Write(t, filepath.Join(dir, "alertmanager.yml"), routes, 0o644)
	}})
	listener, err := network.Node(monitorHost).Listen(address)
	if err != nil {
		t.Fatal(err)
	}
	in := &inbox{t: t, known: map[string]bool{}}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: in}}
	server.Start()
	t.Cleanup(server.Close)
	return network, in
}

// pauseDaemons stops the daemons of some nodes for a few seconds, and then lets them run for as long.
func pauseDaemons(network *banklab.Network, nodes ...string) {
	const pause = 5 * time.Second
	for _, node := range nodes {
		network.Node(node).Freeze("rhid")
	}
	time.Sleep(pause)
	for _, node := range nodes {
		network.Node(node).Thaw("rhid")
	}
	time.Sleep(pause)
}

// Every firewall loses the port of atm, and 30 s later that of pos.
// Both outages last while the daemons are paused, all at once and in turn.
func TestOutagesPageAndStallsAreMailed(t *testing.T) {
	network, in := startWithInbox(t)
	closePort := func(service, vip string, port int) time.Time {
		network.Node("branch-bj").Probe(fmt.Sprintf("%s:%d", vip, port), 500*time.Millisecond)
		for _, node := range slices.Backward(banklab.Nodes()) {
			network.Node(node).DropTCP(port)
		}
		closed := time.Now()
		took := network.WaitFor("the page for "+service, pageWait, func() bool { return in.has("on-duty firing " + service) })
		t.Logf("%s has paged after %v", service, took)
		return closed
	}
	first := closePort("atm", "10.255.0.10", 8001)
	time.Sleep(time.Until(first.Add(30 * time.Second)))
	closePort("pos", "10.255.0.20", 8002)

	began := time.Now()
	pauseDaemons(network, banklab.Nodes()...)
	status, _ := labcluster.TryStatus(network.Node("lb-sh-1"))
	if !slices.ContainsFunc(status.Alarms, func(a control.Alarm) bool { return a.Cause == "stalled" && a.Follows == "" }) {
		t.Errorf("no alarm names the stall: %+v", status.Alarms)
	}
	for turn := 0; !in.has("mail firing (counter|esign) RhidServiceFlapping") || !in.has("mail firing +RhidHostStalls"); turn++ {
		if time.Since(began) > 5*time.Minute {
			t.Fatal("five minutes have passed without mails about the moves and the stalls")
		}
		pauseDaemons(network, banklab.Nodes()[(turn+2)%len(banklab.Nodes())]) // the takeover order of counter
	}
	t.Logf("both mails have come after %v:\n%s", time.Since(began), network.Node("lb-sh-1").Must("sh", "-c", "rhid status || true"))
	if in.has("on-duty resolved (atm|pos)") {
		t.Error("an alert has ended during its outage")
	}

	for _, node := range banklab.Nodes() {
		network.Node(node).AcceptTCP(8001)
	}
	if took, ok := lab.Poll(2*time.Minute, func() bool { return in.has("on-duty resolved atm") }); !ok {
		t.Errorf("the alert of atm still fires %v after the repair", took)
	}
}
