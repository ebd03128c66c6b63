//go:build integration

package routers_test

import (
	"slices"
	"testing"
	"time"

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

// successiveServers returns the nodes that have served the branch. A node appears again each time that it has returned.
func (b branch) successiveServers() (servers []string) {
	for _, period := range labcluster.Periods(b.connections.Attempts()) {
		if !period.IsOutage() {
			servers = append(servers, period.Server)
		}
	}
	return slices.Compact(servers)
}
