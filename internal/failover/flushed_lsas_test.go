package failover

import (
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/sys/times"
)

// A node that is no candidate for a service must follow its withdrawals too, because its host has the flushed LSA.
func TestPeersWithdrawalKeepsLSAs(t *testing.T) {
	const ipv6 = `  - {name: atm, vips: ["fd00::10/128"], check: web, order: [peer], via: [kernel]}`
	for _, tt := range []struct {
		name, service         string
		self, peers, wantKept bool
	}{
		{"OSPF", atm("peer", "via: [kernel]"), true, true, true},
		{"a peer that cannot keep them", atm("peer", "via: [kernel]"), true, false, false},
		{"no read-back from FRR", atm("peer", "via: [kernel]"), false, true, false},
		{"BGP", atm("peer"), true, true, false},
		{"IPv6", ipv6, true, true, false},
	} {
		r := restingRig(t, threeNodes(tt.service), Options{KeepsLSAs: tt.self})
		for _, node := range r.gossip.Nodes {
			if tt.peers {
				node.State.Capabilities = append(node.State.Capabilities, cluster.CapabilityKeptLSAs)
			}
		}
		r.send(r.says("peer", "atm", activeIn(1)))
		withdrawnAt := r.node.Now
		r.send(r.says("peer", "atm", healthyStandby()))
		var want, got time.Time
		if tt.wantKept {
			want = withdrawnAt.Add(timing.FlushedLSAMemory)
		}
		for _, effects := range r.effects {
			got = times.Max(got, effects.KeepLSAsUntil)
		}
		if !got.Equal(want) {
			t.Errorf("%s: the LSAs are kept until %v, want %v", tt.name, got, want)
		}
	}
}
