package clients

import (
	"time"

	"rhid/internal/clientwatch"
	"rhid/internal/failover/timing"
)

// terminals follows the connections that a VIP had when its watch began. Clients whose
// packets no longer arrive leave no other trace, while those of other sites are served.
type terminals struct {
	before     clientwatch.Established
	heard      int
	heardAt    time.Time // when that last grew
	sampled    bool      // so heard is too low
	fellSilent bool
}

// minSilent is more than the one connection that may have just ended its work.
const minSilent = 2

// observe judges only connections that were busy. Of quiet ones, a few are always silent for a while.
func (t *terminals) observe(r *clientwatch.Report, now time.Time) {
	for key, port := range r.Ports {
		t.before.All = t.before.All + r.Before[key].All
		t.before.Active = t.before.Active + r.Before[key].Active
		t.sampled = t.sampled || port.Sampled
	}
	if r.Heard > 0 || t.heardAt.IsZero() {
		t.heard = t.heard + r.Heard
		t.heardAt = now
	}
	wereBusy := t.before.Active >= busyClients && 2*t.before.Active >= t.before.All
	missing := t.before.Active-t.heard >= minSilent && now.Sub(t.heardAt) >= timing.ClientFailure
	t.fellSilent = wereBusy && missing && !t.sampled && r.Blind == ""
}

// FellSilent reports that busy connections of some VIP have sent nothing since the watch began.
func (w *Watch) FellSilent() bool {
	return w.anyVIP(func(v *vip) bool { return v.terminals.fellSilent })
}
