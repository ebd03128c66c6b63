package control

import (
	"errors"
	"fmt"
	"time"

	"rhid/services"
)

// KindShift is the kind of intent that gives its target a percentage of new connections.
const KindShift = "shift"

// AlarmNotShared means that the routers do not divide the traffic as a shift or ramp asks.
const AlarmNotShared = "traffic-not-shared"

// Bounds of a step. Routers take up to a second to apply new weights.
const (
	minShiftStep = time.Second
	maxShiftStep = 24 * time.Hour
)

// Schedule returns the goal and pace of a shift, and the zero value for other intents.
func (i *Intent) Schedule() services.Schedule {
	if i.Percent == nil {
		return services.Schedule{}
	}
	return services.Schedule{Percent: *i.Percent, Step: i.Step, Every: time.Duration(i.Every)}
}

// CheckSchedule validates Percent, Step and Every.
func (i *Intent) CheckSchedule() error {
	s := i.Schedule()
	stepped := i.Step != 0 || i.Every != 0
	switch {
	case i.Kind != KindShift || i.Clear:
		if i.Percent != nil || stepped {
			return errors.New("percent, step and every apply only to starting a shift")
		}
	case i.Percent == nil:
		return errors.New("a shift needs percent, from 0 to 100")
	case s.Percent < 0 || s.Percent > services.AllTraffic:
		return fmt.Errorf("percent must be from 0 to 100, not %d", s.Percent)
	case !stepped: // valid: the shift happens all at once
	case s.Step < 1 || s.Step > services.AllTraffic:
		return fmt.Errorf("step must be from 1 to 100, not %d", s.Step)
	case s.Every < minShiftStep || s.Every > maxShiftStep:
		return fmt.Errorf("every must be from 1s to 24h, not %s", s.Every)
	}
	return nil
}

// Target formats Arg for display, with the percentage and pace of a shift.
func (i *Intent) Target() string { return DescribeTarget(i.Kind, i.Arg, i.Schedule()) }

// DescribeTarget is Intent.Target for the fields of a replicated intent.
func DescribeTarget(kind, arg string, s services.Schedule) string {
	switch {
	case kind != KindShift || arg == "":
		return arg
	case s.Step == 0:
		return fmt.Sprintf("%s %d%%", arg, s.Percent)
	default:
		return fmt.Sprintf("%s %d%% (%d%%/%s)", arg, s.Percent, s.Step, s.Every)
	}
}
