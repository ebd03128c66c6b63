package membership

import (
	"fmt"
	"math"
	"time"

	"github.com/hashicorp/memberlist"
)

// Profile holds the timers of a Detection setting.
type Profile struct {
	*memberlist.Config
	Rejoin time.Duration // between attempts to reach a node that is not alive
	Settle time.Duration
	Stall  time.Duration // a pause after which peers may have failed over
}

// ProfileOf returns the timers for a Detection setting. DESIGN.md has the measurements behind them.
func ProfileOf(detection string) (Profile, bool) {
	m := memberlist.DefaultLANConfig()
	m.PushPullInterval = 5 * time.Second
	switch detection {
	case "", "fast":
		m.ProbeInterval = 100 * time.Millisecond
		m.ProbeTimeout = 50 * time.Millisecond
		m.GossipInterval = 20 * time.Millisecond
		m.SuspicionMult = 3
		m.SuspicionMaxTimeoutMult = 2
		m.AwarenessMaxMultiplier = 3
		m.TCPTimeout = time.Second
		return Profile{Config: m, Rejoin: time.Second, Settle: 3 * time.Second, Stall: 500 * time.Millisecond}, true
	case "lan":
		m.ProbeInterval = 300 * time.Millisecond
		m.ProbeTimeout = 150 * time.Millisecond
		m.GossipInterval = 50 * time.Millisecond
		m.SuspicionMult = 4
		m.SuspicionMaxTimeoutMult = 3
		m.AwarenessMaxMultiplier = 4
		m.TCPTimeout = 3 * time.Second
		return Profile{Config: m, Rejoin: 2 * time.Second, Settle: 10 * time.Second, Stall: 1500 * time.Millisecond}, true
	case "wan":
		m.ProbeInterval = time.Second
		m.ProbeTimeout = 500 * time.Millisecond
		m.GossipInterval = 100 * time.Millisecond
		m.SuspicionMult = 5
		m.SuspicionMaxTimeoutMult = 3
		m.AwarenessMaxMultiplier = 4
		m.TCPTimeout = 5 * time.Second
		m.PushPullInterval = 10 * time.Second
		return Profile{Config: m, Rejoin: 5 * time.Second, Settle: 20 * time.Second, Stall: 5 * time.Second}, true
	default:
		return Profile{}, false
	}
}

// Silence returns the minimum time to detect a failure: one failed probe plus the suspicion timeout.
func (p Profile) Silence() time.Duration {
	return p.ProbeInterval*time.Duration(1+p.SuspicionMult) - p.ProbeTimeout
}

// EarliestReport is how soon after a failure memberlist can report it: one probe, then the shortest suspicion.
func (p Profile) EarliestReport(nodes int) time.Duration {
	scale := max(1, math.Log10(float64(nodes)))
	return p.ProbeInterval + time.Duration(scale*float64(p.SuspicionMult)*float64(p.ProbeInterval))
}

// TooFar returns the message for a round trip that is too long for this profile. The message recommends the fastest
// detection setting that allows for the round trip and some jitter.
func (p Profile) TooFar(roundTrip time.Duration) string {
	detection := "wan"
	if lan, _ := ProfileOf("lan"); roundTrip < lan.ProbeTimeout*4/5 {
		detection = "lan"
	}
	return fmt.Sprintf("the round trip of %s is too long for heartbeats that wait %s, so each is repeated over TCP; "+
		"set cluster.detection: %s on all nodes", roundTrip.Round(time.Millisecond), p.ProbeTimeout, detection)
}
