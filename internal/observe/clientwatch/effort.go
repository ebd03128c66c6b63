package clientwatch

import "time"

// effort is what a capture may cost. The VIPs in the mode Look have a capture of their own, so that
// their packets can neither thin out nor overrun the sample on which a failover depends.
type effort struct {
	look bool

	packetBudget int           // packets a second that the filter should accept
	buffer       int           // bytes of each socket's queue, which limits the work after a burst; 0 for the largest
	poll         time.Duration // how often the queues are read
	report       time.Duration // how often the flows are judged
	// overrunHold is how long the sample does not grow after packets were missed. Each overrun voids the attempts under way.
	overrunHold time.Duration
}

// closeWatch is the effort of the modes whose reports can move a service.
func closeWatch() effort {
	return effort{packetBudget: packetBudget, poll: Interval / 4, report: Interval, overrunHold: 5 * time.Second}
}

// lightLook is the effort of the mode Look, which may last as long as the daemon runs.
func lightLook() effort {
	return effort{
		look: true, packetBudget: 400, buffer: 256 << 10, poll: LookInterval / 4, report: LookInterval,
		overrunHold: 1500 * time.Millisecond,
	}
}
