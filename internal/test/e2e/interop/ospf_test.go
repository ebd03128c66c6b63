//go:build interop

package interop

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// testOSPF runs the same software on the hosts and the router, with read-back.
func testOSPF(t *testing.T, s software) {
	start := startBIRDOSPF
	if s.isFRR() {
		start = startFRROSPF
	}
	n := start(t, s)
	n.startCluster()
	n.expectCostByRank("10.255.0.11/32", "fd00:255::11/128")
	n.expectLosslessDrain()
	n.expectFailover()

	// The link keeps its carrier, so only read-back can report the lost adjacency.
	n.servers["a"].Resume()
	n.router.Must("nft", `add table inet cut; add chain inet cut in { type filter hook input priority 0; };
		add rule inet cut in iifname eth2 meta l4proto 89 drop`)
	n.awaitAlarm("b", "neighbour-down")
	n.awaitServedBy("a")
}

// testImportTable announces IPv4 VIPs from the highest table that FRR imports.
func testImportTable(t *testing.T, s software) {
	n := startNetwork(t, s, "testdata/ospf.yaml", "kernel: {table: 251, readback: {from: [frr]}, next_hop: tier}")
	hasTiers := !strings.HasPrefix(s.version, "8.")
	for _, host := range n.hosts {
		host.Must("sed", "-i", `s/, "fd00[^"]*"//`, configFile)
		if !hasTiers {
			host.Must("sed", "-i", `s/, next_hop: tier//; s/^    via:/    metric: {step: 0}\n&/`, configFile)
		}
	}
	n.vips = []string{"10.255.0.10:9100"}
	if hasTiers {
		n.vips = append(n.vips, "10.255.0.11:9100")
	}
	n.loadGeneratedFRROSPF()
	n.startCluster()
	if hasTiers {
		n.expectCostByRank("10.255.0.11/32")
	}
	n.expectLosslessDrain()
	n.expectFailover()

	n.Node("b").Freeze("rhid")
	defer n.Node("b").Thaw("rhid")
	n.WaitFor("the end of the lease", waitLimit, func() bool { return len(n.router.Kernel("10.255.0.10/32")) == 0 })
}

// expectCostByRank checks the service that both nodes announce: equal costs would give it two next hops.
func (n *network) expectCostByRank(vips ...string) {
	n.t.Helper()
	for _, vip := range vips {
		if route := n.router.Kernel(vip); len(route) != 1 || route[0].Dev != "eth1" {
			n.t.Errorf("the router reaches %s by %v, want node a alone", vip, route)
		}
	}
}

func (n *network) generateHostOSPF(host string) string {
	n.t.Helper()
	return n.generate("--via", "kernel", "--node", host, "--side", "host", "--interface", "eth1")
}

func (n *network) generateRouterOSPF(host, device string) string {
	n.t.Helper()
	return n.generate("--via", "kernel", "--node", host, "--side", "router", "--router-interface", device)
}

func startFRROSPF(t *testing.T, s software) *network {
	t.Helper()
	n := startNetwork(t, s, "testdata/ospf.yaml", frrKernelSection(t, s))
	n.loadGeneratedFRROSPF()
	return n
}

func frrKernelSection(t *testing.T, s software) string {
	t.Helper()
	major, err := strconv.Atoi(strings.Split(s.version, ".")[0])
	if err != nil {
		t.Fatal(err)
	}
	kernel := "kernel: {readback: {from: [frr]}}"
	if major < 9 { // these cannot take the cost from the kernel's metric
		kernel = "kernel: {readback: {from: [frr]}, next_hop: tier, tier_devices: [rhid-t0, rhid-t1, rhid-t2]}"
	}
	return kernel
}

func (n *network) loadGeneratedFRROSPF() {
	n.t.Helper()
	n.startFRR(n.router, "ospfd", "ospf6d")
	n.loadFRR(n.router, "router ospf\n ospf router-id 10.2.0.1\nrouter ospf6\n ospf6 router-id 10.2.0.1\n")
	for i, host := range n.hosts {
		host.Must("sh", "-ec", "for tier in 0 1 2; do ip link add rhid-t$tier up type bridge; done")
		n.startFRR(host, "ospfd", "ospf6d")
		n.loadFRR(host, n.generateHostOSPF(host.Name))
		n.loadFRR(n.router, n.generateRouterOSPF(host.Name, fmt.Sprint("eth", i+1)))
	}
}

func startBIRDOSPF(t *testing.T, s software) *network {
	t.Helper()
	n := startNetwork(t, s, "testdata/ospf.yaml", "kernel: {readback: {from: [bird]}}")
	n.loadBIRD(n.router, routerBIRD+n.generateRouterOSPF("a", "eth*"))
	for _, host := range n.hosts {
		n.loadBIRD(host, n.generateHostOSPF(host.Name))
	}
	return n
}
