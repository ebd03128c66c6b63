//go:build integration

package kernel

import (
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/test/lab"
)

func TestLinkFailuresReportTheirSubnets(t *testing.T) {
	all := []string{"10.1.0.0/24", "fd00:1::/64"} // 10.2.0.0/24 is on a second link too
	for change, want := range map[string][]string{
		"ip link set far0 down":    all,
		"ip link set up0 down":     all,
		"ip link del up0":          all,
		"ip link set up0 mtu 1400": nil,
		"ip link set far1 down":    nil,
	} {
		lab.InNamespace(t, func(t *testing.T) {
			t.Helper()
			for _, line := range []string{
				"ip link add up0 up type veth peer name far0", "ip link add up1 up type veth peer name far1",
				"ip link set far0 up", "ip link set far1 up", "ip addr add 10.1.0.2/24 dev up0", "ip addr add fd00:1::2/64 dev up0",
				"ip addr add 10.2.0.2/24 dev up0", "ip addr add 10.2.0.3/24 dev up1",
			} {
				lab.Command(t, line)
			}
			before, errBefore := listConnectedLinks()
			lab.Command(t, change)
			after, errAfter := listConnectedLinks()
			var got []string
			before.reportLosses(after, func(_ string, subnets []netip.Prefix) {
				for _, p := range subnets {
					if !p.Addr().IsLinkLocalUnicast() {
						got = append(got, p.String())
					}
				}
			})
			if diff := cmp.Diff(want, got); diff != "" || errBefore != nil || errAfter != nil {
				t.Errorf("%s: %v, %v (-want +got):\n%s", change, errBefore, errAfter, diff)
			}
		})
	}
}
