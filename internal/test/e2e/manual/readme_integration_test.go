//go:build integration

package manual

import (
	"path/filepath"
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

	r.ReadPage("../../../../README.md", 7)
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
