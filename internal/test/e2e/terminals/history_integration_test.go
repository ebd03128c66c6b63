//go:build integration

package terminals

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"rhid/internal/test/lab"
)

// reportRoutesOnFailure makes a failed test end with the latest changes of a service's routes at both routers.
// They tell a route that rhid has withdrawn too early from one that a router was replacing, which the lab's final state cannot show.
func (b *bank) reportRoutesOnFailure(service string) {
	for _, router := range []string{"router-a", "router-b"} {
		for _, address := range b.addresses(service) {
			vip := netip.MustParseAddrPort(address).Addr()
			watch := b.Node(router).WatchFIB(netip.PrefixFrom(vip, vip.BitLen()).String())
			b.t.Cleanup(func() {
				if b.t.Failed() {
					b.t.Logf("the route to %s on %s: %s", vip, router, describeLatestChanges(watch.Events()))
				}
			})
		}
	}
}

func describeLatestChanges(events []lab.FIBEvent) string {
	const most = 4
	var changes []string
	for _, event := range events[max(0, len(events)-most):] {
		var gateways []netip.Addr
		for _, hop := range event.Hops {
			gateways = append(gateways, hop.Via)
		}
		changes = append(changes, fmt.Sprintf("%s via %v %v ago", event.Kind, gateways, time.Since(event.At).Round(time.Millisecond)))
	}
	return strings.Join(changes, ", ")
}
