package recording

import (
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"rhid/internal/api/control"
)

func TestRefusalsAreBoundedAndAllCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requests = 3630 // one a second, for a little over an hour
		records := map[string]int{}
		counted := map[string]int{}
		r := NewRequestRecorder(func(_ slog.Level, e control.Event) {
			var count int
			if _, err := fmt.Sscanf(e.Detail, "the last of %d", &count); err != nil {
				count = 1
			}
			records[e.Who]++
			counted[e.Who] += count
		})
		for range requests {
			r.Refused("script", control.Event{Who: "script"})
			<-time.After(time.Second)
		}
		r.Refused("script", control.Event{Who: "script"})
		r.Refused("operator", control.Event{Who: "operator"})
		r.Flush()
		if want := refusalBurst + int(time.Hour/refusalCost) + 1; records["script"] != want {
			t.Errorf("%d records in an hour, want %d", records["script"], want)
		}
		if counted["script"] != requests+1 || counted["operator"] != 1 {
			t.Errorf("the records count %v", counted)
		}
	})
}

func TestReporterIsNamedOnceADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		records := map[string]int{}
		r := NewRequestRecorder(func(_ slog.Level, e control.Event) { records[e.Who]++ })
		for range 48 {
			r.Reported("atm")
			r.Reported("pos")
			<-time.After(time.Hour)
		}
		if records["atm"] != 2 || records["pos"] != 2 {
			t.Errorf("records in two days: %v", records)
		}
	})
}
