package report

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/override"
	"rhid/services"
)

// absentAfter is how long a node may be away without a drain. A server's reboot takes less, even with its self-test.
const absentAfter = 15 * time.Minute

// absentNodeAlarms returns an alarm for each node that has stopped in an orderly way or has never been heard, and stays away
// although nobody has drained it. A node that has stopped responding has the alarm node-dead instead.
func (s *Snapshot) absentNodeAlarms() (alarms []control.Alarm) {
	if s.View == nil {
		return nil
	}
	for i := range s.View.Nodes {
		n := &s.View.Nodes[i]
		a := control.Alarm{Code: control.AlarmNodeAbsent, What: n.Name, AffectedNode: n.Name}
		switch {
		case n.Liveness == cluster.Left:
			a.Since = n.Since
			a.Detail = "rhid is stopped there, and the node is not drained"
		case n.Liveness == cluster.Unknown && s.View.Certainty != cluster.Isolated: // The alarm isolated says that no peer is heard.
			a.Since = s.Started
			if s.Loaded.After(a.Since) { // The reload may have added the node.
				a.Since = s.Loaded
			}
			a.Detail = "not heard since the daemon of " + s.Model.Self.Name + " started"
		default:
			continue
		}
		if !a.Since.IsZero() && s.Now.Sub(a.Since) >= absentAfter && !s.isDrained(n) {
			alarms = append(alarms, a)
		}
	}
	return alarms
}

// isDrained reports whether an operator has drained a node or its site.
func (s *Snapshot) isDrained(n *cluster.NodeView) bool {
	subjects := []services.Subject{{Kind: services.SubjectNode, Name: n.Name}, {Kind: services.SubjectSite, Name: n.Site}}
	return slices.ContainsFunc(s.View.Intents, func(i cluster.Intent) bool {
		return i.Kind == override.Drain && slices.Contains(subjects, services.ParseSubject(i.Subject))
	})
}
