package routerconf

import (
	"fmt"
	"slices"

	"rhid/internal/config"
)

// usesLegacyOSPF6 reports whether an FRR version assigns interfaces to areas under `router ospf6`,
// and takes the metric type from a route-map only. No one text loads in both 7.5 and 10.
// Anything after the minor number, such as a package's revision, is ignored.
func usesLegacyOSPF6(version string) (bool, error) {
	if version == "" {
		return false, nil
	}
	if err := config.CheckFRRVersion(version); err != nil {
		return false, fmt.Errorf("--frr-version %q %w", version, err)
	}
	return config.IsFRRBefore(version, 8, 1), nil
}

// lacksOSPF6Trailer reports whether an FRR version is known to have no OSPFv3 authentication.
func lacksOSPF6Trailer(version string) bool { return config.IsFRRBefore(version, 8, 3) }

// importTableComparesNextHops reports whether zebra is known to keep an imported route when one
// with another next hop is deleted. 7.5 and 10.3 do; 8.4 does not.
func importTableComparesNextHops(version string) bool {
	var major, minor uint
	_, err := fmt.Sscanf(version, "%d.%d", &major, &minor)
	return err == nil && (major == 7 || slices.Compare([]uint{major, minor}, []uint{10, 3}) >= 0)
}

func (h host) needsLegacySyntax(f family) bool { return h.legacyOSPF6 && f.name == "ipv6" }

// needsLegacyPassive reports whether FRR makes an interface active under `router ospf`, as it did before 8.1.
func (h host) needsLegacyPassive(f family) bool { return h.legacyOSPF6 && f.name == "ipv4" }

// frrLegacyMetricType sets the metric type in an entry of the OSPFv3 route-map, if the FRR version needs it there.
func frrLegacyMetricType(t *text, h host) {
	if h.legacyOSPF6 {
		t.line(" set metric-type type-1")
	}
}
