//go:build integration

package routers_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/test/banklab"
	"rhid/internal/test/labcluster"
)

// Each gap is shorter than the wait for a stalled router. The gaps must add up, so that the other site takes over, and only once.
func TestLANFailsAgainAndAgain(t *testing.T) {
	const (
		gaps      = 10
		gapLength = 3 * time.Second
		period    = 4 * time.Second
		waitLimit = 20 * time.Second
	)
	for name, tt := range map[string]struct {
		protocol banklab.Protocol
		fail     func(*banklab.Network) (repair func())
	}{
		"gateway":     {banklab.BGP, func(n *banklab.Network) func() { return n.DropFromLAN(gateway) }},
		"OSPF routes": {banklab.OSPF, (*banklab.Network).RemoveBeijingsRoutes},
	} {
		t.Run(name, func(t *testing.T) {
			n := start(t, banklab.Deployment{Protocol: tt.protocol, ManagementGossip: true})
			branches := watchBranches(n)
			for range gaps {
				began := time.Now()
				repair := tt.fail(n)
				time.Sleep(time.Until(began.Add(gapLength)))
				repair()
				time.Sleep(time.Until(began.Add(period)))
			}
			branches.expect(t, n, "a LAN that keeps failing", waitLimit, "lb-bj-1", "lb-sh-1")
			for _, b := range branches {
				if servers := b.successiveServers(); len(servers) > 2 {
					t.Errorf("%s was served by %v, want one move", b.name, servers)
				}
			}
		})
	}
}

// Both routers of Beijing drop the VIP on its way to their hosts, for 1.5 s in every 3.5 s. The second node there fares no better, so
// Shanghai must get the service, and keep it while the fault goes on.
func TestSiteDropsTheVIPAgainAndAgain(t *testing.T) {
	const (
		gaps      = 17
		gapLength = 1500 * time.Millisecond
		period    = 3500 * time.Millisecond
		dropsATM  = `table inet hole {
			chain forward { type filter hook forward priority 0; ip daddr 10.255.0.10 rt ip nexthop { 10.1.0.11, 10.1.0.12 } drop; }
		}`
	)
	n := start(t, banklab.Deployment{Protocol: banklab.BGP})
	onBothRouters := func(rules string) {
		n.Node("tor-bj").Must("nft", rules)
		n.Node("tor-bj2").Must("nft", rules)
	}
	branches := watchBranches(n)
	var lastGapsBegan time.Time
	for gap := range gaps {
		began := time.Now()
		if gap == gaps-3 {
			lastGapsBegan = began
		}
		onBothRouters(dropsATM)
		time.Sleep(time.Until(began.Add(gapLength)))
		onBothRouters("delete table inet hole")
		time.Sleep(time.Until(began.Add(period)))
	}
	for _, b := range branches {
		b.connections.Stop()
		var failed time.Duration
		for _, outage := range labcluster.Outages(b.connections.Attempts()) {
			failed += outage.Length()
			if outage.To.After(lastGapsBegan) {
				t.Errorf("%s still fails in the last three gaps", b.name)
			}
		}
		servers := b.successiveServers()
		t.Logf("%s has failed for %v, and was served by %v; %d resets", b.name, failed.Round(100*time.Millisecond), servers,
			b.terminals.Stop().Losses())
		if diff := cmp.Diff([]string{"lb-bj-1", "lb-bj-2", "lb-sh-1"}, servers); diff != "" {
			t.Errorf("the servers of %s (-want +got):\n%s", b.name, diff)
		}
	}
	explanation := strings.Join(strings.Fields(n.Node("lb-sh-1").Rhid("explain", "atm")), " ")
	if want := "Tried: lb-bj-1 (brief losses recur), lb-bj-2 (brief losses recur)."; !strings.Contains(explanation, want) {
		t.Errorf("rhid explain lacks %q: %s", want, explanation)
	}
}

// successiveServers returns the nodes that have served the branch. A node appears again each time that it has returned.
func (b branch) successiveServers() (servers []string) {
	for _, period := range labcluster.Periods(b.connections.Attempts()) {
		if !period.IsOutage() {
			servers = append(servers, period.Server)
		}
	}
	return slices.Compact(servers)
}
