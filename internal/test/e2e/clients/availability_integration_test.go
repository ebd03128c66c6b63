//go:build integration

package clients

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// TestAvailabilityAgreesWithAClient compares each outage in the report with a client's log, over seeded faults.
// With RHID_FULL each fault comes six times.
func TestAvailabilityAgreesWithAClient(t *testing.T) {
	t.Parallel()
	const tolerance, every = time.Second, 50 * time.Millisecond
	p := startPair(t, design{serviceKeys: []string{"failback: {delay: 1s}", "damping: {penalty: 0}"}})
	stopHAProxy := func(nodes ...*lab.Node) (undo func()) {
		for _, n := range nodes {
			n.Must("sh", "-c", "kill $(cat /run/haproxy.pid); rm /run/haproxy.pid")
		}
		return func() {
			for _, n := range nodes {
				p.startHAProxy(n, "::")
			}
		}
	}
	var isPlanned bool
	faults := []func() (undo func()){
		func() func() { return stopHAProxy(p.lb1) },
		func() func() { return stopHAProxy(p.lb1, p.lb2) },
		func() func() { return filter("input", toVIP+" drop", p.lb1) },
		func() func() { return filter("input", toPorts+" drop", p.lb1) },
		func() func() { return admitOnlyClients(p.lb1) },
		func() func() {
			p.daemons[p.lb1].Kill()
			return func() { p.daemons[p.lb1] = p.lb1.StartRhid(configFile) }
		},
		func() func() {
			isPlanned = true // A planned move too can reset a connection that is in flight.
			p.lb1.Rhid("drain", "node:lb-1", "--wait", "30s")
			return func() { p.lb1.Rhid("undrain", "node:lb-1") }
		},
	}
	if os.Getenv("RHID_FULL") != "" {
		faults = slices.Repeat(faults, 6)
	}
	random := rand.New(rand.NewPCG(1, 2))
	random.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	for step, fault := range faults {
		began := time.Now()
		client := p.client.Probe(firstPort, every)
		isPlanned = false
		undo := fault()
		time.Sleep(6*time.Second + time.Duration(random.IntN(2000))*time.Millisecond)
		undo()
		p.WaitFor("a failback", 2*patience, func() bool {
			_, _ = p.lb2.Run("rhid", "failback") // ends a hold-down
			return p.steady(p.Status(p.lb2))
		})
		client.Stop()
		seen := failedFor(client)
		if moves := p.availability(began).Moves; !isPlanned && seen > 0 && len(moves) > 1 { // the failback is one
			t.Errorf("step %d: a failure is listed as a planned move: %+v", step, moves)
		}
		reported := time.Duration(p.availability(began).OutageSeconds * float64(time.Second))
		t.Logf("step %d: the client failed for %v, the report says %v", step, seen, reported)
		if (seen - reported).Abs() > tolerance {
			t.Errorf("step %d: they differ by more than %v: %+v", step, tolerance, p.availability(began))
		}
	}
}

func (p *pair) availability(since time.Time) journal.Availability {
	p.t.Helper()
	var report struct{ Services []journal.Availability }
	text := p.lb2.Rhid("audit", "availability", "--since", since.Format(time.RFC3339Nano), "-o", "json")
	if err := json.Unmarshal([]byte(text), &report); err != nil || len(report.Services) != 1 {
		p.t.Fatalf("%v:\n%s", err, text)
	}
	return report.Services[0]
}

// failedFor returns the length of all of a client's outages.
func failedFor(client *lab.Prober) (total time.Duration) {
	for _, outage := range labcluster.Outages(client.Attempts()) {
		total += outage.Length()
	}
	return total
}
