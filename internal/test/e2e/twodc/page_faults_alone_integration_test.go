//go:build integration

package twodc

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rhid/internal/test/banklab"
	"rhid/internal/test/testfile"
)

const (
	pictureWidth = 1280
	// settleTime outlasts the nodes' first hold-down, and the time in which a new VIP may stay unreached.
	settleTime = 65 * time.Second
	// aftermath is how long the page is watched after a failover, so that a brief alarm reaches its events.
	aftermath = 15 * time.Second
)

// pageFault is a fault of the reference deployment, and what the page must say about it.
type pageFault struct {
	name     string
	machines []string
	rules    string // of nftables, for each of the machines
	headline string
	alarms   []string // the titles of the alarms that may be raised

	picture, lastElement string
}

func dropInput(match string) string {
	return "table ip fault { chain input { type filter hook input priority -1; " + match + "; }; }"
}

func pageFaults() []pageFault {
	return []pageFault{
		{
			name: "LostHost", machines: []string{"lb-bj-1"},
			rules: "table inet fault { chain input { type filter hook input priority -1; iifname eth1 drop; }; " +
				"chain output { type filter hook output priority -1; oifname eth1 drop; }; }",
			headline: "lb-bj-1 is down; atm has moved to lb-bj-2",
			alarms:   []string{"A node does not respond"},
			picture:  "page-lost-node", lastElement: "#map",
		},
		{
			name: "DeadServers", machines: []string{"srv-bj"}, rules: dropInput("tcp dport 9000 reject with tcp reset"),
			headline: "5 servers are down; atm has moved to lb-sh-1; pos has moved to lb-sh-2",
			alarms:   []string{"A backend server is down", "A service needs attention", "Too few nodes announce the service"},
			picture:  "page-dead-servers", lastElement: "#servers",
		},
		{
			name: "BlackHole", machines: []string{"lb-bj-1"}, rules: dropInput("ip daddr 10.255.0.10 tcp dport 8001 drop"),
			headline: "The firewall of lb-bj-1 seems to drop the clients of atm; atm has moved to lb-bj-2",
			alarms:   []string{"A node has stepped down", "A standby would not accept clients", "The VIP is unreachable", "Clients fail to connect"},
			picture:  "page-step-down", lastElement: "#map",
		},
		{
			name: "BlackHoleEverywhere", machines: banklab.Nodes(), rules: dropInput("ip daddr 10.255.0.30 tcp dport 8003 drop"),
			headline: "Every node's firewall seems to drop the clients of counter; counter is unreachable",
			alarms:   []string{"A node has stepped down", "A standby would not accept clients", "The VIP is unreachable", "Clients fail to connect"},
			picture:  "page-outage", lastElement: "#map",
		},
	}
}

// TestPageBeginsWithTheCause shows the page of the reference deployment in a browser, with each fault in a new, settled cluster.
// Its screenshots are the pictures of the manual.
func TestPageBeginsWithTheCause(t *testing.T) {
	for _, fault := range pageFaults() {
		t.Run(fault.name, func(t *testing.T) {
			network := startSettledDeployment(t)
			b, leave := startBrowser(t, network.Node("lb-bj-2"))
			defer leave()
			b.open("en", pictureWidth, "light")
			b.untilHeadline("All services are up")
			b.wantOnlyAlarms()
			b.pictureDownTo("page", "#map")

			for _, machine := range fault.machines {
				network.Node(machine).Must("nft", fault.rules)
			}
			time.Sleep(aftermath)
			b.untilHeadline(fault.headline)
			b.until("the fault is one entry", `document.querySelectorAll('#alarms .advice').length === 1`)
			b.until("no standby that drops its probe is to take over", `!document.querySelector('#map td.next .standby-blocked')`)
			b.wantOnlyAlarms(fault.alarms...)
			b.pictureDownTo(fault.picture, fault.lastElement)
			b.judge()
		})
	}
}

// startSettledDeployment returns the reference deployment with a page on each node's loopback address, and a branch's clients.
func startSettledDeployment(t *testing.T) *banklab.Network {
	t.Helper()
	listenOnLoopback := func(dir string) {
		config, _, _ := strings.Cut(testfile.Read(t, dir, "rhid.yaml"), "\nweb:\n")
		if err := os.WriteFile(filepath.Join(dir, "rhid.yaml"), fmt.Appendf(nil, "%s\nweb: {listen: %q}\n", config, pageAt), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	network := banklab.StartDeployment(t, banklab.Deployment{Protocol: banklab.BGP, NoMonitor: true, EditFiles: listenOnLoopback})
	for _, service := range []string{"10.255.0.10:8001", "10.255.0.30:8003"} {
		network.Node("client-bj").ProbeHTTP(service, 100*time.Millisecond)
	}
	time.Sleep(settleTime)
	return network
}

func (b *browser) untilHeadline(want string) {
	b.t.Helper()
	b.until("the headline is "+want, fmt.Sprintf(`document.querySelector('h1').textContent === %q`, want))
	b.t.Logf("headline: %s", want)
}

// wantOnlyAlarms checks that the page's events have no other alarms than these.
func (b *browser) wantOnlyAlarms(titles ...string) {
	b.t.Helper()
	events := ask(b, "reading the events", chromedp.Evaluate[string](`document.querySelector('#events').innerText`))
	for _, raised := range regexp.MustCompile(`(?m)Alarm for .*: (.*?) *$`).FindAllStringSubmatch(events, -1) {
		if !slices.Contains(titles, raised[1]) {
			b.t.Errorf("a false alarm: %s", raised[0])
		}
	}
}

// pictureDownTo takes screenshots in both languages that end below an element, and leaves the English page open.
func (b *browser) pictureDownTo(name, selector string) {
	b.t.Helper()
	for _, each := range []struct{ lang, file string }{{"zh", name + ".zh"}, {"en", name}} {
		b.open(each.lang, pictureWidth, "light")
		lowerEdge := fmt.Sprintf(`document.querySelector(%q).getBoundingClientRect().bottom`, selector)
		bottom := ask(b, "measuring", chromedp.Evaluate[float64](lowerEdge))
		const margin = 16
		ask(b, "cropping the page", chromedp.EmulateViewport(pictureWidth, int64(bottom)+margin))
		b.picture(each.file)
	}
}
