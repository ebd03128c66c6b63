package sim

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"rhid/internal/test/testfile"
)

const (
	releasedFile   = "testdata/matrix/released-failures.txt"
	releasedHeader = "# The lasting outages and missing alarms of the last release. No other can become a known failure.\n"
)

var recordReleased = flag.Bool("record-released", false, "write the known lasting outages and missing alarms to "+releasedFile)

// The scorecard covers only the sample, so this keeps the rest of the matrix from recording a regression as known.
func TestNoNewLastingOutageOrMissingAlarmIsKnown(t *testing.T) {
	grave := known.graveFailures()
	if *recordReleased {
		if err := os.WriteFile(releasedFile, []byte(releasedHeader+strings.Join(grave, "")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	released := slices.Collect(strings.Lines(testfile.Read(t, ".", releasedFile)))
	for _, line := range grave {
		if !slices.Contains(released, line) {
			t.Errorf("%s has a failure that the last release did not have, so correct the engine: %s", knownFile, line)
		}
	}
}

// graveFailures returns a line for each known lasting outage and missing alarm, sorted.
func (k *knownFailures) graveFailures() (lines []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for id, failures := range k.cases {
		for _, failure := range failures {
			if failure == LastingOutage || failure == MissingAlarm {
				lines = append(lines, fmt.Sprintf("%s: %s\n", failure, id))
			}
		}
	}
	slices.Sort(lines)
	return lines
}
