//go:build integration

package scale

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// TestShortStallsOfABusyProxyMoveNothing stalls a HAProxy with 400 services, while another program keeps a core busy. If each health check
// reacted to a stall by itself, their requests would keep HAProxy from answering afterwards, and all services would move.
func TestShortStallsOfABusyProxyMoveNothing(t *testing.T) {
	const (
		stalls      = 10
		stallLength = 600 * time.Millisecond
		// The pause keeps the stalls below three seconds in thirty, from which a proxy rightly gives way.
		pause = 9 * time.Second
	)
	c := startWithProxies(t, lab.BuildRhid(t, false))
	c.warmUp()
	active, router := c.Node("h0"), c.Node("router")
	routes := c.watchRoutes(t)
	client := router.Probe(fmt.Sprintf("%s:%d", vip(0), proxyPort), 50*time.Millisecond)
	active.Start("busy", "sh", "-c", "while :; do :; done")
	logBefore := len(c.daemons[0].Output())

	began, used := time.Now(), c.cpuTime(t)
	for range stalls {
		active.Freeze("haproxy")
		<-time.After(stallLength)
		active.Thaw("haproxy")
		<-time.After(pause)
	}
	t.Logf("the two daemons have used %.0f %% of a core", 100*(c.cpuTime(t)-used).Seconds()/time.Since(began).Seconds())

	if changes := len(routes.updates); changes > 0 {
		t.Errorf("the router has changed the services' routes %d times", changes)
	}
	if changes := strings.Count(c.daemons[0].Output()[logBefore:], "check changed its state"); changes > 0 {
		t.Errorf("the health checks have changed their states %d times", changes)
	}
	if result := client.Stop(); result.OK == 0 {
		t.Errorf("no client was served: %+v", result)
	}
}
