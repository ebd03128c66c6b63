//go:build integration

package announcing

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

// ranksDrain is the drain time at shutdown, which the test cuts short. It covers kernel.spacing and BIRD's 5 s between two LSAs.
const ranksDrain = 30 * time.Second

// TestCostOfRanks makes rhid announce at rank 0, at rank 2 and, with RHID_FULL, at rank 1, by draining at shutdown
// with orders of one and two nodes. The LSAs must carry each rank's cost in both families: FRR derives it from the
// tier's next hop or device, and BIRD from the metric.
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
			drain = 300 * time.Millisecond // this drain is not inspected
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
		p.Signal(syscall.SIGTERM) // a second signal skips the drain
		if err := p.Wait(ranksDrain); err != nil {
			t.Errorf("the end of rhid: %v", err)
		}
	}
}

// order returns a takeover order of n nodes, at least one.
func order(n int) string {
	out := "lb1"
	for i := 1; i < n; i++ {
		out += fmt.Sprintf(", other%d", i)
	}
	return out
}

// ownCost returns the metric of the LSA that lb1's daemon originated towards a router.
func (s *siteLab) ownCost(n *lab.Node, vip string) (int, bool) {
	s.t.Helper()
	id := "10.1.0.11"
	family := "o4"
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
