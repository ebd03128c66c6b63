package cli

import (
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/services"
)

// shiftFlags are the flags that turn a switch into a traffic shift.
type shiftFlags struct {
	percent, step int
	every         time.Duration
	changed       func(flag string) bool
}

func (f *shiftFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.IntVar(&f.percent, "percent", 0, "give the target only this share of new connections, 0 to 100 (BGP)")
	flags.IntVar(&f.step, "step", 0, "approach --percent by this many points at a time")
	flags.DurationVar(&f.every, "every", 0, "duration of each --step")
	for _, name := range []string{"percent", "step"} {
		must(cmd.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions))
	}
	f.changed = flags.Changed
}

// apply turns a pin into a shift if the flags ask for one.
func (f *shiftFlags) apply(i control.Intent) (control.Intent, error) {
	switch stepped := f.changed("step"); {
	case stepped != f.changed("every"), stepped && !f.changed("percent"):
		return i, usagef("steps need all of --percent, --step and --every, as in --percent 100 --step 10 --every 1m")
	case !f.changed("percent"):
		return i, nil
	case i.Clear:
		return i, usagef("--percent needs --to; --auto alone ends a shift")
	case stepped && f.step == 0:
		return i, usagef("--step must be from 1 to 100, not 0")
	}
	i.Kind = control.KindShift
	i.Percent = &f.percent
	i.Step = f.step
	i.Every = checks.Millis(f.every)
	if err := i.CheckSchedule(); err != nil {
		return i, usagef("--%v", err)
	}
	return i, nil
}

// checkShiftInForce returns an error if the shift that the command waits for has been aborted.
func (w *waiter) checkShiftInForce() error {
	if w.shift && len(inForce(&w.status, control.Intent{Kind: control.KindShift, Subject: w.subject})) == 0 {
		return fmt.Errorf("%s: the shift has ended early; rhid events shows why", w.subject)
	}
	return nil
}

// pendingShift describes what a service's shift has yet to achieve. Every command waits for a fail-back ramp,
// but only the command that started an operator's shift waits for that shift.
func (w *waiter) pendingShift(s *control.Service) []string {
	shift := s.Shift
	if shift == nil || (!shift.Ramp && !w.shift) {
		return nil
	}
	announced := func(node string, share int) bool {
		return slices.ContainsFunc(s.Holders, func(h control.Holder) bool { return h.Node == node && h.Share == share })
	}
	applied := announced(shift.To, shift.Percent) && announced(shift.From, services.AllTraffic-shift.Percent)
	if shift.Percent != shift.Goal || shift.Unshared != "" || (shift.Splits() && !applied) {
		return []string{s.Name + ": " + shiftText(shift)}
	}
	return nil
}

func shiftText(shift *services.TrafficShift) string {
	if shift.From == "" {
		return shift.To + " gets all traffic while no other node is eligible"
	}
	text := fmt.Sprintf("%s gets %d%% and %s %d%%", shift.To, shift.Percent, shift.From, services.AllTraffic-shift.Percent)
	if shift.Percent != shift.Goal {
		text += fmt.Sprintf("; the goal for %s is %d%%", shift.To, shift.Goal)
		if shift.Paused {
			text += ", paused by a freeze"
		}
	}
	return text + prefixed("; but ", shift.Unshared)
}
