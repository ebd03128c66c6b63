package labcluster

import (
	"fmt"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

const (
	// FailureOutage is what clients may lose when the network or a routing daemon fails.
	FailureOutage = 3 * time.Second
	// PlannedOutage allows for the one connection whose handshake is split between two hosts.
	PlannedOutage = 200 * time.Millisecond
	// LostSYN is the least duration of a connection whose SYN was lost.
	LostSYN = 900 * time.Millisecond

	answerWait = 40 * time.Second // BIRD waits up to 5 s between two LSAs.
)

// OutageDuring returns the longest time for which a client was not served on a VIP of atm,
// from before change until host answers on both. from answers at first; "" is any host.
func OutageDuring(l *lab.Lab, client, from, host string, change func()) (longest time.Duration) {
	const every = 20 * time.Millisecond
	clients := []*lab.Prober{l.Node(client).Probe("10.255.0.10:9100", every), l.Node(client).Probe("[fd00:255::10]:9100", every)}
	awaitAnswers := func(host string) {
		for _, c := range clients {
			before := c.Result()
			l.WaitFor("answers from "+host, answerWait, func() bool {
				now := c.Result()
				return now.Who[host] > before.Who[host]+5 || (host == "" && now.OK > before.OK)
			})
		}
	}
	awaitAnswers(from)
	began := time.Now()
	change()
	awaitAnswers(host)
	for _, c := range clients {
		c.Stop()
		served := began
		failed := false
		for _, a := range c.Attempts() {
			switch {
			case a.Start.Before(began):
			case a.Error != "" || a.Took >= LostSYN:
				failed = true
			case failed:
				longest = max(longest, a.Start.Sub(served))
				served = a.Start
				failed = false
			default:
				served = a.Start
			}
		}
	}
	return longest
}

// CheckOutage is for lab.Steady.
func CheckOutage(t *testing.T, what string, outage, limit time.Duration) []string {
	t.Helper()
	t.Logf("%s: outage %s", what, Milliseconds(outage))
	if outage > limit {
		return []string{fmt.Sprintf("%s: outage %s, want at most %s", what, Milliseconds(outage), limit)}
	}
	return nil
}
