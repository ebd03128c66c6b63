package report

import (
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

// otherProgramAlarm returns a warning while keepalived or the like has a service's VIP, so that a forgotten address can neither keep the
// cluster waiting nor hold up a fail-back unnoticed. It is no page, because the cut-over and the way back pass through this state.
func otherProgramAlarm(r *Service, now time.Time) []control.Alarm {
	name := r.Model.Name
	a := control.Alarm{
		Code: control.AlarmHost, Cause: alarm.CauseOtherProgram, What: control.HostOtherProgram + " " + name, Service: name,
		AffectedNode: r.Claimant, Since: r.ClaimedSince,
	}
	switch {
	case !r.OtherProgramSince.IsZero():
		if a.Since.IsZero() {
			a.Since = r.OtherProgramSince
		}
		a.Detail = "no node announces " + name + ", because another program such as keepalived has its VIP; " +
			"go live on the host that has the address, or stop that program"
	case r.Claimant != "":
		a.Detail = "another program such as keepalived has the VIP of " + name + " on " + r.Claimant +
			", so the service does not fail back from there; stop that program, unless you are going back to it"
	default:
		a.Detail = "a host that runs no rhid answers ARP or neighbour solicitations for the VIP of " + name +
			", and gets the clients on its LAN; stop keepalived or proxy ARP there"
	}
	if a.Since.IsZero() || now.Sub(a.Since) < AlarmAfter {
		return nil
	}
	return []control.Alarm{a}
}
