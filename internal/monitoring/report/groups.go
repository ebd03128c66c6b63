package report

import (
	"time"

	"rhid/internal/api/control"
	"rhid/services"
)

func (s *Snapshot) groups() []control.Group {
	placements := map[string]services.Placement{}
	for i := range s.Services {
		if p := s.Services[i].Plan.Placement; p != nil {
			placements[p.Group] = *p
		}
	}
	var out []control.Group
	for _, g := range s.Model.Groups {
		out = append(out, control.Group{
			Name: g.Name, Services: s.Model.GroupMembers(g.Name), Colocated: g.Colocated(),
			Site: placements[g.Name].Site, Split: placements[g.Name].Split,
		})
	}
	return out
}

// groupAlarms returns each alarm of a group once, although all its members have it.
func (s *Snapshot) groupAlarms() []control.Alarm {
	var out []control.Alarm
	raised := map[[2]string]bool{}
	raise := func(code, group, detail string, since time.Time) {
		if key := [2]string{code, group}; !raised[key] {
			raised[key] = true
			drill := code == control.AlarmGroupSplit && s.splitByDrill(group)
			out = append(out, control.Alarm{Code: code, What: "group:" + group, Since: since, Detail: detail, Drill: drill})
		}
	}
	for i := range s.Services {
		r := &s.Services[i]
		if !r.GroupSplit.IsZero() && s.Now.Sub(r.GroupSplit) >= AlarmAfter {
			raise(control.AlarmGroupSplit, r.Plan.Placement.Group, r.Plan.Placement.Split, r.GroupSplit)
		}
		for _, fault := range r.GroupFaults {
			raise(control.AlarmGroupCheck, fault.Group, fault.Detail, fault.Since)
		}
	}
	return out
}

// splitByDrill reports that a drill has failed a member of a colocated group, and that none has a real fault.
func (s *Snapshot) splitByDrill(group string) bool {
	drilled := false
	faulty := false
	for i := range s.Services {
		if r := &s.Services[i]; r.Plan.Placement != nil && r.Plan.Placement.Group == group {
			if r.Plan.Drilled() {
				drilled = true
			}
			if r.Redundancy.HasRealFault() {
				faulty = true
			}
		}
	}
	return drilled && !faulty
}
