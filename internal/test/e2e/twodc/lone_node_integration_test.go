//go:build integration

package twodc

import (
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

const dropFrom = "table inet lone { chain rules { type filter hook forward priority 0; ip daddr 10.255.0.10 "

// leaveAlone leaves b1 alone in its site, whose router prefers any route of b1 to those of site a. Both branches have busy terminals.
func (d *dc) leaveAlone() (terminals []*lab.Terminals) {
	d.up(settings{failback: "failback: {mode: auto, delay: 2s}"})
	d.kill("b2")
	d.waitActive("esign", "b1")
	for _, client := range []string{"client-a", "client-b"} {
		busy := lab.TerminalOptions{Held: 3, RequestEvery: 200 * time.Millisecond, Timeout: 5 * time.Second}
		terminals = append(terminals, d.Node(client).StartTerminals(serviceOf("atm").addr(), busy))
	}
	d.calm(time.Second)
	d.forget()
	return terminals
}

// testLoneNode has a filter against b1's packets, which moves nothing. When the site's clients lose the VIP too, b1 serves them.
func testLoneNode(d *dc) {
	terminals := d.leaveAlone()
	traffic := d.load("atm", clientInterval, "client-b")

	d.Node("core-b").Must("nft", dropFrom+"ip saddr 10.2.1.1 drop; }; }")
	defer d.Node("core-b").Must("nft", "delete table inet lone")
	d.WaitFor("the alarm probes-filtered", dcUp, func() bool { return slices.Contains(d.alarmsOf("atm"), control.AlarmProbesFiltered) })
	d.calm(6 * time.Second)
	if codes, announced := d.alarmsOf("atm"), sequence(d.wire["atm"].moments()); len(codes) != 1 || announced != "a1" {
		d.t.Errorf("a filter against b1: got the alarms %q and the announcers %q, want one alarm and a1", codes, announced)
	}
	d.noneLost("a filter against b1", traffic)
	for _, t := range terminals {
		if lost := t.Stop().Lost; len(lost) > 0 {
			d.t.Errorf("a filter against b1: terminals lost %+v", lost)
		}
	}

	traffic = d.load("atm", clientInterval, "client-b")
	d.Node("core-a").Must("nft", dropFrom+`iifname "eth3" drop; }; }`)
	defer d.Node("core-a").Must("nft", "delete table inet lone")
	d.waitWire("atm", "a1+b1")
	d.waitServedAfresh(traffic)
	if outage := d.longest("site a drops what site b sends", traffic); outage > 3*time.Second {
		d.t.Errorf("site b was out for %s", outage)
	}
}

// testLoneSiteRouter has b1's router stop forwarding the VIP to site a. Its own replies still get there, so only the terminals show it.
func testLoneSiteRouter(d *dc) {
	terminals := d.leaveAlone()
	traffic := d.load("atm", clientInterval, "client-b")
	d.Node("core-b").Must("nft", dropFrom+`oifname "eth3" drop; }; }`)
	defer d.Node("core-b").Must("nft", "delete table inet lone")
	d.waitWire("atm", "a1+b1")
	d.waitServedAfresh(traffic)
	if outage := d.longest("site b's router drops the VIP", traffic); outage > 3*time.Second {
		d.t.Errorf("site b was out for %s", outage)
	}
	if lost := terminals[0].Stop().Lost; len(lost) > 0 {
		d.t.Errorf("site a's terminals lost %+v", lost)
	}
	terminals[1].Stop()
}

// alarmsOf returns the codes of a1's alarms about a service.
func (d *dc) alarmsOf(service string) (codes []string) {
	for _, a := range d.status("a1").Alarms {
		if a.Service == service {
			codes = append(codes, a.Code)
		}
	}
	return codes
}
