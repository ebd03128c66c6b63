//go:build integration

package twodc

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rhid/internal/test/lab"
)

// TestPageThroughIncidents keeps one page open through a dead server, a stop, a fail-back, a failed node, a lost site and
// the loss of its own node. After each it checks the page in both languages, on a desktop and on phones.
func TestPageThroughIncidents(t *testing.T) { play(t, scenario{"Incidents", testPageThroughIncidents}) }

func testPageThroughIncidents(d *dc) {
	defer d.startWithServerTable()()
	b, leave := d.browse("a2")
	defer leave()
	b.open("en", pictureWidth, "light")
	b.untilHeadline("All services are up")
	d.load("counter", 100*time.Millisecond, "client-a")

	b.during("dead-server", func() {
		d.Node("srv-a").Must("nft", dropInput("tcp dport 9103 reject with tcp reset"))
		b.until("the table has the dead server", `!!document.querySelector('#servers .down')`)
		b.untilHeadline("The server counter/server-in-the-first-data-centre is down")
	})
	d.Node("srv-a").Must("nft", "delete table ip fault")
	b.untilHeadline("All services are up")

	b.during("stopped", func() {
		d.proc["a1"].Signal(syscall.SIGTERM)
		b.untilHeadline("rhid is stopped on a1; atm has moved to a2")
		b.untilText("#events", "rhid was told to stop on a1", "a1 has withdrawn atm: rhid is stopping there")
		b.until("a1 is not called drained", `!document.body.textContent.includes('drained')`)
	})
	d.start("a1")
	b.untilText("#events", "rhid started on a1", "a2 has withdrawn atm: fail-back to the preferred node")
	b.untilHeadline("All services are up")

	b.during("cannot-serve", func() {
		d.Node("a1").Must("nft", dropInput("tcp dport 8404 reject with tcp reset"))
		b.untilText("#events", "a1: A node cannot serve")
	})
	oneNode := b.headerColour()

	b.during("lost-site", func() {
		d.kill("b1", "b2")
		b.untilText("h1", "Site b is lost", "counter has moved to a1", "esign has moved to a2")
		b.untilText("#events", "not served for")
		b.until("the outage has a length", `/counter.*\d\.\d+s/s.test(document.querySelector('#outages')?.innerText)`)
		b.until("clients are served again", `document.body.matches('.amber')`)
	})
	if b.headerColour() == oneNode {
		d.t.Errorf("a lost site has the colour of one failed node, %s", oneNode)
	}
	b.judge()
	d.testStalePage(b)
}

// testStalePage hangs the page's node, whose connections then stay open, and restarts it without its journal.
func (d *dc) testStalePage(b *browser) {
	b.open("en", narrowPhoneWidth, "light")
	d.proc["a2"].Stop()
	b.untilHeadline("Out of date: no connection to a2")
	b.until("the title and the colours say so too", `document.title.startsWith('Out of date') && document.body.matches('.grey')`)
	b.picture("stale-top")
	b.until("the warning stays in view", `(() => {
		scrollTo(0, document.body.scrollHeight);
		const box = document.querySelector('#lost').getBoundingClientRect();
		return scrollY > 0 && box.top >= 0 && box.height > 0 && box.bottom < innerHeight;
	})()`)
	b.picture("stale-bottom")

	d.kill("a2")
	d.Node("a2").Must("rm", "-r", "/var/lib/rhid/journal")
	d.start("a2")
	b.until("the page is live again", `document.querySelector('#lost').hidden && !document.title.startsWith('Out of date')`)
	b.untilText("#history", "rhid on a2 has run only since")
	b.untilText("h1", "Site b does not respond")
	b.until("the time of a2's lost records is marked", `!!document.querySelector('#held tbody .gap')`)
	b.until("the handover to a2 is not taken for an outage", `!document.body.textContent.includes('rhid was stopped on a1')`)
	b.until("the only announcer is not drawn as a backup", `(() => {
		const last = [...document.querySelectorAll('#held tbody tr')].filter((r) => r.children[1].textContent === 'a2')
			.map((r) => [...r.querySelectorAll('rect:not(.gap)')].pop());
		return last.length >= 3 && last.every((bar) => !bar.matches('.behind'));
	})()`)
	b.wantEveryScreen("restarted")
}

// startWithServerTable starts the cluster with a health check that asks HAProxy for the servers of counter.
func (d *dc) startWithServerTable() (stop func()) {
	const ofCounter = `servers: {addresses: ["10.9.1.1:9103", "10.9.2.1:9103"], min_healthy: 1}` + "\n    check: {all: [haproxy, tcp]}"
	config := d.config(settings{failback: "failback: {mode: auto, delay: 2s}", more: fmt.Sprintf("web: {listen: %q}\n", pageAt)})
	config = strings.Replace(config, ofCounter, "check: {type: haproxy, socket: /run/servers.sock, backend: counter}", 1)
	var proxies []*lab.Proc
	for _, h := range dcHosts() {
		n := d.Node(h.name)
		n.WriteFile(dcConfig, config)
		n.WriteFile("/run/servers.cfg", `global
  maxconn 1000
  stats socket /run/servers.sock
listen counter
  bind 127.0.0.1:9203
  timeout connect 1s
  timeout client 5s
  timeout server 5s
  server server-in-the-first-data-centre 10.9.1.1:9103 check inter 500ms
  server second 10.9.2.1:9103 check inter 500ms
`)
		proxies = append(proxies, n.Start("haproxy", "haproxy", "-db", "-f", "/run/servers.cfg"))
	}
	d.start("a1", "a2", "b1", "b2")
	for _, svc := range dcServices() {
		d.waitActive(svc.name, svc.order[0])
	}
	return func() {
		for _, proxy := range proxies {
			proxy.Kill()
		}
	}
}

// during runs an incident, in which no version of the page may have a green headline over a table that shows a fault.
// It then checks the page on every screen.
func (b *browser) during(name string, incident func()) {
	b.t.Helper()
	b.until("the page is watched", `(() => {
		window.tooCalm = [];
		new MutationObserver(() => {
			const fault = document.querySelector(
				'#map table :is(.dead, .left, .out, .stuck, .absent, .clients-failed), :is(#servers, #routers) .down');
			if (fault && !document.body.matches('.amber, .red')) tooCalm.push(document.title + ' over ' + fault.textContent);
		}).observe(document.body, { subtree: true, childList: true, attributes: true, characterData: true });
		return true;
	})()`)
	incident()
	b.wantNone(name+": the headline was calmer than a table", `tooCalm`)
	b.wantEveryScreen(name)
}

// untilText waits until an element has all the texts.
func (b *browser) untilText(selector string, texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		b.until(selector+" says "+text, fmt.Sprintf(`!!document.querySelector(%q)?.textContent.includes(%q)`, selector, text))
	}
}

// wantNone expects that an expression gives an empty list.
func (b *browser) wantNone(what, expression string) {
	b.t.Helper()
	if found := ask(b, "looking whether "+what, chromedp.Evaluate[[]string](expression)); len(found) > 0 {
		b.t.Errorf("%s: %q", what, found)
	}
}

func (b *browser) headerColour() string {
	b.t.Helper()
	return ask(b, "reading a colour", chromedp.Evaluate[string](`getComputedStyle(document.querySelector('header')).backgroundColor`))
}
