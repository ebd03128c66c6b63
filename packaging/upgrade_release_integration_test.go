//go:build integration

package packaging

import (
	"testing"

	"rhid/internal/test/lab"
)

func TestDebUpgradesRunningV08Release(t *testing.T) {
	testDebUpgrade(t, lab.V08Release)
}

func TestDebUpgradesRunningV07Release(t *testing.T) {
	testDebUpgrade(t, lab.V07Release)
}

// The package of 0.6.0 has stop-post in /usr/lib, and contains the labs' secrets.
func TestDebUpgradesRunningV06Release(t *testing.T) {
	testDebUpgrade(t, lab.V06Release)
}
