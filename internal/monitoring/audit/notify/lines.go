package notify

import (
	"slices"
	"strings"

	"rhid/internal/api/control"
)

// line is what people read as one item: an alert, or the same alarm on several nodes.
type line struct {
	Alert         // stands for all members
	members []int // indexes into the batch, in ascending order
}

// linesOf merges the alarms of a batch that differ only in their node. The lines keep the order of their first members.
func linesOf(alerts []Alert) []line {
	type change struct {
		state          string
		updated, drill bool
	}
	var lines []line
	byChange := map[change][]int{}
	for i := range alerts {
		if a := &alerts[i]; a.isAlarm() {
			key := change{state: a.State, updated: a.Updated, drill: a.Drill}
			byChange[key] = append(byChange[key], i)
		} else {
			lines = append(lines, line{Alert: *a, members: []int{i}})
		}
	}
	for _, indexes := range byChange {
		lines = append(lines, groupAlarms(alerts, indexes)...)
	}
	slices.SortFunc(lines, func(a, b line) int { return a.members[0] - b.members[0] })
	return lines
}

// groupAlarms returns the lines of the alarms at the given indexes.
func groupAlarms(alerts []Alert, indexes []int) (lines []line) {
	alarms := make([]control.Alarm, len(indexes))
	indexOf := map[string]int{}
	for i, index := range indexes {
		a := &alerts[index]
		alarms[i] = control.Alarm{
			Code: a.Name, What: a.Subject, Service: a.Service, Node: a.Host, Since: a.Began, Detail: a.Detail,
			AlarmFields: a.AlarmFields,
		}
		indexOf[alarms[i].ID()] = index
	}
	groups := control.GroupAlarms(alarms, "")
	for i := range groups {
		var members []int
		for j := range groups[i].Members {
			members = append(members, indexOf[groups[i].Members[j].ID()])
		}
		slices.Sort(members)
		lines = append(lines, line{Alert: mergeAlerts(&groups[i], alerts, members), members: members})
	}
	return lines
}

// mergeAlerts returns one alert that names all nodes of a group.
func mergeAlerts(group *control.AlarmGroup, alerts []Alert, members []int) Alert {
	merged := alerts[members[0]]
	if len(members) == 1 {
		return merged
	}
	merged.Subject = group.Subject()
	merged.Host = strings.Join(group.Nodes, ", ")
	if merged.Subject == "" {
		merged.Subject = merged.Host
		merged.Host = ""
	}
	merged.Detail = group.Details()
	merged.Began = group.Since
	for _, i := range members[1:] {
		other := &alerts[i]
		merged.mergedFields = append(merged.mergedFields, other.AlarmFields)
		if other.NodeDescription != merged.NodeDescription {
			merged.NodeDescription = ""
		}
		if other.SiteDescription != merged.SiteDescription {
			merged.SiteDescription = ""
		}
		if other.Began.After(merged.Began) { // the later alarm has the more recent state
			merged.ServiceState = other.ServiceState
		}
		if other.Ends.After(merged.Ends) {
			merged.Ends = other.Ends
			merged.ServiceStateAtEnd = other.ServiceStateAtEnd
		}
	}
	return merged
}

// readsLines reports whether the receiver gets sentences for people, and not a record for each alert.
func (n *Notifier) readsLines() bool {
	if w := n.conf.Webhook; w != nil {
		_, isChat := chatFormatOf(w.Format)
		return isChat || w.Template != ""
	}
	return n.conf.Syslog != nil
}
