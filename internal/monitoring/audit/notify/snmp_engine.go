package notify

import (
	"time"

	"rhid/internal/sys/state"
)

const (
	engineFile     = "snmp-engine.json"
	secondsPerHour = 3600
	maxClockLead   = 24 * time.Hour // a clock further ahead is not followed
)

// engineTime returns snmpEngineBoots and snmpEngineTime. A receiver drops traps that are older than
// the newest of their engine, so nodes that share an engine derive both from a common clock.
func (n *Notifier) engineTime() (boots, seconds uint32) {
	if n.conf.SNMP.EnginePerNode {
		return n.EngineBoots(), uint32(time.Since(n.Started).Seconds())
	}
	now := n.clock.now().Unix()
	return uint32(now / secondsPerHour), uint32(now % secondsPerHour) //nolint:gosec // hours since 1970 fit
}

// NextEngineBoots increments and stores this node's snmpEngineBoots. The counter is at
// least the hours since 1970, so that it also rises after the loss of the state directory.
func NextEngineBoots(dir *state.Dir) uint32 {
	type engineState struct {
		Boots uint32 `json:"boots"`
	}
	stored, _ := state.LoadJSON[engineState](dir, engineFile)
	stored.Boots = max(stored.Boots+1, uint32(time.Now().Unix()/secondsPerHour)) //nolint:gosec // hours since 1970 fit
	dir.PutJSON(engineFile, stored)
	_ = dir.Flush() //nolint:errcheck // dir retries, and raises its own alarm
	return stored.Boots
}

// clusterClock follows the node whose clock is furthest ahead, by the times of journal records.
type clusterClock struct {
	latest     time.Time // wall clock
	observedAt time.Time // monotonic
}

func (c *clusterClock) observe(t time.Time) {
	t = t.Round(0)
	if t.After(c.extrapolate()) && time.Until(t) < maxClockLead {
		c.latest = t
		c.observedAt = time.Now()
	}
}

func (c *clusterClock) extrapolate() time.Time {
	if c.latest.IsZero() {
		return time.Time{}
	}
	return c.latest.Add(time.Since(c.observedAt))
}

func (c *clusterClock) now() time.Time {
	c.observe(time.Now())
	return c.extrapolate()
}
