//go:build integration

package twodc

import (
	"time"

	"rhid/services"
)

const clientInterval = 10 * time.Millisecond // connection interval of each branch's client

// sessionOf shuts down or restores a host's BGP session at core-a.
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

// testSwitchRefused switches to a node whose router refuses it. The active node stays, and no connection is lost.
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

// testDrainAll drains one node while all announce. It withdraws, and no connection is lost.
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
