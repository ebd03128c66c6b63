package failover

import (
	"fmt"
	"math"
	"net/netip"

	"rhid/internal/pathprobe"
	"rhid/services"
)

// updateSampling has the target of a shift measure each step, on the service's first VIP.
func (e *Engine) updateSampling(s *service, d *services.Decision) {
	if s.view.DNSOnly() {
		s.shift.sampled, s.shift.progress.Unshared = 0, ""
		return
	}
	percent := 0
	if e.opts.PathProbes && d.Shift.Splits() && d.Shift.To == e.node.Self() && s.Exported.All {
		percent = d.Share
	}
	if percent == s.shift.sampled {
		return
	}
	if s.shift.sampled = percent; percent == 0 {
		s.shift.progress.Unshared = ""
	}
	if e.effects.Sampling == nil {
		e.effects.Sampling = map[netip.Prefix]int{}
	}
	for _, vip := range s.Model.Conf.VIPs { // a reload may have reordered them
		e.effects.Sampling[vip] = 0
	}
	e.effects.Sampling[s.Model.Conf.VIPs[0]] = percent
}

func (e *Engine) applySample(vip netip.Prefix, sample pathprobe.Sample) {
	s := e.byVIP[vip]
	// Probes that a firewall drops, or that a node does not answer, would distort the shares.
	if s == nil || sample.Expected != s.shift.sampled || sample.Answered < pathprobe.SampleSize*9/10 {
		return
	}
	s.shift.progress.Unshared = ""
	if measured, deviates := measureShare(sample); deviates {
		s.shift.progress.Unshared = fmt.Sprintf("the routers of %s send it %d%% of the path probes instead of %d%%",
			e.node.Self(), measured, sample.Expected)
	}
	e.markDirty(s)
}

// measureShare allows five standard deviations for the routers' hash, and one point for their rounding.
func measureShare(sample pathprobe.Sample) (percent int, deviates bool) {
	expected, flows := float64(sample.Expected), float64(sample.Answered)
	measured := services.AllTraffic * float64(sample.Own) / flows
	tolerance := 5*math.Sqrt(expected*(services.AllTraffic-expected)/flows) + 1
	return int(math.Round(measured)), math.Abs(measured-expected) > tolerance
}
