//go:build integration

package manual

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

// alarmDelay outlasts the time for which a new node's faults raise no alarm.
const alarmDelay = 15 * time.Second

// TestReadme sets up the README's pair. No alarm may remain.
func TestReadme(t *testing.T) {
	t.Parallel()
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	r := startTutorial(t, deb, "lb-bj-1", "lb-bj-2")

	// The reader would save the file that the README shows above this heading, but here `rhid init` must write it.
	const path, heading = "../../../../README.md", "\n## Set up a new pair\n"
	introduction, steps, _ := strings.Cut(testfile.Read(t, ".", path), heading)
	steps = r.Read(steps)
	if r.Typed < 7 {
		t.Fatalf("%d commands were found in the README", r.Typed)
	}
	if r.Update {
		testfile.Write(t, path, introduction+heading+steps, 0o644)
	}
	wantRest(r)
}

// wantRest expects every service to be up, and then no alarm for a while.
func wantRest(r *hostlab.Reader) {
	r.T.Helper()
	for _, h := range r.Hosts {
		h.Until("no alarm", func() bool {
			s := h.Status()
			return len(s.Services) > 0 && len(s.Alarms) == 0
		})
	}
	for end := time.Now().Add(alarmDelay); time.Now().Before(end); time.Sleep(time.Second) {
		for _, h := range r.Hosts {
			if alarms := h.Status().Alarms; len(alarms) > 0 {
				r.T.Fatalf("%s has alarms at rest: %+v", h.Name, alarms)
			}
		}
	}
}
