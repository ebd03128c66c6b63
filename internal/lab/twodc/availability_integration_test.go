//go:build integration

package twodc

import (
	"fmt"
	"os"
	"strings"
	"time"

	"rhid/internal/lab"
	"rhid/services"
)

const clientInterval = 10 * time.Millisecond // a client of each side connects so often

// sessionOf shuts down, or opens, the BGP session of a host of core-a at the
// router.
func (d *dc) sessionOf(host string, open bool) {
	d.t.Helper()
	line := "neighbor " + addrOf(host) + " shutdown"
	if open {
		line = "no " + line
	}
	d.Node("core-a").Must("vtysh", "-c", "configure terminal", "-c", "router bgp 65001", "-c", line)
}

func addrOf(host string) string {
	for _, h := range dcHosts() {
		if h.name == host {
			return h.addr
		}
	}
	return ""
}

// longest prints the longest outage of a load's clients.
func (d *dc) longest(what string, l *load) time.Duration {
	d.t.Helper()
	outage, failed := outageOf(l.attempts())
	d.t.Logf("%s: client's longest outage %s, %d of %d connections failed; led to %s",
		what, ms(outage), failed, len(l.attempts()), d.fib[l.service])
	return outage
}

// testOrders: the orders are turned round host by host, so that for a while hosts
// want each other to serve. It is planned, and no connection is lost.
func testOrders(d *dc) {
	d.up(settings{failback: "failback: {mode: auto, delay: 1s}"})
	d.forget()
	l := d.load("atm", clientInterval, "client-a", "client-b")
	text := d.config(settings{failback: "failback: {mode: auto, delay: 1s}"})
	turned := strings.Replace(text, "order: [a1, a2, b1, b2]", "order: [a2, a1, b1, b2]", 1)
	if turned == text {
		d.t.Fatal("the shipped configuration has another order of atm")
	}
	for _, h := range []string{"a1", "b1", "b2", "a2"} {
		d.Node(h).WriteFile(dcConfig, turned)
		d.Node(h).Must("rhid", "reload")
		time.Sleep(6 * time.Second) // as a roll-out by hand
	}
	d.waitHolder("atm", "a2")
	d.calm(time.Second)
	d.longest("orders turned round host by host", l)
	d.noneLost("orders turned round host by host", l)
}

// testSwitchRefused: an operator switches to a host whose router refuses it. The
// holder stays, and no connection is lost.
func testSwitchRefused(d *dc) {
	d.up(settings{failback: "failback: {mode: auto, delay: 1s}"})
	d.sessionOf("a2", false)
	defer d.sessionOf("a2", true)
	d.is("a2", "atm", services.Stuck)
	d.forget()
	l := d.load("atm", clientInterval, "client-a", "client-b")
	d.Node("b1").Must("rhid", "switch", "atm", "--to", "a2", "--why", "test")
	time.Sleep(15 * time.Second)
	d.want("atm", "a1")
	d.longest("switch to a host whose router refuses it", l)
	d.noneLost("switch to a host whose router refuses it", l)
}

// testDrainAll: where all hosts announce, one is drained: it leaves, and no
// connection is lost.
func testDrainAll(d *dc) {
	d.configure(settings{announcers: "announcers: all"})
	d.start("a1", "a2", "b1", "b2")
	d.waitWire("atm", "a1+a2+b1+b2")
	d.calm(time.Second)
	d.forget()
	l := d.load("atm", clientInterval, "client-a", "client-b")
	d.Node("b2").Must("rhid", "drain", "node:a1", "--wait", "30s", "--why", "test")
	d.waitWire("atm", "a2+b1+b2")
	d.longest("drain with announcers: all", l)
	d.noneLost("drain with announcers: all", l)
}

// testFrozenLoss: the cluster is frozen, and the holder loses its router. The next
// takes over all the same, as fast as ever.
func testFrozenLoss(d *dc) {
	d.up(settings{failback: "failback: {mode: auto, delay: 1s}"})
	d.Node("b1").Must("rhid", "freeze", "--why", "test")
	d.forget()
	l := d.load("atm", clientInterval, "client-a")
	d.sessionOf("a1", false)
	d.waitHolder("atm", "a2")
	d.waitServed(l.probes[0], "a2")
	d.sessionOf("a1", true)
	if outage := d.longest("frozen, and the holder loses its session", l); outage > 2*time.Second {
		d.t.Errorf("the client had no service for %s", outage)
	}
	l.probes[0].Stop()
}

// testSessionsComeAndGo: the holder's session is lost and regained every 8 s for
// two minutes, or for half a minute in CI. It moves once, and stays away.
func testSessionsComeAndGo(d *dc) {
	d.up(settings{})
	d.forget()
	times := 4
	if os.Getenv("RHID_FULL") != "" {
		times = 15
	}
	l := d.load("atm", clientInterval, "client-a")
	for range times {
		d.sessionOf("a1", false)
		time.Sleep(4 * time.Second)
		d.sessionOf("a1", true)
		time.Sleep(4 * time.Second)
	}
	moves := 0
	last := ""
	for _, m := range d.fib["atm"].moments() {
		if m.holders != "-" && m.holders != last {
			moves++
			last = m.holders
		}
	}
	if outage := d.longest(fmt.Sprintf("session lost and regained %d times", times), l); outage > 2*time.Second {
		d.t.Errorf("the client had no service for %s", outage)
	}
	if last != "a2" || moves > 3 {
		d.t.Errorf("the routers led to %s", d.fib["atm"])
	}
	l.probes[0].Stop()
}
