package web

import (
	"slices"

	"rhid/internal/alarm"
	"rhid/internal/api/control"
)

// assessServices returns the condition of each service that has an alarm or is down, and sets the headline.
// The headline covers all services, whatever the search.
func (v *view) assessServices() map[string]alarm.Condition {
	conditions := map[string]alarm.Condition{}
	for _, a := range v.Status.Alarms {
		if a.Service != "" {
			conditions[a.Service] = max(conditions[a.Service], a.Row().Headline)
			v.Worst = max(v.Worst, conditions[a.Service])
		}
	}
	for i := range v.Status.Services { // a service is down before its alarm is raised, and also if its clients fail
		if s := &v.Status.Services[i]; s.State == control.StateDown && conditions[s.Name] < alarm.Unreachable {
			conditions[s.Name] = alarm.Outage
			v.Worst = alarm.Outage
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
	return v.Worst == alarm.Outage && !v.namesInHeadline && len(v.Affected) == len(v.Status.Services)
}

// assessNames puts the DNS names that are down in the headline, unless the headline already reports a service's outage.
func (v *view) assessNames() {
	if v.DNS == nil || v.Worst == alarm.Outage {
		return
	}
	var down []string
	for _, n := range v.DNS.Names {
		if n.AllDown && n.BackupOf == "" {
			down = append(down, n.Name)
		}
	}
	if down != nil {
		v.Worst = alarm.Outage
		v.Affected = down
		v.namesInHeadline = true
	}
}

// Colour returns the headline's colour. It follows the worst alarm, so that lost redundancy does not mask a critical alarm.
func (v *view) Colour() string {
	if len(v.Alarms) > 0 && !v.Worst.AffectsClients() {
		return v.Alarms[0].Colour()
	}
	return v.Worst.Colour()
}

// AllUp reports whether every service is up.
func (v *view) AllUp() bool {
	return !slices.ContainsFunc(v.Status.Services, func(s control.Service) bool { return s.State != control.StateUp })
}
