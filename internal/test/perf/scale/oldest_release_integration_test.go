//go:build integration

package scale

import (
	"testing"

	"rhid/internal/test/lab"
)

func TestV08NodeFollowsLargeStates(t *testing.T) {
	testRollbackWithLargeStates(t, lab.V08Release)
}

func TestV07NodeFollowsLargeStates(t *testing.T) {
	testRollbackWithLargeStates(t, lab.V07Release)
}

func TestV06NodeFollowsLargeStates(t *testing.T) {
	testRollbackWithLargeStates(t, lab.V06Release)
}

func TestV05NodeFollowsLargeStates(t *testing.T) {
	testRollbackWithLargeStates(t, lab.V05Release)
}

func TestV04NodeFollowsLargeStates(t *testing.T) {
	testRollbackWithLargeStates(t, lab.V04Release)
}

func TestV03NodeFollowsLargeStates(t *testing.T) {
	testRollbackWithLargeStates(t, lab.V03Release)
}

// The oldest release does not read state deltas, so its peers must send it full states.
func TestNodeWithoutDeltasFollowsLargeStates(t *testing.T) {
	testRollbackWithLargeStates(t, lab.OldestRelease)
}
