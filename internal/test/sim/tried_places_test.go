package sim

import (
	"slices"
	"testing"
	"time"
)

// The tests in this file show that a service leaves the place where it keeps failing, and that the record of attempts ends.

// bootProduction boots the reference deployment with gossip on the uplinks, as the production page has it.
func bootProduction(t *testing.T, policy Policy, twoFlows bool) *scene {
	t.Helper()
	return bootDeployment(t, func(s *setup) {
		s.Network = Network{Policy: policy, Reflect: true, InBandGossip: true, TwoFlows: twoFlows}
	})
}

// expectServedAt watches for 10 s, in which every client must be served by one node.
func (w *scene) expectServedAt(node string) {
	w.t.Helper()
	for range 10 * time.Second / sampleInterval {
		w.Advance(sampleInterval)
		if i := slices.IndexFunc(w.clients, func(c *client) bool { return c.server != w.Host(node) }); i >= 0 {
			w.t.Fatalf("%s is not served by %s, and the announcers are %v", w.clients[i], node, w.VIPs[0].announcers())
		}
	}
}

func TestServiceLeavesThePlaceThatKeepsFailing(t *testing.T) {
	for _, policy := range []Policy{PlainBGP, HostOSPF} {
		for fault, tt := range map[string]struct {
			moves int
			to    string
		}{
			"flap 1500ms 2s black-hole router a1":             {1, "a2"},
			"flap 1500ms 2s black-hole router a1,a2":          {2, "b1"},
			"flap 800ms 1s black-hole router a1,a2":           {2, "b1"},
			"flap 1500ms 2s black-hole host a1,a2":            {2, "b1"},
			"flap 1500ms 2s black-hole new-connections a1,a2": {2, "b1"},
			"flap 800ms 1s silence-link a1":                   {1, "a2"},
			"flap 850ms 2s silence-link a1":                   {1, "a2"},
		} {
			t.Run(string(policy)+", "+fault, func(t *testing.T) {
				w := bootProduction(t, policy, false)
				w.limitMoves(tt.moves, fault, "wait 2m")
				w.expectServedAt(tt.to)
			})
		}
	}
}

func TestOldBurstKeepsNoServiceAtAFullConntrackTable(t *testing.T) {
	w := bootProduction(t, PlainBGP, true)
	w.visits("black-hole conntrack all", "wait 10s", "undo black-hole conntrack all", "wait 5m")
	w.limitMoves(1, "black-hole conntrack a1", "wait 10s")
	w.expectServedAt("a2")
}

// The tables of a1 and a2 fill up in turn, and only that of a2 stays full.
func TestRecordOfAttemptsEnds(t *testing.T) {
	for name, end := range map[string]string{"by itself": "wait 10m", "by rhid failback": "failback cluster\nwait 10s"} {
		t.Run(name, func(t *testing.T) {
			w := bootDeployment(t, func(s *setup) {
				s.Nodes, s.TwoFlows, s.Service = []string{"a1", "a2"}, true, "failback: {mode: never}"
			})
			w.visits("black-hole conntrack a1", "wait 10s", "undo black-hole conntrack a1", "wait 10s")
			w.limitMoves(0, "black-hole conntrack a2", "wait 30s")
			w.limitMoves(1, end)
			w.expectServedAt("a1")
		})
	}
}

func TestRestartsOfASitesServersSendNoFailoverAcrossTheSites(t *testing.T) {
	const restart = "lose-servers active a1,a2 2s"
	for _, pause := range []string{"5s", "50s"} {
		t.Run(pause, func(t *testing.T) {
			w := bootProduction(t, PlainBGP, false)
			w.limitMoves(0, restart, "wait 10s", restart, "wait "+pause)
			w.limitMoves(1, "exit-proxy a1", "wait 2m")
			w.expectServedAt("a2")
		})
	}
}
