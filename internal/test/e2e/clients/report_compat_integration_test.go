//go:build integration

package clients

import (
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// TestReportAcrossTheLatestRelease rolls lb-2 back, so that the release stores the states that lb-1 records. lb-1 then loses its
// journal, and must backfill them from lb-2, at the latest after the upgrade of lb-2.
func TestReportAcrossTheLatestRelease(t *testing.T) {
	t.Parallel()
	began := time.Now()
	p := startPair(t, design{serviceKeys: []string{"failback: {delay: 8s}"}})
	release := p.lb2.InstallRelease(lab.LatestRelease)
	p.daemons[p.lb2].Kill()
	p.daemons[p.lb2] = p.lb2.Start("rhid", release, "run", "--config", configFile)
	p.awaitSteadyState()

	crashed := time.Now()
	p.restoreWithoutJournal()
	// lb-2 has only just given the service back, so its death is no outage.
	p.daemons[p.lb2].Kill()
	p.awaitRecordedDeath(p.lb2, p.lb1, crashed)
	p.daemons[p.lb2] = p.lb2.StartRhid(configFile)
	p.awaitSteadyState()
	p.awaitEqualReports(began)
	if a := p.availability(crashed); len(a.Outages) != 1 || a.Outages[0].Node != "lb-1" {
		t.Errorf("want the crash of lb-1, got %+v:\n%s", a, p.lb2.Rhid("audit", "show", "-o", "wide"))
	}

	p.lb1.Must("sh", "-c", "ls /var/lib/rhid/journal/recovered/*.jsonl")
	for _, n := range p.hosts() {
		release := n.InstallRelease(lab.LatestRelease)
		for _, command := range []string{"verify", "show", "availability"} {
			n.Must(release, "audit", command)
		}
	}
}
