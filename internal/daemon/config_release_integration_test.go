//go:build integration

package daemon

import (
	"testing"

	"rhid/internal/test/lab"
)

func TestResolvedExamplesLoadInOlderReleases(t *testing.T) {
	t.Parallel()
	for _, release := range []string{
		lab.OldestRelease, lab.V03Release, lab.V04Release, lab.V05Release, lab.V06Release, lab.V07Release, lab.V08Release,
	} {
		t.Run(release, func(t *testing.T) { testResolvedExamplesLoad(t, release) })
	}
}
