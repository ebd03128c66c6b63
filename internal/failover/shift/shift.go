// Package shift times and verifies the steps of a traffic shift, or of a ramp, which is a fail-back in steps (`failback.ramp`). The
// election divides the traffic between two nodes. The target, which is the node that gains traffic, reports the step that it has reached.
package shift

import (
	"fmt"
	"log/slog"
	"math"
	"net/netip"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/view"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

// A ramp (a fail-back in steps) gives the returning node 10 %, 20 % … 90 % of the traffic, each for the same time.
const (
	rampStep  = 10
	rampSteps = services.AllTraffic/rampStep - 1
)

// Stepper plays this node's part in the shift of one service.
type Stepper struct {
	UnsharedSince time.Time // since when the routers have not divided the traffic by the requested percentages

	progress  services.ShiftProgress // the step that this node has reached; zero unless the traffic shifts to this node
	stepSince time.Time              // when the current step's timer started; zero while that timer is stopped
	sampled   int                    // this node's expected percentage of the traffic, which path probes verify; 0 for none
}

// Progress returns the step of a shift that this node has reached, as input to the election. If `failback.ramp` is set and the service may
// fail back to this standby (mayReturn), the result is the first step of that fail-back, 10 %.
func (s *Stepper) Progress(v *view.Service, mayReturn bool) services.ShiftProgress {
	if mayReturn && v.Model.Conf.Failback.Ramp > 0 && s.progress.Clock == 0 {
		return services.ShiftProgress{Percent: rampStep}
	}
	return s.progress
}

// Input is the result of an election, and of the election before it.
type Input struct {
	Decision, Previous *services.Decision
	Announcing         bool
	Exported           bool
	PathProbes         bool // this node sends path probes
}

// Output is what follows from an election.
type Output struct {
	Current  *services.TrafficShift // the shift in progress; nil if there is none, or it has ended
	Cancel   *services.TrafficShift // a shift that has ended, and whose override must be cleared
	Sampling map[netip.Prefix]int   // the changed arguments of pathprobe.Prober.SetSampling
}

// Advance runs after each election. On the node to which the traffic shifts, it times the current step, and lets path probes verify that
// this node gets its share of the traffic.
func (s *Stepper) Advance(v *view.Service, in Input) Output {
	out := Output{Current: in.Decision.Shift}
	if current := out.Current; current != nil && current.Ended != "" {
		out.Current = nil
		if mayCancel(v.Node, in) {
			out.Cancel = current
		}
	}
	v.TrackSince(&s.UnsharedSince, out.Current != nil && out.Current.Unshared != "")
	if v.Remote {
		return out
	}
	before := s.progress
	percent := 0
	if current := out.Current; current != nil && current.To == v.Node.Self() {
		recordStep(v, in.Previous.Shift, current)
		s.timeStep(v, current, in.Announcing && in.Exported)
		if in.PathProbes && in.Exported && current.Splits() && !v.DNSOnly() {
			percent = in.Decision.Share
		}
	} else {
		s.progress = services.ShiftProgress{}
		s.stepSince = time.Time{}
	}
	out.Sampling = s.sample(v.VIPs(), percent)
	if s.progress != before || in.Decision.Share != in.Previous.Share {
		v.Recheck()
	}
	return out
}

// mayCancel reports whether this node may clear the override of a shift that has ended. The node must have taken part in the shift, be the
// node to which the traffic shifts, or be elected and know the states of all live nodes. Otherwise a node that is starting or isolated
// could cancel a shift between healthy nodes.
func mayCancel(node *view.Node, in Input) bool {
	old := in.Previous.Shift
	current := in.Decision.Shift
	self := node.Self()
	tookPart := old != nil && old.Override == current.Override && (old.From == self || old.To == self)
	return tookPart || current.To == self || (node.Settled() && in.Decision.Verdict == services.Announce)
}

// timeStep moves on to the next share when the current step has been in effect for its time.
func (s *Stepper) timeStep(v *view.Service, current *services.TrafficShift, inEffect bool) {
	schedule := current.Override.Schedule
	if current.Ramp {
		schedule = services.Schedule{Percent: services.AllTraffic, Step: rampStep, Every: v.Model.Conf.Failback.Ramp / rampSteps}
	}
	if s.progress.Clock != current.Override.Clock {
		s.stepSince = time.Time{}
	}
	s.progress.Clock = current.Override.Clock
	s.progress.Percent = current.Percent
	v.TrackSince(&s.stepSince, inEffect && !current.Paused && current.Percent != current.Goal)
	if v.Elapsed(s.stepSince, schedule.Every) {
		s.progress.Percent = schedule.Next(current.Percent)
		s.stepSince = v.Now
	}
}

func recordStep(v *view.Service, old, current *services.TrafficShift) {
	if old != nil && old.To == current.To && old.Percent == current.Percent {
		return
	}
	v.Node.Record(slog.LevelInfo, control.Event{
		Kind: "service", Subject: v.Name, Service: v.Name, What: "traffic shifted",
		Detail: fmt.Sprintf("%s gets %d%% of new connections; the goal is %d%%", current.To, current.Percent, current.Goal),
	})
}

// sample asks the path probes to measure a share on the first VIP, or to stop measuring if percent is 0. It returns the
// new setting for every VIP, or nil if nothing changes.
func (s *Stepper) sample(vips []netip.Prefix, percent int) map[netip.Prefix]int {
	if percent == s.sampled {
		return nil
	}
	s.sampled = percent
	if percent == 0 {
		s.progress.Unshared = ""
	}
	sampling := map[netip.Prefix]int{}
	for _, vip := range vips { // The other VIPs get 0, because a reload may have changed which is first.
		sampling[vip] = percent
		percent = 0
	}
	return sampling
}

// ApplySample takes a measurement of this node's share, and reports whether the measurement is usable.
func (s *Stepper) ApplySample(self string, sample pathprobe.Sample) bool {
	// Probes that a firewall drops, or that a node does not answer, would distort the shares.
	if sample.Expected != s.sampled || sample.Answered < pathprobe.SampleSize*9/10 {
		return false
	}
	s.progress.Unshared = ""
	if measured, deviates := measureShare(sample); deviates {
		s.progress.Unshared = fmt.Sprintf("the routers of %s send it %d%% of the path probes instead of %d%%", self, measured, sample.Expected)
	}
	return true
}

// measureShare returns the share that a sample shows, and whether it deviates from the expected share. The tolerance is five standard
// deviations for the routers' hash, plus one percentage point for the routers' rounding.
func measureShare(sample pathprobe.Sample) (percent int, deviates bool) {
	expected := float64(sample.Expected)
	flows := float64(sample.Answered)
	measured := services.AllTraffic * float64(sample.Own) / flows
	tolerance := 5*math.Sqrt(expected*(services.AllTraffic-expected)/flows) + 1
	return int(math.Round(measured)), math.Abs(measured-expected) > tolerance
}
