//go:build integration

package twodc

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/chromedp/chromedp"
)

// browseHealthySpare starts an M+N cluster with three services, each on its own node, and opens the page of its spare node b2.
func (d *dc) browseHealthySpare() (b *browser, leave func()) {
	config, _, _ := strings.Cut(d.config(settings{}), "  - name: esign")
	config = strings.NewReplacer(
		"[a1, a2, b1, b2]", "[a1, b2, a2, b1]", "[a2, a1, b2, b1]", "[a2, b2, a1, b1]",
		"{name: a}, {name: b}", "{name: a, description: Beijing 北京}, {name: b, description: Shanghai 上海}",
	).Replace(config) + fmt.Sprintf("web: {listen: %q}\n", pageAt)
	for _, h := range dcHosts() {
		d.Node(h.name).WriteFile(dcConfig, config)
	}
	d.start("a1", "a2", "b1", "b2")
	for _, svc := range dcServices()[:3] {
		d.waitActive(svc.name, svc.order[0])
	}
	b, leave = d.browse("b2")
	b.open("en", 1280, "light")
	b.until("all is well", `document.title.startsWith('All services are up') && !document.querySelector('#map .trial')`)
	return b, leave
}

// testPageWithSpare shows an M+N cluster from its spare node b2: first healthy, and then with every host's firewall
// closed for one service.
func testPageWithSpare(d *dc) {
	b, leave := d.browseHealthySpare()
	defer leave()
	for range 3 {
		conn, err := d.Node("client-a").Dial(netip.MustParseAddrPort(serviceOf("atm").addr()), dcUp)
		if err != nil {
			d.t.Fatal(err)
		}
		defer conn.Close() //nolint:gocritic // the connections stay open while the page counts them
	}
	b.until("the spare shows the connections of a1", `/a1.*connections: [3-9]/.test(document.querySelector('#map .holder').textContent)`)
	b.until("the spare takes over next", `[...document.querySelectorAll('#map td.next .node')].every((n) => n.textContent.startsWith('b2'))`)
	b.pictureOnEachScreen("healthy")

	// A client with a limit on its attempts would fail in bursts, as a monitor does, and each node would wait 40 s for real clients.
	const steadyPace = 50 * time.Millisecond
	d.loadOf("counter", d.Node("client-b").Probe(serviceOf("counter").addr(), steadyPace))
	for _, h := range dcHosts() {
		defer d.closeFirewall(h.name, "counter")() //nolint:gocritic // the firewalls stay closed until the end
	}
	b.until("the headline names the service", `document.body.matches('.banner.red') && document.title.includes('counter')`)
	b.until("the alarm has advice", `!!document.querySelector('#alarms .red .advice')`)
	b.until("the fault has been searched for", `document.querySelector('#alarms').textContent.includes('a fault that they share')`)
	b.until("every node has been tried", `document.querySelectorAll('#map tr.red td:is(.out, .stuck)').length === 3`)
	b.until("the advice names the firewall", `document.querySelector('#alarms .advice').textContent.includes("the host's firewall")`)
	b.until("one node stands out", `document.querySelectorAll('#map td.clients-failed').length === 1`)
	b.pictureOnEachScreen("outage")
	b.judge()
}

// testPageAfterTakeover shows the spare node after it has replaced a lost node.
func testPageAfterTakeover(d *dc) {
	b, leave := d.browseHealthySpare()
	defer leave()
	d.kill("a1")
	b.until("a1 is lost", `!!document.querySelector('#map th.dead') && !!document.querySelector('#alarms')`)
	b.until("the spare serves atm", spareServesATM)
	b.pictureOnEachScreen("lost-node")
	b.judge()
}

// testPageAfterStepDown shows the spare node after it has replaced a healthy node whose firewall drops the clients.
func testPageAfterStepDown(d *dc) {
	b, leave := d.browseHealthySpare()
	defer leave()
	d.load("atm", clientInterval, "client-a")
	defer d.closeFirewall("a1", "atm")()
	b.until("the spare serves atm", spareServesATM)
	b.until("a1 cannot take it back", `!!document.querySelector('#map td:is(.out, .stuck)') && !!document.querySelector('#alarms')`)
	b.until("the outage is over", `!document.body.matches('.red')`)
	b.pictureOnEachScreen("step-down")
	b.judge()
}

const spareServesATM = `!!document.querySelector('#map tr:has([href$=atm]) td:nth-of-type(4).clients-served')`

// closeFirewall makes a host drop the clients of a service.
func (d *dc) closeFirewall(host, service string) (reopen func()) {
	svc := serviceOf(service)
	d.Node(host).Must("nft", "add table inet closed; add chain inet closed input { type filter hook input priority 0; };"+
		fmt.Sprintf("add rule inet closed input tcp dport %d ip daddr %s drop", svc.port, svc.vip))
	return func() { d.Node(host).Must("nft", "delete table inet closed") }
}

// pictureOnEachScreen takes tall screenshots of a desktop and a phone in both languages, and leaves an English desktop.
func (b *browser) pictureOnEachScreen(name string) {
	b.t.Helper()
	for _, lang := range []string{"zh", "en"} {
		for _, width := range []int64{phoneWidth, 1280} {
			b.open(lang, width, "light")
			ask(b, "showing more of the page", chromedp.EmulateViewport(width, 1500))
			b.picture(fmt.Sprintf("%s-%d-%s", name, width, lang))
		}
	}
}
