//go:build integration

package twodc

import (
	"fmt"
	"strings"
	"time"

	"rhid/internal/lab"
	"rhid/services"
)

// testColdStart: four nodes that start together neither wait for the fail-back
// delay nor start a service twice.
func testColdStart(d *dc) { d.coldStarts(1) }

// coldStarts starts the four nodes so many times.
func (d *dc) coldStarts(times int) {
	d.t.Helper()
	d.configure(settings{cluster: "settle_timeout: 15s", failback: "failback: {mode: auto, delay: 60s}"})
	var figures spread
	for range times {
		lab.Measure(d.t, func() []string {
			took, misses := d.coldStart()
			figures = append(figures, took)
			return misses
		})
	}
	d.t.Logf("cold start of four nodes, fail-back delay 60 s: all services at the routers after %v; each announced once", figures)
}

// coldStart starts the four nodes once and ends them.
func (d *dc) coldStart() (took time.Duration, misses []string) {
	d.t.Helper()
	defer d.clear()
	d.forget()
	began := time.Now()
	d.start("a1", "a2", "b1", "b2")
	for _, s := range dcServices() {
		d.waitHolder(s.name, s.order[0])
	}
	took = time.Since(began) // waitHolder gives up before the fail-back delay ends
	d.able(services.Trial, "a1", "a2", "b1", "b2")
	d.calm(time.Second)
	for _, s := range dcServices() {
		if got := sequence(d.wire[s.name].moments()); got != "- "+s.order[0] {
			misses = append(misses, fmt.Sprintf("cold start: %s was announced by %s, want only %s", s.name, d.wire[s.name], s.order[0]))
		}
	}
	return took, misses
}

// testFailbackAuto: the order a1, a2, b1, b2, and back after the delay.
func testFailbackAuto(d *dc) {
	d.up(settings{failback: "failback: {mode: auto, delay: 2s}"})
	d.forget()
	d.kill("a1")
	d.waitHolder("atm", "a2")
	d.kill("a2")
	d.waitHolder("atm", "b1")
	began := time.Now()
	d.start("a1")
	d.waitHolder("atm", "a1")
	if took := time.Since(began); took < 2*time.Second {
		d.t.Errorf("a1 took atm back %v after its start, want no sooner than the delay of 2 s", took)
	}
	d.start("a2")
	d.waitHolder("pos", "a2")
	d.calm(time.Second)
	d.want("atm", "a1 a2 b1 a1+b1 a1")
	d.want("pos", "a2 b2 a1+b2 a1 a2")
}

// testPlannedReturn: a1 takes back what a2 holds, under load.
func testPlannedReturn(d *dc) {
	d.up(settings{failback: "failback: {mode: auto, delay: 2s}"})
	d.kill("a1")
	d.waitHolder("atm", "a2")
	d.calm(time.Second)
	d.forget()
	l := d.load("atm", 4*time.Millisecond, "client-a", "client-b")
	d.start("a1")
	d.waitHolder("atm", "a1")
	d.connections(l, connects())
	d.want("atm", "a2 a1")
	d.noneLost("planned return of atm", l)
}

// testFailbackManual: a1 waits until an operator, on any node, says so.
func testFailbackManual(d *dc) {
	d.up(settings{failback: "failback: {mode: manual}"})
	d.forget()
	d.kill("a1")
	d.waitHolder("atm", "a2")
	d.start("a1")
	d.able(services.Trial, "a1")
	d.calm(time.Second)
	d.want("atm", "a1 a2")
	began := time.Now()
	d.Node("b2").Rhid("failback", "atm", "--why", "test")
	d.waitHolder("atm", "a1")
	d.t.Logf("rhid failback on b2: a1 has atm after %s", ms(time.Since(began)))
	d.calm(time.Second)
	d.want("atm", "a1 a2 a1")
}

// testFailbackNever: a healthy holder keeps the service, an unhealthy one loses
// it to the first of the order.
func testFailbackNever(d *dc) {
	d.up(settings{failback: "failback: {mode: never}"})
	d.forget()
	d.kill("a1")
	d.waitHolder("atm", "a2")
	d.start("a1")
	d.able(services.Ready, "a1")
	d.calm(time.Second)
	d.want("atm", "a1 a2")
	port := serviceOf("atm").port
	d.Node("a2").RefuseTCP(port)
	d.waitHolder("atm", "a1")
	d.Node("a2").AcceptTCP(port)
	d.able(services.Ready, "a2")
	d.calm(time.Second)
	d.want("atm", "a1 a2 a1")
}

// testFlapping: a1 loses its servers three times. Once it comes back; then damping
// (1000 for each loss, 1500 is too much) keeps it on trial.
func testFlapping(d *dc) {
	d.up(settings{failback: "failback: {mode: auto, delay: 500ms}"})
	d.forget()
	a1, port := d.Node("a1"), serviceOf("atm").port
	for i := range 3 {
		a1.RefuseTCP(port)
		d.is("a1", "atm", services.Out)
		d.waitHolder("atm", "a2")
		a1.AcceptTCP(port)
		if i < 1 {
			d.waitHolder("atm", "a1")
			continue
		}
		d.able(services.Trial, "a1")
		d.calm(time.Second)
	}
	d.want("atm", "a1 a2 a1 a2")
	d.is("a1", "atm", services.Trial)
	d.until("a2 explains that a1 is damped", func() string {
		if out := d.Node("a2").Rhid("explain", "atm"); !strings.Contains(out, "damped") {
			return out
		}
		return ""
	})
}
