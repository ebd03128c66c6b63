package report

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"rhid/announce"
	"rhid/internal/api/control"
	"rhid/internal/failover/status"
)

func statusIn(v *announce.VIPStatus, target string) (announce.RouteStatus, bool) {
	if target == announce.AddressTarget {
		return v.Local, true
	}
	st, known := v.Routes[target]
	return st, known
}

// Reached reports whether read-back confirms all VIPs as announced, or all as withdrawn.
func Reached(vips []announce.VIPStatus, target string) (announced, gone bool) {
	announced = len(vips) > 0
	gone = true
	for i := range vips {
		st, known := statusIn(&vips[i], target)
		announced = announced && known && st.Wanted && st.Settled()
		gone = gone && (!known || (!st.Wanted && st.Settled()))
	}
	return announced, gone
}

// RoutesChanged returns the event for a service's routes being announced or withdrawn.
func RoutesChanged(service, target, what string, vips []announce.VIPStatus, at time.Time) control.Event {
	const nowhere = "withdrawn everywhere"
	event := routeEvent(service, " "+target, what, "", nowhere, at)
	if len(vips) > 0 {
		st, _ := statusIn(&vips[0], target)
		event.Brief = summariseVIPs(vips)
		event.Detail = event.Brief + ": " + cmp.Or(status.Places(st.Places), nowhere)
	}
	return event
}

func routeEvent(service, where, what, code, detail string, at time.Time) control.Event {
	return control.Event{Time: at, Kind: "route", Service: service, Subject: service + where, What: what, Code: code, Detail: detail}
}

// summariseVIPs names the first VIP and counts the rest.
func summariseVIPs(vips []announce.VIPStatus) string {
	text := vips[0].Prefix.String()
	if len(vips) > 1 {
		text += fmt.Sprintf(" and %d more", len(vips)-1)
	}
	return text
}

// At groups the VIPs in the given state by router or routing table.
func At(vips []announce.VIPStatus, state announce.PlaceState) map[string][]announce.VIPStatus {
	out := map[string][]announce.VIPStatus{}
	for _, v := range vips {
		for _, st := range v.Routes {
			for _, p := range st.Places {
				if p.State == state {
					out[p.Name] = append(out[p.Name], v)
				}
			}
		}
	}
	return out
}

// RouteRefused returns the event for VIPs that a router rejects.
func RouteRefused(service, router string, vips []announce.VIPStatus, at time.Time) control.Event {
	why := ""
	for _, st := range vips[0].Routes {
		for _, p := range st.Places {
			if p.Name == router {
				why = p.Why
			}
		}
	}
	return routeEvent(service, " at "+router, "refused", control.AlarmRouteRefused, summariseVIPs(vips)+": "+why, at)
}

// RouteAccepted returns the event for VIPs that a router no longer rejects.
func RouteAccepted(service, router string, vips []announce.VIPStatus, at time.Time) control.Event {
	return routeEvent(service, " at "+router, "no longer refused", control.AlarmRouteRefused, summariseVIPs(vips), at)
}

// Repaired describes the external removal and repair of a service's VIPs in one target.
type Repaired struct {
	announce.Repairs

	VIPs []announce.VIPStatus // affected by the latest removal
}

// RepairsOf merges the repair records of the VIPs affected by the latest removal.
func RepairsOf(vips []announce.VIPStatus, target string) Repaired {
	var out Repaired
	for i := range vips {
		st, _ := statusIn(&vips[i], target)
		r := st.Repairs
		if r == nil || (!out.Lost.IsZero() && r.Lost.Before(out.Lost)) {
			continue
		}
		if r.Lost.After(out.Lost) {
			out = Repaired{Repairs: *r}
		}
		out.VIPs = append(out.VIPs, vips[i])
		if r.Back.IsZero() || out.Back.IsZero() {
			out.Back = time.Time{} // some are not restored yet
		} else if r.Back.After(out.Back) {
			out.Back = r.Back
		}
	}
	return out
}

// RouteRemoved returns the event for a removal that rhid did not cause.
func RouteRemoved(service, target string, r Repaired, at time.Time) control.Event {
	return routeEvent(service, " "+target, "lost", control.AlarmLostAgain, summariseVIPs(r.VIPs)+": "+r.What, at)
}

// RouteRestored returns the event for VIPs that rhid has restored after another process removed them.
func RouteRestored(service, target string, r Repaired) control.Event {
	detail := fmt.Sprintf("%s: %s for %s, repair %d", summariseVIPs(r.VIPs), r.What, r.Back.Sub(r.Lost).Round(time.Millisecond), r.Count)
	return routeEvent(service, " "+target, "repaired", control.AlarmLostAgain, detail, r.Back)
}

const (
	repairAlarmCount  = 3 // alarm threshold
	repairAlarmWindow = 10 * time.Minute
)

// onlyRefused reports whether the route has no fault other than rejection by routers.
func onlyRefused(st announce.RouteStatus) bool {
	return st.Err == "" && len(st.Places) > 0 && !slices.ContainsFunc(st.Places, func(p announce.Place) bool {
		return p.State != announce.Present && p.State != announce.Refused
	})
}
