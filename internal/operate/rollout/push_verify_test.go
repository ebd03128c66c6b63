package rollout

import (
	"testing"

	"rhid/internal/api/control"
)

func TestSessionThatIsBackStillCountsAgainstAFirewall(t *testing.T) {
	status := func(isUp bool, sessionFlaps, bfdFlaps int) *control.Status {
		bfd := &control.BFD{State: "down", Flaps: bfdFlaps}
		if isUp {
			bfd.State = "up"
		}
		return &control.Status{Neighbours: []control.Neighbour{
			{Address: "10.1.0.2", Flaps: sessionFlaps, Established: isUp, BFD: bfd},
		}}
	}
	for name, c := range map[string]struct {
		before, now     *control.Status
		changesFirewall bool
		broken          int
	}{
		"earlier flaps":           {status(true, 3, 3), status(true, 3, 3), true, 0},
		"BFD has flapped":         {status(true, 0, 0), status(true, 0, 1), true, 1},
		"both have flapped":       {status(true, 0, 0), status(true, 1, 1), true, 2},
		"the router was down":     {status(false, 1, 1), status(true, 2, 2), true, 0},
		"only HAProxy is changed": {status(true, 0, 0), status(true, 1, 1), false, 0},
	} {
		want := expectNoLoss(c.before)
		want.changesFirewall = c.changesFirewall
		if broken := want.brokenSessions(c.now); len(broken) != c.broken {
			t.Errorf("%s: the broken sessions are %q, want %d", name, broken, c.broken)
		}
	}
}
