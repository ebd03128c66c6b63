//go:build integration

package clients

import (
	"slices"
	"testing"
	"time"

	"rhid/internal/api/control"
)

// The router drops the route with the link, which must not be taken for its import filter.
func TestFlappingLinkIsNoRefusal(t *testing.T) {
	t.Parallel()
	const port = "router:eth1"
	type flap struct{ down, up func(*pair) }
	runLabs(t, map[string]flap{
		"carrier": {func(p *pair) { p.Cut(port) }, func(p *pair) { p.Heal(port) }},
		"silent":  {func(p *pair) { p.Blackhole(port) }, func(p *pair) { p.Unblackhole(port) }},
	}, func(t *testing.T, f flap) {
		p := startPair(t, design{})
		var alarms []string
		for _, length := range []time.Duration{300 * time.Millisecond, time.Second, 2 * time.Second, 4 * time.Second} {
			f.down(p)
			alarms = append(alarms, p.observe(length)...)
			f.up(p)
			alarms = append(alarms, p.observe(2*time.Second)...)
		}
		alarms = append(alarms, p.observe(2*aftermath)...)
		t.Logf("alarms: %q; routes: %v", alarms, p.routeHistory())
		if slices.Contains(alarms, control.AlarmRouteRefused) || !slices.Contains(alarms, control.AlarmNeighbourDown) {
			t.Errorf("got the alarms %q, want %s and no %s", alarms, control.AlarmNeighbourDown, control.AlarmRouteRefused)
		}
	})
}
