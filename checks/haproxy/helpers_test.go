package haproxy

import (
	"slices"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/checks/host"
	"rhid/checks/probe"
)

const probeLimit = checktest.ProbeLimit // for probes that should finish

// allTypes includes the other packages' types, which some tests compare with the haproxy check.
func allTypes() []checks.Type { return slices.Concat(Types(), probe.Types(), host.Types()) }

// newProber creates a prober through Type.NewProber, as the daemon does.
func newProber(o checks.Options, to checks.Target) (checks.Prober, error) {
	return checktest.TypeOf(allTypes(), o).NewProber(o, to, checks.Common{})
}
