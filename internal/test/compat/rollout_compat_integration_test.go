//go:build integration

package compat

import (
	"testing"

	"rhid/internal/test/lab"
)

// TestRolloutBetweenVersions runs the CLI of one version against the agents and daemons of the
// other. The hosts must end as they do with the release alone.
func TestRolloutBetweenVersions(t *testing.T) {
	released := lab.BuildRelease(t, lab.LatestRelease)
	current := binary(t)
	for _, test := range []struct{ name, cli, installed string }{
		{"released nodes", current, released},
		{"released CLI", released, current},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := newFleet(t, test.installed)
			f.runInParallel()
			f.rollOutWith(test.cli, releaseDir(t, lab.LatestRelease)+"/rollout")
			if len(f.observeHistory(test.cli)) == 0 {
				t.Error("the rollouts have left no revision")
			}
		})
	}
}
