package pathprobe

import (
	"maps"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// partitioned returns two nodes that know each other's uplinks, and whose own addresses no longer reach each other.
func partitioned() (a, b *node) {
	a = newNode("a", "key", Steady, testVIP)
	b = newNode("b", "key", Off, testVIP)
	a.uplink = netip.MustParseAddr("10.1.0.1")
	b.uplink = netip.MustParseAddr("10.1.0.2")
	b.run(time.Second, a)
	a.run(time.Second, b)
	b.run(time.Second, a)
	direct := func(g Gateway) bool { return g == Gateway{} }
	a.drops = direct
	b.drops = direct
	return a, b
}

func (n *node) peerResult() Result {
	maps.Copy(n.results, n.Collect())
	return n.results[Target{Kind: ToNode, Node: "b"}]
}

func TestUnheardNodeAnswersThroughItsRouter(t *testing.T) {
	a, b := partitioned()
	a.run(2*time.Second, b)
	a.expect(t, "while gossip works", lost)

	var troubles Troubles
	troubles.Add(Unable, "atm")
	a.SetUnheard(Unheard{Nodes: []string{"b"}})
	b.SetUnheard(Unheard{Nodes: []string{"a"}, Troubles: troubles})
	a.run(time.Second, b)
	a.expect(t, "without gossip", reachesB)
	if diff := cmp.Diff(Result{Lost: true, Troubles: &troubles}, a.peerResult()); diff != "" {
		t.Errorf("the peer's own address (-want +got):\n%s", diff)
	}

	a.SetUnheard(Unheard{})
	a.run(time.Second, b)
	if got := a.peerResult().Troubles; got != nil {
		t.Errorf("a node that is heard has the troubles %v", got)
	}
}

func TestReplayedRoutedAnswerChangesNothing(t *testing.T) {
	a, b := partitioned()
	a.SetUnheard(Unheard{Nodes: []string{"b"}})
	b.SetUnheard(Unheard{Nodes: []string{"a"}})
	_, recorded := a.run(time.Second, b)
	var troubles Troubles
	troubles.Add(Unable, "atm")
	b.SetUnheard(Unheard{Nodes: []string{"a"}, Troubles: troubles})
	a.run(steadyInterval, b)
	a.deliverAll(recorded)
	if got := a.peerResult().Troubles; len(recorded) == 0 || got == nil || *got != troubles {
		t.Errorf("after %d old answers, the troubles are %v", len(recorded), got)
	}
}

func TestTroublesKeepTheirWireFormat(t *testing.T) {
	var troubles Troubles
	troubles.Add(Unable, "atm")
	troubles.Add(ProbesLost, "pos")
	if want := (Troubles{2: 0x4, 13: 0x10}); troubles != want {
		t.Errorf("got %v, want %v", troubles, want)
	}
	if !troubles.MayHave(Unable, "atm") || troubles.MayHave(ProbesLost, "atm") || troubles.MayHave(Unable, "pos") {
		t.Errorf("%v has the wrong troubles", troubles)
	}
}
