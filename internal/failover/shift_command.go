package failover

import (
	"math"
	"slices"
	"strings"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/services"
)

// KindShift is the override of `switch --percent`. It takes the subjects and targets of a pin.
const KindShift = control.KindShift

// expandShift returns what a shift override means for each service, and nil for any other override.
func expandShift(m *model.Model, override cluster.Intent) []services.Intent {
	if override.Kind != KindShift {
		return nil
	}
	all, _ := parseOverride(m, KindPin, override.Subject, override.Arg) //nolint:errcheck // the node that accepted it has validated it
	for i := range all {
		all[i].Kind, all[i].Clock, all[i].Schedule = services.Shift, override.Clock, override.Schedule
	}
	return all
}

// CheckShift refuses a shift that cannot work now, and shift settings on any other command.
func (e *Engine) CheckShift(i control.Intent) error {
	if err := i.CheckSchedule(); err != nil {
		return refuse("%v", err)
	}
	if i.Kind != KindShift || i.Clear {
		return nil
	}
	if strings.HasPrefix(i.Subject, "site:") {
		return refuse("a whole site cannot be shifted by percent; name a service or a group")
	}
	if old := e.node.Cluster.NodesLacking(cluster.CapabilityTrafficShift); len(old) > 0 {
		return refuse("these nodes cannot shift traffic by percent; upgrade them first: %s", strings.Join(old, ", "))
	}
	shifts := expandShift(e.node.Model, cluster.Intent{Kind: i.Kind, Subject: i.Subject, Arg: i.Arg, Schedule: i.Schedule(), Clock: math.MaxUint64})
	for _, shift := range shifts {
		if obstacle := e.services[shift.Service].Model.Conf.ShiftObstacle(); obstacle != "" {
			return refuse("%s cannot be shifted by percent: %s", shift.Service, obstacle)
		}
	}
	in := e.Inputs()
	in.Intents = slices.Concat(in.Intents, shifts)
	for _, d := range services.Decide(in).Decisions {
		switch shift := d.Shift; {
		case shift == nil || shift.Override.Clock != math.MaxUint64:
		case shift.Ended != "":
			return refuse("%s: %s", d.Service, shift.Ended)
		case e.shiftSplitsGroup(&d, shifts):
			return refuse("%s is colocated in site %s; shift all of group:%s", d.Service, d.Placement.Site, d.Placement.Group)
		case shift.From == "" && shift.Goal < services.AllTraffic:
			return refuse("%s: no other node can take the remaining %d%%", d.Service, services.AllTraffic-shift.Goal)
		}
	}
	return nil
}
