//go:build integration

package twodc

import (
	"strings"
	"testing"

	"rhid/internal/test/lab"
)

func TestRollingUpgradeFromV08Release(t *testing.T) {
	from := upgradeSource{commit: lab.V08Release, afterFirstUpgrade: (*dc).wantDoctorToReachAllNodes}
	play(t, scenario{from.commit, from.testUpgradeAndRollback})
}

func TestRollingUpgradeFromV07Release(t *testing.T) {
	from := upgradeSource{commit: lab.V07Release, afterFirstUpgrade: (*dc).wantDoctorToReachAllNodes}
	play(t, scenario{from.commit, from.testUpgradeAndRollback})
}

func TestRollingUpgradeFromV06Release(t *testing.T) {
	from := upgradeSource{commit: lab.V06Release, afterFirstUpgrade: (*dc).wantDoctorToReachAllNodes}
	play(t, scenario{from.commit, from.testUpgradeAndRollback})
}

func TestRollingUpgradeFromV05Release(t *testing.T) {
	from := upgradeSource{commit: lab.V05Release, afterFirstUpgrade: (*dc).wantDoctorToReachAllNodes}
	play(t, scenario{from.commit, from.testUpgradeAndRollback})
}

func TestRollingUpgradeFromV04Release(t *testing.T) {
	from := upgradeSource{commit: lab.V04Release, afterFirstUpgrade: (*dc).wantDoctorToReachAllNodes}
	play(t, scenario{from.commit, from.testUpgradeAndRollback})
}

func TestRollingUpgradeFromV03Release(t *testing.T) {
	from := upgradeSource{commit: lab.V03Release, lacksPorts: true}
	play(t, scenario{from.commit, from.testUpgradeAndRollback})
}

func TestRollingUpgradeFromOldestRelease(t *testing.T) {
	from := upgradeSource{
		commit:            lab.OldestRelease,
		lacksPorts:        true,
		detection:         "detection: lan", // it cannot tell a busy peer from a failed one
		ignoredAlarm:      "said-dead",      // sometimes raised after a planned restart
		afterFirstUpgrade: (*dc).wantNewCommandsRefused,
	}
	play(t, scenario{from.commit, from.testUpgradeAndRollback})
}

// wantNewCommandsRefused runs on the first upgraded node, whose peers would ignore the commands.
func (d *dc) wantNewCommandsRefused(node string) {
	for command, want := range map[string]string{
		"switch atm --to site:b":                    "need a newer rhid on",
		"switch atm --to b1 --percent 30":           "upgrade them first: a2, b1",
		"drill service:atm --for 1s --why exercise": "on a2, b1 does not support drills",
	} {
		if out, err := d.Node(node).Run("sh", "-c", "rhid "+command+" 2>&1"); err == nil || !strings.Contains(out, want) {
			d.t.Fatalf("rhid %s among older nodes: %v: %s", command, err, out)
		}
	}
}
