package failover

import (
	"math"
	"slices"
	"strings"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/override"
	"rhid/services"
)

// CheckShift refuses a shift that cannot work now, and shift settings on any other command.
func (e *Engine) CheckShift(i control.Intent) error {
	if err := i.CheckSchedule(); err != nil {
		return override.Refuse("%v", err)
	}
	if i.Kind != override.Shift || i.Clear {
		return nil
	}
	if services.ParseSubject(i.Subject).Kind == services.SubjectSite {
		return override.Refuse("a whole site cannot be shifted by percent; name a service or a group")
	}
	if old := e.node.Cluster.NodesLacking(cluster.CapabilityTrafficShift); len(old) > 0 {
		return override.Refuse("these nodes cannot shift traffic by percent; upgrade them first: %s", strings.Join(old, ", "))
	}
	shifts := override.Expand(e.node.Model, cluster.Intent{Kind: i.Kind, Subject: i.Subject, Arg: i.Arg, Schedule: i.Schedule(), Clock: math.MaxUint64})
	for _, shift := range shifts {
		if obstacle := e.services[shift.Service].Model.Conf.ShiftObstacle(); obstacle != "" {
			return override.Refuse("%s cannot be shifted by percent: %s", shift.Service, obstacle)
		}
	}
	in := e.Inputs()
	in.Intents = slices.Concat(in.Intents, shifts)
	for _, d := range services.Decide(in).Decisions {
		switch shift := d.Shift; {
		case shift == nil || shift.Override.Clock != math.MaxUint64:
		case shift.Ended != "":
			return override.Refuse("%s: %s", d.Service, shift.Ended)
		case e.shiftSplitsGroup(&d, shifts):
			return override.Refuse("%s is colocated in site %s; shift all of group:%s", d.Service, d.Placement.Site, d.Placement.Group)
		case shift.From == "" && shift.Goal < services.AllTraffic:
			return override.Refuse("%s: no other node can take the remaining %d%%", d.Service, services.AllTraffic-shift.Goal)
		}
	}
	return nil
}

// shiftSplitsGroup reports that a command shifts only some members of a colocated group out of its site.
func (e *Engine) shiftSplitsGroup(d *services.Decision, shifts []services.Intent) bool {
	if d.Placement == nil || d.Shift.Goal == 0 || e.node.SiteOf(d.Shift.To) == d.Placement.Site {
		return false
	}
	return slices.ContainsFunc(e.node.Model.GroupMembers(d.Placement.Group), func(member string) bool {
		return !slices.ContainsFunc(shifts, func(shift services.Intent) bool { return shift.Service == member })
	})
}
