//go:build integration

package terminals

import (
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
)

// TestHalfUpgradedLANHangsNoTerminal moves a service to a node of the latest release, which forwards nothing by default, and back.
func TestHalfUpgradedLANHangsNoTerminal(t *testing.T) {
	released := lab.BuildRelease(t, lab.LatestRelease)
	b := startBank(t, variant{prepare: func(b *bank) { hostlab.Output(t, "install", released, b.hosts["a2"].File("/usr/bin/rhid")) }})
	if version := b.hosts["a2"].Status().Version; version == b.hosts["a1"].Status().Version {
		t.Fatalf("both nodes of the LAN run the version %s", version)
	}
	b.drainAndWantResets("node:a1", "a1", "a2")

	// The released node does not report the ages of its connections, so the fail-back cannot wait for them.
	terminals := b.connectBranch("atm", "a2")
	b.rhid("undrain node:a1")
	b.awaitRest()
	terminals.closeAndWantResets(terminalsPerFamily)
}
