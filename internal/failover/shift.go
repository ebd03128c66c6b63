package failover

import (
	"fmt"
	"log/slog"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/services"
)

// A fail-back ramp holds each of 10 %, 20 % … 90 % for the same time.
const (
	rampStep  = 10
	rampSteps = services.AllTraffic/rampStep - 1
)

// shift is this node's part in a traffic shift or a fail-back ramp.
type shift struct {
	progress  services.ShiftProgress // zero unless this node is the target
	stepSince time.Time              // zero while the step's time does not run
	sampled   int                    // the share that path probes are checking; 0 for none
}

// EndedShift is a shift override that must be cleared on all nodes.
type EndedShift struct {
	Override cluster.Intent
	Reason   string
}

// shiftProgress is what this node reports to the election.
func (e *Engine) shiftProgress(s *service) services.ShiftProgress {
	offersRamp := s.Model.Conf.Failback.Ramp > 0 && s.shift.progress.Clock == 0 && !s.Act.Announcing()
	if offersRamp && !e.isDrillVictim(s) && len(e.node.Cluster.NodesLacking(cluster.CapabilityTrafficShift)) == 0 {
		return services.ShiftProgress{Percent: rampStep}
	}
	return s.shift.progress
}

// advanceShift ends a shift whose target has failed, and times the steps if this node is the target.
// It runs before d becomes the service's plan.
func (e *Engine) advanceShift(s *service, d *services.Decision) {
	if d.Shift != nil && d.Shift.Ended != "" {
		if e.mayEndShift(s, d) {
			e.endShift(s, d.Shift)
		}
		d.Shift = nil
	}
	e.node.TrackSince(&s.Unshared, d.Shift != nil && d.Shift.Unshared != "")
	if !s.isLocal() {
		return
	}
	before := s.shift.progress
	if d.Shift != nil && d.Shift.To == e.node.Self() {
		e.recordShiftStep(s, d.Shift)
		e.timeShiftStep(s, d.Shift)
	} else {
		s.shift.progress, s.shift.stepSince = services.ShiftProgress{}, time.Time{}
	}
	e.updateSampling(s, d)
	if s.shift.progress != before || d.Share != s.Plan.Share {
		e.markDirty(s)
	}
}

func (e *Engine) timeShiftStep(s *service, current *services.TrafficShift) {
	own, schedule := &s.shift, current.Override.Schedule
	if current.Ramp {
		schedule = services.Schedule{Percent: services.AllTraffic, Step: rampStep, Every: s.Model.Conf.Failback.Ramp / rampSteps}
	}
	if own.progress.Clock != current.Override.Clock {
		own.stepSince = time.Time{}
	}
	own.progress.Clock, own.progress.Percent = current.Override.Clock, current.Percent
	inEffect := s.Act.Announcing() && s.Exported.All
	e.node.TrackSince(&own.stepSince, inEffect && !current.Paused && current.Percent != current.Goal)
	if s.view.Elapsed(own.stepSince, schedule.Every) {
		own.progress.Percent, own.stepSince = schedule.Next(current.Percent), e.node.Now
	}
}

func (e *Engine) recordShiftStep(s *service, current *services.TrafficShift) {
	if old := s.Plan.Shift; old != nil && old.To == current.To && old.Percent == current.Percent {
		return
	}
	e.node.Record(slog.LevelInfo, control.Event{
		Kind: "service", Subject: s.name, Service: s.name, What: "traffic shifted",
		Detail: fmt.Sprintf("%s gets %d%% of new connections; the goal is %d%%", current.To, current.Percent, current.Goal),
	})
}

// mayEndShift keeps a bystander that is starting or isolated from cancelling a shift between healthy nodes.
func (e *Engine) mayEndShift(s *service, d *services.Decision) bool {
	old := s.Plan.Shift
	tookPart := old != nil && old.Override == d.Shift.Override && (old.From == e.node.Self() || old.To == e.node.Self())
	return tookPart || d.Shift.To == e.node.Self() || e.node.Settled() && d.Verdict == services.Announce
}

// endShift stops applying an override without waiting for the cluster to clear it.
func (e *Engine) endShift(s *service, ended *services.TrafficShift) {
	for _, stored := range e.overrides.EndShift(&e.node, ended.Override) {
		e.effects.EndedShifts = append(e.effects.EndedShifts, EndedShift{stored, s.name + ": " + ended.Ended})
		e.refreshOverrides()
	}
}
