package notify

import (
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

func TestRecordsForTheAvailabilityReportAreNotSent(t *testing.T) {
	n := newNotifier(config.Notify{})
	n.conf.Events = []string{"service", "route"}
	n.Journal.Add(control.Event{Kind: "service", Service: "pos", What: control.FoundFailing, Code: control.CodeState})
	n.Journal.Add(control.Event{Kind: "route", Service: "pos", What: control.StillAnnounced})
	n.Journal.Add(control.Event{Kind: "route", Service: "pos", What: "announced"})
	n.readJournal()
	if len(n.queue) != 1 {
		t.Errorf("%d events are queued, want only the announcement: %+v", len(n.queue), n.queue)
	}
}
