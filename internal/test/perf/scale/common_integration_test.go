//go:build integration

// Package scale tests clusters with many services or nodes.
package scale

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"text/template"
	"time"

	"rhid/internal/test/lab"
)

const (
	nodeCount = 4
	// failable is how many services have a check of their own. The rest share one, so that
	// the cost of checking is the same at every size.
	failable   = 20
	checkPort  = 8000
	configFile = "/etc/rhid/rhid.yaml"
	deadline   = 2 * time.Minute
)

// clusterSpec has service i active on node i modulo nodes, and the next three nodes as its standbys.
type clusterSpec struct {
	nodes, services int
	ownChecks       int      // services with a check of their own
	checkTimers     string   // of those checks
	tcpChecks       bool     // connect to checkPort and the following ports, instead of reading files
	options         []string // lines of the cluster section
	serviceKeys     string   // added to each service, with a comma after each
	reflect         bool     // the router sends the VIPs' routes back to the nodes

	// With proxy, each service has a backend in its node's HAProxy and a check of it, and all services prefer the first node.
	proxy bool
}

type testCluster struct {
	*lab.Lab
	clusterSpec

	daemons []*lab.Proc
}

func (c clusterSpec) nodeName(i int) string    { return fmt.Sprintf("h%d", i%c.nodes) }
func (c clusterSpec) nodeAddress(i int) string { return fmt.Sprintf("10.99.0.%d", 10+i%c.nodes) }

// firstNode returns the index of the node that a service prefers.
func (c clusterSpec) firstNode(service int) int {
	if c.proxy {
		return 0
	}
	return service
}

func vip(i int) string       { return fmt.Sprintf("10.200.%d.%d", i/250, i%250+1) }
func checkFile(i int) string { return fmt.Sprintf("/etc/rhid/healthy%d", i) }

func (c clusterSpec) configText() string {
	var b strings.Builder
	fmt.Fprintf(&b, `cluster:
  name: scale
  key_file: /etc/rhid/gossip.keys
  %s
bgp: {asn: 65010}
allow: [10.200.0.0/16]
sites: [{name: a, routers: [{address: 10.99.0.1, asn: 65000, max_prefixes: 10000, warn_prefixes: 10000}]}]
nodes:
`, strings.Join(c.options, "\n  "))
	for i := range c.nodes {
		fmt.Fprintf(&b, "  - {name: %s, site: a, address: %s}\n", c.nodeName(i), c.nodeAddress(i))
	}
	b.WriteString("checks:\n")
	for i := range c.ownChecks {
		if c.proxy {
			fmt.Fprintf(&b, "  c%d: %s\n", i, proxyCheck(i))
			continue
		}
		if c.tcpChecks {
			fmt.Fprintf(&b, "  c%d: {type: tcp, address: 'self:%d'}\n", i, checkPort+i)
			continue
		}
		fmt.Fprintf(&b, "  c%d: {type: file, path: %s, %s, fall: 1, rise: 1}\n", i, checkFile(i), c.checkTimers)
	}
	fmt.Fprintf(&b, "  c%d: {type: file, path: %s}\nservices:\n", c.ownChecks, checkFile(c.ownChecks))
	for i := range c.services {
		var order []string
		for place := range min(c.nodes, nodeCount) {
			order = append(order, c.nodeName(c.firstNode(i)+place))
		}
		fmt.Fprintf(&b, "  - {name: s%d, vips: [%s/32], check: c%d, %sfailback: {delay: 2s}, order: [%s]}\n",
			i, vip(i), min(i, c.ownChecks), c.serviceKeys, strings.Join(order, ", "))
	}
	return b.String()
}

func largeSpec(services int, clusterOption string) clusterSpec {
	return clusterSpec{
		nodes: nodeCount, services: services, ownChecks: failable, checkTimers: "interval: 1s, timeout: 900ms", reflect: true,
		// Four daemons that start on a shared processor would miss faster heartbeats.
		options: []string{"settle_timeout: 5s", "detection: wan", clusterOption},
	}
}

func startCluster(t *testing.T, binary string, services int, clusterOption string) *testCluster {
	t.Helper()
	c := prepareCluster(t, binary, largeSpec(services, clusterOption))
	for i := range c.nodes {
		c.startDaemon(i, "/usr/bin/rhid")
	}
	c.awaitRoutes(0)
	return c
}

// writeTopology returns the path of the topology file.
func (c clusterSpec) writeTopology(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	hosts := map[string]string{}
	for i := range c.nodes {
		hosts[c.nodeName(i)] = c.nodeAddress(i)
	}
	templates := template.Must(template.ParseGlob("testdata/*.tmpl"))
	for _, name := range []string{"bird.conf", "scale.clab.yml"} {
		var text strings.Builder
		if err := templates.ExecuteTemplate(&text, name+".tmpl", map[string]any{"Hosts": hosts, "Reflect": c.reflect}); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, "scale.clab.yml")
}

// prepareCluster starts the router and configures the nodes. It starts no daemon.
func prepareCluster(t *testing.T, binary string, spec clusterSpec) *testCluster {
	t.Helper()
	c := &testCluster{clusterSpec: spec, daemons: make([]*lab.Proc, spec.nodes)}
	c.Lab = lab.Start(t, spec.writeTopology(t), lab.Options{Rhid: binary})
	key := c.Node("h0").Rhid("keys", "generate")
	for i := range c.nodes {
		node := c.Node(c.nodeName(i))
		node.WriteFile(configFile, c.configText())
		node.WriteFile("/etc/rhid/gossip.keys", key)
		node.Must("chmod", "600", "/etc/rhid/gossip.keys")
		for check := range c.ownChecks + 1 {
			node.WriteFile(checkFile(check), "up\n")
		}
	}
	c.Node("h0").Rhid("config", "check", configFile)
	return c
}

func (c *testCluster) startDaemon(node int, binary string) {
	c.daemons[node] = c.Node(c.nodeName(node)).Start("rhid", binary, "run", "--config", configFile, "--node", c.nodeName(node))
}

// fail makes a service's check fail on its first node.
func (c *testCluster) fail(service int) { c.Node(c.nodeName(service)).Must("rm", checkFile(service)) }

// awaitRoutes waits until the router forwards the first failed services to their standby, and the rest to their first node.
func (c *testCluster) awaitRoutes(failed int) {
	poll := time.NewTicker(250 * time.Millisecond) // listing thousands of routes competes with the daemons
	defer poll.Stop()
	c.WaitFor(fmt.Sprintf("the routes after %d failures", failed), deadline, func() bool {
		<-poll.C
		nextHops := map[string]string{}
		for line := range strings.Lines(c.Node("router").Must("ip", "route", "show", "proto", "bird")) {
			if words := strings.Fields(line); len(words) > 2 {
				nextHops[words[0]] = words[2]
			}
		}
		for i := range c.services {
			want := c.nodeAddress(c.firstNode(i))
			if i < failed {
				want = c.nodeAddress(c.firstNode(i) + 1)
			}
			if nextHops[vip(i)] != want {
				return false
			}
		}
		return true
	})
}
