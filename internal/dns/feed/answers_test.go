package feed

import (
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"rhid/internal/dns/policy"
)

func TestAnswersAreSentOnlyWhenChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, r := connectInMemory(t)
		var previous *policy.Answer
		for i, step := range []struct {
			weights []int // one name for each
			pin     string
			reused  bool
		}{
			{[]int{1}, "", false}, {[]int{1}, "a", true}, {[]int{1}, "b", true},
			{[]int{2}, "b", false}, {[]int{2, 3}, "b", false}, {[]int{2, 3}, "", true}, {[]int{2}, "", false},
		} {
			sent := snapshotOf("zone", nil)
			zone := &sent.Table.Zones[0]
			for _, weight := range step.weights {
				zone.Names = append(zone.Names, policy.Name{Pin: step.pin, Answers: []policy.Answer{{Weight: weight}}})
			}
			p.Publish(sent)
			got := (<-r.applied).Table
			if diff := cmp.Diff(sent.Table, got, cmpopts.EquateComparable(netip.Addr{})); diff != "" {
				t.Fatalf("step %d (-sent +received):\n%s", i, diff)
			}
			first := &got.Zones[0].Names[0].Answers[0]
			if reused := first == previous; reused != step.reused {
				t.Errorf("step %d: answers reused: %t, want %t", i, reused, step.reused)
			}
			previous = first
		}
	})
}
