package lab

import (
	"os"
	"time"
)

// Measuring reports whether the test runs under `make measure`, on a quiet machine.
func Measuring() bool { return os.Getenv("RHID_RUNS") != "" }

// observerLag is how late a busy machine may report a route change.
const observerLag = 500 * time.Millisecond

// ResetByMove reports whether the attempt was established at one host and reset by another, because of the route
// change that was observed at the given time.
func (a Attempt) ResetByMove(observed time.Time) bool {
	return a.Error == ConnReset && a.Start.Before(observed) && observed.Sub(a.Start) < a.Took+observerLag
}
