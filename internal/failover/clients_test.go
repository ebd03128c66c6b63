package failover

import (
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/observe/clientwatch"
)

func TestClientsTimeTheOutageOfACheckThatTimesOut(t *testing.T) {
	for name, tt := range map[string]struct {
		cause  checks.Cause
		seen   clientwatch.PortReport
		served bool
	}{
		"clients get answers":     {checks.CauseTimeout, clientwatch.PortReport{Completed: 1, Working: 3}, true},
		"the check gets an error": {checks.CauseRefused, clientwatch.PortReport{Completed: 1, Working: 3}, false},
		"the proxy only accepts":  {checks.CauseTimeout, clientwatch.PortReport{Completed: 1}, false},
		"some clients wait":       {checks.CauseTimeout, clientwatch.PortReport{Working: 3, Waiting: 1}, false},
		"new connections fail":    {checks.CauseTimeout, clientwatch.PortReport{Working: 3, Failed: 1}, false},
	} {
		r := restingRig(t, threeNodes(atm("self, peer", "ports: [443]")), Options{PathProbes: true, ClientWatch: true})
		down := r.checksAre("web", checks.Down)
		onset := r.node.Now
		down[0].At = onset.Add(time.Second)
		down[0].LastGood = onset
		down[0].Onset = onset
		down[0].Result.Cause = tt.cause
		r.send(CheckTimedOut(down[0].ID))
		r.send(ClientsObserved{atmVIP: {Packets: true, Ports: map[clientwatch.Port]clientwatch.PortReport{{Number: 443}: tt.seen}}})
		if tt.served {
			onset = r.node.Now
		}
		r.send(down)
		var got time.Time
		for _, effects := range r.effects {
			for _, entry := range effects.Journal {
				if entry.Event.What == "hold" { // The failed node keeps its route until a successor has one.
					got = entry.Event.Onset
				}
			}
		}
		if !got.Equal(onset) {
			t.Errorf("%s: the outage begins at %v, want %v", name, got, onset)
		}
	}
}

func TestWatchEndsWhenTheCheckPassesAgain(t *testing.T) {
	r := restingRig(t, threeNodes(atm("self, peer")), Options{PathProbes: true, ClientWatch: true})
	r.send(CheckTimedOut(r.checksAre("web", checks.Up)[0].ID))
	during := r.watched[atmVIP].Mode
	r.wait(2 * time.Second)
	if after := r.watched[atmVIP].Mode; during != clientwatch.Packets || after != clientwatch.Off {
		t.Errorf("the watch's mode is %v and then %v, want packets and then off", during, after)
	}
}
