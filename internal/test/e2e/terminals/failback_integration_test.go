//go:build integration

package terminals

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"rhid/internal/api/control"
)

// TestFailbackFromOtherSiteWaitsForTerminals fails three services over to the other site, and ends the wait of each in a different way.
// Their delay is just long enough for the terminals that reconnect after the failover to count as long-lived.
func TestFailbackFromOtherSiteWaitsForTerminals(t *testing.T) {
	t.Parallel()
	b := startBank(t, variant{services: []string{"atm", "pos", "counter"}, delay: "35s"})
	b.hosts["a2"].Run("systemctl stop haproxy")
	b.hosts["a1"].Run("systemctl stop haproxy")
	branches := map[string]*branch{}
	for _, service := range b.services {
		b.awaitActive(service, "b1")
		branches[service] = b.connectBranch(service, "b1")
	}
	b.hosts["a1"].Run("systemctl start haproxy")
	b.hosts["a2"].Run("systemctl start haproxy")
	wantWaiting := func(after string, services ...string) {
		t.Helper()
		for _, service := range services {
			b.wantFailbackToWait(service)
			branches[service].wantWorking(after)
		}
	}
	wantWaiting("the delay", "atm", "pos", "counter")

	branches["atm"].closeAndWantResets(0)
	b.awaitActive("atm", "a1")
	wantWaiting("the fail-back of another service", "pos", "counter")

	b.rhid("failback pos --wait 30s")
	b.awaitActive("pos", "a1")
	branches["pos"].closeAndWantResets(terminalsPerFamily)
	wantWaiting("rhid failback of another service", "counter")

	// The stopped proxy keeps its sockets, so b1 still counts the terminals when a1 must take over.
	b.hosts["b1"].Run("systemctl kill --signal STOP haproxy")
	b.awaitActive("counter", "a1")
	b.hosts["b1"].Run("systemctl kill --signal CONT haproxy") // A terminal whose request b1 has acknowledged sends nothing until then.
	branches["counter"].closeAndWantResets(terminalsPerFamily)
}

// wantFailbackToWait waits until every node reports that a service stays on b1 for its terminals, and checks what the operator reads.
func (b *bank) wantFailbackToWait(service string) {
	b.t.Helper()
	b.await("the fail-back of "+service+" to wait", func(status control.Status) bool {
		s := serviceOf(status, service)
		return isOnlyOn(s, "b1") && slices.Contains(s.FailbackWaits, control.FailbackWait{Node: "a1", Connections: terminalsPerBranch})
	})
	want := fmt.Sprintf("%s: the fail-back to a1 waits for %d long-lived connections to close", service, terminalsPerBranch)
	if out := b.rhid("status"); !strings.Contains(out, want) || !strings.Contains(out, "\n\nNODE ") {
		b.t.Errorf("want %q in the status, set apart from the table of nodes", want)
	}
}
