//go:build integration

package scale

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rhid/cluster"
	"rhid/cluster/memnet"
	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

const gossipPort = 7946

// TestRollbacksAccuseNobody has states that exceed a packet. Neither version may take the other's fragments for a forgery.
func TestRollbacksAccuseNobody(t *testing.T) {
	c := startCluster(t, lab.BuildRhid(t, false), 100, fmt.Sprint("port: ", gossipPort))
	release := c.Node("h1").InstallRelease(lab.LatestRelease)
	runs := slices.Clone(c.daemons)
	for round := range 2 {
		for _, binary := range []string{release, "/usr/bin/rhid"} {
			if round%2 == 0 {
				c.Node("h1").StopRhid(c.daemons[1], deadline)
			} else { // The peers have no time to notice a failure.
				c.daemons[1].Kill()
			}
			c.startDaemon(1, binary)
			runs = append(runs, c.daemons[1])
			c.awaitSettled(1)
		}
	}
	c.awaitRoutes(0)
	for i, run := range runs {
		for line := range strings.Lines(run.Output()) {
			if strings.Contains(line, string(cluster.ProblemIdentity)) {
				t.Errorf("daemon %d of %d: %s", i+1, len(runs), line)
				break
			}
		}
	}

	c.forgeDrain(t, 2, 1)
	c.WaitFor("h1 reporting the forgery", deadline, func() bool {
		return strings.Contains(c.daemons[1].Output(), string(cluster.ProblemIdentity))
	})

	// Only its last whole state tells a node that has left from a dead one. h1 receives one, and then sends one.
	c.allowOnlySmallPackets()
	for node := range 2 {
		c.Node(c.nodeName(node)).StopRhid(c.daemons[node], deadline)
		var liveness string
		c.WaitFor(c.nodeName(node)+" going down", deadline, func() bool {
			view := c.clusterView(node + 1)
			if view == nil {
				return false
			}
			liveness = view.Nodes[node].Liveness
			return liveness != string(cluster.Alive)
		})
		if liveness != string(cluster.Left) {
			t.Errorf("%s sees %s as %s, so its state has not arrived as fragments", c.nodeName(node+1), c.nodeName(node), liveness)
		}
	}
}

// clusterView returns a node's view of the cluster, or nil if its daemon does not answer.
func (c *testCluster) clusterView(node int) *control.Cluster {
	var status control.Status
	if err := c.Node(c.nodeName(node)).Ask("/v1/status", &status); err != nil {
		return nil
	}
	return status.Cluster
}

// awaitSettled waits until a node has settled, and has the state of every node.
func (c *testCluster) awaitSettled(node int) {
	isMissing := func(n control.Node) bool { return n.Liveness != string(cluster.Alive) || n.Digest == "" }
	c.WaitFor(c.nodeName(node)+" settling", deadline, func() bool {
		view := c.clusterView(node)
		return view != nil && view.Certainty == string(cluster.Settled) && !slices.ContainsFunc(view.Nodes, isMissing)
	})
}

// allowOnlySmallPackets leaves gossip neither TCP nor datagrams that IP fragments.
func (c *testCluster) allowOnlySmallPackets() {
	for i := range c.nodes {
		node := c.Node(c.nodeName(i))
		node.DropTCP(gossipPort)
		node.Must("nft", "table inet large { chain in { type filter hook input priority 0; udp length > 1400 drop; }; }")
	}
}

// forgeDrain sends a drain that has the gossip key, but no signature of the node from.
func (c *testCluster) forgeDrain(t *testing.T, from, to int) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	sender := c.Node(c.nodeName(from))
	text, err := sender.ReadFile("/etc/rhid/gossip.keys")
	must(err)
	path := filepath.Join(t.TempDir(), "gossip.keys")
	must(os.WriteFile(path, []byte(text), 0o600))
	keys, err := cluster.LoadKeys(path)
	must(err)
	thief, err := memnet.NewThief("scale", keys[0])
	must(err)
	var conn *net.UDPConn
	sender.Go(func() {
		conn, err = net.DialUDP("udp", nil, &net.UDPAddr{IP: net.ParseIP(c.nodeAddress(to)), Port: gossipPort})
	})
	must(err)
	defer conn.Close()
	_, err = conn.Write(thief.Drain(sender.Name, "node:h0", 9))
	must(err)
}
