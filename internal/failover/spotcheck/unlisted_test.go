package spotcheck

import (
	"net/netip"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
)

func TestDroppedClientsOfUnlistedPort(t *testing.T) {
	address := netip.MustParsePrefix("10.255.0.10/32")
	key := clientwatch.Port{Number: 443}
	servedByPeer := []cluster.SpotCheck{{VIP: address, Port: 443, Verdict: cluster.ClientsServed}}
	for name, tt := range map[string]struct {
		listeners []Listener
		ofPeers   []cluster.SpotCheck
		idle      time.Duration // between the peer's last client and the failures
		fails     bool
	}{
		"bound to the VIP":            {listeners: []Listener{{Port: 443}}, fails: true},
		"wildcard, never used":        {listeners: []Listener{{Port: 443, Wildcard: true}}},
		"wildcard, used at a peer":    {listeners: []Listener{{Port: 443, Wildcard: true}}, ofPeers: servedByPeer, fails: true},
		"wildcard, used long ago":     {listeners: []Listener{{Port: 443, Wildcard: true}}, ofPeers: servedByPeer, idle: useMemory},
		"no listener, used at a peer": {ofPeers: servedByPeer, fails: true},
		"no listener, and never used": {},
	} {
		var checks Checks
		unlisted := Unlisted{Listeners: tt.listeners}
		clock := timing.At(time.Unix(1000, 0))
		unlisted.TrackUse(&clock, address, nil, tt.ofPeers)
		unlisted.TrackUse(&clock, address, nil, nil)
		began := clock.Now.Add(tt.idle)
		dropped := clientwatch.Report{Ports: map[clientwatch.Port]clientwatch.PortReport{key: {Failed: 5, Repeated: 2, Ignored: true}}}
		for second := range 10 {
			clock = timing.At(began.Add(time.Duration(second) * time.Second))
			checks.Observe(address, &dropped, clock.Now)
			unlisted.TrackUse(&clock, address, checks.Published(), nil)
			checks.Update(&clock, unlisted.Gaps(address))
		}
		if fails := len(checks.Published()) == 1 && checks.Published()[0].IsOutage(); fails != tt.fails || checks.LockedOut() != nil {
			t.Errorf("%s: got the results %+v and the lockouts %+v; want an outage: %t", name, checks.Published(), checks.LockedOut(), tt.fails)
		}
	}
}
