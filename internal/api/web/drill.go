package web

import (
	"context"

	"rhid/internal/api/control"
)

// DrillReport passes on the one drill request that only reads.
func (c *sharedSource) DrillReport(ctx context.Context, id string) (control.DrillReport, error) {
	reporter, ok := c.Source.(control.DrillReporter)
	if !ok {
		return control.DrillReport{}, control.ErrNotFound
	}
	return reporter.DrillReport(ctx, id)
}

// OnlyDrill reports whether a drill alone causes every alarm of the group.
func (g alarmGroup) OnlyDrill() bool {
	for i := range g.Alarms {
		if !g.Alarms[i].Drill {
			return false
		}
	}
	return true
}
