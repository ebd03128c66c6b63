package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"rhid/internal/monitoring/audit/journal"
)

// The audit dates an outage midway between two health checks, so it may miss half of their interval and no more.
func TestAuditedOutageCoversRealOutage(t *testing.T) {
	const halfInterval = 100 * time.Millisecond
	for _, allDown := range []string{"withdraw", "keep"} {
		t.Run(allDown, func(t *testing.T) {
			r := newRig(t)
			server := listen(t, "")
			started := time.Now()
			r.write(svc("a", vipA, server.Addr().String()))
			r.edit("check: echo", "check: echo, all_down: "+allDown)
			if err := os.Mkdir(filepath.Join(r.dir, "state"), 0o750); err != nil {
				t.Fatal(err)
			}
			r.start()
			r.event("route", "announced")
			if err := server.Close(); err != nil {
				t.Fatal(err)
			}
			latestStart := time.Now().Add(halfInterval)
			r.awaitOutage(func(o journal.Outage) bool { return o.LastGood.After(started) && o.LastGood.Before(latestStart) })
			repaired := time.Now()
			listen(t, server.Addr().String())
			r.awaitOutage(func(o journal.Outage) bool { return o.LastGood.Before(latestStart) && o.Restored.After(repaired) })
		})
	}
}

func (r *rig) awaitOutage(matches func(journal.Outage) bool) {
	r.t.Helper()
	r.eventually("the outage is in the journal", func() error {
		reader, err := journal.NewReader(filepath.Join(r.dir, "state", "journal"), journal.Query{Service: "a", History: true})
		if err != nil {
			return err
		}
		defer reader.Close()
		history, err := reader.History(time.Now())
		if err != nil {
			return err
		}
		if outages := history.Outages; !slices.ContainsFunc(outages, matches) {
			return fmt.Errorf("outages are %+v", outages)
		}
		return nil
	})
}
