//go:build integration

package twodc

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/services"
)

// TestMembership changes a1, the first node of the list, so that all default ids change.
// Only atm, its own service, may move.
func TestMembership(t *testing.T) {
	t.Parallel()
	play(t, scenario{"RemoveAndAdd", testRemoveAndAdd}, scenario{"Reinstall", testReinstall},
		scenario{"RemoveRunning", testRemoveRunning})
}

func membershipSettings() settings {
	return settings{cluster: "settle_timeout: 3s", failback: "failback: {mode: auto, delay: 1s}", drain: "1s"}
}

func testRemoveAndAdd(d *dc) {
	d.up(membershipSettings())
	full := d.config(membershipSettings())
	loads := d.startClients("atm", "pos", "counter", "esign")
	d.Node("a1").StopRhid(d.proc["a1"], dcUp)
	d.rollOut(withoutA1(full), "b1", "a2", "b2")
	d.want("atm", "a1 a2")

	d.rollOut(full, "b2")
	d.start("a1") // before a2 and b1 know it
	d.is("a1", "atm", services.Stuck)
	d.observe(pastSettling)
	d.want("atm", "a1 a2")
	d.rollOut(full, "a2", "b1")
	d.waitWire("atm", "a1")
	d.observe(time.Second)
	d.want("atm", "a1 a2 a1")
	d.wantOnlyATMMoved(loads)
	if added := d.status("b1").Cluster.Nodes[0]; !slices.Contains(added.Capabilities, cluster.CapabilityPathProbes) {
		d.t.Errorf("b1 shows the capabilities %v for %s", added.Capabilities, added.Name)
	}
}

func testReinstall(d *dc) {
	d.up(membershipSettings())
	d.Node("b1").Rhid("drain", "service:esign", "--yes", "--wait", "30s")
	d.calm(time.Second)
	loads := d.startClients("atm", "pos", "counter")
	d.Node("a1").StopRhid(d.proc["a1"], dcUp)
	d.Node("a1").Must("rm", "-r", "/var/lib/rhid")
	d.start("a1")
	d.observe(pastSettling, "wrong-identity")
	for _, peer := range []string{"a2", "b1", "b2"} {
		d.observe(time.Second, "wrong-identity")
		d.want("atm", "a1 a2")
		d.Node(peer).Rhid("keys", "trust", "a1")
	}
	d.waitWire("atm", "a1")
	d.observe(time.Second)
	d.want("atm", "a1 a2 a1")
	d.wantOnlyATMMoved(loads)
}

// testRemoveRunning removes a drained node whose daemon is still running, and adds it back.
func testRemoveRunning(d *dc) {
	d.up(membershipSettings())
	full := d.config(membershipSettings())
	loads := d.startClients("atm", "pos", "counter", "esign")
	d.Node("a1").Rhid("drain", "node:a1", "--wait", "30s")
	for _, peer := range []string{"a2", "b1", "b2"} {
		d.reloadWith(peer, withoutA1(full))
	}
	d.calm(2 * pastSettling) // a1 has stopped hearing its peers
	d.want("atm", "a1 a2")
	for _, peer := range []string{"a2", "b1", "b2"} {
		d.reloadWith(peer, full)
	}
	d.waitWire("atm", "a1") // Its drain has ended with its removal.
	d.wantOnlyATMMoved(loads)
}

// pastSettling is longer than the settle timeout, after which a starting node announces.
const pastSettling = 5 * time.Second

func withoutA1(config string) string {
	config = regexp.MustCompile(`  - name: a1\n(    .*\n)+`).ReplaceAllString(config, "")
	return strings.NewReplacer("a1, ", "", ", a1", "").Replace(config)
}

func (d *dc) reloadWith(host, config string) {
	d.t.Helper()
	d.Node(host).WriteFile(dcConfig, config)
	d.Node(host).Rhid("reload", "--yes")
}

// rollOut reloads one host after another, and watches the cluster in each mixed state.
func (d *dc) rollOut(config string, hosts ...string) {
	d.t.Helper()
	for _, host := range hosts {
		d.reloadWith(host, config)
		d.observe(1500 * time.Millisecond)
	}
}

// observe fails the test if a running node raises an alarm other than those expected.
func (d *dc) observe(period time.Duration, expected ...string) {
	d.t.Helper()
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for began := time.Now(); time.Since(began) < period; <-tick.C {
		for _, h := range dcHosts() {
			for _, a := range d.status(h.name).Alarms {
				if a.Node == "" && !slices.Contains(expected, a.Code) { // a peer's alarm is judged on that peer
					d.t.Fatalf("false alarm on %s: %s %s: %s", h.name, a.Code, a.What, a.Detail)
				}
			}
		}
	}
}

// startClients connects to services from both branches, and resets the route journals.
func (d *dc) startClients(names ...string) map[string]*load {
	d.t.Helper()
	d.forget()
	loads := map[string]*load{}
	for _, name := range names {
		loads[name] = d.load(name, 50*time.Millisecond, "client-a", "client-b")
	}
	return loads
}

// wantOnlyATMMoved checks that clients lost no connection, and that the other services
// kept their node, in the forwarding tables and on the BGP sessions.
func (d *dc) wantOnlyATMMoved(loads map[string]*load) {
	d.t.Helper()
	for name, l := range loads {
		d.noneLost(name, l)
	}
	for name, wire := range d.wire {
		if name != "atm" && (len(wire.moments()) > 1 || len(d.fib[name].moments()) > 1) {
			d.t.Errorf("%s moved: announced by %s, routed to %s", name, wire, d.fib[name])
		}
	}
}
