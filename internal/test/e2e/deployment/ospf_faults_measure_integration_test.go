//go:build integration

package deployment

import (
	"path/filepath"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

// TestOSPFBesideBGP builds the cluster of ospfTranscript with each routing daemon, and once with BGP. It logs
// the outages side by side, for docs/reference/figures.md.
func TestOSPFBesideBGP(t *testing.T) {
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	variants := []faultVariant{
		{name: "BGP", BGP: true},
		{name: "FRR", daemon: "frr"},
		{name: "BIRD", daemon: "bird"},
		{name: "FRR with dead 40", daemon: "frr", SlowTimers: true},
		{name: "BIRD with dead 40", daemon: "bird", SlowTimers: true},
	}
	results := make([]outages, len(variants))
	t.Cleanup(func() {
		for i, r := range results {
			if r == (outages{}) {
				continue
			}
			t.Logf("%-17s dead service %.2f s, silent host %.2f s (%.2f times that of BGP), lost site %.2f s", variants[i].name,
				r.deadService.Seconds(), r.silentHost.Seconds(), r.silentHost.Seconds()/results[0].silentHost.Seconds(), r.lostSite.Seconds())
		}
	})
	for i, variant := range variants {
		t.Run(variant.name, func(t *testing.T) {
			results[i] = variant.meetFaults(t, deb)
		})
	}
}
