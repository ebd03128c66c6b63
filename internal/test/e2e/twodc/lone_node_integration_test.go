//go:build integration

package twodc

import (
	"slices"
	"time"

	"rhid/internal/api/control"
)

// testLoneNode leaves b1 alone in its site, whose router prefers any route of b1 to those of site a. A filter
// against b1's packets moves nothing. When the site's clients lose the VIP too, b1 serves them.
func testLoneNode(d *dc) {
	const dropFrom = "table inet lone { chain rules { type filter hook forward priority 0; ip daddr 10.255.0.10 "
	d.up(settings{failback: "failback: {mode: auto, delay: 2s}"})
	d.kill("b2")
	d.waitActive("esign", "b1")
	d.calm(time.Second)
	d.forget()
	traffic := d.load("atm", clientInterval, "client-b")

	d.Node("core-b").Must("nft", dropFrom+"ip saddr 10.2.1.1 drop; }; }")
	defer d.Node("core-b").Must("nft", "delete table inet lone")
	d.WaitFor("the alarm probes-filtered", dcUp, func() bool { return slices.Contains(d.alarmsOf("atm"), control.AlarmProbesFiltered) })
	d.calm(6 * time.Second)
	if codes, announced := d.alarmsOf("atm"), sequence(d.wire["atm"].moments()); len(codes) != 1 || announced != "a1" {
		d.t.Errorf("a filter against b1: got the alarms %q and the announcers %q, want one alarm and a1", codes, announced)
	}
	d.noneLost("a filter against b1", traffic)

	traffic = d.load("atm", clientInterval, "client-b")
	d.Node("core-a").Must("nft", dropFrom+`iifname "eth3" drop; }; }`)
	defer d.Node("core-a").Must("nft", "delete table inet lone")
	d.waitWire("atm", "a1+b1")
	d.waitServedAfresh(traffic)
	if outage := d.longest("site a drops what site b sends", traffic); outage > 3*time.Second {
		d.t.Errorf("site b was out for %s", outage)
	}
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
