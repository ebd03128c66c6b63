package haproxy

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
)

// fakePorts has a fixed accept queue, and records which readings of the listeners it is asked for.
type fakePorts struct {
	checks.ClientPorts // for the methods that a stall does not need

	waiting  int
	readings *sync.Map
}

func (p fakePorts) Queue(notBefore time.Time) (waiting int, listens bool) {
	p.readings.Store(notBefore, true)
	return p.waiting, true
}

func (fakePorts) KeepsConnections() bool { return true }

// A hung proxy gives way only for the service whose clients wait. That is indirect evidence at first, and certain from stallBudget on.
func TestWatcherSamplesOnceForAllChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type verdict struct {
			Waiting  int
			After    time.Duration
			Indirect bool
		}
		began := time.Now()
		verdicts := make(chan verdict, 100)
		var readings sync.Map
		shared := newWatcher()
		var all []*silenceWatch
		for _, waiting := range []int{0, 3, 0} {
			check := newSilenceWatch(shared, fakePorts{waiting: waiting, readings: &readings})
			check.setReport(func(res checks.Result) { verdicts <- verdict{waiting, res.Start.Sub(began), res.Indirect} })
			check.beginProbe()
			all = append(all, check)
		}
		const hang = 5 * time.Second
		<-time.After(hang + sampleInterval/2)
		if res := all[1].unanswered(checks.Result{Cause: checks.CauseTimeout}, "socket", time.Now()); !res.Stalled || res.Indirect {
			t.Errorf("during the hang: got %+v, want a stall that is certain", res)
		}
		for i, check := range all {
			res := check.answered(checks.Result{OK: true}, workerProcess{}, clientLoad{})
			if hasClients := i == 1; res.Stalled != hasClients || res.Indirect != hasClients {
				t.Errorf("check %d, just after the hang: got %+v", i, res)
			}
		}
		<-time.After(time.Minute)

		var got []verdict
		for len(verdicts) > 0 {
			got = append(got, <-verdicts)
		}
		want := []verdict{{3, sampleInterval + StallTime, true}, {3, sampleInterval + stallBudget, false}}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("the reports (-want +got):\n%s", diff)
		}
		count := 0
		for range readings.Range {
			count++
		}
		if want := int(hang / sampleInterval); count != want {
			t.Errorf("the listeners were read %d times, want %d, and never after the answer", count, want)
		}
	})
}
