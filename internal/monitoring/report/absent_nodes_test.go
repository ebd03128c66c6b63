package report

import (
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
)

func TestNodeThatStaysAwayRaisesAWarning(t *testing.T) {
	start := time.Unix(1_700_000_000, 0)
	for name, tt := range map[string]struct {
		liveness     cluster.Liveness
		away, loaded time.Duration
		drained      string
		certainty    cluster.Certainty
		raised       bool
	}{
		"a slow reboot":               {liveness: cluster.Left, away: 14 * time.Minute},
		"stopped":                     {liveness: cluster.Left, away: 15 * time.Minute, raised: true},
		"stopped, and a reload since": {liveness: cluster.Left, away: time.Hour, loaded: time.Hour, raised: true},
		"drained":                     {liveness: cluster.Left, away: time.Hour, drained: "node:a2"},
		"its site is drained":         {liveness: cluster.Left, away: time.Hour, drained: "site:a"},
		"another node is drained":     {liveness: cluster.Left, away: time.Hour, drained: "node:a1", raised: true},
		"never heard":                 {liveness: cluster.Unknown, away: time.Hour, raised: true},
		"just added":                  {liveness: cluster.Unknown, away: time.Hour, loaded: 59 * time.Minute},
		"isolated says it":            {liveness: cluster.Unknown, away: time.Hour, certainty: cluster.Isolated},
		"node-dead says it":           {liveness: cluster.Dead, away: time.Hour},
		"running":                     {liveness: cluster.Alive, away: time.Hour},
	} {
		s, _ := pair(config.Service{}, cluster.ServiceState{}, cluster.ServiceState{})
		s.Started = start
		s.Loaded = start.Add(tt.loaded)
		s.Now = start.Add(tt.away)
		s.View.Certainty = tt.certainty
		s.View.Nodes[1].Liveness = tt.liveness
		s.View.Nodes[1].Since = start
		if tt.drained != "" {
			s.View.Intents = []cluster.Intent{{Kind: "drain", Subject: tt.drained}}
		}
		got := s.absentNodeAlarms()
		if raised := len(got) == 1 && got[0].AffectedNode == "a2"; raised != tt.raised || (len(got) > 0 && !raised) {
			t.Errorf("%s: got %+v; want an alarm about a2: %v", name, got, tt.raised)
		}
	}
}
