//go:build integration

package manual

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

const twoDataCentresPage = "../../../../docs/getting-started/two-data-centres.md"

// TestTwoDataCentresPage runs the M+N case study as printed, from the package, and compares its output.
func TestTwoDataCentresPage(t *testing.T) {
	t.Parallel()
	startBank(t).ReadPage(twoDataCentresPage, 30)
}

// TestIncidentPage sets up the case study's cluster, and then follows the incident and its reports.
func TestIncidentPage(t *testing.T) {
	t.Parallel()
	r := startBank(t)
	setup, _, found := strings.Cut(testfile.Read(t, ".", twoDataCentresPage), "## Ask what a failure would do")
	if !found {
		t.Fatal("the case study does not say where its setup ends")
	}
	r.Read(setup)
	r.Typed = 0
	// The reports have measurements, counts and hashes, whose lengths also move the line breaks.
	// It also varies which nodes notice the fault first, and what is unknown or moves while the cluster starts.
	r.Varies = regexp.MustCompile(`here\s+from[^(]*|pos +unknown .*(\n    .*)?|pos .* fail-back to the preferred node\n|` +
		`\b[0-9a-f]{16,}\b|\d|\s`)
	r.ReadPage("../../../../docs/how-to/incident.md", 12)
}

func startBank(t *testing.T) *hostlab.Reader {
	t.Helper()
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	l := lab.Start(t, hostlab.Testdata(t, "bank/bank.clab.yml"), lab.Options{})
	r := &hostlab.Reader{T: t, Lab: l, Update: *hostlab.Update}
	r.BootProxies(deb, "lb-bj-1", "lb-bj-2", "lb-bj-3", "lb-bj-4", "lb-sh-1")
	return r
}
