//go:build integration

package twodc

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/services"
)

var upgradeNodes = []string{"a1", "a2", "b1"}

func TestRollingUpgradeAndRollback(t *testing.T) {
	play(t, scenario{lab.LatestRelease, (*dc).testUpgradeAndRollback})
}

// wantDoctorToReachAllNodes asks a node of each version, which must get the findings of the other.
func (d *dc) wantDoctorToReachAllNodes() {
	for _, node := range upgradeNodes[:2] {
		out, err := d.Node(node).Run("rhid", "doctor", "-o", "json") // a problem makes it exit 1
		var diagnosis control.Diagnosis
		if json.Unmarshal([]byte(out), &diagnosis) != nil || len(diagnosis.Nodes) != len(upgradeNodes) {
			d.t.Errorf("rhid doctor on %s has not examined all nodes: %v\n%s", node, err, out)
		}
	}
}

func (d *dc) testUpgradeAndRollback() {
	const current = "/usr/bin/rhid"
	released := d.startReleasedCluster()

	a1 := d.Node("a1")
	a1.Must(released, "drain", "service:atm@a1", "--why", "new disk", "--wait", "60s")
	a1.Must(current, "switch", "pos", "--to", "a1", "--for", "2h", "--wait", "60s")
	a1.Must(current, "drain", "service:esign", "--yes")
	d.waitActive("esign", "-")
	overrides := d.overridesAt("a1", 3)
	d.waitOverridesInForce(overrides)
	d.calm(time.Second)
	d.forget()
	drainedUpdates := len(d.wire["esign"].moments())

	var loads []*load
	for _, name := range []string{"atm", "pos", "counter"} {
		loads = append(loads, d.load(name, 20*time.Millisecond, "client-a", "client-b"))
	}
	for _, phase := range []struct{ name, daemon, cli string }{{"upgrade", current, released}, {"rollback", released, current}} {
		for _, node := range upgradeNodes {
			d.t.Logf("%s of %s", phase.name, node)
			d.Node(node).StopRhid(d.proc[node], time.Minute)
			d.startBinary(node, phase.daemon)
			d.waitOverridesInForce(overrides)
			d.runReadCommands(node, phase.cli)
			if phase.daemon == current && node == upgradeNodes[0] {
				d.wantDoctorToReachAllNodes()
			}

			// An override made by either version must reach the other, and survive the next restarts.
			d.Node(node).Must(phase.cli, "drain", "service:esign@"+node, "--why", phase.name)
			if phase.daemon == released {
				d.Node(node).Must(phase.cli, "undrain", "service:esign@"+node)
				overrides = d.overridesAt(node, len(overrides)-1)
			} else {
				overrides = d.overridesAt(node, len(overrides)+1)
			}
			d.waitOverridesInForce(overrides)
		}
		if phase.daemon == current {
			a1.Must("cp", "-a", "/var/lib/rhid", "/var/lib/rhid.upgraded")
		}
	}
	for _, l := range loads {
		d.noneLost(l.service, l)
	}
	if len(d.wire["esign"].moments()) != drainedUpdates {
		d.t.Errorf("the drained service was announced: %s", d.wire["esign"])
	}

	// Gossip would hide a state file that the release cannot read, so open one without peers.
	d.kill(upgradeNodes...)
	a1.Must("sh", "-c", "rm -r /var/lib/rhid && mv /var/lib/rhid.upgraded /var/lib/rhid")
	d.startBinary("a1", released)
	d.overridesAt("a1", len(overrides)+len(upgradeNodes))
}

// startReleasedCluster runs the latest release on three of the lab's four hosts, and returns
// the path of its binary there.
func (d *dc) startReleasedCluster() (binary string) {
	config := d.config(settings{failback: "failback: {mode: auto, delay: 1s}"})
	config = regexp.MustCompile(`  - name: b2\n(    .*\n)+|, b2|b2, `).ReplaceAllString(config, "")
	for _, node := range upgradeNodes {
		binary = d.Node(node).InstallRelease(lab.LatestRelease)
		d.Node(node).WriteFile(dcConfig, config)
	}
	for _, node := range upgradeNodes {
		d.startBinary(node, binary)
	}
	d.awaitFitness(services.Ready, upgradeNodes...)
	return binary
}

func (d *dc) startBinary(node, binary string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.proc[node] = d.Node(node).Start("rhid", binary, "run", "--config", dcConfig)
}

// overridesAt waits until a node has count operator overrides, and returns them.
func (d *dc) overridesAt(node string, count int) (overrides []control.Intent) {
	d.t.Helper()
	d.until(fmt.Sprintf("%s has %d overrides", node, count), func() string {
		cluster := d.status(node).Cluster
		if cluster == nil || len(cluster.Intents) != count {
			return fmt.Sprintf("%+v", cluster)
		}
		overrides = cluster.Intents
		return ""
	})
	return overrides
}

// waitOverridesInForce waits until every node has the overrides and the routers follow them.
func (d *dc) waitOverridesInForce(want []control.Intent) {
	d.t.Helper()
	for _, node := range upgradeNodes {
		d.until(node+" has all overrides and no alarm", func() string {
			status := d.status(node)
			if status.Cluster == nil || status.Cluster.Certainty != "settled" {
				return "the cluster has not settled"
			}
			if len(status.Alarms) > 0 {
				return fmt.Sprintf("%+v", status.Alarms[0])
			}
			// Each node derives the expiry from the remaining time.
			return cmp.Diff(want, status.Cluster.Intents, cmpopts.EquateApproxTime(time.Minute))
		})
		d.is(node, "counter", services.Ready)
	}
	for service, active := range map[string]string{"atm": "a2", "pos": "a1", "counter": "b1"} {
		d.waitActive(service, active)
		d.waitWire(service, active)
	}
}

// runReadCommands runs one version's CLI against the node's daemon and journal.
func (d *dc) runReadCommands(node, cli string) {
	d.t.Helper()
	for _, command := range []string{
		"explain atm", "checks", "checks --node a2", "events", "plan --each node", "keys show", "audit verify", "audit show",
	} {
		d.Node(node).Must(append([]string{cli}, strings.Fields(command)...)...)
	}
	// An alarm makes status exit 1, so judge its output.
	out, err := d.Node(node).Run(cli, "status", "-o", "json")
	var status control.Status
	if json.Unmarshal([]byte(out), &status) != nil || status.Node != node {
		d.t.Errorf("%s status on %s: %v\n%s", cli, node, err, out)
	}
}
