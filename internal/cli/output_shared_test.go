package cli

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/services"
)

func TestEqualChangesShareALine(t *testing.T) {
	setting := func(effect string, path ...string) services.Change {
		return services.Change{Kind: services.ChangeSetting, Path: path, Effect: effect}
	}
	check := func(name, effect string) services.Change {
		return services.Change{Kind: services.ChangeCheck, Name: name, Effect: effect}
	}
	got := joinEqualChanges([]services.Change{
		setting("9s -> 3s", "bgp", "hold"), setting("3 -> 2", "services", "atm", "check", "fall"),
		setting("4 -> 2", "services", "web", "check", "fall"), setting("3 -> 2", "services", "pos.v2", "check", "fall"),
		check("atm", "changes"), check("pos@10.9.1.1:80", "changes"), check("web", "ends"),
	})
	want := []string{
		"bgp.hold: 9s -> 3s", "services.{atm, pos.v2}.check.fall: 3 -> 2", "services.web.check.fall: 4 -> 2",
		"check {atm, pos@10.9.1.1:80} changes", "check web ends",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
