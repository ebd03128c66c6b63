package daemon

import (
	"os"
	"runtime/debug"
)

// With many services the heap is most of a node's memory, and hardly changes. Go's default would reserve as much again.
const (
	manyServices     = 500
	defaultGCPercent = 100
	tightGCPercent   = 25
)

// tuneGC leaves the collector alone if the operator has set GOGC.
func tuneGC(services int) {
	switch {
	case os.Getenv("GOGC") != "":
	case services >= manyServices:
		debug.SetGCPercent(tightGCPercent)
	default:
		debug.SetGCPercent(defaultGCPercent)
	}
}
