package report

import (
	"testing"
	"time"

	"rhid/announce/bgp"
	"rhid/internal/config"
	"rhid/internal/config/model"
)

func TestFloodAlarm(t *testing.T) {
	m := &model.Model{Routers: []*model.Router{
		{Place: "10.1.0.1", Conf: config.Router{WarnPrefixes: 1000}},
		{Place: "10.1.0.2", Conf: config.Router{WarnPrefixes: 5000}},
	}}
	for _, tt := range []struct {
		at, state     string
		received, max int
		want          bool
	}{
		{"10.1.0.1", Established, 1000, 50_000, false},
		{"10.1.0.1", Established, 1001, 50_000, true},
		{"10.1.0.1", "idle", 1001, 50_000, false},
		{"10.1.0.2", Established, 1001, 50_000, false},
		{"10.1.0.2", Established, 3000, 4000, false},
		{"10.1.0.2", Established, 5001, 4000, true},
		{"10.1.0.3", Established, 9999, 50_000, false},
	} {
		got := floodAlarm(m, bgp.NeighbourStatus{Address: tt.at, State: tt.state, Received: tt.received, MaxReceived: tt.max})
		if len(got) > 0 != tt.want {
			t.Errorf("%+v: %v", tt, got)
		}
	}
}

// A flapping session, as at a prefix limit, raises a continuous alarm with its reason. A recovered one raises none.
func TestNeighbourDownAlarm(t *testing.T) {
	now := time.Now()
	limit := &bgp.Down{Text: "limit reached"}
	for _, tt := range []struct {
		name    string
		n       bgp.NeighbourStatus
		want    string
		present bool
	}{
		{"down", bgp.NeighbourStatus{State: "active", Since: now, Failing: now.Add(-time.Minute), LastDown: limit}, "limit reached", true},
		{"up for a moment",
			bgp.NeighbourStatus{State: Established, Since: now, Failing: now.Add(-time.Minute), LastDown: limit}, "limit reached", true},
		{"just lost", bgp.NeighbourStatus{State: "active", Since: now, Failing: now, LastDown: limit}, "limit reached", false},
		{"back", bgp.NeighbourStatus{State: Established, Since: now, LastDown: limit}, "", false},
	} {
		s := &Snapshot{Now: now, Model: &model.Model{}, Neighbours: []bgp.NeighbourStatus{tt.n}}
		alarms := s.neighbourAlarms()
		if why := s.neighbours()[0].Why; why != tt.want || len(alarms) > 0 != tt.present ||
			(tt.present && (alarms[0].Code != "neighbour-down" || alarms[0].Detail != tt.want)) {
			t.Errorf("%s: why %q, alarms %+v", tt.name, why, alarms)
		}
	}
}
