package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
)

// Each hidden fault of the matrix is watched until its later event would come.
func TestStandbyProbesReportHiddenFaults(t *testing.T) {
	t.Parallel()
	// An allow list that only a standby has looks like a fault too; the manual says so.
	visible := []string{"no-listener", "no-second-listener", "host-drops-vip", "new-connections-dropped", "probes-refused"}
	for _, c := range hiddenCases() {
		if c.faults[1].name != "crash@a1" {
			continue
		}
		t.Run(c.id(false).String(), func(t *testing.T) {
			t.Parallel()
			w, err := c.start(newEngines)
			if err != nil {
				t.Fatal(err)
			}
			if err := (&Script{World: w, setup: c.setup}).runActions(c.faults[0].begin); err != nil {
				t.Fatal(err)
			}
			w.Advance(time.Minute)
			var want, got []string
			if kind, node, _ := strings.Cut(c.faults[0].name, "@"); slices.Contains(visible, kind) && node != "all" {
				want = []string{node}
			}
			for _, a := range w.driver.Alarms(w.Hosts[0]) {
				if a.Code == control.AlarmStandbyBlocked {
					got = append(got, a.AffectedNode)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("blocked standbys: %v, want %v", got, want)
			}
		})
	}
}
