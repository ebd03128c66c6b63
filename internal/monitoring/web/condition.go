package web

import (
	"slices"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
)

// assessServices returns the condition of each service that has an alarm, is down or is degraded, and sets the headline.
// The headline covers all services, whatever the search.
func (v *view) assessServices() map[string]alarm.Condition {
	conditions := map[string]alarm.Condition{}
	for _, a := range v.Status.Alarms {
		if a.Service != "" {
			conditions[a.Service] = max(conditions[a.Service], a.Row().Headline)
		}
	}
	for i := range v.Status.Services {
		s := &v.Status.Services[i]
		if c := conditionOf(s, conditions[s.Name]); c != alarm.Healthy {
			conditions[s.Name] = c
		}
	}
	for _, c := range conditions {
		v.Worst = max(v.Worst, c)
	}
	for name, c := range conditions {
		if c == v.Worst {
			v.Affected = append(v.Affected, name)
		}
	}
	slices.Sort(v.Affected)
	return conditions
}

// conditionOf names a service's state for the headline. The state counts at once, before any alarm is raised.
// The condition that its alarms give it can name the fault more closely, but cannot make it look better.
func conditionOf(s *control.Service, ofAlarms alarm.Condition) alarm.Condition {
	switch {
	case s.State == control.StateDown && ofAlarms != alarm.Unreachable:
		return alarm.Outage
	case s.Delivered().Fails():
		return max(ofAlarms, alarm.ClientsFail)
	case s.State == control.StateDegraded:
		return max(ofAlarms, alarm.ReducedRedundancy)
	default:
		return ofAlarms
	}
}

// Total reports whether every service is down.
func (v *view) Total() bool {
	return v.Worst == alarm.Outage && !v.namesInHeadline && len(v.Affected) == len(v.Status.Services)
}

// OnlyDrained reports whether the worst condition is an outage that an operator has asked for, of each service that has it.
func (v *view) OnlyDrained() bool {
	hasFailed := func(s control.Service) bool { return slices.Contains(v.Affected, s.Name) && !report.IsDrained(&s) }
	return v.Worst == alarm.Outage && !v.namesInHeadline && !slices.ContainsFunc(v.Status.Services, hasFailed)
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
	switch {
	case len(v.faults) > 0 && !v.Worst.AffectsClients():
		return alarmSection{Worst: v.faults[0].Worst}.Colour()
	case v.Worst != alarm.Healthy:
		return v.Worst.Colour()
	case v.Known && v.AllUp():
		return "green"
	default:
		return "grey"
	}
}

// IsBanner reports whether the headline's colour fills the header. It does for any fault that concerns a service or a node.
func (v *view) IsBanner() bool {
	isSerious := func(f control.Fault) bool { return f.Worst == alarm.Critical || impactOf(&f) > alarm.Healthy }
	return v.Worst != alarm.Healthy || slices.ContainsFunc(v.faults, isSerious)
}

// LostSites returns the sites of which no node responds.
func (v *view) LostSites() (sites []string) {
	for i := range v.faults {
		for _, g := range groupsOf(&v.faults[i]) {
			sites = append(sites, v.sitesLostIn(&g)...)
		}
	}
	slices.Sort(sites)
	return slices.Compact(sites)
}

// IsLost reports whether no node of a site responds.
func (v *view) IsLost(site string) bool { return slices.Contains(v.LostSites(), site) }

func (v *view) sitesLostIn(g *control.AlarmGroup) (sites []string) {
	for _, h := range v.Hosts {
		if isLostSite(&g.Alarm) && h.Site != "" && slices.Contains(g.Nodes, h.Name) && !slices.Contains(sites, h.Site) {
			sites = append(sites, h.Site)
		}
	}
	return sites
}

// AllUp reports whether every service is up.
func (v *view) AllUp() bool {
	return !slices.ContainsFunc(v.Status.Services, func(s control.Service) bool { return s.State != control.StateUp })
}
