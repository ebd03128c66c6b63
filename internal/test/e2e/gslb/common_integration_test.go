//go:build integration

// Package gslb tests DNS steering on the gslb topology, as clients see it through unbound.
package gslb

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
	"rhid/services"
)

const (
	topologyFile = "../../../../lab/containerlab/gslb/gslb.clab.yml"
	configFile   = "/tmp/rhid.yaml"
	zone         = "gslb.bank.example"
	waitLimit    = time.Minute

	bjTelecom, bjUnicom = "203.0.113.10", "203.0.113.138"
	shTelecom, shUnicom = "198.51.100.10", "198.51.100.138"
	ns1, ns2            = "203.0.113.53", "198.51.100.153"

	webPort, appPort, searchPort, ledgerPort = 8080, 8081, 8082, 8083
)

var nodeAddresses = map[string]string{"bj1": "10.1.1.1", "bj2": "10.1.2.1", "sh1": "10.2.1.1", "sh2": "10.2.2.1"}

// network is the running topology, with a daemon and a DNS process on each node.
type network struct {
	*labcluster.Cluster
	t       *testing.T
	config  string
	daemons map[string]*lab.Proc
}

// startNetwork runs the shipped configuration with shorter timers, and with edits as in editConfig.
func startNetwork(t *testing.T, edits ...string) *network {
	t.Helper()
	c := labcluster.Start(t, topologyFile)
	n := &network{Cluster: c, t: t, daemons: map[string]*lab.Proc{}}
	n.config = n.Node("bj1").Must("cat", "/etc/rhid/rhid.yaml")
	n.editConfig("&ttl 5s", "&ttl 1s", "{delay: 10s}", "{delay: 1s}", "link_hold_down: 10s", "link_hold_down: 1s")
	n.editConfig(edits...)
	for node := range nodeAddresses {
		n.Node(node).Start("rhid-dns", "rhid", "dns")
		n.daemons[node] = n.Node(node).StartRhid(configFile)
	}
	for vip, node := range map[string]string{bjTelecom: "bj1", ns1: "bj1", shUnicom: "sh1", ns2: "sh1"} {
		n.waitRoute(vip, node)
	}
	n.failBack()
	return n
}

// editConfig applies pairs of old and new text to every node's file.
func (n *network) editConfig(edits ...string) {
	n.t.Helper()
	for i := 0; i < len(edits); i += 2 {
		if !strings.Contains(n.config, edits[i]) {
			n.t.Fatalf("rhid.yaml lacks %q", edits[i])
		}
		n.config = strings.ReplaceAll(n.config, edits[i], edits[i+1])
	}
	for node := range nodeAddresses {
		n.Node(node).WriteFile(configFile, n.config)
	}
}

func (n *network) reload(edits ...string) {
	n.t.Helper()
	n.editConfig(edits...)
	for node := range nodeAddresses {
		n.Node(node).Rhid("reload", "--yes")
	}
}

// rhid runs a command on a node that is neither active nor in the site that the tests fail.
func (n *network) rhid(command string) string {
	n.t.Helper()
	return n.Node("sh2").Rhid(strings.Fields(command)...)
}

// eventually waits until check succeeds, and otherwise reports its last error.
func (n *network) eventually(what string, check func() error) {
	n.t.Helper()
	var err error
	took, ok := lab.Poll(waitLimit, func() bool {
		if err = check(); err != nil {
			<-time.After(100 * time.Millisecond) // most checks send many queries
		}
		return err == nil
	})
	if !ok {
		n.t.Fatalf("%s: after %v: %v\n%s", what, waitLimit, err, n.Node("sh2").Must("sh", "-c", "rhid status 2>&1; true"))
	}
	n.t.Logf("== %s after %v", what, took.Round(time.Millisecond))
}

// waitRoute waits until the edge router of the node's site forwards the VIP to it.
func (n *network) waitRoute(vip, node string) {
	n.t.Helper()
	n.eventually(vip+" on "+node, func() error {
		routes := n.Node("edge-" + node[:2]).Kernel(vip + "/32")
		if len(routes) != 1 || routes[0].Via.String() != nodeAddresses[node] {
			return fmt.Errorf("the routes are %v", routes)
		}
		return nil
	})
}

// failBack ends hold-downs, which a node that starts late also has, until every client gets its nearest site.
func (n *network) failBack() {
	n.t.Helper()
	n.eventually("fail-back", func() error {
		if _, err := n.Node("sh2").Run("rhid", "failback"); err != nil {
			return err
		}
		return n.checkReady()
	})
	n.waitAnswers("normal answers", expected{"ebank": nearest, "pay": allBeijing})
}

// checkReady verifies that every node has started, and is healthy for all its services.
func (n *network) checkReady() error {
	for node := range nodeAddresses {
		status, ok := labcluster.TryStatus(n.Node(node))
		if !ok {
			return fmt.Errorf("%s does not report its services", node)
		}
		otherSite := map[string][]string{"beijing": {"front-sh", "ns2"}, "shanghai": {"front-bj", "ns1"}}[status.Site]
		for _, s := range status.Services {
			if status.State != "running" || (s.Fitness != services.Ready && !slices.Contains(otherSite, s.Name)) {
				return fmt.Errorf("%s is %s, and %s for %s", node, status.State, s.Fitness, s.Name)
			}
		}
	}
	return nil
}
