//go:build integration

package deployment

import (
	"slices"
	"strings"
	"time"

	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
)

// This file measures how long an OSPF network itself makes clients wait, so that a step can demand that rhid adds nothing.

// gapTolerance allows for the pace of the two clients that are compared, and for a router that installs one route after another.
const gapTolerance = 3 * connectionPace

// externalRouteLag is how long FRR goes on using the routes of a host that it has already lost. A fixed route always gets that
// grace. A VIP may not, because FRR recalculates a prefix every 30 s for as long as it remembers any node's withdrawal of it.
const externalRouteLag = time.Second

// networkGaps are the times in which a route that never moves did not lead to one host, by the machine that tried it.
type networkGaps map[string][]period

// covers reports that the network alone has made a machine wait for all of that time.
func (g networkGaps) covers(machine string, wait period) bool {
	return slices.ContainsFunc(g[machine], func(gap period) bool {
		hostIsLost := period{gap.from.Add(-externalRouteLag), gap.to}
		return hostIsLost.widened(gapTolerance).includes(wait)
	})
}

// span returns the time from the first gap at any machine until the end of the last. It is zero if there was none.
func (g networkGaps) span() (span period) {
	for _, gaps := range g {
		for _, gap := range gaps {
			if span.from.IsZero() || gap.from.Before(span.from) {
				span.from = gap.from
			}
			if gap.to.After(span.to) {
				span.to = gap.to
			}
		}
	}
	return span
}

func isSameSite(machine, other string) bool {
	return strings.Contains(machine, "-bj") == strings.Contains(other, "-bj")
}

// measureNetworkGaps gives each node a fixed route, which the branches and the other site's nodes try while action runs.
// It returns the gaps by the node.
func (d *deployment) measureNetworkGaps(action func()) map[string]networkGaps {
	probers := map[string]map[string]*lab.Prober{}
	removals := map[string]func(){}
	for _, host := range banklab.Nodes() {
		address, remove := d.network.AnnounceFixedRoute(host)
		removals[host] = remove
		otherSite := slices.DeleteFunc(banklab.Nodes(), func(node string) bool { return isSameSite(node, host) })
		probers[host] = map[string]*lab.Prober{}
		for _, machine := range slices.Concat(d.branches, otherSite) {
			prober := d.Lab.Node(machine).Probe(address, connectionPace)
			d.Lab.WaitFor(machine+" to reach the fixed route of "+host, faultWait, func() bool { return prober.Result().OK > 0 })
			probers[host][machine] = prober
		}
	}
	began := time.Now()
	action()
	window := period{began, time.Now()}
	gaps := map[string]networkGaps{}
	for host, byMachine := range probers {
		gaps[host] = networkGaps{}
		for machine, prober := range byMachine {
			prober.Stop()
			if waits := joinPeriods(waitsOf(prober, window), 0); len(waits) > 0 {
				gaps[host][machine] = waits
				d.logf("the network has lost the way from %s to %s: %v", machine, host, waits)
			}
		}
		removals[host]()
	}
	return gaps
}
