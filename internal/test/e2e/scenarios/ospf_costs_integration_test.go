//go:build integration

package scenarios

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// ranksDrain is how long rhid drains at its end, which the test cuts short: long
// enough for kernel.spacing, and for BIRD, which lets 5 s pass between two LSAs.
const ranksDrain = 30 * time.Second

// TestCostOfRanks has rhid drain at its end, with orders of one and of two nodes,
// and so announce at rank 0, at 2, and with RHID_FULL at 1: the LSAs have the cost
// of each, in IPv4 and in IPv6, through FRR by the tier's next hop or device and
// through BIRD by the metric.
func TestCostOfRanks(t *testing.T) {
	t.Parallel()
	s := startSite(t, lab.Options{})
	ranks := []int{0, 2}
	if os.Getenv("RHID_FULL") != "" {
		ranks = []int{0, 1, 2}
	}
	for _, rank := range ranks {
		metric := 10 + 90*rank
		frr := []int{10, 100, 200}[rank]
		nodes := "  - {name: lb1, site: beijing, address: 10.1.0.11}\n"
		for i := 1; i < rank; i++ {
			nodes += fmt.Sprintf("  - {name: other%d, site: beijing, address: 10.1.0.%d}\n", i, 100+i)
		}
		text := strings.Replace(s.shipped(), "  - {name: lb1, site: beijing, address: 10.1.0.11}\n", nodes, 1)
		drain := ranksDrain
		if rank == 0 {
			drain = 300 * time.Millisecond // nobody looks at it
		}
		text = strings.Replace(text, "cluster:\n",
			fmt.Sprintf("stop: {drain_time: %v, timeout: %v}\ncluster:\n  insecure: true\n  settle_timeout: 1s\n", drain, 2*ranksDrain), 1)
		text = strings.Replace(text, "    via: [kernel]\n", "    via: [kernel]\n    order: ["+order(rank)+"]\n", 1)
		p := s.run(text)
		s.waitBranch(siteCounter, siteCounter6)
		if rank > 0 {
			p.Signal(syscall.SIGTERM)
		}
		for _, c := range []struct {
			node *lab.Node
			vip  string
			cost int
		}{
			{s.coreFRR, siteCounter, frr}, {s.coreBird, siteCounter, metric},
			{s.coreFRR, siteCounter6, frr}, {s.coreBird, siteCounter6, metric},
		} {
			s.WaitFor(fmt.Sprintf("rank %d: cost %d of %s from the side of %s", rank, c.cost, c.vip, c.node.Name), ranksDrain, func() bool {
				got, ok := s.ownCost(c.node, c.vip)
				return ok && got == c.cost
			})
			t.Logf("rank %d: %-17s %s: external cost %d", rank, c.vip, c.node.Name, c.cost)
		}
		p.Signal(syscall.SIGTERM) // the second one skips the drain
		if err := p.Wait(ranksDrain); err != nil {
			t.Errorf("the end of rhid: %v", err)
		}
	}
}

// order is an order of so many nodes, one at the least.
func order(n int) string {
	out := "lb1"
	for i := 1; i < n; i++ {
		out += fmt.Sprintf(", other%d", i)
	}
	return out
}

// ownCost is the metric of the LSA that the daemon of lb1 on a router's side has
// originated.
func (s *siteLab) ownCost(n *lab.Node, vip string) (int, bool) {
	s.t.Helper()
	id, family := "10.1.0.11", "o4"
	if n == s.coreBird {
		id = "10.1.0.12"
	}
	if netip.MustParsePrefix(vip).Addr().Is6() {
		family = "o6"
	}
	// core-bird prints both daemons' LSAs, whichever is best.
	own := false
	for line := range strings.Lines(s.coreBird.Must("birdc", "show", "ospf", "state", "all", family)) {
		f := strings.Fields(line)
		switch {
		case len(f) == 2 && f[0] == "router" && strings.HasPrefix(line, "\trouter"):
			own = f[1] == id
		case own && len(f) > 3 && f[0] == "external" && f[1] == vip:
			var cost int
			_, err := fmt.Sscan(f[3], &cost)
			return cost, err == nil
		}
	}
	return 0, false
}
