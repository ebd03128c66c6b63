package pathprobe

import (
	"maps"
	"net/netip"
	"testing"
	"time"
)

func TestOnlyServiceProbesThatPassShowAFilter(t *testing.T) {
	answers := map[uint16]PacketKind{443: Accept}
	a := newServiceProber(answers)
	a.uplink = netip.MustParseAddr("10.1.0.1")
	expect := func(when string, lost, filtered bool) {
		t.Helper()
		maps.Copy(a.results, a.Collect())
		if got := a.results[Target{Kind: ToUplink, Node: "a"}]; got.Lost != lost || got.Filtered != filtered {
			t.Errorf("%s: lost is %t and filtered is %t, want %t and %t", when, got.Lost, got.Filtered, lost, filtered)
		}
	}
	a.run(2*time.Second, a)
	expect("at rest", false, false)

	clear(answers)
	a.run(10*time.Second, nil)
	expect("a dead link", true, false)

	answers[443] = Refuse
	a.run(5*time.Second, nil)
	expect("a port refuses behind an access list", true, true)

	clear(answers)
	a.run(5*time.Second, nil)
	expect("a black hole behind the list", true, true)

	a.run(2*time.Second, a)
	expect("the list is removed", false, false)
	a.run(2*time.Second, nil)
	expect("the link dies afterwards", true, false)
}
