package web

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
)

// others answers for node b, whose clock is an hour behind. Node c hangs.
type others struct {
	Source
	asked atomic.Int32
}

func (o *others) Local(_ context.Context, node string) (*report.Local, error) {
	o.asked.Add(1)
	if node == "c" {
		<-time.After(3 * time.Second)
		return nil, errors.New("c does not answer: it hangs")
	}
	late := time.Now().Add(-time.Hour)
	return &report.Local{Now: late, Events: []control.Event{
		{Node: "b", Kind: "service", Subject: "atm", What: "announce", Time: late}, {Node: "b", Kind: "node", Subject: "c", Time: late},
		{Node: "a", Kind: "intent", Subject: "a lie", Time: late},
	}}, nil
}

// All browsers share the queries to peers, and a hung peer does not block the page.
func TestBrowsersSharePeerQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src := &others{}
		s := &server{src: src, others: map[string]*peerQuery{}}
		v := &view{}
		v.Node = "a"
		v.columns([]control.Node{{Name: "a"}, {Name: "b"}, {Name: "c"}})
		began := time.Now()
		for range 1000 {
			at := time.Now()
			v.Now = at
			v.Reports = s.hosts(t.Context(), host{Local: &report.Local{Now: at}, Node: "a"}, v.Hosts)
			if d := time.Since(at); d > firstResponseWait {
				t.Fatalf("a page took %v", d)
			}
			<-time.After(10 * time.Millisecond)
		}
		if n, most := src.asked.Load(), 2*int32(1+time.Since(began)/peerQueryInterval); n < most/2 || n > most {
			t.Errorf("%d questions in %v", n, time.Since(began))
		}
		if why := v.Reports[2].Missing; why != "c does not answer: it hangs" {
			t.Errorf("of the host that hangs the page says %q", why)
		}
		if v.events(nil); len(v.Events) != 1 || v.Events[0].Time.Before(began) {
			t.Errorf("events: %+v", v.Events)
		}
		synctest.Wait()
		<-time.After(peerQueryInterval)
	})
}

// The report of a node is not shown after its death, or after a long time in which no browser has asked for it.
func TestOutdatedReportIsNotShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{src: &others{}, others: map[string]*peerQuery{}}
		reportOfB := func(liveness string) host {
			return s.hosts(t.Context(), host{Node: "a"}, []column{{Name: "b", Liveness: liveness}})[0]
		}
		first := reportOfB("alive")
		<-time.After(time.Hour)
		if second := reportOfB("alive"); second.Now.Sub(first.Now) != time.Hour {
			t.Errorf("an hour after a report of %v, the page has one of %v", first.Now, second.Now)
		}
		if last := reportOfB("dead"); last.Missing == "" || len(last.Events) == 0 {
			t.Errorf("the report of a dead node is %+v, want only its last events", last)
		}
	})
}
