package cli

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
)

// scripted answers each status request with the next state of one service, and then repeats the last.
type scripted struct {
	control.Source

	states   []control.Service
	requests atomic.Int32
}

func (s *scripted) Status(context.Context) (control.Status, error) {
	n := min(int(s.requests.Add(1)), len(s.states))
	return control.Status{Services: s.states[n-1 : n]}, nil
}

// activeOn returns a served service that site b reaches at a node, and site a as given.
func activeOn(node string, stateFromA control.PathState, reachedFromA ...string) control.Service {
	vip := netip.MustParsePrefix("10.255.0.10/32")
	reached := func(site string, nodes ...string) control.Evidence {
		return control.Evidence{
			VIP: vip, Site: site, State: control.StateUp, Basis: control.BasisRoute, Nodes: nodes,
			Detail: "the route leads to " + strings.Join(nodes, ", "),
		}
	}
	s := control.Service{
		State: control.StateUp, Delivery: control.DeliveryServed,
		Name: "atm", Holders: []control.Holder{{Node: node, Exported: 1, Of: 1}},
		Election: &control.Election{Candidates: []string{"a1", "b1"}, Elected: []string{node}},
		Paths: control.Paths{
			{VIP: vip, Site: "a", State: stateFromA, Nodes: reachedFromA},
			{VIP: vip, Site: "b", State: control.PathReached, Nodes: []string{node}},
		},
		Evidence: []control.Evidence{reached("a", reachedFromA...), reached("b", node)},
	}
	fromA := &s.Evidence[0]
	switch stateFromA {
	case control.PathUnreachable:
		s.State = control.StateDegraded
		s.Delivery = control.DeliveryPartial
		fromA.State = control.StateDown
		fromA.Basis = control.BasisProbesLost
		fromA.Detail = "the path probes reach no node"
	case control.PathUnverified:
		fromA.State = control.StateUnverified
		fromA.Basis = control.BasisProbesUnanswered
		fromA.Detail = "no probe confirms it"
	default:
	}
	return s
}

// withoutPorts returns a service whose routes work, but prove nothing about its ports.
func withoutPorts(s control.Service) control.Service {
	s.State = control.StateUnverified
	s.Delivery = control.DeliveryUnverified
	s.Summary = "it lists no ports"
	s.Evidence = slices.Clone(s.Evidence)
	for i := range s.Evidence {
		s.Evidence[i].State = control.StateUnverified
	}
	return s
}

func TestWaitResultFollowsHandoversAndPathProbes(t *testing.T) {
	const probes = "atm: 10.255.0.10/32 from site a: "
	const verified = "verified: 1 service, by path probes"
	done := activeOn("b1", control.PathReached, "b1")
	stale := activeOn("b1", control.PathReached, "a1")
	guarded := done
	blocked := stale
	guarded.Handovers = []control.Handover{{Node: "a1", State: "guarded-withdrawal", Detail: "probing"}}
	blocked.Handovers = []control.Handover{{Node: "a1", State: "blocked", Detail: "no path"}}
	blocked.Holders = []control.Holder{{Node: "b1", Exported: 1}, {Node: "a1", Exported: 1}}
	type states = []control.Service
	for _, tt := range []struct {
		name   string
		states states
		limit  time.Duration
		stderr string
		result string // empty if the command fails
	}{
		{"guarded withdrawal", states{guarded, guarded, done}, time.Minute, "", verified},
		{"still guarded", states{guarded}, 0, "atm: a1 has withdrawn it: rhid is checking that traffic reaches the next node\n", ""},
		{"no ports", states{withoutPorts(stale), withoutPorts(done)}, time.Minute, "", "unverified: atm: it lists no ports; check from a client"},
		{
			"no ports, and no time to catch up", states{withoutPorts(stale)}, 0, "",
			"unverified: atm: the last result is from before the move: 10.255.0.10/32 from site a: the route leads to a1",
		},
		{"probes catch up", states{stale, done}, time.Minute, "", verified},
		{
			"no time to catch up", states{stale}, 0, "",
			"unverified: atm: the last result is from before the move: 10.255.0.10/32 from site a: the route leads to a1",
		},
		{
			"firewall", states{activeOn("b1", control.PathUnverified)}, 0, "",
			"verified: 1 service, by path probes; but not from every site: " + probes + "no probe confirms it",
		},
		{"blocked", states{blocked}, 0, "not done after 0s:\n  atm: a1 still announces it: the handover is blocked: no path\n", ""},
		{"moved and unreachable", states{activeOn("b1", control.PathUnreachable)}, 0, probes + "the path probes reach no node\n", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var stderr bytes.Buffer
			cmd := new(cobra.Command)
			cmd.SetContext(t.Context())
			cmd.SetErr(&stderr)
			w := waiter{
				client: controlhttp.NewClient(serving(t, &scripted{states: tt.states})), subject: "cluster",
				before: &control.Status{Services: states{activeOn("a1", control.PathReached, "a1")}},
			}
			got := ""
			if result, err := w.wait(cmd, tt.limit, "not done"); err == nil {
				got = result.String()
			}
			if got != tt.result || !strings.HasSuffix(stderr.String(), tt.stderr) {
				t.Errorf("got %q and stderr %q, want %q and %q", got, stderr.String(), tt.result, tt.stderr)
			}
		})
	}
}

func TestProgressIsBoundedAndShowsChanges(t *testing.T) {
	var pending []string
	for i := range 4000 {
		pending = append(pending, fmt.Sprint("s", i))
	}
	var out bytes.Buffer
	now := time.Now()
	p := progress{out: &out}
	serving := func() string { return "s0 by a1" }
	p.report(nil, serving, now)
	p.report(pending, serving, now)
	p.report(pending[1:], serving, now.Add(pollInterval))
	for _, step := range [][]string{pending, pending[:2], pending[1:3]} {
		now = now.Add(progressInterval)
		p.report(step, serving, now)
	}
	if diff := cmp.Diff("serving: s0 by a1\nwaiting: s0 (and 3999 more)\nwaiting: s0\nwaiting: s1\nwaiting: s2\n", out.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestWaitExplainsItselfAtOnce(t *testing.T) {
	done := activeOn("b1", control.PathReached, "b1")
	heldDown := activeOn("a1", control.PathReached, "a1")
	heldDown.Election.Returning = map[string]string{"b1": "check atm is up; healthy since 22:00:00 +0800, ready after 1m0s"}
	heldDown.Election.ReturningBrief = map[string]string{"b1": "healthy since 22:00:00 +0800, ready after 1m0s"}
	handingOver := done
	handingOver.Holders = []control.Holder{{Node: "b1", Exported: 1}, {Node: "a1", Exported: 1}}
	handingOver.Handovers = []control.Handover{{
		Node: "a1", State: "awaiting-proof", Detail: "OSPF routers may reject the route",
		ExpectedBy: time.Date(2026, 3, 1, 22, 0, 20, 0, time.Local),
	}}
	for want, first := range map[string]control.Service{
		"serving: atm by a1\nwaiting: atm: b1 takes it back after its hold-down: healthy since 22:00:00 +0800, ready after 1m0s\n": heldDown,

		"serving: atm by b1\nwaiting: atm: a1 still announces it: OSPF routers may reject the route; expected to end by 22:00:20\n": handingOver,

		"": done,
	} {
		var stderr bytes.Buffer
		cmd := new(cobra.Command)
		cmd.SetContext(t.Context())
		cmd.SetErr(&stderr)
		w := waiter{
			client: controlhttp.NewClient(serving(t, &scripted{states: []control.Service{first, done}})), subject: "cluster",
			before: &control.Status{Services: []control.Service{activeOn("a1", control.PathReached, "a1")}},
		}
		if _, err := w.wait(cmd, time.Minute, "not done"); err != nil {
			t.Error(err)
		}
		if diff := cmp.Diff(want, stderr.String()); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
