//go:build integration

package clients

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/banklab"
	"rhid/internal/test/labcluster"
)

// TestNodeWithOldKeyLeavesServedVIPsAlone starts a node with a gossip key that its peers do not have, as after a restore.
func TestNodeWithOldKeyLeavesServedVIPsAlone(t *testing.T) {
	t.Parallel()
	runLabs(t, map[string]banklab.Protocol{"BGP": banklab.BGP, "OSPF": banklab.OSPF}, func(t *testing.T, protocol banklab.Protocol) {
		n := banklab.StartDeployment(t, banklab.Deployment{Protocol: protocol, NoMonitor: true})
		n.Node("srv-bj").ServeBackend(9000)
		n.Node("srv-sh").ServeBackend(9000)
		b := &bank{Cluster: labcluster.Join(t, n.Lab, banklab.Nodes()...), t: t}
		restored := b.Node("lb-bj-2")
		restored.SignalAll("rhid", syscall.SIGTERM)
		b.wantActive("pos", "lb-bj-1")
		b.WaitFor("the daemon's end", patience, func() bool { _, err := restored.Run("pgrep", "-x", "rhid"); return err != nil })
		restored.Must("sh", "-ec", "rhid keys generate >/var/lib/rhid/gossip.keys")
		restored.StartRhid("/etc/rhid/rhid.yaml")

		// The node must not announce for longer than its waits after a start.
		var last control.Status
		for end := time.Now().Add(45 * time.Second); time.Now().Before(end); <-time.After(200 * time.Millisecond) {
			last, _ = labcluster.TryStatus(restored)
			for _, s := range last.Services {
				if slices.ContainsFunc(s.Holders, func(h control.Holder) bool { return h.Node == restored.Name }) {
					t.Fatalf("the node announces %s:\n%s", s.Name, restored.Must("sh", "-c", "rhid events; true"))
				}
			}
		}
		if !slices.ContainsFunc(last.Alarms, func(a control.Alarm) bool { return a.Code == "wrong-key" }) {
			t.Errorf("the node does not report its key: %+v", last.Alarms)
		}

		for _, name := range []string{"lb-bj-1", "lb-sh-1", "lb-sh-2"} {
			b.Node(name).KillAll("haproxy")
		}
		b.awaitNewConnections("client-bj", restored.Name)
	})
}
