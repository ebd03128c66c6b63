//go:build integration

package clients

import (
	"math"
	"strings"
	"testing"
	"time"

	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/test/lab"
)

// awaitEqualReports waits until both nodes give the same availability report for a period that ends now.
func (p *pair) awaitEqualReports(since time.Time) {
	p.t.Helper()
	args := []string{"audit", "availability", "--since", since.Format(time.RFC3339Nano), "--until", time.Now().Format(time.RFC3339Nano)}
	var first, second string
	_, equal := lab.Poll(patience, func() bool {
		first = p.lb1.Rhid(append(args, "-o", "json")...)
		second = p.lb2.Rhid(append(args, "-o", "json")...)
		return first == second
	})
	if !equal {
		p.t.Fatalf("the reports differ:\n%s\n%s", first, second)
	}
	p.t.Log("\n" + p.lb1.Rhid(args...))
}

// awaitRecordedDeath waits until the survivor's journal has a record of the other node's death after a time.
func (p *pair) awaitRecordedDeath(dead, survivor *lab.Node, since time.Time) {
	p.t.Helper()
	p.WaitFor("the death of "+dead.Name+" in the journal", patience, func() bool {
		records := survivor.Rhid("audit", "show", "--kind", "node", "--since", since.Format(time.RFC3339Nano))
		return strings.Contains(records, dead.Name+": dead")
	})
}

// restoreWithoutJournal crashes lb-1, and starts it without its journal once lb-2 has taken over.
func (p *pair) restoreWithoutJournal() {
	p.t.Helper()
	crashed := time.Now()
	p.daemons[p.lb1].Kill()
	p.WaitFor("the takeover", patience, func() bool { return nextHops(p.router.Kernel(vip+"/32")) == "lb-2" })
	p.awaitRecordedDeath(p.lb1, p.lb2, crashed)
	p.lb1.Must("rm", "-r", "/var/lib/rhid/journal")
	p.daemons[p.lb1] = p.lb1.StartRhid(configFile)
	p.awaitSteadyState()
}

func TestReportOfARestoredNode(t *testing.T) {
	t.Parallel()
	began := time.Now()
	p := startPair(t, design{serviceKeys: []string{"failback: {delay: 8s}"}})
	steady := time.Now()
	const every = 50 * time.Millisecond
	client := p.client.Probe(firstPort, every)
	p.restoreWithoutJournal()
	client.Stop()
	p.awaitEqualReports(began)
	a := p.availability(steady)
	if len(a.Outages) != 1 || a.Outages[0].Node != "lb-1" || len(a.Moves) != 1 || !strings.HasPrefix(a.Moves[0].Reason, "fail-back") {
		t.Errorf("want the crash of lb-1 and a fail-back, got %+v", a)
	}
	if seen := failedFor(client); math.Abs(seen.Seconds()-a.OutageSeconds) > 1 {
		t.Errorf("the client failed for %v, and the report says %.1f s:\n%s", seen, a.OutageSeconds, p.lb2.Rhid("audit", "show", "-o", "wide"))
	}
	p.lb1.Rhid("audit", "verify")
}

// No node is left to probe, so only the recorded state knows that the clients fail.
func TestReportOfTheLastNodeBehindAFirewall(t *testing.T) {
	t.Parallel()
	p := startPair(t, design{})
	p.daemons[p.lb1].Kill()
	p.awaitRoute(p.lb2)
	filter("input", toPorts+" drop", p.lb2)
	closed := time.Now()
	client := p.client.Probe(firstPort, 200*time.Millisecond)
	defer client.Stop()
	var a journal.Availability
	_, listed := lab.Poll(patience, func() bool {
		a = p.availability(closed)
		return a.OutageSeconds > 10
	})
	t.Log("\n" + p.lb2.Rhid("audit", "availability", "--since", "5m"))
	if available := time.Since(closed).Seconds() - a.OutageSeconds - a.UnknownSeconds; !listed || available > 5 {
		t.Errorf("%.1f s count as available, although no client was served: %+v", available, a)
	}
}
