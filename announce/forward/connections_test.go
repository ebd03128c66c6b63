package forward

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/sys/conncount"
)

func TestIncompleteCountNeverSaysZero(t *testing.T) {
	busy := netip.MustParsePrefix("192.0.2.0/30")
	idle := netip.MustParsePrefix("192.0.2.9/32")
	open := map[netip.Addr]int{busy.Addr(): 2, busy.Addr().Next(): 3, netip.MustParseAddr("fd00::1"): 7}
	for incomplete, want := range map[bool]map[netip.Prefix]int{false: {busy: 5, idle: 0}, true: {busy: 5}} {
		got := sumByVIP(&conncount.Counts{Open: open, Incomplete: incomplete}, []VIP{{Prefix: busy}, {Prefix: idle}})
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("incomplete: %t (-want +got):\n%s", incomplete, diff)
		}
	}
}

func TestLastingErrorOfTheCountIsSignalledOnce(t *testing.T) {
	f := New(Options{})
	f.Set(Desired{VIPs: []VIP{{Prefix: netip.MustParsePrefix("192.0.2.1/32")}}})
	for i, step := range []struct {
		err                  error
		requested, signalled bool
	}{{errors.New("a"), false, true}, {errors.New("a"), false, false}, {errors.New("a"), true, true}, {nil, false, true}} {
		f.publishCounts(&conncount.Counts{Err: step.err, Incomplete: step.err != nil}, step.requested)
		signalled := len(f.changed) > 0
		if signalled {
			<-f.changed
		}
		if signalled != step.signalled {
			t.Errorf("step %d: signalled is %t", i, signalled)
		}
	}
}
