//go:build integration

package twodc

import (
	"testing"
	"time"

	"rhid/services"
)

const (
	failureOutage = 3 * time.Second  // what a client may lose when a health check fails or a daemon crashes
	failbackDelay = 10 * time.Second // as in the lab's rhid.yaml
)

// TestShippedConfiguration takes one cluster through start, failures, drain and stop, with the lab's rhid.yaml
// unchanged. It is the only lab of `make test`.
func TestShippedConfiguration(t *testing.T) {
	t.Parallel()
	play(t, scenario{"Life", func(d *dc) {
		for _, step := range []func(*dc){startCold, failHealthCheck, crashActiveNode, drainActiveNode, stopActiveNode} {
			if step(d); d.t.Failed() {
				return
			}
		}
	}})
}

func startCold(d *dc) {
	d.forget()
	d.up(settings{})
	for _, s := range dcServices() {
		if got := sequence(d.wire[s.name].moments()); got != "- "+s.order[0] {
			d.t.Errorf("cold start: %s was announced by %s, want only %s", s.name, d.wire[s.name], s.order[0])
		}
	}
	d.Node("b2").WaitHealthy()
}

func failHealthCheck(d *dc) {
	port := serviceOf("atm").port
	d.failOver("failed health check", func() { d.Node("a1").RefuseTCP(port) })
	d.moveWithoutLoss("fail-back after recovery", "a2", "a1", func() { d.Node("a1").AcceptTCP(port) })
}

func crashActiveNode(d *dc) {
	d.failOver("crash", func() { d.kill("a1") })
	restarted := time.Now()
	d.start("a1")
	d.is("a1", "atm", services.Trial)
	d.moveWithoutLoss("fail-back on request", "a2", "a1", func() {
		d.Node("b2").Rhid("failback", "atm")
		d.waitActive("atm", "a1")
		if took := time.Since(restarted); took >= failbackDelay {
			d.t.Errorf("a1 had atm %s after its restart: the command did not end its hold-down", took)
		}
	})
}

func drainActiveNode(d *dc) {
	d.moveWithoutLoss("drain", "a1", "a2", func() { d.Node("b2").Rhid("drain", "node:a1", "--wait", "30s") })
	d.moveWithoutLoss("undrain", "a2", "a1", func() { d.Node("b2").Rhid("undrain", "node:a1") })
}

func stopActiveNode(d *dc) {
	d.moveWithoutLoss("stop", "a1", "a2", func() { d.Node("a1").StopRhid(d.proc["a1"], dcUp) })
}

// failOver applies a fault to a1, and expects a2 to serve atm to its branch after one short outage.
// The other site may bridge a delayed LSA with a backup route, which must leave by itself.
func (d *dc) failOver(what string, fault func()) {
	d.t.Helper()
	d.is("a2", "atm", services.Ready)
	d.forget()
	clients := d.load("atm", clientInterval, "client-a")
	fault()
	d.waitWire("atm", "a2")
	d.waitActive("atm", "a2")
	d.waitServed(clients.probes[0], "a2")
	clients.probes[0].Stop()
	if outage := d.longest(what, clients); outage > failureOutage {
		d.t.Errorf("%s: the client had no service for %s, want at most %s", what, outage, failureOutage)
	}
	d.want("atm", `a1 (- )?a2`)
}

// moveWithoutLoss expects an action to move atm once, while both branches keep connecting.
func (d *dc) moveWithoutLoss(what, from, to string, action func()) {
	d.t.Helper()
	clients := d.load("atm", clientInterval, "client-a", "client-b")
	d.waitWire("atm", from)
	d.forget()
	action()
	d.waitWire("atm", to)
	d.calm(time.Second)
	d.want("atm", from+" "+to)
	d.noneLost(what, clients)
}
