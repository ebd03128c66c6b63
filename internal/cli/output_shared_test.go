package cli

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestEqualChangesShareALine(t *testing.T) {
	got := joinEqualChanges([]string{
		"bgp.hold: 9s -> 3s", "services.atm.check.fall: 3 -> 2", "services.web.check.fall: 4 -> 2", "services.pos.check.fall: 3 -> 2",
		"check atm changes", "check pos@10.9.1.1:80 changes", "check web ends",
	})
	want := []string{
		"bgp.hold: 9s -> 3s", "services.{atm, pos}.check.fall: 3 -> 2", "services.web.check.fall: 4 -> 2",
		"check {atm, pos@10.9.1.1:80} changes", "check web ends",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
