package shadow

import (
	"cmp"

	"rhid/internal/api/control"
)

// Hypothetical rewords an event so that it cannot be taken for something that was done.
// It reports false for an event about the presumed sessions or connections.
func Hypothetical(e control.Event) (control.Event, bool) {
	e.Shadow = true
	switch {
	case e.Kind == "neighbour", e.Kind == "connections":
		return e, false
	case e.Kind == "service" && (e.What == "announce" || e.What == "withdraw" || e.What == "hold"):
		e.What = "would " + e.What
	case e.Kind == "route":
		e.What = "would be " + e.What
		e.Detail = cmp.Or(e.Brief, e.Detail) // the VIPs, without the read-back
	case e.Kind == control.EventFailover, e.Kind == "dns":
		e.What = "in shadow: " + e.What
	}
	return e, true
}
