package sim

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/test/sim/seeds"
)

// These tests inject single faults into random networks, and check the outages that clients see.

func bootRandom(t *testing.T, r *rand.Rand, seed uint64, among []Policy, adjust func(*setup)) *scene {
	s := setup{Services: 1 + r.IntN(2), VIPs: oneOf(r, 1, 1, 2), Ports: 1 - r.IntN(2)}
	if r.IntN(8) == 0 {
		s.Nodes = []string{"a1", "a2", "b1", "b2", "c1", "c2"}
	}
	s.Policy = oneOf(r, among...)
	s.Reflect = r.IntN(3) > 0
	s.BMP = r.IntN(4) == 0
	s.InBandGossip = r.IntN(3) == 0
	s.Traffic = trafficNames()[oneOf(r, "short", "busy")]
	s.SameAS = s.Policy == PlainBGP && r.IntN(2) == 0
	s.Service = oneOf(r, "", "", "all_down: keep", "failback: {mode: never}")
	adjust(&s)
	w := newScene(t, s, seed)
	for _, h := range w.Hosts {
		w.after(w.jitter(), func() { w.Start(h) })
	}
	if w.Advance(25 * time.Second); s.Policy == SlowWAN || s.Policy == SlowReflection {
		w.Advance(time.Minute)
	}
	w.Advance(w.jitter())
	w.StartClients()
	t.Cleanup(func() {
		if _, single := seeds.Single(t); single {
			t.Log(w)
		}
		if len(w.Violations) > 0 {
			t.Errorf("%s: %s", w.Policy, w.Violations[0])
		}
	})
	return w
}

// Clients that are being served stay where they are.
func TestRandomDisturbances(t *testing.T) {
	seeds.Run(t, 10, func(t *testing.T, seed uint64) {
		r := rand.New(rand.NewPCG(seed, 3))
		w := bootRandom(t, r, seed, policies, func(*setup) {})
		for range 2 {
			w.disturb(r)
			w.Advance(oneOf(r, 6*time.Second, 12*time.Second))
		}
		w.expectVisits(0)
		w.expectAnnouncers("a1")
		w.expectAlarms()
	})
}

// disturb causes a fault that is too short, or too harmless, to move a service, and waits until it is over.
func (w *scene) disturb(r *rand.Rand) {
	node := randomNode(r, w.setup)
	blip := time.Duration(100+r.IntN(1401)) * time.Millisecond
	during := func(d time.Duration, c change) {
		w.apply(c)
		w.Advance(d)
		w.undo(c)
	}
	oneOf(r,
		func() { during(blip, paused(node, true)) },
		func() { during(blip, unplugged(node)) },
		func() {
			during(blip, change{"the uplink is silent", func(w *scene, on bool) { w.SilenceUplink(node[:1], on) }})
		},
		func() { during(2*blip, paused(node, false)) },
		func() { during(5*time.Second, unplugged("a2")) },
		func() { during(blip, blackHole(w.randomBlackHole(r), node)) },
		func() { during(10*time.Second, firewall(oneOf(r, AtHosts, AtB1, AtRouters, BetweenSites, TowardsA))) },
		func() {
			during(20*time.Second, change{"20 % loss", func(w *scene, on bool) { w.Loss = map[bool]float64{true: 0.2}[on] }})
		},
		func() {
			during(2*blip, change{"gossip is silent", func(w *scene, on bool) { w.DropGossip(w.Hosts, w.Hosts, on) }})
		},
	)()
}

func once(name string, do func()) change {
	return change{name, func(_ *scene, on bool) {
		if on {
			do()
		}
	}}
}

func paused(node string, frozen bool) change {
	name := fmt.Sprintf("%s is paused, with its host: %v", node, frozen)
	return change{name, func(w *scene, on bool) { w.driver.(*engines).pause(w.Host(node), frozen, on) }}
}

func unplugged(node string) change {
	return change{node + " is unplugged", func(w *scene, on bool) { w.SilenceLink(w.Host(node), on) }}
}

func firewall(where Firewall) change {
	return change{"a firewall at " + string(where), func(w *scene, on bool) { w.SetFirewall(map[bool]Firewall{true: where}[on]) }}
}

func blackHole(kind BlackHole, nodes ...string) change {
	return change{fmt.Sprint("a black hole at the ", kind, " of ", nodes), func(w *scene, on bool) {
		for _, node := range nodes {
			w.SetBlackHole(w.Host(node), kind, on)
		}
	}}
}

// randomBlackHole returns one that the probes of this cluster can find.
func (w *scene) randomBlackHole(r *rand.Rand) BlackHole {
	if w.setup.Ports > 0 {
		return oneOf(r, RouterDropsVIPs, HostDropsVIPs, HostDropsPort, NoListener)
	}
	return oneOf(r, RouterDropsVIPs, HostDropsVIPs)
}

// A real fault costs one short outage, and the service then stays put.
func TestRandomFailures(t *testing.T) {
	seeds.Run(t, 20, func(t *testing.T, seed uint64) {
		r := rand.New(rand.NewPCG(seed, 4))
		w := bootRandom(t, r, seed, []Policy{PlainBGP, PlainBGP, PreferSiteA, Redistribution}, func(s *setup) { s.Services = 1 })
		w.SingleFaultBound = blackHoleBound
		oneOf(r, (*scene).silentHost, (*scene).silentHost, (*scene).blackHoleAtActive, (*scene).moveOntoBlackHole, (*scene).commonFault)(w, r)
	})
}

const (
	silentHostBound = 2500 * time.Millisecond
	blackHoleBound  = 4 * time.Second
)

func (w *scene) silentHost(r *rand.Rand) {
	d := oneOf(r, 4*time.Second, 7*time.Second, 15*time.Second)
	fault := oneOf(r, paused("a1", true), unplugged("a1"))
	w.apply(fault)
	w.Advance(d)
	w.undo(fault)
	w.Advance(30 * time.Second)
	w.expectVisits(1)
	w.expectOutages(1, silentHostBound)
	w.expectAnnouncers("a2")
	w.expectAlarms()
}

func (w *scene) blackHoleAtActive(r *rand.Rand) {
	w.apply(blackHole(w.randomBlackHole(r), "a1"))
	w.Advance(70 * time.Second)
	w.expectVisits(1)
	w.expectOutages(1, blackHoleBound)
	w.expectAnnouncers("a2")
	w.expectAlarms(control.AlarmSteppedDown)
}

func (w *scene) moveOntoBlackHole(r *rand.Rand) {
	w.apply(blackHole(w.randomBlackHole(r), "a2"), oneOf(r, drain("node:a1"), switchTo("a2"), once("reorder", func() { w.reorder("a2, b1") })))
	w.Advance(70 * time.Second)
	w.expectVisits(0)
	w.expectOutages(1, blackHoleBound)
	w.expectAnnouncers("a1")
	w.expectAlarms(control.AlarmMoveUndone, control.AlarmSteppedDown)
}

func (w *scene) commonFault(r *rand.Rand) {
	tries := map[*Host]int{}
	w.OnRoute = func(c RouteChange) {
		if c.VIP == w.VIPs[0] && c.Attrs != nil && c.Attrs.Rank == 0 && c.Attrs.Metric == defaultMED {
			tries[c.Host]++
			if tries[c.Host] > 1 || (c.Host.Name == "a1" && len(tries) < len(w.Hosts)) { // a1 is the last resort
				w.Violatef("%s is tried again before the back-off", c.Host)
			}
		}
	}
	fault := blackHole(w.randomBlackHole(r), w.setup.nodes()...)
	w.apply(fault)
	w.Advance(timing.RoundBackoff)
	w.expectAnyAlarm()
	w.OnRoute = nil
	w.undo(fault)
	w.Advance(20 * time.Second)
	w.expectAlarms()
}

// expectVisits checks how many other hosts each client has been served by since its first.
func (w *scene) expectVisits(most int) {
	for _, c := range w.clients {
		if len(c.visited) > most+1 {
			w.Violatef("branch %s reached %s at %v; want at most %d moves", c.branch, c.vip.Prefix, c.visited, most)
		}
	}
}

// Path probes are answered over the management network. With many services, their lost results outlast the fault.
func TestSilentManagementNetworkMovesNoneOfManyServices(t *testing.T) {
	w := bootRandom(t, rand.New(rand.NewPCG(1, 1)), 1, []Policy{PlainBGP}, func(s *setup) {
		*s = setup{Policy: PlainBGP, Reflect: true, Services: 200}
	})
	w.OnRoute = func(c RouteChange) { w.Violatef("%s changes its route for %s", c.Host, c.VIP.Prefix) }
	w.DropGossip(w.Hosts, w.Hosts, true)
	w.Advance(2 * time.Second)
	w.DropGossip(w.Hosts, w.Hosts, false)
	w.Advance(15 * time.Second)
	w.expectAlarms()
}

// The other site takes over, adds a backup and steps down on trial. The link may return at any moment of that.
func TestEndOfPartitionMovesNoClientOfTheActiveSite(t *testing.T) {
	for silence := 2 * time.Second; silence < 8*time.Second; silence += 130 * time.Millisecond {
		s := setup{Policy: PlainBGP, SameAS: true, InBandGossip: true, Services: 1, VIPs: 1}
		w := newScene(t, s, uint64(silence))
		w.boot()
		w.SilenceUplink("b", true)
		w.Advance(silence)
		w.SilenceUplink("b", false)
		w.Advance(10 * time.Second)
		for _, c := range w.clients {
			if c.branch != "b" && c.moves > 0 {
				t.Fatalf("after a silence of %s, branch %s has moved: %s", silence, c.branch, w)
			}
		}
	}
}

// A router can delay the first LSA by 5 s. The path probe may then be answered a moment before the service probe.
func TestLateRouteAtColdStartCausesNoBackup(t *testing.T) {
	for delay := 4 * time.Second; delay < 6*time.Second; delay += 10 * time.Millisecond {
		s := setup{Policy: Redistribution, Reflect: true, Loss: 0.05, Services: 2, VIPs: 1, Ports: 1}
		w := newScene(t, s, uint64(delay))
		w.OnRoute = func(c RouteChange) {
			if c.VIP == w.VIPs[1] && c.Host.Site == "a" {
				t.Fatalf("with a route that is %s late, %s announces: %s", delay, c.Host, w)
			}
		}
		late := filters(wanRouter, "b1")
		w.apply(late)
		for _, h := range w.Hosts {
			w.after(w.jitter(), func() { w.Start(h) })
		}
		w.Advance(delay)
		w.undo(late)
		w.Advance(10 * time.Second)
	}
}
