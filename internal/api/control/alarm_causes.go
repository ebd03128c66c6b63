package control

import (
	"cmp"
	"fmt"
	"slices"

	"rhid/internal/api/alarm"
)

// Fault is a cause with all its alarms, as the screens list it.
type Fault struct {
	AlarmGroup

	// Repeats are the alarms that differ from the leading one only in their service, router or server. Their followers are the fault's.
	Repeats []AlarmGroup
	// Worst is the highest severity among all these alarms.
	Worst alarm.Severity
}

// Faults puts each alarm under its root cause, by the rules of `rhid doctor`, and joins the repeats. The worst faults come first.
// Unlike the field Follows, that may put a critical alarm under a warning. self is the node whose own alarms have no Node.
func Faults(alarms []Alarm, self string) []Fault {
	alarms = slices.Clone(alarms)
	for i, root := range RootCauses(AsSymptoms(alarms), self) {
		alarms[i].Follows = ""
		if root != i {
			alarms[i].Follows = alarms[root].ID()
		}
	}
	var faults []Fault
	index := map[string]int{}
	for _, group := range GroupAlarms(alarms, self) {
		key := group.RepeatKey()
		i, isRepeat := index[key]
		if isRepeat && key != "" {
			faults[i].Followers = append(faults[i].Followers, group.Followers...)
			group.Followers = nil
			faults[i].Repeats = append(faults[i].Repeats, group)
			continue
		}
		index[key] = len(faults)
		faults = append(faults, Fault{AlarmGroup: group})
	}
	bySeverity := func(a, b AlarmGroup) int { return cmp.Compare(b.Row().Severity.Rank(), a.Row().Severity.Rank()) }
	for i := range faults {
		f := &faults[i]
		slices.SortStableFunc(f.Followers, bySeverity)
		worst := slices.MinFunc(append([]AlarmGroup{f.AlarmGroup}, f.Followers...), bySeverity)
		f.Worst = worst.Row().Severity
	}
	slices.SortStableFunc(faults, func(a, b Fault) int { return cmp.Compare(b.Worst.Rank(), a.Worst.Rank()) })
	return faults
}

// AsSymptoms returns a copy of the alarms, in which an outage has the cause proxy-down if that is why each of the service's nodes cannot
// serve. The table of causes needs that.
func AsSymptoms(alarms []Alarm) []Alarm {
	alarms = slices.Clone(alarms)
	hasDeadProxy := map[string]bool{}
	hasOtherFault := map[string]bool{}
	for i := range alarms {
		if a := &alarms[i]; a.Code == AlarmCannotServe && a.Cause == alarm.CauseProxyDown {
			hasDeadProxy[a.Service] = true
		} else if a.Code == AlarmCannotServe {
			hasOtherFault[a.Service] = true
		}
	}
	for i := range alarms {
		a := &alarms[i]
		isOutage := a.Code == AlarmNoHolder || a.Code == AlarmAllDown
		if isOutage && hasDeadProxy[a.Service] && !hasOtherFault[a.Service] {
			a.Cause = alarm.CauseProxyDown
		}
	}
	return alarms
}

// RepeatKey returns what a group has in common with those that report the same fault for another service, router or server. It returns ""
// for a group that stands alone.
func (g *AlarmGroup) RepeatKey() string {
	key := fmt.Sprint(g.Code, " ", g.Cause, " ", g.Drill, " ")
	switch {
	case g.Code == AlarmStranger:
		return key + g.What
	case g.Code == AlarmServerDown && g.Cause == "": // The nodes notice a site's dead servers at different times.
		return key
	case g.Router != "":
		return key + fmt.Sprint(g.Nodes)
	case g.Service == "", Severity(g.Code) == Critical && g.Cause == "": // Two outages may have two causes.
		return ""
	case g.OnlyNamesWitnesses():
		return key
	default:
		return key + fmt.Sprint(g.Nodes)
	}
}

// OnlyNamesWitnesses reports whether an alarm names a node that is not at fault.
func (a *Alarm) OnlyNamesWitnesses() bool {
	keepsService := a.Code == AlarmHandoverBlocked || a.Code == AlarmMoveUndone
	return keepsService || slices.Contains([]alarm.Cause{alarm.CauseRouters, alarm.CausePartialLoss, alarm.CauseFlapping}, a.Cause)
}

// Subjects names what the fault and its repeats are about, without their nodes.
func (f *Fault) Subjects() (subjects []string) {
	for _, g := range append([]AlarmGroup{f.AlarmGroup}, f.Repeats...) {
		subjects = append(subjects, g.BareSubject())
	}
	slices.Sort(subjects)
	return slices.Compact(subjects)
}

// BareSubject is Subject without the node of "SERVICE@NODE".
func (g *AlarmGroup) BareSubject() string {
	if g.Service != "" && g.Subject() == g.Service+"@"+g.AffectedNode {
		return g.Service
	}
	return g.Subject()
}
