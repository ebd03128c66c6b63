//go:build integration

package twodc

import (
	"fmt"
	"time"

	"rhid/internal/test/lab"
	"rhid/services"
)

// testColdStart: four nodes that start together neither wait for the fail-back
// delay nor start a service twice.
func testColdStart(d *dc) { d.coldStarts(1) }

// coldStarts repeats coldStart.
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

// coldStart starts the four nodes once and stops them.
func (d *dc) coldStart() (took time.Duration, misses []string) {
	d.t.Helper()
	defer d.clear()
	d.forget()
	began := time.Now()
	d.start("a1", "a2", "b1", "b2")
	for _, s := range dcServices() {
		d.waitActive(s.name, s.order[0])
	}
	took = time.Since(began) // waitActive gives up before the fail-back delay ends
	d.awaitFitness(services.Trial, "a1", "a2", "b1", "b2")
	d.calm(time.Second)
	for _, s := range dcServices() {
		if got := sequence(d.wire[s.name].moments()); got != "- "+s.order[0] {
			misses = append(misses, fmt.Sprintf("cold start: %s was announced by %s, want only %s", s.name, d.wire[s.name], s.order[0]))
		}
	}
	return took, misses
}

// testPlannedReturn fails a service back from a2 to a1, under load.
func testPlannedReturn(d *dc) {
	d.up(settings{failback: "failback: {mode: auto, delay: 2s}"})
	d.kill("a1")
	d.waitActive("atm", "a2")
	d.calm(time.Second)
	d.forget()
	l := d.load("atm", 4*time.Millisecond, "client-a", "client-b")
	d.start("a1")
	d.waitActive("atm", "a1")
	d.connections(l, connects())
	d.want("atm", "a2 a1")
	d.noneLost("planned return of atm", l)
}
