//go:build integration

package deployment

import (
	"path/filepath"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

// ospfTranscript has the commands that build a cluster with OSPF and IPv6, in the form of a page of the manual.
const ospfTranscript = "../../hostlab/testdata/ospf/cluster.md"

// TestOSPFWithIPv6 builds that cluster from the package, loses a node, and compares the output.
func TestOSPFWithIPv6(t *testing.T) {
	t.Parallel()
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	hostlab.StartTwoSites(t, deb, hostlab.WANSettings{}).ReadPage(ospfTranscript, 15)
}
