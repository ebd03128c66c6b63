package sim

import (
	"rhid/checks"
	"rhid/internal/config/model"
	"rhid/internal/failover"
)

// groupCheck is the name of the group's check. In a script, a host serves no member while that check fails there.
const groupCheck = "group"

// groupCheckResults returns the result of the check of a service's group, if it has one.
func (n *node) groupCheckResults(s *model.Service) (events failover.ChecksChanged) {
	state := checks.Up
	if n.Failed[groupCheck] {
		state = checks.Down
	}
	for _, check := range s.GroupChecks {
		events = append(events, checks.Event{ID: check.IDs[groupCheck], State: state, At: n.w.now})
	}
	return events
}
