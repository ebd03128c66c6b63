package shift

import (
	"math"
	"slices"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/override"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Check returns an error if an operator's command is a shift that cannot work now, or is another command with settings that are valid only
// for a shift. The argument `inputs` returns the current inputs of the election.
func Check(node *view.Node, i control.Intent, inputs func() services.Inputs) error {
	if err := i.CheckSchedule(); err != nil {
		return override.Refuse("%v", err)
	}
	if i.Kind != override.Shift || i.Clear {
		return nil
	}
	if services.ParseSubject(i.Subject).Kind == services.SubjectSite {
		return override.Refuse("a whole site cannot be shifted by percent; name a service or a group")
	}
	const newest = math.MaxUint64
	shifts := override.Expand(node.Model, cluster.Intent{Kind: i.Kind, Subject: i.Subject, Arg: i.Arg, Schedule: i.Schedule(), Clock: newest})
	shifted := func(service string) bool {
		return slices.ContainsFunc(shifts, func(shift services.Intent) bool { return shift.Service == service })
	}
	parts := node.Config().Parts()
	for p := range parts {
		if obstacle := parts[p].ShiftObstacle(); obstacle != "" && shifted(parts[p].Name) {
			return override.Refuse("%s cannot be shifted by percent: %s", parts[p].Name, obstacle)
		}
	}
	in := inputs()
	in.Intents = slices.Concat(in.Intents, shifts)
	for _, d := range services.Decide(in).Decisions {
		shift := d.Shift
		if shift == nil || shift.Override.Clock != newest {
			continue
		}
		switch {
		case shift.Ended != "":
			return override.Refuse("%s: %s", d.Service, shift.Ended)
		case splitsGroup(node, &d, shifted):
			return override.Refuse("%s is colocated in site %s; shift all of group:%s", d.Service, d.Placement.Site, d.Placement.Group)
		case shift.From == "" && shift.Goal < services.AllTraffic:
			return override.Refuse("%s: no other node can take the remaining %d%%", d.Service, services.AllTraffic-shift.Goal)
		}
	}
	return nil
}

// splitsGroup reports whether a command shifts some services of a colocated group out of the group's site, and leaves the others there.
func splitsGroup(node *view.Node, d *services.Decision, shifted func(service string) bool) bool {
	if d.Placement == nil || d.Shift.Goal == 0 || node.SiteOf(d.Shift.To) == d.Placement.Site {
		return false
	}
	return slices.ContainsFunc(node.Model.GroupMembers(d.Placement.Group), func(member string) bool { return !shifted(member) })
}
