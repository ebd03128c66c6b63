// Package beat aligns the periodic jobs of a process. At rest, waking up costs more than
// any job, so jobs whose periods are multiples of each other run in the same wake-up.
package beat

import (
	"os"
	"sync"
	"time"
)

// phase differs between processes, so that the nodes of a cluster do not all probe at the same moment.
var phase = sync.OnceValue(func() time.Duration { //nolint:gochecknoglobals // a constant of the process
	return time.Duration(os.Getpid()*619+time.Now().Nanosecond()/1e6) % 1000 * time.Millisecond
})

// Next returns the first beat of a period after now. It is at most one period away.
func Next(now time.Time, period time.Duration) time.Time {
	return now.Add(period - (time.Duration(now.UnixNano())+phase())%period)
}

// Until returns the time until the next beat of a period.
func Until(period time.Duration) time.Duration {
	now := time.Now()
	return Next(now, period).Sub(now)
}

// After is time.After for the next beat of a period.
func After(period time.Duration) <-chan time.Time { return time.After(Until(period)) }
