//go:build integration

package twodc

import "testing"

// TestDataNetworkCut needs spare CPU time. Standbys take turns 0.5 s apart, so a second one announces too if the gossip
// of the first is that late.
func TestDataNetworkCut(t *testing.T) {
	t.Parallel()
	play(t, scenario{"DataCut", testDataCut})
}
