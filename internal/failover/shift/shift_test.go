package shift

import (
	"testing"

	"rhid/internal/pathprobe"
)

func TestSampleToleratesChanceButNotIgnoredWeights(t *testing.T) {
	for own, want := range map[int]bool{0: true, 90: false, 120: false, 150: false, 200: true, 400: true} {
		if _, got := measureShare(pathprobe.Sample{Expected: 30, Answered: 400, Own: own}); got != want {
			t.Errorf("%d of 400 at 30%%: deviates is %v", own, got)
		}
	}
}
