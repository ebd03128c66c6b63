package retention

import (
	"net/netip"
	"testing"
	"time"

	"rhid/announce"
	"rhid/cluster"
)

// exports makes a peer the active node, with the given part in forwarding.
func (f *fixture) exports(node string, forwarding cluster.Forwarding) {
	state := cluster.ServiceState{Forwarding: forwarding, Places: 1}
	state.Announcing = true
	f.v.Node.Peer(node).State = &cluster.State{Services: map[string]cluster.ServiceState{"atm": state}}
}

func TestConnectionsAreKeptOnlyWhereThatIsProved(t *testing.T) {
	works := cluster.Forwarding{Role: cluster.ChainActive}
	for name, tt := range map[string]struct {
		successor cluster.Forwarding
		change    func(*fixture)
		isKept    bool
	}{
		"everything works":             {works, func(*fixture) {}, true},
		"a release without the tunnel": {cluster.Forwarding{}, func(*fixture) {}, false},
		"the successor's firewall":     {cluster.Forwarding{Role: cluster.ChainActive, CannotForward: true}, func(*fixture) {}, false},
		"another LAN":                  {works, func(f *fixture) { f.v.Model.TunnelPeers = []string{"b"} }, false},
		"a closed port":                {works, func(f *fixture) { f.forwarding.observed.Proven = nil }, false},
		"this host's reverse-path filter": {works, func(f *fixture) {
			f.forwarding.observed.DropsForwarded = map[netip.Prefix]bool{f.v.VIPs()[1]: true}
		}, false},
	} {
		f := newRetaining(20)
		f.exports("a", tt.successor)
		tt.change(f)
		expect(t, name+": proved", len(f.KeptBy()) > 0, tt.isKept)
		f.adjust(announce.Withdraw)
		_, unconfirmed := f.Published()
		expect(t, name+": a drain must not report the connections as kept", unconfirmed, !tt.isKept)
		expect(t, name+": retains", f.roleAfter(time.Minute) == cluster.ChainRetaining, tt.isKept)
	}
}

func TestIdleConnectionsOutlastAnInterruptionOfTheTunnel(t *testing.T) {
	f := newRetaining(20)
	f.exports("a", cluster.Forwarding{Role: cluster.ChainActive})
	f.adjust(announce.Withdraw)
	f.forwarding.observed.Proven = nil
	f.adjust(announce.Withdraw)
	expect(t, "role", f.roleAfter(time.Minute), cluster.ChainRetaining)
}

func TestNothingIsForwardedBeyondTheLANOrIntoAFilter(t *testing.T) {
	f := newFixture(nil)
	f.v.Model.TunnelPeers = []string{"a", "b"}
	f.exports("a", cluster.Forwarding{Role: cluster.ChainRetaining})
	f.exports("b", cluster.Forwarding{Role: cluster.ChainRetaining, DropsForwarded: true})
	f.exports("z", cluster.Forwarding{Role: cluster.ChainRetaining})
	f.adjust(announce.Announce)
	_, chain := f.Status()
	expect(t, "chain", chain, []string{"a"})
}
