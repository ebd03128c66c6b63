package sim

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// The tests in this file show that a move which has not helped is not repeated, in the reference deployment.

// bootDeployment boots the reference deployment with BGP, after a change of its setup.
func bootDeployment(t *testing.T, change func(*setup)) *scene {
	t.Helper()
	s := setup{
		Policy: PlainBGP, Gateway: true, Reflect: true,
		Deployment: true, Ports: 2, TwoRouters: true, BFD: true, StandbyProbes: true,
	}
	if change != nil {
		change(&s)
	}
	world, err := s.newWorld(1, newEngines)
	if err != nil {
		t.Fatal(err)
	}
	w := &scene{world, t, s}
	w.extraSteps = 50 * maxSteps
	w.boot()
	return w
}

// visits runs actions, and returns the servers of the client that has had the most.
func (w *scene) visits(actions ...string) (most []*Host) {
	w.t.Helper()
	for _, c := range w.clients {
		c.visited = c.visited[len(c.visited)-1:]
	}
	script := Script{World: w.World, setup: w.setup}
	if err := script.runActions(strings.Join(actions, "\n")); err != nil {
		w.t.Fatal(err)
	}
	for _, c := range w.clients {
		if len(c.visited) > len(most) {
			most = c.visited
		}
	}
	return most
}

// limitMoves runs actions, during which no client may change its server more often than a limit.
func (w *scene) limitMoves(limit int, actions ...string) {
	w.t.Helper()
	if visits := w.visits(actions...); len(visits)-1 > limit {
		w.t.Errorf("clients went to %v, want at most %d moves; terminals were reset %d times", visits, limit, w.takeResets("s0"))
	}
}

func TestFlappingLANIsBetterThanABrokenSite(t *testing.T) {
	for name, hiddenFault := range map[string]string{
		"a sound site": "", "its standbys are blocked": "black-hole host b1,b2", "the WAN refuses its routes": "filter wan b1,b2",
	} {
		t.Run(name, func(t *testing.T) {
			w := bootDeployment(t, func(s *setup) { s.Network, s.AreaPerSite = Network{Policy: HostOSPF}, true })
			w.visits(hiddenFault, "wait 30s", "flap 1500ms 4s lose-lan-routes a", "wait 150s")
			for _, c := range w.clients {
				if c.longest > 20*time.Second {
					t.Errorf("%s has failed for %s without a break", c, c.longest)
				}
			}
		})
	}
}

func TestFlappingRouterMovesNothingWithinItsLAN(t *testing.T) {
	for name, tt := range map[string]struct {
		nodes, before string
		moves         int
	}{
		"two sites":              {"a1 a2 b1 b2", "", 2},
		"one site":               {"a1 a2", "", 0},
		"the other site is down": {"a1 a2 b1 b2", "fail s0 b1,b2", 0},
	} {
		t.Run(name, func(t *testing.T) {
			w := bootDeployment(t, func(s *setup) { s.Nodes = strings.Fields(tt.nodes) })
			w.limitMoves(tt.moves, tt.before, "wait 10s", "flap 1500ms 4s stall-router a", "wait 150s")
		})
	}
}

func TestFlappingGatewayOfTheOnlySitePages(t *testing.T) {
	for _, gap := range []string{"3s", "1500ms"} {
		t.Run(gap, func(t *testing.T) {
			w := bootDeployment(t, func(s *setup) { s.Nodes = []string{"a1", "a2"} })
			w.visits("flap " + gap + " 4s lose-gateway a")
			for range 300 {
				if w.Advance(time.Second); slices.ContainsFunc(w.alarms(), isCritical) {
					return
				}
			}
			t.Errorf("clients have failed for %s of 5m, and the alarms are %v", w.clients[0].waited, w.alarms())
		})
	}
}

func TestRestartOfEachProxyCostsTwoMoves(t *testing.T) {
	for _, pause := range []string{"2s", "20s"} {
		t.Run(pause, func(t *testing.T) {
			var actions []string
			for _, node := range []string{"a1", "a2", "b1", "b2"} {
				actions = append(actions, "exit-proxy "+node+" 300ms", "wait "+pause)
			}
			bootDeployment(t, nil).limitMoves(2, append(actions, "wait 2m")...)
		})
	}
}

// The successor, a1, is still in the hold-down after its own restart when the proxy of a2 comes back.
func TestRestartedProxyLeavesTheServiceToItsSuccessor(t *testing.T) {
	for name, fault := range map[string]string{"it stays away": "exit-proxy a2", "it restarts": "exit-proxy a2 300ms"} {
		t.Run(name, func(t *testing.T) {
			w := bootDeployment(t, func(s *setup) { s.Service = "scope: site" })
			w.visits("exit-proxy a1 300ms", "wait 20s")
			w.limitMoves(1, fault, "wait 90s")
		})
	}
}

// If the restarts damped the nodes, a standby's damping would end before the active node's.
func TestRestartsOfSharedServersMoveNothingLater(t *testing.T) {
	for name, second := range map[string]string{"one restart": "", "two restarts": "lose-servers all all 1s"} {
		t.Run(name, func(t *testing.T) {
			w := bootDeployment(t, func(s *setup) { s.Service = "damping: {half_life: 3m}" })
			w.visits("lose-servers all all 1s", "wait 30s", second, "wait 10s")
			w.limitMoves(0, "wait 5m")
		})
	}
}

// The load fills the conntrack table of whichever node serves: after 20 s, and until that node has been without clients for 5 s.
func TestLoadThatFillsEachConntrackTablePages(t *testing.T) {
	w := bootDeployment(t, func(s *setup) { s.TwoFlows = true })
	busy, idle := map[*Host]time.Duration{}, map[*Host]time.Duration{}
	var paged, longestPage time.Duration
	const step = 500 * time.Millisecond
	for range 5 * time.Minute / step {
		w.Advance(step)
		for _, h := range w.Hosts {
			if slices.ContainsFunc(w.clients, func(c *client) bool { return c.arrival == h }) {
				busy[h], idle[h] = busy[h]+step, 0
			} else {
				busy[h], idle[h] = 0, idle[h]+step
			}
			if isFull := h.BlackHoles.has(ConntrackFull); (!isFull && busy[h] >= 20*time.Second) || (isFull && idle[h] >= 5*time.Second) {
				w.SetBlackHole(h, ConntrackFull, !isFull)
			}
		}
		if paged += step; !slices.ContainsFunc(w.alarms(), isCritical) {
			paged = 0
		}
		longestPage = max(longestPage, paged)
	}
	const alertRuleWait = 5 * time.Second
	if longestPage < alertRuleWait || len(w.clients[0].visited) > 3 {
		t.Errorf("clients went to %v, terminals were reset %d times, and no critical alarm stood for more than %s",
			w.clients[0].visited, w.takeResets("s0"), longestPage)
	}
}

func TestStepDownsAreDampedLikeFailedChecks(t *testing.T) {
	for name, fault := range map[string]string{
		"a health check": "fail s0 a1", "a member of the bond": "black-hole half-link a1", "a firewall": "black-hole host a1",
	} {
		t.Run(name, func(t *testing.T) {
			bootDeployment(t, func(s *setup) { s.TwoFlows = true }).limitMoves(3, "flap 20s 80s "+fault, "wait 6m")
		})
	}
}
