// Package banklab starts the topology in lab/containerlab/reference, which is a network as a bank already has it,
// and does to its routers what their own team, or bad luck, would do.
package banklab

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// Protocol is the routing protocol of the whole network.
type Protocol string

// The protocols, as prepare.sh spells them.
const (
	BGP  Protocol = "bgp"
	OSPF Protocol = "ospf"
)

// convergenceLimit allows for the WAN's default timers, such as a hello interval of 10 s.
const convergenceLimit = 90 * time.Second

// Network is the running topology.
type Network struct {
	*lab.Lab

	Protocol Protocol

	tb          testing.TB
	fixedRoutes int // the number of addresses that AnnounceFixedRoute has taken

	atmInEachSite bool
}

// Start builds the network as it was before rhid came, and waits until its WAN is up.
func Start(tb testing.TB, protocol Protocol) *Network {
	tb.Helper()
	generated := tb.TempDir()
	if err := os.WriteFile(filepath.Join(generated, "variant"), []byte(protocol), 0o600); err != nil {
		tb.Fatal(err)
	}
	return start(tb, protocol, generated, lab.Options{
		Rhid: lab.BuildRhid(tb, false),
		Skip: func(_, line string) bool { return strings.Contains(line, "boot.sh") },
	})
}

// Deployment selects a variant of what StartDeployment starts.
type Deployment struct {
	Protocol Protocol
	// Rhid is the binary on the nodes; by default this tree's. The files are always written by this tree's.
	Rhid string
	// Releases names the nodes that run a released commit instead. It excludes AtOnce.
	Releases map[string]string
	// EditFiles may change the files of prepare.sh, such as rhid.yaml and haproxy-beijing.cfg, before the lab starts.
	EditFiles func(dir string)
	// ManagementGossip moves gossip from the uplinks to the management link. It needs NoMonitor, and excludes AtOnce.
	ManagementGossip bool
	// ATMInEachSite gives the service atm `scope: site`, which esign always has. It is then at home on lb-bj-1 and lb-sh-1.
	ATMInEachSite bool
	// LargeBank adds nine copies of each service, so that the nodes have 40.
	LargeBank bool
	// NoMonitor leaves Prometheus and Alertmanager out.
	NoMonitor bool
	// AtOnce starts the nodes together with the routers, as containerlab does, and not when the WAN is up.
	AtOnce bool
}

// StartDeployment builds the network with rhid, HAProxy and a firewall on four nodes, which have no systemd.
// It returns when each service runs on its main node.
func StartDeployment(tb testing.TB, d Deployment) *Network {
	tb.Helper()
	rhid := lab.BuildRhid(tb, false)
	generated := tb.TempDir()
	prepare := exec.CommandContext(tb.Context(), filepath.Join(topologyDir(tb), "prepare.sh"), string(d.Protocol), generated)
	prepare.Env = append(os.Environ(), "RHID_BIN="+rhid)
	if out, err := prepare.CombinedOutput(); err != nil {
		tb.Fatalf("prepare.sh: %v\n%s", err, out)
	}
	if d.ManagementGossip {
		moveGossipToManagement(tb, generated)
	}
	if d.ATMInEachSite {
		activateATMInEachSite(tb, generated)
	}
	if d.LargeBank {
		addServiceCopies(tb, generated)
	}
	if d.EditFiles != nil {
		d.EditFiles(generated)
	}
	if d.Rhid != "" {
		rhid = d.Rhid
	}
	n := start(tb, d.Protocol, generated, lab.Options{Rhid: rhid, Skip: func(_, line string) bool {
		return (d.NoMonitor && strings.HasSuffix(line, "boot.sh monitor")) || (!d.AtOnce && strings.HasSuffix(line, "boot.sh node"))
	}})
	n.atmInEachSite = d.ATMInEachSite
	if d.ATMInEachSite && d.Protocol == BGP {
		n.preferNearSite()
	}
	if !d.AtOnce {
		for _, node := range Nodes() {
			n.bootNode(node, d.Releases[node])
			if d.ManagementGossip {
				n.Node(node).Must("nft", "add rule inet filter input ip saddr 10.8.0.0/24 accept")
			}
		}
	}
	n.AwaitServicesAtHome()
	return n
}

// bootNode starts a node's programs. Its rhid is that of a released commit, if one is given.
func (n *Network) bootNode(name, release string) {
	n.tb.Helper()
	node := n.Node(name)
	boot := "sh /lab/files/boot.sh node"
	if release != "" {
		boot = "PATH=" + filepath.Dir(node.InstallRelease(release)) + ":$PATH " + boot
	}
	node.Must("sh", "-c", boot)
}

// Nodes returns the nodes. They are the main nodes of atm, pos, counter and esign, in that order.
// esign is active in both sites, and its main node in Beijing is lb-bj-2.
func Nodes() []string { return []string{"lb-bj-1", "lb-bj-2", "lb-sh-1", "lb-sh-2"} }

// AwaitServicesAtHome waits until every node reports that each service is up, and announced by its main nodes alone.
// That may take a fail-back after the default hold-down.
func (n *Network) AwaitServicesAtHome() {
	n.tb.Helper()
	mainNodes := map[string][]string{"atm": {"lb-bj-1"}, "pos": {"lb-bj-2"}, "counter": {"lb-sh-1"}, "esign": {"lb-bj-2", "lb-sh-2"}}
	if n.atmInEachSite {
		mainNodes["atm"] = []string{"lb-bj-1", "lb-sh-1"}
	}
	isAway := func(s control.Service) bool {
		var active []string
		for _, holder := range s.Holders {
			active = append(active, holder.Node)
		}
		slices.Sort(active)
		return s.State != control.StateUp || !slices.Equal(active, mainNodes[originalOf(s.Name)]) || len(s.Handovers) > 0
	}
	for _, name := range Nodes() {
		node := n.Node(name)
		if _, ok := lab.Poll(2*time.Minute, func() bool {
			status, answered := labcluster.TryStatus(node)
			return answered && !slices.ContainsFunc(status.Services, isAway)
		}); !ok {
			text, err := node.Run("sh", "-c", "rhid status -o wide 2>&1")
			n.tb.Fatalf("%s: the services are not all at home. rhid status (error: %v):\n%s", name, err, text)
		}
	}
}

// ReloadHAProxy starts a new worker with the node's present file. The old worker keeps its connections.
func (n *Network) ReloadHAProxy(node string) {
	n.tb.Helper()
	n.Node(node).Must("sh", "-c", "haproxy -D -f /etc/haproxy/haproxy.cfg -sf $(pgrep -n -x haproxy)")
}

// RestartHAProxy stops a node's HAProxy, which closes its connections, and starts it again.
func (n *Network) RestartHAProxy(name string) {
	n.tb.Helper()
	node := n.Node(name)
	node.SignalAll("haproxy", syscall.SIGTERM)
	n.WaitFor("the exit of HAProxy on "+name, 10*time.Second, func() bool { return len(node.Pids("haproxy")) == 0 })
	node.Must("haproxy", "-D", "-f", "/etc/haproxy/haproxy.cfg")
}

func start(tb testing.TB, protocol Protocol, generated string, options lab.Options) *Network {
	tb.Helper()
	options.Binds = map[string]string{"/lab/generated": generated}
	n := &Network{Lab: lab.Start(tb, filepath.Join(topologyDir(tb), "reference.clab.yml"), options), Protocol: protocol, tb: tb}
	for _, router := range SiteRouters() {
		n.AwaitWAN(router)
	}
	return n
}

// topologyDir finds the topology from the directory of any package.
func topologyDir(tb testing.TB) string {
	tb.Helper()
	dir, err := os.Getwd()
	if err != nil {
		tb.Fatal(err)
	}
	for ; dir != "/"; dir = filepath.Dir(dir) {
		topology := filepath.Join(dir, "lab/containerlab/reference")
		if _, err := os.Stat(topology); err == nil {
			return topology
		}
	}
	tb.Fatal("the test does not run within the source tree")
	return ""
}

// SiteRouters returns the data centres' routers. The first of each site is its hosts' gateway.
func SiteRouters() []string { return []string{"tor-bj", "tor-bj2", "tor-sh", "tor-sh2"} }

// AwaitWAN waits until a data centre's router has a BFD session on each WAN line, and routes to both branches and both sites.
func (n *Network) AwaitWAN(router string) {
	n.tb.Helper()
	const lines = 4
	node := n.Node(router)
	n.WaitFor("the WAN of "+router, convergenceLimit, func() bool {
		for _, prefix := range []string{"10.1.0.0/24", "10.2.0.0/24", "10.3.0.0/24", "10.4.0.0/24"} {
			if len(node.Kernel(prefix)) == 0 {
				return false
			}
		}
		up, err := node.Run("sh", "-c", `vtysh -c 'show bfd peers brief' | grep ' 10\.0\..* up'`)
		return err == nil && strings.Count(up, "\n") == lines
	})
}
