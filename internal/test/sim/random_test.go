package sim

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rhid/internal/test/sim/seeds"
)

func TestRandomNetworks(t *testing.T) {
	seeds.Run(t, 10, func(t *testing.T, seed uint64) {
		w := runSeed(t, seed)
		if _, single := seeds.Single(t); single {
			t.Log(w)
		}
		if len(w.Violations) > 0 {
			t.Errorf("%s: %s", w.Policy, w.Violations[0])
		}
	})
}

// These seeds combine faults in ways that the scenarios do not.
func TestCombinedFaults(t *testing.T) {
	for _, seed := range []uint64{
		9, 21, 33, 220, 362, 708, 740, 1333, 2927, 4383, 4473, 4615,
		26122701075, 26122701451, 26122701498, 26122701579, 26122701662, 26122700738,
		26122700041, 26122700989, 26122701057, 26122701176, 26122701517, 26122700213, 26122701169,
		26122800303, 26122800311, 26122800354, 26122800560, 26122800563, 26122800588, 26122800680, 26122800935,
		7700095, 7701265, 7701415, 7702127, 7702441, 7702528, 7702852, 7701217, 8800752, 8801527, 8801965, 8801969,
		26122800970, 26122801104, 7702374, 8801711, 8801444, 8801918, 9901593, 9901298, 9900134, 9900242,
		31000613, 31000033, 32001347, 32000799, 32000918, 32003318, 41003406, 41003128, 41002593, 41000303, 41003625,
		42002688, 42003628, 42003419, 42002141, 42000627,
	} {
		if w := runSeed(t, seed); len(w.Violations) > 0 {
			t.Errorf("seed %d: %s\nto reproduce: %s", seed, w, seeds.Command("TestRandomNetworks", seed, 1))
		}
	}
}

func TestSeedIsRepeatable(t *testing.T) {
	if first, second := runSeed(t, 3), runSeed(t, 3); first.String() != second.String() {
		t.Errorf("two runs differ:\n%s\n\n%s", first, second)
	}
}

// runSeed makes a planned move in a sound network, adds random faults, repairs everything, and expects a clean state.
func runSeed(t *testing.T, seed uint64) *scene {
	r := rand.New(rand.NewPCG(seed, 1))
	w := newScene(t, randomSetup(r), seed)
	w.boot()
	w.expectAlarms()

	var active []change
	if r.IntN(2) == 0 {
		active = append(active, randomMove(r, w.setup))
		w.apply(active...)
		w.settle()
		w.expectOutages(w.movePenalty())
		w.expectAlarms()
	}

	kinds := []func(*rand.Rand, setup) change{randomMove, randomHostFault}
	if w.Firewall == NoFirewall {
		kinds = append(kinds, randomNetworkFault, randomNetworkFault)
	}
	for range 1 + r.IntN(4) {
		if len(active) > 0 && r.IntN(4) == 0 {
			i := r.IntN(len(active))
			w.undo(active[i])
			active = slices.Delete(active, i, i+1)
		} else {
			active = append(active, oneOf(r, kinds...)(r, w.setup))
			w.apply(active[len(active)-1])
		}
		w.Advance(oneOf(r, 300*time.Millisecond, 3*time.Second, 10*time.Second, 45*time.Second))
	}
	w.settle()
	w.expectNoNewOutage(time.Minute)

	w.undo(active...)
	w.settle()
	w.apply(failback()) // the removal of a filter may leave no trace
	w.settle()
	w.expectAlarms()
	want := map[string]int{"scope: site": len(w.sites), "announcers: 2": 2}[w.setup.Service]
	for _, r := range w.VIPs {
		if len(r.announced) != max(1, want) {
			w.Violatef("after all repairs %s is announced by %v", r.Prefix, r.announcers())
		}
	}
	return w
}

// movePenalty is the outage of a planned move in a sound network: none, unless a policy hides the new route
// until the old one is gone. Then the routers need one round of updates, whatever rhid does.
func (w *scene) movePenalty() (outages int, longest time.Duration) {
	if w.Policy == PreferSiteA || w.Policy == Redistribution {
		return 1, 2 * spfDelay
	}
	return 0, 0
}

func (w *scene) expectNoNewOutage(d time.Duration) {
	w.resetClients()
	w.Advance(d)
	w.expectOutages(0, time.Hour)
}

var (
	policies  = []Policy{PlainBGP, SlowWAN, SlowReflection, PreferSiteA, Redistribution, HostOSPF}
	firewalls = []Firewall{AtHosts, AtB1, AtRouters, BetweenSites, B1IsOlder}
)

func randomSetup(r *rand.Rand) setup {
	s := setup{Services: 1, VIPs: 1}
	s.Policy, s.ThirdSite = oneOf(r, policies...), r.IntN(8) == 0
	if r.IntN(2) == 0 {
		s.Services = 2
	}
	if r.IntN(5) == 0 {
		s.VIPs = 2
	}
	s.Reflect, s.BMP, s.InBandGossip, s.Loss = r.IntN(3) > 0, r.IntN(4) == 0, r.IntN(3) == 0, oneOf(r, 0, 0, 0, 0.05)
	s.Cluster = oneOf(r, "", "", "", "max_withdrawals: 1")
	s.Service = oneOf(r, "", "", "", "all_down: keep", "all_down: keep", "failback: {mode: never}", "scope: site", "announcers: 2")
	if r.IntN(8) == 0 && s.Policy != SlowWAN && s.Policy != SlowReflection && s.Policy != PreferSiteA { // these need probes
		s.Firewall, s.Service, s.NoICMP = oneOf(r, firewalls...), "", true
	}
	s.Ports, s.IdleClients = s.Firewall == NoFirewall && r.IntN(2) == 0, r.IntN(2) == 0
	return s
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }
