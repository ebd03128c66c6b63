package sim

import (
	"errors"
	"slices"
	"time"

	"rhid/services"
)

// reloadUnchanged has the running nodes among some hosts reload the configuration that they have. That is no command,
// so it excuses no move, and the nodes must forget nothing.
func (w *World) reloadUnchanged(hosts []*Host) (err error) {
	if w.bubble != nil {
		return errors.New("needs bare engines")
	}
	for _, vip := range w.VIPs {
		vip.expectAlarmToStay()
	}
	for _, h := range hosts {
		if !h.On || h.paused || h.Stopping {
			continue
		}
		before := w.fitnesses(h)
		err = errors.Join(err, w.driver.Reload(h))
		for i, after := range w.fitnesses(h) {
			if wasHeldBack := before[i] == services.Stuck || before[i] == services.Trial; wasHeldBack && after > before[i] {
				w.record(ReloadForgets, NoException, "a reload has changed %s from %s to %s for %s", h, before[i], after, w.VIPs[i].Service)
			}
		}
	}
	return err
}

// fitnesses returns a node's fitness for the service of each VIP.
func (w *World) fitnesses(h *Host) []services.Fitness {
	all := make([]services.Fitness, len(w.VIPs))
	for i, vip := range w.VIPs {
		all[i] = w.driver.Status(h, vip.Service).Fitness
	}
	return all
}

// expectAlarmToStay checks, one sample after a reload, that an outage in which nothing else has changed still has its critical alarm.
func (v *VIP) expectAlarmToStay() {
	// Within this time of an event, an alarm may end that was about the state before it.
	const settlingTime = 5 * time.Second
	w := v.w
	isSteadyOutage := func() bool {
		fails := func(c *client) bool { return c.outage > settlingTime && c.waits() }
		return w.Now().Sub(w.lastEvent) > settlingTime && slices.ContainsFunc(v.clients, fails)
	}
	if !isSteadyOutage() {
		return
	}
	alarm := v.findAlarm(isCritical)
	routeChanges := w.routeChanges
	w.after(sampleInterval, func() {
		if alarm != nil && w.routeChanges == routeChanges && isSteadyOutage() && v.findAlarm(isCritical) == nil {
			w.record(ReloadForgets, NoException, "a reload has ended the alarm %s, although clients of %s still fail", alarm.Code, v.Service)
		}
	})
}
