package daemon

import "rhid/internal/api/control"

// RecordedEvents returns the events of all nodes that the journal has in memory. Without a journal it returns none.
func (q *queries) RecordedEvents() []control.Event {
	if q.journal.kept == nil {
		return nil
	}
	records := q.journal.kept.Recent()
	recorded := make([]control.Event, len(records))
	for i := range records {
		recorded[i] = records[i].Event
	}
	return recorded
}
