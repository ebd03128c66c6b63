package control

import (
	"cmp"
	"strings"

	"rhid/internal/api/alarm"
)

// Upgrade fills in the fields that an alarm has only in its What, as in the journals of releases up to 0.5.0.
// It keeps the fields that are set.
func (a *Alarm) Upgrade() {
	var released AlarmFields
	if _, node, found := strings.Cut(a.What, "@"); found && a.Service != "" { // SERVICE@NODE
		released.AffectedNode = node
	}
	switch a.Code {
	case AlarmNodeDead, AlarmDNSClientsDiffer, "said-dead", "udp-lost", "mtu", "clock-off":
		if a.Cause != alarm.CauseNarrowLink { // Its What is not a node.
			released.AffectedNode = a.What
		}
	case AlarmNeighbourDown, AlarmBFDDown, AlarmNoHoldTimer, AlarmNeighbourFlood:
		released.Router = a.What
	case AlarmRouteRefused: // VIP at ROUTER
		_, released.Router, _ = strings.Cut(a.What, " at ")
	case AlarmForwarding:
		node, isNotice := strings.CutSuffix(a.What, ForwardingNotice)
		released.AffectedNode = node
		if isNotice {
			released.Cause = alarm.CauseNotice
		}
	}
	a.Cause = cmp.Or(a.Cause, released.Cause)
	a.AffectedNode = cmp.Or(a.AffectedNode, released.AffectedNode)
	a.Router = cmp.Or(a.Router, released.Router)
}
