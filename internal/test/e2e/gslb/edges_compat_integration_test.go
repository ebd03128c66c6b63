//go:build integration

package gslb

import (
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// The release sends no address probes, and must go on steering while its peer gossips their results.
func TestAddressProbesBesideTheRelease(t *testing.T) {
	t.Parallel()
	e := buildEdges(t)
	old, upgraded := e.Node("bj"), e.Node("sh")
	old.Start("rhid", old.InstallRelease(lab.LatestRelease), "run", "--config", "/etc/rhid/rhid.yaml")
	upgraded.StartRhid("/etc/rhid/rhid.yaml")
	e.awaitAnswers(bothSites)
	e.Await("a verified address in Beijing", waitLimit, func(s control.Status) bool {
		sites := s.DNS.Names[0].Sites
		return !sites[0].IsUnverified() && sites[1].IsUnverified()
	}, upgraded)
	e.drop("edge-bj", `iifname "eth2" tcp dport 443`)
	e.WaitFor("ns2 leaves Beijing out, and ns1 answers as before", waitLimit, func() bool {
		return e.dig() == [2]string{bothSites, onlyShanghai}
	})
}
