//go:build integration

package compat

import (
	"testing"

	"rhid/internal/test/lab"
)

func TestRolloutWithV08Release(t *testing.T) {
	testRolloutWithRelease(t, lab.V08Release)
}

func TestRolloutWithV07Release(t *testing.T) {
	testRolloutWithRelease(t, lab.V07Release)
}

func TestRolloutWithV06Release(t *testing.T) {
	testRolloutWithRelease(t, lab.V06Release)
}
