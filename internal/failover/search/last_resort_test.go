package search

import (
	"testing"

	"rhid/cluster"
)

// If the choice depended on who announces, each change of a route would reverse it, and the routes would never come to rest.
func TestNodesThatServedNoPortAgreeOnTheLastResort(t *testing.T) {
	onePort, twoPorts := cluster.FailedPorts{{Port: 443}}, cluster.FailedPorts{{Port: 443}, {Port: 8443}}
	for name, tt := range map[string]struct {
		own, peer     cluster.FailedPorts
		peerIsEarlier bool
		wantYields    bool
	}{
		"the later node fails at fewer ports":   {own: onePort, peer: twoPorts, peerIsEarlier: true},
		"the earlier node fails at more ports":  {own: twoPorts, peer: onePort, wantYields: true},
		"the earlier node's ports are unknown":  {own: twoPorts, peerIsEarlier: true},
		"the later node fails at as many ports": {own: onePort, peer: onePort, peerIsEarlier: true, wantYields: true},
		"no node knows its ports":               {},
	} {
		t.Run(name, func(t *testing.T) {
			tried := cluster.Attempt{Tried: true}
			for _, role := range []Role{Active, Standby, Bystander} {
				for _, peerIsActive := range []bool{false, true} {
					in := Input{Role: role}
					in.Peers = []Peer{{Attempt: tried, SteppedDown: true, ActiveHere: peerIsActive, Earlier: tt.peerIsEarlier, FailedPorts: tt.peer}}
					node := transition{Machine: Machine{Attempt: tried, FailedPorts: tt.own}, in: &in}
					if got := node.hasBetterLastResort(); got != tt.wantYields {
						t.Errorf("role %v, the peer is active: %t: yields: %t, want %t", role, peerIsActive, got, tt.wantYields)
					}
				}
			}
		})
	}
}
