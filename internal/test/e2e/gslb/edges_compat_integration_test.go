//go:build integration

package gslb

import (
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// Each version must use the results of the address probes that the other gossips.
func TestAddressProbesBesideTheRelease(t *testing.T) {
	t.Parallel()
	e := buildEdges(t)
	old, upgraded := e.Node("bj"), e.Node("sh")
	old.Start("rhid", old.InstallRelease(lab.LatestRelease), "run", "--config", "/etc/rhid/rhid.yaml")
	upgraded.StartRhid("/etc/rhid/rhid.yaml")
	e.awaitCalm(control.StateUp)

	repair := e.drop("edge-bj", `iifname "eth2" tcp dport 443`)
	e.awaitAnswers(onlyShanghai)
	repair()
	e.awaitCalm(control.StateUp)

	e.drop("edge-sh", `iifname "eth2" tcp dport 443`)
	e.awaitAnswers("2001:db8:1::10 203.0.113.10")
}
