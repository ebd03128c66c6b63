package sim

import (
	"strings"
	"testing"
	"time"
)

// unservedDuring lets time pass, and returns for how much of it some client of the first VIP was not served.
func (w *scene) unservedDuring(d time.Duration) (unserved time.Duration) {
	for range d / sampleInterval {
		if w.Advance(sampleInterval); !w.VIPs[0].Served() {
			unserved += sampleInterval
		}
	}
	return unserved
}

// a2 has displaced the route of the silent a1, which the routers keep for 40 s. However a2 gives way, that route must not win.
func TestDisplacedRouteDoesNotWinAgain(t *testing.T) {
	const longDeadInterval = "next_hop: tier, takeover_tier: true, ospf: {dead_interval: 40s}"
	longHoldTime := timers{Hold: 40 * time.Second}
	worlds := map[string]setup{
		"OSPF, a1 is heard":   {Network: Network{Policy: HostOSPF}, Kernel: longDeadInterval},
		"OSPF, a1 is unheard": {Network: Network{Policy: HostOSPF, InBandGossip: true}, Kernel: longDeadInterval},
		"BGP, a1 is heard":    {Network: Network{Policy: PlainBGP}, Timers: longHoldTime},
		"BGP, a1 is unheard":  {Network: Network{Policy: PlainBGP, InBandGossip: true}, Timers: longHoldTime},
	}
	reorder := func(w *scene, order ...string) {
		w.setup.Order = strings.Join(order, ", ")
		for _, h := range w.Hosts[1:] {
			text, err := w.setup.configuration()
			if err == nil {
				err = w.Reload(h, text)
			}
			if err != nil {
				w.t.Fatal(err)
			}
		}
	}
	failBack := func(w *scene, successor string) {
		w.FailCheck(w.Host(successor), "s0", true)
		w.Advance(time.Second)
		reorder(w, "a1", successor, "a2")
		w.FailCheck(w.Host(successor), "s0", false)
		w.Advance(time.Second)
		w.override("failback", "cluster", "", true)
	}
	inSite := []string{"a3"}
	elsewhere := []string{"b1"}
	both := []string{"a3", "b1"}
	for _, c := range []struct {
		name       string
		successors []string
		giveWay    func(w *scene, successor string)
		maxOutage  time.Duration
	}{
		{"drain", both, func(w *scene, _ string) { w.override("drain", "node:a2", "", true) }, 0},
		{"drain of the site", elsewhere, func(w *scene, _ string) { w.override("drain", "site:a", "", true) }, 0},
		{"switch", both, func(w *scene, successor string) { w.override("pin", "service:s0", successor, true) }, 0},
		{"fail-back", both, failBack, 0},
		{"new order", both, func(w *scene, successor string) { reorder(w, "a1", successor, "a2") }, 0},
		{"removal from the order", both, func(w *scene, successor string) { reorder(w, "a1", successor) }, 0},
		{"stop", inSite, func(w *scene, _ string) { w.Stop(w.Host("a2")) }, 0},
		{"failed health check", inSite, func(w *scene, _ string) { w.FailCheck(w.Host("a2"), "s0", true) }, time.Second},
		{"crash", inSite, func(w *scene, _ string) { w.PowerOff(w.Host("a2")) }, 3 * time.Second},
	} {
		for world, s := range worlds {
			for _, successor := range c.successors {
				t.Run(c.name+"/"+world+"/"+successor, func(t *testing.T) {
					s.Ports = 2
					s.Nodes = []string{"a1", "a2", successor}
					w := newScene(t, s, 1)
					w.boot()
					w.SilenceLink(w.Host("a1"), true)
					w.Advance(10 * time.Second)
					c.giveWay(w, successor)
					if outage := w.unservedDuring(time.Minute); outage > c.maxOutage {
						t.Errorf("clients have failed for %s\n%s", outage, w)
					}
					if w.VIPs[0].Offers(w.Host("a2")) || !w.VIPs[0].Offers(w.Host(successor)) {
						t.Errorf("the service has not moved from a2 to %s\n%s", successor, w)
					}
				})
			}
		}
	}
}

// A node that has postponed its OSPF withdrawal must not bring back a service that has been removed meanwhile.
func TestRemovedServiceEndsPostponedWithdrawal(t *testing.T) {
	w := bootWithOldFile(t, setup{Policy: HostOSPF, Services: 2}, func(file string) string { return file })
	b1 := w.Host("b1")
	w.SetSessions(b1, true, false)
	w.Advance(10 * time.Second)
	if !w.vip.Offers(b1) {
		t.Fatalf("b1 has not postponed its withdrawal\n%s", w)
	}
	for _, h := range w.Hosts {
		if err := w.Reload(h, withoutS1(w.setup.plainConfiguration())); err != nil {
			t.Fatal(err)
		}
	}
	w.Advance(time.Second)
	if w.vip.Offers(b1) {
		t.Errorf("b1 still has a route for its next neighbour\n%s", w)
	}
}
