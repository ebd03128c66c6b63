package latency

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/dns/policy"
)

// testCluster has the nodes a (in bj), b and c (both in sh).
type testCluster struct {
	t        *testing.T
	nodes    map[string]*Coordinator // the live ones
	measured map[policy.Path]Measurement
	plans    map[string]*Plan
	failing  string
}

func newTestCluster(t *testing.T) *testCluster {
	c := &testCluster{
		t: t, nodes: map[string]*Coordinator{}, plans: map[string]*Plan{}, measured: map[policy.Path]Measurement{bj: steady(60), sh: steady(20)},
	}
	for _, node := range []string{"a", "b", "c"} {
		c.start(node)
	}
	c.exchange(strings.Repeat("a b c ", 4))
	c.expect("at first", "a", "sh<bj")
	c.measured[bj] = steady(19) // from now on, only the history explains the choice
	c.exchange("a b c a b c")
	return c
}

func (c *testCluster) start(node string) {
	c.nodes[node] = NewCoordinator(node, func(_ context.Context, peer, request string) ([]byte, error) {
		if peer == c.failing {
			return nil, errors.New("no answer")
		}
		return c.nodes[peer].Answer(request)
	})
}

func (c *testCluster) exchange(nodes string) {
	for node := range strings.FieldsSeq(nodes) {
		path := sh
		report := &Report{}
		if node == "a" {
			path = bj
		} else if node == "c" { // the only one that the resolver asks
			report.Resolvers = []Resolver{{resolver, 10}}
		}
		report.Paths = []PathResults{{path, map[netip.Addr]Measurement{resolver: c.measured[path]}}}
		peers := slices.DeleteFunc(slices.Collect(maps.Keys(c.nodes)), func(peer string) bool { return peer == node })
		c.nodes[node].Exchange(c.t.Context(), defaults(path), peers, report, func(plan *Plan) { c.plans[node] = plan })
	}
}

func (c *testCluster) expect(when, chooser, choice string) {
	c.t.Helper()
	for node, coordinator := range c.nodes {
		if coordinator.Status() == nil || node == c.failing {
			continue
		}
		plan := c.plans[node]
		got := coordinator.Status().Table.Chooser
		if got != chooser || len(plan.Targets) != 1 || order(plan.Settings.Paths, plan.Targets[0]) != choice {
			c.t.Errorf("%s, %s has %+v from %s, want %s from %s", when, node, plan.Targets, got, choice, chooser)
		}
	}
}

func TestChoiceOutlastsTheChooser(t *testing.T) {
	c := newTestCluster(t)
	delete(c.nodes, "a")
	c.exchange("c b c")
	c.expect("without a", "b", "sh<bj")
	c.start("a")
	c.exchange("b c")
	c.expect("while a starts", "b", "sh<bj")
	c.exchange("a b c")
	c.expect("after its restart", "a", "sh<bj")
	c.nodes["a"] = nil
	c.exchange("b c")
	c.expect("with latency off on a", "b", "sh<bj")
}

func TestChooserThatStartedAloneAdoptsTheLaterTable(t *testing.T) {
	c := newTestCluster(t)
	c.start("a")
	c.nodes["a"].Exchange(t.Context(), defaults(bj), nil, nil, func(*Plan) {})
	c.exchange("b c a b c")
	c.expect("after it has joined", "a", "sh<bj")
}

func TestUnresponsiveChooserIsPassedOver(t *testing.T) {
	c := newTestCluster(t)
	c.failing = "a"
	c.exchange(strings.Repeat("b c ", maxChooserFailures-1))
	c.expect("at first", "a", "sh<bj")
	c.exchange("b c")
	c.expect("later", "b", "sh<bj")
}

func TestOnlyAChangeWakesTheOtherNodes(t *testing.T) {
	c := newTestCluster(t)
	<-c.nodes["b"].wake
	c.exchange("a")
	unchanged := len(c.nodes["b"].wake)
	c.measured[bj] = steady(5)
	if c.exchange("a"); unchanged != 0 || len(c.nodes["b"].wake) != 1 {
		t.Errorf("woken %d times without a change, and %d with one", unchanged, len(c.nodes["b"].wake))
	}
}

func TestReportOfTheDNSProcessIsNotTrusted(t *testing.T) {
	s := defaults(bj)
	table := &Table{Entries: []Entry{{Address: resolver}, {Address: next}}}
	s.MaxResolvers = 5
	s.Deny = prefixes("10.0.0.0/8")
	results := map[netip.Addr]Measurement{resolver: steady(20), next: between(30, 20), nthNetwork(0): steady(1)}
	report := &Report{
		Resolvers: []Resolver{{resolver, 1 << 63}, {resolver.Next(), 1}, {addr("127.0.0.1"), 1}, {addr("10.0.0.1"), 1}, {}, {next, 1}},
		Paths:     []PathResults{{sh, results}, {bj, results}, {bj, results}},
		Counters:  Counters{Error: "\x1b" + strings.Repeat("x", 1000)},
	}
	want := &Report{
		Resolvers: []Resolver{{resolver, maxQueries}},
		Paths:     []PathResults{{bj, map[netip.Addr]Measurement{resolver: steady(20)}}},
		Counters:  Counters{Error: strings.Repeat("x", maxErrorText-1)},
	}
	if diff := cmp.Diff(want, report.sanitised(s, table), addresses); diff != "" {
		t.Error(diff)
	}
}
