package readiness

import (
	"slices"
	"time"

	"rhid/cluster"
)

// stepDown follows whether the host's firewall explains this node's step-down, and whether it has been repaired.
type stepDown struct {
	at      time.Time // of the step-down; zero without one
	cause   cause
	repairs int
}

type cause uint8

const (
	causeUnknown cause = iota
	causeFirewall
	// causeElsewhere means that the host was ready after the step-down. A later fault of its firewall is another fault,
	// and its repair must not send the clients back into the first one.
	causeElsewhere
)

func (d *stepDown) awaitsTest() bool { return !d.at.IsZero() && d.cause == causeUnknown }

// follow takes the ports as a round has found them that began at testedAt. It reports whether the step-down is new.
func (d *stepDown) follow(steppedDownAt, testedAt time.Time, ports []port) (isNew bool) {
	if !steppedDownAt.Equal(d.at) {
		d.at = steppedDownAt
		d.cause = causeUnknown
		isNew = !d.at.IsZero()
	}
	if d.at.IsZero() || testedAt.Before(d.at) {
		return isNew
	}
	isDropped := slices.ContainsFunc(ports, func(p port) bool { return p.Finding == cluster.StandbyDrops && !p.differsSince.IsZero() })
	isReady := !slices.ContainsFunc(ports, func(p port) bool { return p.Finding != cluster.StandbyAccepts })
	switch {
	case isDropped && d.cause == causeUnknown:
		d.cause = causeFirewall
	case isReady && d.cause == causeFirewall:
		d.repairs++
		d.cause = causeElsewhere
	case isReady:
		d.cause = causeElsewhere
	}
	return isNew
}
