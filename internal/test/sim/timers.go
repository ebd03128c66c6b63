package sim

import (
	"fmt"
	"strings"
	"time"
)

// defaultLossTime is repeated here so that a change of the default does not change the oracle.
const defaultLossTime = 2 * time.Second

// timers replace some defaults of the configuration. A zero keeps the default.
type timers struct {
	LossTime    time.Duration
	BFDInterval time.Duration // only where the sessions have BFD
	Hold        time.Duration // of the hosts' BGP sessions
}

// apply adds the timers to the text of a configuration.
func (t timers) apply(text string) string {
	if t.LossTime != 0 {
		text = strings.Replace(text, "cluster: {", fmt.Sprintf("cluster: {loss_time: %s, ", t.LossTime), 1)
	}
	if t.BFDInterval != 0 {
		text = strings.ReplaceAll(text, "bfd: {interval: 300ms", fmt.Sprint("bfd: {interval: ", t.BFDInterval))
	}
	if t.Hold != 0 {
		text = strings.Replace(text, "bgp: {", fmt.Sprintf("bgp: {hold: %s, ", t.Hold), 1)
	}
	return text
}

// extraLossTime is by how much the configured loss_time exceeds the default, for which the oracle's bounds are written.
func (w *World) extraLossTime() time.Duration {
	return max(0, w.Hosts[0].parsed.Cluster.LossTime-defaultLossTime)
}

// alarmBound is how long an outage may lack its alarm.
func (w *World) alarmBound() time.Duration { return w.patience(alarmBound + w.extraLossTime()) }
