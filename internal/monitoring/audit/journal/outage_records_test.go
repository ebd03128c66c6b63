package journal

import (
	"fmt"
	"testing"
	"time"

	"rhid/internal/api/control"
)

func TestRecordedOutages(t *testing.T) {
	origin := time.Unix(1_700_000_000, 0)
	second := func(n int) time.Time { return origin.Add(time.Duration(n) * time.Second) }
	record := func(node, what string, onset, now int) Record {
		return Record{Event: control.Event{
			Time: second(now), Node: node, Kind: "service", Subject: "s", Service: "s", What: what, Onset: second(onset),
		}}
	}
	state := func(node, found string, now int, recordsOutages bool) Record {
		r := record(node, found, now, now)
		r.Code = control.CodeState
		r.RecordsOutages = recordsOutages
		return r
	}
	shared := record("a", control.Outage, 30, 31)
	shared.Earlier = &control.EarlierOutages{}
	shared.Earlier.Add(second(30), second(10), second(12))
	death := Record{Event: control.Event{Time: second(41), Node: "b", Kind: "node", Subject: "a", What: "dead", LastGood: second(40)}}
	for name, tt := range map[string]struct {
		records []Record
		want    string
	}{
		"two nodes":         {[]Record{record("a", control.Outage, 10, 15), record("b", control.Outage, 12, 20)}, "[10-20] []"},
		"a second apart":    {[]Record{record("a", control.Outage, 10, 11), record("b", control.Outage, 12, 13)}, "[10-11 12-13] []"},
		"still open":        {[]Record{record("a", control.OpenOutage, 10, 11)}, "[10-100] []"},
		"open, then ended":  {[]Record{record("a", control.OpenOutage, 10, 11), record("a", control.Outage, 10, 20)}, "[10-20] []"},
		"the recorder dies": {[]Record{record("a", control.OpenOutage, 10, 11), death}, "[10-40] []"},
		"a shared record":   {[]Record{shared}, "[10-12 30-31] []"},
		"a removed service": {[]Record{record("a", control.OpenOutage, 10, 11), state("a", control.FoundRemoved, 20, false)}, "[10-20] []"},
		"a state makes no outage": {
			[]Record{state("a", control.FoundFailing, 50, true), state("b", control.FoundFailing, 50, true)}, "[] [50-100]",
		},
		"only earlier releases run": {
			[]Record{state("a", control.FoundFailing, 50, false), state("b", control.FoundFailing, 50, false)}, "[50-100] []",
		},
	} {
		records := append([]Record{state("a", control.FoundServed, 0, true), state("b", control.FoundServed, 0, true)}, tt.records...)
		a := AvailabilityOf(records, origin, second(100))[0]
		describe := func(all []Period) (spans []string) {
			for _, p := range all {
				spans = append(spans, fmt.Sprint(p.From.Sub(origin).Seconds(), "-", p.To.Sub(origin).Seconds()))
			}
			return spans
		}
		if got := fmt.Sprint(describe(a.Outages), describe(a.Unknown)); got != tt.want {
			t.Errorf("%s: the outages and the unknown times are %s, want %s", name, got, tt.want)
		}
	}
}

func TestLaterRecordOfAnOpenOutageReplacesItsCause(t *testing.T) {
	origin := time.Unix(1_700_000_000, 0)
	open := func(after time.Duration, cause control.OutageCause) Record {
		return Record{Event: control.Event{
			Time: origin.Add(after), Node: "a", Kind: "service", Subject: "s", Service: "s", What: control.OpenOutage,
			Onset: origin.Add(time.Second), Blame: control.Blame{Cause: cause, Node: "a"},
		}}
	}
	served := Record{Event: control.Event{
		Time: origin, Node: "a", Kind: "service", Subject: "s", Service: "s", What: control.FoundServed,
		Code: control.CodeState, RecordsOutages: true,
	}}
	records := []Record{served, open(2*time.Second, control.OutageOfFirewall), open(3*time.Second, control.OutageOfRouters)}
	outages := AvailabilityOf(records, origin, origin.Add(time.Minute))[0].Outages
	if len(outages) != 1 || outages[0].Blame.Cause != control.OutageOfRouters || !outages[0].From.Equal(origin.Add(time.Second)) {
		t.Errorf("got %+v, want one outage of the routers", outages)
	}
}

func TestChooseBlame(t *testing.T) {
	proxy := control.Blame{Cause: control.OutageOfProxy, Node: "a1"}
	node := control.Blame{Cause: control.OutageOfNode, Node: "a1"}
	site := control.Blame{Cause: control.OutageOfSite, Site: "a"}
	routers := control.Blame{Cause: control.OutageOfRouters}
	firewall := control.Blame{Cause: control.OutageOfFirewall, Node: "a1"}
	by := func(recorder string, from int64, blame control.Blame) outageRecord {
		return outageRecord{Period{From: time.Unix(from, 0), Blame: blame}, recorder}
	}
	for name, tt := range map[string]struct {
		records []outageRecord
		want    control.Blame
	}{
		"a node knows its proxy":   {[]outageRecord{by("b1", 0, routers), by("b2", 0, routers), by("a1", 1, proxy)}, proxy},
		"the majority is right":    {[]outageRecord{by("a1", 0, routers), by("a2", 0, node), by("b1", 0, node)}, node},
		"a site is cut off":        {[]outageRecord{by("a1", 0, routers), by("a2", 0, routers), by("b1", 0, site), by("b2", 0, site)}, site},
		"some flows are lost":      {[]outageRecord{by("a1", 0, firewall), by("a2", 1, routers), by("b1", 1, routers)}, routers},
		"a later fault":            {[]outageRecord{by("b1", 0, routers), by("a1", 20, proxy)}, routers},
		"one node knows the cause": {[]outageRecord{by("b1", 0, control.Blame{}), by("b2", 0, control.Blame{}), by("a2", 0, node)}, node},
	} {
		if got := chooseBlame(tt.records); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}
