package downtime

import (
	"slices"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/view"
)

// journalOf plays a fault in steps of a second, and returns the records and the counter.
func journalOf(length time.Duration, fails func(second float64) bool) (records []control.Event, total time.Duration) {
	var a account
	v := &view.Service{Node: &view.Node{}}
	isOpen := false
	for second := 0.0; second < length.Seconds(); second++ {
		v.Node.Now = at(second)
		v.BeginEvaluation()
		a.forgetBefore(v.Now.Add(-time.Minute))
		if isOpen {
			a.count(period{at(second - 1), v.Now})
		}
		if isOpen = fails(second); isOpen {
			a.count(period{v.Now, v.Now})
		}
		a.logbook.write(v, isOpen, false)
		for _, entry := range v.Node.TakeJournal() {
			records = append(records, entry.Event)
		}
	}
	return records, a.total
}

func TestDaysOfFlappingNeedFewRecords(t *testing.T) {
	const length = 72 * time.Hour
	records, total := journalOf(length+time.Hour, rhythm(2, 3, length.Seconds()))
	var recorded time.Duration
	for _, r := range records {
		if r.What == control.Outage {
			for from, to := range r.Outages {
				recorded += to.Sub(from)
			}
		}
	}
	if want := length * 2 / 5; recorded != want || total != want {
		t.Errorf("the journal has %v and the counter %v, want %v", recorded, total, want)
	}
	if limit := recordBurst + int(length/recordCost) + 3; len(records) > limit {
		t.Errorf("the journal has %d records, want at most %d", len(records), limit)
	}
}

func TestLastingOutageIsRecordedWhileItLasts(t *testing.T) {
	records, _ := journalOf(24*time.Hour, func(second float64) bool { return second >= 10 })
	first, last := records[0], records[len(records)-1]
	if first.What != control.OpenOutage || !first.Onset.Equal(at(10)) || first.Time.After(at(11)) {
		t.Errorf("the first record is %+v", first)
	}
	if len(records) > 60 || !last.Onset.Equal(at(10)) || last.Time.Before(at(23*3600)) {
		t.Errorf("the last of %d records is %+v", len(records), last)
	}
}

func TestBetterCauseOfAnOpenOutageIsRecordedAtOnce(t *testing.T) {
	var a account
	v := &view.Service{Node: &view.Node{}}
	var recorded []control.OutageCause
	for second, cause := range []control.OutageCause{control.OutageOfProxy, control.OutageOfServers, control.OutageOfServers} {
		v.Node.Now = at(float64(2 + second))
		v.BeginEvaluation()
		a.count(period{at(0), v.Now})
		a.logbook.diagnosis.blame = control.Blame{Cause: cause, Node: "a1"}
		a.logbook.write(v, true, false)
		for _, entry := range v.Node.TakeJournal() {
			recorded = append(recorded, entry.Event.Blame.Cause)
		}
	}
	if want := []control.OutageCause{control.OutageOfProxy, control.OutageOfServers}; !slices.Equal(recorded, want) {
		t.Errorf("the records have the causes %v, want %v", recorded, want)
	}
}

func TestPauseOfTheProcessIsNoPartOfAnOutage(t *testing.T) {
	a := account{unseen: period{at(2), at(60)}}
	a.count(period{at(1), at(61)})
	if a.total != 2*time.Second {
		t.Errorf("the total is %v, want 2s", a.total)
	}
}

func TestCrowdedRecordKeepsTheSum(t *testing.T) {
	var b logbook
	for i := range 1000 {
		b.note(period{at(float64(2 * i)), at(float64(2*i + 1))})
	}
	if sum := b.pending.sumWithin(period{at(0), at(2000)}); len(b.pending) != maxPerRecord || sum != 1000*time.Second {
		t.Errorf("%d outages add up to %v, want %d and 1000 s", len(b.pending), sum, maxPerRecord)
	}
}
