//go:build integration

package terminals

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// TestMovesWithinLANKeepTerminals holds one set of terminals through every kind of move that rhid or an operator chooses.
func TestMovesWithinLANKeepTerminals(t *testing.T) {
	t.Parallel()
	for name, v := range map[string]variant{"BGP": {}, "OSPF": {ospf: true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := startBank(t, v)
			branches := []*branch{b.connectBranch("atm", "a1")}
			uploaders := b.connectUploaders("atm", "a1")
			connectionsOnA1 := terminalsPerBranch + len(uploaders)
			drainAndUpload := func(operator string) {
				b.drainAndWantKept(operator, connectionsOnA1)
				b.awaitActive("atm", "a2")
				for _, u := range uploaders {
					u.upload()
				}
			}
			// The terminals that connect to a2 show what the moves back to a1 do.
			failBack := func() {
				branches = append(branches, b.connectBranch("atm", "a2"))
				b.rhid("undrain node:a1")
				b.awaitRest()
			}
			for _, step := range []struct {
				name string
				run  func()
			}{
				{"a drain", func() { drainAndUpload("a1") }}, {"a fail-back", failBack},
				{"a drain, ordered from the other site", func() { drainAndUpload("b1") }}, {"a second fail-back", failBack},
				{"a drill", b.drill}, {"a rollout", b.rollOutWithRestarts}, {"a hung proxy", b.hangProxy},
			} {
				began := time.Now()
				step.run()
				for _, br := range branches {
					br.wantWorking(step.name)
				}
				t.Logf("%s took %v", step.name, time.Since(began).Round(100*time.Millisecond))
			}
			for _, br := range branches {
				br.closeAndWantResets(0)
			}
		})
	}
}

// drainAndWantKept drains a1 from the operator's node. The command must warn of nothing, and count the connections that remain.
func (b *bank) drainAndWantKept(operator string, connections int) {
	b.t.Helper()
	out := b.rhidOn(operator, "drain node:a1 --wait 30s")
	want := fmt.Sprintf("atm: %d connections remain on a1", connections)
	if !strings.Contains(out, want) || strings.Contains(out, "warning") {
		b.t.Errorf("want %q and no warning from the drain", want)
	}
}

// drill relies on the command's exit status, which is 0 only if the standby has served and the service has returned.
func (b *bank) drill() {
	b.rhid("drill node:a1 --for 5s --why terminals")
	b.awaitRest()
}

func (b *bank) rollOutWithRestarts() {
	began := time.Now()
	if out := b.rhid("rollout --restart"); strings.Contains(out, "reset") {
		b.t.Error("the rollout speaks of resets")
	}
	b.awaitRest()
	for name, h := range b.hosts {
		if h.Status().Started.Before(began) {
			b.t.Errorf("the rollout has not restarted %s", name)
		}
	}
}

// hangProxy has new clients arrive meanwhile, because their wait is what tells a hung proxy from lost statistics.
func (b *bank) hangProxy() {
	newClients := b.Node("client").Probe(b.addresses("atm")[0], 100*time.Millisecond)
	defer newClients.Stop()
	route := b.Node("router-a").WatchFIB("10.255.0.1/32")
	defer route.Close()
	b.hosts["a1"].Run("systemctl kill --signal STOP haproxy")
	stopped := time.Now()
	moved := route.Wait("a route to a2", patience, func(e lab.FIBEvent) bool {
		return len(e.Hops) == 1 && e.Hops[0].Via.String() == "10.1.0.12"
	})
	b.t.Logf("the route left the hung proxy after %v", moved.At.Sub(stopped).Round(10*time.Millisecond))
	b.awaitActive("atm", "a2")
	b.hosts["a1"].Run("systemctl kill --signal CONT haproxy")
	b.awaitRest()
}
