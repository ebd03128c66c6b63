package labcluster

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"
)

// Samples is a set of samples of one measurement.
type Samples []time.Duration

func (s Samples) String() string {
	if len(s) == 0 {
		return "none"
	}
	sorted := Samples(slices.Sorted(slices.Values(s)))
	return fmt.Sprintf("min %s, p50 %s, p99 %s, max %s (%d)",
		Milliseconds(sorted[0]), Milliseconds(sorted.percentile(50)),
		Milliseconds(sorted.percentile(99)), Milliseconds(sorted[len(sorted)-1]), len(sorted))
}

// percentile returns the nearest-rank percentile p of the sorted samples.
func (s Samples) percentile(p int) time.Duration { return s[(len(s)*p+99)/100-1] }

// Runs returns the number of repetitions.
func Runs(t *testing.T) int {
	t.Helper()
	text := os.Getenv("RHID_RUNS")
	if text == "" {
		return 1
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("RHID_RUNS=%q is not a number of runs", text)
	}
	return n
}

// Milliseconds formats a duration in milliseconds.
func Milliseconds(d time.Duration) string {
	return fmt.Sprintf("%.1f ms", float64(d.Microseconds())/1000)
}
