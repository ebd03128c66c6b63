package conncount

import (
	"testing"
	"time"
)

// count runs one count at a time after the start, and returns the ages of the connections that it finds.
func count(a *ages, at time.Duration, cookies ...uint64) (found []time.Duration) {
	a.beginCount(time.Unix(1e9, 0).Add(at))
	for _, cookie := range cookies {
		found = append(found, a.see(cookie))
	}
	a.forgetClosed()
	return found
}

func TestAgeCountsFromTheFirstSighting(t *testing.T) {
	var a ages
	count(&a, 0, 1)
	count(&a, 20*time.Second, 1, 2)
	count(&a, 21*time.Second, 2) // This count misses a socket.
	if got := count(&a, 30*time.Second, 1, 2, 3); got[0] != 30*time.Second || got[1] != 10*time.Second || got[2] != 0 {
		t.Errorf("the ages are %v", got)
	}
	count(&a, time.Minute, 3)
	if len(a.byCookie) != 1 {
		t.Errorf("%d connections are remembered, and one is open", len(a.byCookie))
	}
}

func TestNewConnectionsCannotDisplaceOldOnes(t *testing.T) {
	var a ages
	count(&a, 0, 0)
	flood := make([]uint64, 2*maxAges)
	for i := range flood {
		flood[i] = uint64(i)
	}
	count(&a, time.Second, flood...)
	if len(a.byCookie) != maxAges {
		t.Errorf("%d connections are remembered", len(a.byCookie))
	}
	if got := count(&a, time.Minute, 0); got[0] != time.Minute {
		t.Errorf("the oldest connection has the age %v", got[0])
	}
}
