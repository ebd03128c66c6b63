//go:build integration

package clients

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// separateSite is a data centre of the reference network whose nodes are a cluster of their own.
type separateSite struct {
	suffix string // ends the names of its machines
	number int    // is the second byte of its LAN's addresses
	asn    int
}

// TestSeparateClustersShareAVIP has a cluster in each site, with the file of `rhid init`. Neither knows of the other.
func TestSeparateClustersShareAVIP(t *testing.T) {
	t.Parallel()
	type layout struct {
		protocol     banklab.Protocol
		nodesPerSite int
	}
	runLabs(t, map[string]layout{
		"lone nodes with BGP":  {banklab.BGP, 1},
		"pairs with BGP":       {banklab.BGP, 2},
		"lone nodes with OSPF": {banklab.OSPF, 1},
		"pairs with OSPF":      {banklab.OSPF, 2},
	}, func(t *testing.T, l layout) {
		network := banklab.Start(t, l.protocol)
		b := &bank{Cluster: labcluster.Join(t, network.Lab), t: t, network: network}
		beijing := separateSite{suffix: "bj", number: 1, asn: 65000}
		shanghai := separateSite{suffix: "sh", number: 2, asn: 65100}
		t.Cleanup(b.logStatusAfterFailure)
		for _, site := range []separateSite{beijing, shanghai} { // The second cluster finds the VIP in service.
			b.startSeparateCluster(site, l.nodesPerSite)
			b.awaitNewConnections("client-"+site.suffix, "lb-"+site.suffix+"-1")
		}
		b.failServersOf(beijing, shanghai)
		b.failServersOf(shanghai, beijing)
	})
}

// startSeparateCluster sets up the first nodes of a site, and their routers, with a `rhid init` of their own.
func (b *bank) startSeparateCluster(site separateSite, nodeCount int) {
	b.t.Helper()
	b.Node("srv-" + site.suffix).ServeBackend(9000)
	flags := fmt.Sprintf("init --dir /tmp/init --vip atm=%s --port 8001 --haproxy 10.9.%d.1:9000", vip, site.number)
	routerText := "rhid config router rhid.yaml --secrets"
	var nodes []*lab.Node
	for i := 1; i <= nodeCount; i++ {
		nodes = append(nodes, b.Node(fmt.Sprintf("lb-%s-%d", site.suffix, i)))
		flags += fmt.Sprintf(" --node lb-%s-%d=10.%d.0.1%[2]d", site.suffix, i, site.number)
	}
	if b.network.Protocol == banklab.OSPF {
		flags += fmt.Sprintf(" --ospf frr --interface eth1 --router-interface lan --area %d0", site.number)
		routerText += fmt.Sprintf(" --side router --node %s --lan 10.%d.0.0/24", nodes[0].Name, site.number)
	} else {
		flags += fmt.Sprintf(" --asn 65010 --router 10.%[1]d.0.2,10.%[1]d.0.3 --router-asn %d", site.number, site.asn)
	}
	nodes[0].Rhid(strings.Fields(flags)...)
	read := func(file string) string { return nodes[0].Must("cat", "/tmp/init/"+file) }

	for i, name := range []string{"tor-" + site.suffix, "tor-" + site.suffix + "2"} {
		command := routerText
		if b.network.Protocol == banklab.BGP {
			command += fmt.Sprintf(" --router 10.%d.0.%d", site.number, i+2)
		}
		b.Node(name).WriteFile("/tmp/router.conf", nodes[0].Must("sh", "-c", "cd /tmp/init && "+command))
		b.Node(name).Must("vtysh", "-f", "/tmp/router.conf")
	}
	for _, n := range nodes {
		b.startSeparateNode(n, read)
	}
	b.Hosts = append(b.Hosts, nodes...)
}

// startSeparateNode installs the files of `rhid init`, which read returns by name, and starts the node's programs.
func (b *bank) startSeparateNode(n *lab.Node, read func(file string) string) {
	b.t.Helper()
	password := string(b.network.Protocol) + ".password"
	n.WriteFile(configFile, read("rhid.yaml"))
	n.WriteFile("/etc/haproxy/haproxy.cfg", read("haproxy.cfg"))
	n.WriteFile("/var/lib/rhid/gossip.keys", read("gossip.keys"))
	n.WriteFile("/etc/rhid/"+password, read(password))
	n.Must("chmod", "600", "/var/lib/rhid/gossip.keys", "/etc/rhid/"+password)
	n.Must("sh", "-ec", ". /lab/files/limits.sh; getent passwd rhid || useradd --system rhid; haproxy -D -f /etc/haproxy/haproxy.cfg")
	if b.network.Protocol == banklab.OSPF {
		n.WriteFile("/etc/frr/frr.conf", read("host-"+n.Name+".conf"))
		n.Must("sh", "-ec", `. /lab/files/limits.sh; sed -i -E 's/^(ospfd|bfdd)=no/\1=yes/' /etc/frr/daemons
			/usr/lib/frr/frrinit.sh start >/var/log/frr-start.log 2>&1`)
	}
	n.StartRhid(configFile)
}

// awaitNewConnections waits until a node serves every new connection of a client for two seconds.
func (b *bank) awaitNewConnections(client, node string) {
	b.t.Helper()
	connections := b.Node(client).Probe(bankATM, 100*time.Millisecond)
	defer connections.Stop()
	b.awaitSteadyServer(connections, client, node)
}

func (b *bank) awaitSteadyServer(connections *lab.Prober, client, node string) {
	b.t.Helper()
	b.WaitFor(node+" to serve "+client, 2*time.Minute, func() bool {
		periods := labcluster.Periods(connections.Attempts())
		return len(periods) > 0 && periods[len(periods)-1].Server == node && periods[len(periods)-1].Length() >= 2*time.Second
	})
}

// failServersOf requires that the clients of a site reach the other cluster while their own has no servers, and that they return.
func (b *bank) failServersOf(site, other separateSite) {
	b.t.Helper()
	client := "client-" + site.suffix
	home := "lb-" + site.suffix + "-1"
	away := "lb-" + other.suffix + "-1"
	affected := b.watchBranch(client, home)
	unaffected := b.watchBranch("client-"+other.suffix, away)

	repair := filter("input", "tcp dport 9000 reject with tcp reset", b.Node("srv-"+site.suffix))
	b.awaitSteadyServer(affected.connections, client, away)
	time.Sleep(2 * aftermath)
	affected.connections.Stop()
	b.t.Logf("%s failed for %v", client, failedFor(affected.connections).Round(10*time.Millisecond))
	var servers []string
	for _, period := range labcluster.Periods(affected.connections.Attempts()) {
		servers = append(servers, period.Server)
	}
	if want := []string{home, "", away}; !slices.Equal(servers, want) {
		b.t.Errorf("%s was served by %q, want %q", client, servers, want)
	}
	unaffected.wantServed(0, away)

	repair()
	b.awaitNewConnections(client, home)
}

func (b *bank) logStatusAfterFailure() {
	if !b.t.Failed() {
		return
	}
	for _, n := range b.Hosts {
		b.t.Logf("%s:\n%s", n.Name, n.Must("sh", "-c", "exec 2>&1; rhid status -o wide; rhid explain atm; true"))
	}
}
