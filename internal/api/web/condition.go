package web

import (
	"slices"

	"rhid/internal/api/control"
)

// condition is a service's overall health, ordered from best to worst.
type condition int

const (
	healthy condition = iota
	reducedRedundancy
	noStandby
	unreachable
	outage
)

// String returns the condition's code in the message catalogue.
func (c condition) String() string {
	return [...]string{"healthy", "reduced-redundancy", "no-standby", "unreachable", "outage"}[c]
}

// Colour returns the style sheet's class.
func (c condition) Colour() string {
	switch c {
	case reducedRedundancy, noStandby:
		return "amber"
	case unreachable, outage:
		return "red"
	default:
		return ""
	}
}

func alarmCondition(code string) condition {
	switch code {
	case control.AlarmNoHolder, control.AlarmAllDown:
		return outage
	case control.AlarmUnreachable:
		return unreachable
	case control.AlarmNoStandby:
		return noStandby
	case control.AlarmCannotServe, control.AlarmFewHolders:
		return reducedRedundancy
	default:
		return healthy
	}
}

// assessServices returns the condition of each service that has an alarm or is down, and sets the headline.
// The headline covers all services, whatever the search.
func (v *view) assessServices() map[string]condition {
	conditions := map[string]condition{}
	for _, a := range v.Status.Alarms {
		if a.Service != "" {
			conditions[a.Service] = max(conditions[a.Service], alarmCondition(a.Code))
			v.Worst = max(v.Worst, conditions[a.Service])
		}
	}
	for i := range v.Status.Services { // a service is down before its alarm is raised, and also if its clients fail
		if s := &v.Status.Services[i]; s.State == control.StateDown && conditions[s.Name] < unreachable {
			conditions[s.Name] = outage
			v.Worst = outage
		}
	}
	for name, c := range conditions {
		if c == v.Worst {
			v.Affected = append(v.Affected, name)
		}
	}
	slices.Sort(v.Affected)
	return conditions
}

// Total reports whether every service is down.
func (v *view) Total() bool {
	return v.Worst == outage && !v.namesInHeadline && len(v.Affected) == len(v.Status.Services)
}

// assessNames puts the DNS names that are down in the headline, unless the headline already reports a service's outage.
func (v *view) assessNames() {
	if v.DNS == nil || v.Worst == outage {
		return
	}
	var down []string
	for _, n := range v.DNS.Names {
		if n.AllDown && n.BackupOf == "" {
			down = append(down, n.Name)
		}
	}
	if down != nil {
		v.Worst = outage
		v.Affected = down
		v.namesInHeadline = true
	}
}

// Colour returns the headline's colour. It follows the worst alarm, so that lost redundancy does not mask a critical alarm.
func (v *view) Colour() string {
	if len(v.Alarms) > 0 && v.Worst < unreachable {
		return v.Alarms[0].Colour()
	}
	return v.Worst.Colour()
}

// AllUp reports whether every service is up.
func (v *view) AllUp() bool {
	return !slices.ContainsFunc(v.Status.Services, func(s control.Service) bool { return s.State != control.StateUp })
}
