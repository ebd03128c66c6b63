package rollout

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"rhid/announce/kernel/readback"
	"rhid/internal/config"
)

func TestOnlyNewKernelRoutesAreHeldAgainstTheFilter(t *testing.T) {
	parse := func(vips string) *config.Config {
		cfg, err := config.ParseResolved("rhid.yaml", fmt.Appendf(nil, `
nodes: [{name: a1, address: 10.1.0.11}]
services: [{name: atm, vips: [%s], via: [kernel], check: {type: interface, device: lo}}]
`, vips), nil)
		must(t, err)
		return cfg
	}
	running, next := parse("10.1.0.100/32"), parse("10.1.0.100/32, 10.1.0.102/32")
	third := netip.MustParsePrefix("10.1.0.102/32")
	if q := queryOfNewVIPs(running, next, "a1"); q == nil || !slices.Equal(q.VIPs, []netip.Prefix{third}) {
		t.Errorf("the query is %+v", q)
	}
	if q := queryOfNewVIPs(next, next, "a1"); q != nil {
		t.Errorf("without a change, the query is %+v", q)
	}
	filtered := []readback.Filtered{{VIP: third, Filter: "FRR's prefix list RHID-VIPS"}}
	must(t, judgeFiltered("a1", filtered, &Plan{}))
	filtered[0].IsCertain = true
	wantError(t, judgeFiltered("a1", filtered, &Plan{}), "prefix list RHID-VIPS does not permit the new VIP 10.1.0.102/32")
}
