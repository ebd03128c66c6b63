package control

import (
	"cmp"
	"strings"

	"rhid/internal/alarm"
	"rhid/services"
)

// This file adapts what releases up to 0.5.0 send and store. They lack some fields, which are derived here from
// formats that those releases can no longer change. Call it where such data comes in, and nowhere else.

// Upgrade fills in the fields that an alarm of 0.5.0 has only in its What. It keeps the fields that are set.
func (a *Alarm) Upgrade() {
	var released AlarmFields
	if _, node, found := strings.Cut(a.What, "@"); found && a.Service != "" { // SERVICE@NODE
		released.AffectedNode = node
	}
	switch a.Code {
	case AlarmNodeDead, AlarmDNSClientsDiffer, "said-dead", "udp-lost", "mtu", "clock-off":
		released.AffectedNode = a.What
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

// UpgradeAlarms upgrades the alarms in the answer of a daemon that may run 0.5.0.
func UpgradeAlarms(alarms []Alarm) {
	for i := range alarms {
		alarms[i].Upgrade()
	}
}

// Upgrade fills in the fields that the status of a daemon of 0.5.0 lacks.
func (s *Status) Upgrade() {
	UpgradeAlarms(s.Alarms)
	if s.DNS == nil {
		return
	}
	for _, name := range s.DNS.Names {
		for i := range name.Sites {
			if site := &name.Sites[i]; site.DrainedServices == nil {
				site.DrainedServices = drainedServicesIn(site.Reason)
			}
		}
	}
}

// drainedServicesIn reads a site's reason as 0.5.0 writes it, such as "web: drained; cache (optional): check-down".
func drainedServicesIn(reason string) []string {
	names := []string{}
	for clause := range strings.SplitSeq(reason, "; ") {
		name, drained := strings.CutSuffix(clause, ": "+string(services.CodeDrained))
		if drained && !strings.HasSuffix(name, " (optional)") {
			names = append(names, name)
		}
	}
	return names
}
