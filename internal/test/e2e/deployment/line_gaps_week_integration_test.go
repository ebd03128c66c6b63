//go:build integration

package deployment

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

// This file has the step in which the line between the sites keeps going silent for a moment, as when its carrier switches paths.

const (
	lineDelay  = 15 * time.Millisecond
	lineGap    = 800 * time.Millisecond
	gapPeriod  = 6 * time.Second // from the beginning of one gap to that of the next
	gapsInWeek = 5

	// carrierMultiplier is the one that docs/getting-started/design.md asks the network team for.
	carrierMultiplier = 6
	defaultMultiplier = 3
)

// TestGapsBetweenSites is the long form of the week's step, on a line with delay.
func TestGapsBetweenSites(t *testing.T) {
	t.Parallel()
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	for _, protocol := range []string{"BGP", "OSPF"} {
		t.Run(protocol, func(t *testing.T) {
			d := startFreshHosts(t, protocol, deb)
			d.network.DelaySiteLines(lineDelay)
			d.follow(d.setupSteps())
			d.logf("the line: %s", d.Must("tor-bj", "ping -q -c 5 -i 0.2 10.0.0.2 | tail -n 1"))
			d.startFirstClients()
			d.judgeRest()
			d.step("25 gaps", func() { d.sufferLineGaps(25) })
		})
	}
}

// sufferLineGaps moves atm to Shanghai, so that its terminals reach their old node through the tunnel, and then interrupts the line.
// No new connection crosses the line. The step's judge demands that no terminal is lost, and that nobody is paged.
func (d *deployment) sufferLineGaps(count int) {
	const successor = "lb-sh-1"
	d.network.SetSiteLinesBFD(carrierMultiplier)
	defer d.network.SetSiteLinesBFD(defaultMultiplier)
	options := lab.TerminalOptions{Held: 20, RequestEvery: 500 * time.Millisecond, Timeout: 10 * time.Second}
	kept := d.Lab.Node(d.branches[0]).StartTerminals(atm.address(), options)
	d.expectMove(atm.name, []string{successor})
	d.Enter(operatorHost, "rhid switch atm --to "+successor+" --wait 1m", hostlab.AnyOutput)
	d.awaitAnswersFrom(d.service(atm.name), successor)
	time.Sleep(outageGap) // The reports must not mix the switch with the gaps.

	d.expected.nodesSeeOtherwise = true // The nodes probe across the line, so they may report the gaps.
	downEvents := d.network.SiteLinesDownEvents()
	began := time.Now()
	d.logf("the gaps begin at %s", began.Format("15:04:05.00"))
	for i := range count {
		d.network.SilenceSiteLines(lineGap)
		time.Sleep(gapPeriod / 2)
		d.expectNoCriticalAlarm(operatorHost, successor)
		time.Sleep(time.Until(began.Add(time.Duration(i+1) * gapPeriod)))
	}
	d.logf("after the last gap:\n%s", d.Hosts[operatorHost].Ask("rhid status"))
	if !d.hasAlarm(operatorHost, control.AlarmLineUnstable) {
		d.T.Error("no warning names the line")
	}
	time.Sleep(pageWait)

	if diff := cmp.Diff(downEvents, d.network.SiteLinesDownEvents()); diff != "" {
		d.T.Errorf("the routers' BFD did not survive the gaps (-before +after):\n%s", diff)
	}
	result := kept.Stop()
	d.logf("the kept terminals: %v", result)
	if result.Held[atm.main] != options.Held || result.Losses() > 0 || result.LongestStall < lineGap/2 {
		d.T.Errorf("want %d terminals at %s, which feel the gaps and survive them, got %v", options.Held, atm.main, result)
	}
	d.expectNoMoveSince(began, successor)
	d.expectReportOfGaps(began, time.Duration(count)*lineGap)

	d.Enter(operatorHost, "rhid switch atm --auto", hostlab.AnyOutput)
	d.Enter(operatorHost, "rhid failback --wait 2m", hostlab.AnyOutput)
}

func (d *deployment) expectNoCriticalAlarm(nodes ...string) {
	for _, node := range nodes {
		for _, a := range d.Hosts[node].Status().Alarms {
			if a.Severity == "critical" {
				d.T.Errorf("%s has the critical alarm %s for %s: %s", node, a.Code, a.What, a.Detail)
			}
		}
	}
}

// expectNoMoveSince demands that each branch has met only one node of each service, and that none of its new connections has failed.
func (d *deployment) expectNoMoveSince(began time.Time, nodeOfATM string) {
	for _, s := range d.services {
		met := s.experienceIn(period{began, time.Now().Add(-attemptTime)})
		want := map[string][]string{}
		for _, branch := range d.branches {
			want[branch] = []string{s.seenFrom(branch).main}
			if s.bankService == atm {
				want[branch] = []string{nodeOfATM}
			}
		}
		if !cmp.Equal(met.nodes, want) || len(met.failures) > 0 {
			d.T.Errorf("%s: during the gaps, the branches met %v and %d failures, want %v and none", s.name, met.nodes, len(met.failures), want)
		}
	}
}

// expectReportOfGaps demands that the availability report of each site has no move, and no more downtime than the gaps had.
func (d *deployment) expectReportOfGaps(began time.Time, silence time.Duration) {
	for _, node := range []string{"lb-bj-1", "lb-sh-1"} {
		command := fmt.Sprintf("rhid audit availability --since %.0fs", time.Since(began).Seconds()+1)
		d.logf("the report of %s:\n%s", node, d.Hosts[node].Ask(command))
		var report struct{ Services []journal.Availability }
		d.decode(node, command+" -o json", &report)
		if len(report.Services) != len(d.services) {
			d.T.Errorf("%s reports on %d services, want %d", node, len(report.Services), len(d.services))
		}
		for _, s := range report.Services {
			if s.OutageSeconds > silence.Seconds() {
				d.T.Errorf("%s: %s reports %.1f s of outage, but the gaps had %v", s.Service, node, s.OutageSeconds, silence)
			}
			if len(s.Moves)+len(s.UnplannedMoves) > 0 {
				d.T.Errorf("%s: %s reports the planned moves %+v, and the unplanned ones %+v", s.Service, node, s.Moves, s.UnplannedMoves)
			}
		}
	}
}
