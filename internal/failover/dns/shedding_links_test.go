package dns

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// These times are in seconds. The interval is the default, and the lag is how late a share shows in the links' loads.
const tick, stepInterval, clientLag, hour = 2, 30, 20, 3600

// linkCluster has one node and one link in each site. The name www sheds from the links, with every default.
type linkCluster struct {
	nodes    []*Steering
	capacity []float64
	overload map[int]bool // the nodes whose overload check fails
	shares   [][]int      // by tick and site, beginning one lag before the start
}

func newLinkCluster(t *testing.T, more string, capacity ...float64) *linkCluster {
	t.Helper()
	var sites, nodes, answers []string
	for i := range capacity {
		sites = append(sites, fmt.Sprintf("{name: s%d, links: [{name: s%[1]d, check: ping, load: traffic}]}", i))
		nodes = append(nodes, fmt.Sprintf("{name: s%d, site: s%[1]d, address: 10.%[1]d.0.1}", i))
		answers = append(answers, fmt.Sprintf("{address: 192.0.2.1%d, site: s%[1]d, link: s%[1]d}", i))
	}
	cfg, err := config.Parse("rhid.yaml", fmt.Appendf(nil, `
cluster: {insecure: true}
checks: {ping: {type: icmp, address: 203.0.113.1}, traffic: {type: utilisation, device: eth1, capacity: 1Gbit}}
sites: [%s]
nodes: [%s]
services: [{name: web, check: {type: tcp, address: "self:443"}}]
dns:
  zones: [{zone: example, nameservers: {ns: [192.0.2.53]}, names: [{name: www, services: [web], shed: {links: true}, answers: [%s]}]}]
%s`, strings.Join(sites, ", "), strings.Join(nodes, ", "), strings.Join(answers, ", "), more), nil)
	if err != nil {
		t.Fatal(err)
	}
	c := &linkCluster{capacity: capacity, shares: slices.Repeat([][]int{make([]int, len(capacity))}, clientLag/tick)}
	for _, self := range cfg.NodeNames() {
		m, err := model.New(cfg, self, model.Extra{})
		if err != nil {
			t.Fatal(err)
		}
		node := &view.Node{Clock: timing.At(time.Unix(1e9, 0)), Model: m}
		node.Cluster.Certainty = cluster.Settled
		node.Published.Services = map[string]cluster.ServiceState{"web": {State: services.State{Fitness: services.Ready}}}
		for _, peer := range cfg.NodeNames() {
			if peer != self {
				node.Cluster.Nodes = append(node.Cluster.Nodes, cluster.NodeView{Name: peer, Site: peer, Liveness: cluster.Alive})
			}
		}
		s := New(node)
		s.Configure()
		s.Summarise(allWell(s))
		c.nodes = append(c.nodes, s)
	}
	return c
}

// use returns the percentage of each link that is in use. A demand is a percentage of its own link. As in the package
// policy, a shed client goes to any site that does not shed it too, and stays if there is none.
func (c *linkCluster) use(demand []float64, shares []int) []float64 {
	used := slices.Clone(demand)
	for from, share := range shares {
		for tenth := 0; tenth < share; tenth += 10 {
			var receivers []int
			for to := range shares {
				if shares[to] <= tenth {
					receivers = append(receivers, to)
				}
			}
			for _, to := range receivers {
				moved := demand[from] / 10 / float64(len(receivers))
				used[from] -= moved
				used[to] += moved * c.capacity[from] / c.capacity[to]
			}
		}
	}
	return used
}

func loadAt(percent float64) cluster.Load {
	switch {
	case percent > 80:
		return cluster.LoadBusy
	case percent > 60:
		return cluster.LoadHigh
	}
	return cluster.LoadLow
}

// advance runs one tick, and returns the use of each link in it.
func (c *linkCluster) advance(demand []float64) []float64 {
	ticks := len(c.shares) - clientLag/tick
	used := c.use(demand, c.shares[ticks])
	shares := make([]int, len(c.nodes))
	for isDue := true; isDue; { // Gossip and the follow-up of an update take far less than a tick.
		isDue = false
		for i, s := range c.nodes {
			s.node.Clock = timing.At(time.Unix(1e9+int64(ticks*tick), 0))
			shares[i] = c.update(i, used)
			isDue = isDue || s.Deadline().Equal(s.node.Now.Add(timing.FollowUp))
		}
	}
	c.shares = append(c.shares, shares)
	return used
}

// update runs one node, gossips its report, and returns its share.
func (c *linkCluster) update(i int, used []float64) int {
	s := c.nodes[i]
	self := s.node.Self()
	key := "www.example. " + self
	health := Health{Links: map[string]control.Condition{self: {State: checks.Up}}, LinkLoads: map[string]cluster.Load{self: loadAt(used[i])}}
	if c.overload[i] {
		health.Overload.State = checks.Down
	}
	own, _ := s.Update(health)
	for _, peer := range c.nodes {
		for j := range peer.node.Cluster.Nodes {
			if n := &peer.node.Cluster.Nodes[j]; n.Name == self {
				n.State = &cluster.State{DNS: own}
			}
		}
	}
	return max(own.NameShed[key], own.Shed)
}

// harm runs the cluster. It returns the longest and the total time for which a link was full that would not have been
// without shedding.
func (c *linkCluster) harm(seconds int, demand func(second int) []float64) (longest, total int) {
	fullFor := make([]int, len(c.nodes))
	for second := 0; second < seconds; second += tick {
		unshed := demand(second)
		for i, used := range c.advance(unshed) {
			if used <= 100 || unshed[i] > 100 {
				fullFor[i] = 0
				continue
			}
			fullFor[i] += tick
			total += tick
			longest = max(longest, fullFor[i])
		}
	}
	return longest, total
}

// history returns the successive shares of a site.
func (c *linkCluster) history(site int) (shares []int) {
	for _, all := range c.shares {
		shares = append(shares, all[site])
	}
	return slices.Compact(shares)
}

func steady(demand ...float64) func(int) []float64 { return func(int) []float64 { return demand } }

// randomLinks draws two or three capacities between 1 and 10, and a demand that drifts. With jumps, it also takes any
// other value at once, every five minutes on average.
func randomLinks(seed uint64, jumps bool) (capacity []float64, demand func(int) []float64) {
	r := rand.New(rand.NewPCG(seed, 0))
	var current []float64
	for range 2 + seed%2 {
		capacity = append(capacity, []float64{1, 1, 2, 5, 10, 1 + 9*r.Float64()}[r.IntN(6)])
		current = append(current, 130*r.Float64())
	}
	return capacity, func(int) []float64 {
		for i := range current {
			current[i] = min(max(current[i]+2*r.NormFloat64(), 0), 150)
			if jumps && r.IntN(300/tick) == 0 {
				current[i] = 130 * r.Float64()
			}
		}
		return current
	}
}

func TestSheddingFillsNoLinkForLongerThanOneStep(t *testing.T) {
	for _, jumps := range []bool{false, true} {
		worst := 0
		for seed := range uint64(40) {
			capacity, demand := randomLinks(seed, jumps)
			longest, _ := newLinkCluster(t, "", capacity...).harm(hour/2, demand)
			worst = max(worst, longest)
			limit := stepInterval
			if jumps { // A jump that coincides with a step is taken for its effect, until clients have followed the step back.
				limit += clientLag
			}
			if longest > limit {
				t.Errorf("seed %d, jumps %t, capacities %.1f: shedding has filled a link for %d s", seed, jumps, capacity, longest)
			}
		}
		t.Logf("jumps %t: at most %d s", jumps, worst)
	}
}

func TestStepThatFillsASmallLinkIsTriedLaterAndLater(t *testing.T) {
	c := newLinkCluster(t, "", 10, 1)
	longest, total := c.harm(hour, steady(85, 55))
	var tries []int
	for i := 1; i < len(c.shares); i++ {
		if c.shares[i][0] > c.shares[i-1][0] {
			tries = append(tries, i*tick)
		}
	}
	if t.Logf("full for %d s in all; tries at %v s", total, tries); longest > clientLag || len(tries) < 5 || len(tries) > 8 {
		t.Fatalf("full for %d s at a time", longest)
	}
	for i := 2; i < 5; i++ {
		if tries[i]-tries[i-1] <= tries[i-1]-tries[i-2] {
			t.Errorf("try %d has not waited longer than the one before", i+1)
		}
	}
}

func TestSheddingKeepsTheStepsThatHelp(t *testing.T) {
	for name, tt := range map[string]struct {
		capacity, demand []float64
		want             []int
	}{
		"equal links":                  {[]float64{1, 1}, []float64{110, 10}, []int{0, 10, 20, 30}},
		"only the last step goes back": {[]float64{2, 1}, []float64{120, 35}, []int{0, 10, 20, 10, 20, 10}},
		"two busy links step together": {[]float64{1, 1, 10}, []float64{110, 110, 10}, []int{0, 10, 20, 30}},
		"every link is full":           {[]float64{1, 1, 1}, []float64{100, 100, 100}, []int{0}},
	} {
		c := newLinkCluster(t, "", tt.capacity...)
		if c.harm(240, steady(tt.demand...)); !slices.Equal(c.history(0), tt.want) {
			t.Errorf("%s: %v, want %v", name, c.history(0), tt.want)
		}
	}
}

func TestOverloadedNodeFillsNoLink(t *testing.T) {
	c := newLinkCluster(t, "", 10, 1)
	c.overload = map[int]bool{0: true}
	if longest, total := c.harm(hour, steady(55, 55)); longest == 0 || longest > stepInterval || total > hour/10 {
		t.Errorf("the small link was full for %d s at a time, and %d s in all", longest, total)
	}
}

func TestColocatedGroupShedsNothingToItsInactiveSite(t *testing.T) {
	for _, overloaded := range []bool{false, true} {
		c := newLinkCluster(t, "groups: [{name: bank, services: [web], colocate: site, sites: [s0, s1]}]", 1, 1)
		c.overload = map[int]bool{0: overloaded}
		c.harm(120, steady(100, 0))
		if name := c.nodes[0].names["www.example"]; name.Active != "s0" || name.Sites["s0"].Shed != 0 || name.LinkLoads["s0"].Shed != 0 {
			t.Errorf("overloaded %t: %+v", overloaded, name)
		}
	}
}
