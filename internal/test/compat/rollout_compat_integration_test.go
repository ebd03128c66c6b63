//go:build integration

package compat

import (
	"testing"

	"rhid/internal/test/lab"
)

func TestRolloutBetweenVersions(t *testing.T) {
	testRolloutWithRelease(t, lab.LatestRelease)
}

// testRolloutWithRelease runs the CLI of one version against the agents and daemons of the
// other. The hosts must end as they do with the release alone.
func testRolloutWithRelease(t *testing.T, commit string) {
	released := lab.BuildRelease(t, commit)
	current := binary(t)
	for _, test := range []struct{ name, cli, installed string }{
		{"released nodes", current, released},
		{"released CLI", released, current},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := newFleet(t, test.installed)
			f.runInParallel()
			f.rollOutWith(test.cli, releaseDir(t, commit)+"/rollout")
			if len(f.observeHistory(test.cli)) == 0 {
				t.Error("the rollouts have left no revision")
			}
		})
	}
}
