//go:build integration

package routertext

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// tenant is one of two clusters on a router. Both have the default name, the same AS and the same names of nodes.
// Only the node lb5 exists in the lab, on the host lb1 or lb2.
type tenant struct {
	*generatedLab
	number int
}

// tenantRevision is one configuration of a tenant.
type tenantRevision struct {
	otherNodes []int
	otherVIP   int    // the last byte of the VIP that changes
	bfd        string // the other nodes' interval
}

// TestTwoClustersShareARouter takes two clusters in turn through changes of VIPs, nodes, BFD and BMP on one real FRR.
// The other cluster's configuration must stay as it is, and no client of either may lose a connection.
func TestTwoClustersShareARouter(t *testing.T) {
	t.Parallel()
	g := startGeneratedLab(t, "frr")
	g.router.Must("/usr/lib/frr/bfdd", "-d")
	tenants := []tenant{{g, 1}, {g, 2}}
	for _, c := range tenants {
		labcluster.LoadFRRText(t, g.router, nil, c.print(tenantRevision{otherNodes: []int{1, 7}, otherVIP: 20, bfd: "1s"}))
		c.host().Serve(":9100")
		c.host().WriteFile(configFile, c.config(tenantRevision{otherVIP: 20}))
		c.host().StartRhid(configFile, "--node", "lb5")
	}
	var clients []*lab.Prober
	for _, c := range tenants {
		vip := fmt.Sprintf("10.255.%d.10", c.number)
		g.WaitFor("the route to "+vip, generatedWait, func() bool { return len(g.router.Kernel(vip+"/32")) > 0 })
		client := g.Node("client").Probe(vip+":9100", 20*time.Millisecond)
		g.WaitFor("an answer from "+vip, generatedWait, func() bool { return client.Result().OK > 0 })
		clients = append(clients, client)
	}
	for _, r := range []tenantRevision{{otherNodes: []int{7, 8}, otherVIP: 30, bfd: "2s"}, {otherVIP: 5}} {
		for i, c := range tenants {
			other := tenants[1-i]
			before := other.onRouter()
			c.change(r)
			if diff := cmp.Diff(before, other.onRouter()); diff != "" {
				t.Errorf("cluster %d has changed the other one (-before +after):\n%s", c.number, diff)
			}
		}
	}
	time.Sleep(6 * time.Second) // FRR applies a changed filter to existing routes after 5 s
	for i, client := range clients {
		if result := client.Stop(); result.Failed > 0 {
			t.Errorf("a client of cluster %d lost connections: %+v", i+1, result)
		}
	}
}

func (c tenant) host() *lab.Node { return c.Node(fmt.Sprint("lb", c.number)) }

func (c tenant) config(r tenantRevision) string {
	const router = "name: tor, asn: 65000, families: [ipv4], address: 10.1.@.2"
	text := "cluster: {insecure: true, settle_timeout: 1s}\nbgp: {asn: 65010, hold: 30s, connect_retry: 1s}\nservices:\n" +
		fmt.Sprintf("  - {name: atm, vips: [10.255.@.10/32, 10.255.@.%d/32], check: {type: interface, device: lo}}\n", r.otherVIP) +
		"nodes:\n  - {name: lb5, address: 10.9.9.@, routers: [{" + router + ", source: 10.1.@.1}]}\n"
	for _, n := range r.otherNodes {
		text += fmt.Sprintf("  - {name: lb%d, address: 10.@.@0.%[1]d, routers: [{%s, bfd: {interval: %s}}]}\n", n, router, r.bfd)
	}
	if r.otherNodes != nil {
		text += "bmp: {listen: \"0.0.0.0:11019\"}\n"
	}
	return strings.ReplaceAll(text, "@", fmt.Sprint(c.number))
}

func (c tenant) print(r tenantRevision, flags ...string) string {
	c.host().WriteFile(changedConfig, c.config(r))
	return c.host().Rhid(append([]string{"config", "router", changedConfig}, flags...)...)
}

func (c tenant) running() string { return c.router.Must("vtysh", "-c", "show running-config") }

// change follows the manual, and checks that the router then has the revision and nothing else of this cluster.
func (c tenant) change(r tenantRevision) {
	for _, flag := range []string{"--removals=false", "--removals"} {
		c.host().WriteFile("/tmp/current.conf", c.running())
		labcluster.LoadFRRText(c.t, c.router, nil, c.print(r, "--current=/tmp/current.conf", flag))
	}
	got := strings.Join(c.onRouter(), "")
	hasOthers := min(len(r.otherNodes), 1)
	for part, want := range map[string]int{
		" remote-as ": 1 + len(r.otherNodes), "bmp targets": hasOthers + len(r.otherNodes), "\n profile ": hasOthers,
		" permit 10.255.": 2, fmt.Sprintf(".%d/32", r.otherVIP): 1,
	} {
		if strings.Count("\n"+got, part) != want {
			c.t.Errorf("cluster %d, %+v: want %q %d times in:\n%s", c.number, r, part, want, got)
		}
	}
}

// onRouter returns the lines of the router's configuration that have the cluster's ID or a node's address.
func (c tenant) onRouter() []string {
	running := c.running()
	id := regexp.MustCompile(fmt.Sprintf(`10\.1\.%d\.1 description cluster (\w+)`, c.number)).FindStringSubmatch(running)
	if id == nil {
		c.t.Fatalf("cluster %d has lost its session:\n%s", c.number, running)
	}
	own := regexp.MustCompile(fmt.Sprintf(`%s|10\.1\.%d\.1\b|10\.%[2]d\.%[2]d0\.`, id[1], c.number))
	return slices.DeleteFunc(slices.Collect(strings.Lines(running)), func(line string) bool { return !own.MatchString(line) })
}
