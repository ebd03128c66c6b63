// Package beat aligns the periodic jobs of a process. At rest, waking up costs more than
// any job, so jobs whose periods are multiples of each other run in the same wake-up.
// A job whose period depends on its own duration measures that with [Cost].
package beat

import (
	"crypto/sha256"
	"encoding/binary"
	"time"
)

// Phase is the offset of a job's runs, called beats, from each multiple of its period in Unix time. Jobs with the same
// Phase share their wake-ups.
type Phase time.Duration

// PhaseOf derives a phase of under a second from a node's name, so that nodes do not all probe at the same moment.
func PhaseOf(node string) Phase {
	sum := sha256.Sum256([]byte(node))
	return Phase(binary.BigEndian.Uint64(sum[:]) % uint64(time.Second))
}

// Next returns the first beat of a period after now. It is at most one period away.
func (p Phase) Next(now time.Time, period time.Duration) time.Time {
	return now.Add(period - (time.Duration(now.UnixNano())-time.Duration(p))%period)
}

// Until returns the time until the next beat of a period.
func (p Phase) Until(period time.Duration) time.Duration {
	now := time.Now()
	return p.Next(now, period).Sub(now)
}

// After is time.After for the next beat of a period.
func (p Phase) After(period time.Duration) <-chan time.Time { return time.After(p.Until(period)) }
