//go:build integration

package bgp

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/announce"
	"rhid/internal/test/labcluster"
)

const twoRoutersAcceptTimeout = time.Second

// twoRouters is two hosts that each peer with two FRR routers. Without BMP and path probes, only the routes
// advertised back show whether a route was accepted.
type twoRouters struct {
	*labcluster.Cluster
	t *testing.T
}

// startTwoRouters has four services; lb1 is the main node of the first three.
func startTwoRouters(t *testing.T) *twoRouters {
	t.Helper()
	l := &twoRouters{labcluster.Start(t, "testdata/two-routers/two-routers.clab.yml"), t}
	config := fmt.Sprintf(`cluster: {insecure: true, settle_timeout: 2s, path_probes: false}
bgp: {asn: 65010, connect_retry: 1s, accept_timeout: %s}
stop: {drain_time: 300ms}
checks: {up: {type: interface, device: lo, interval: 200ms}}
nodes:
`, twoRoutersAcceptTimeout)
	for _, host := range []string{"1", "2"} {
		config += strings.ReplaceAll(`  - name: lb@
    address: 10.9.9.@
    routers:
      - {name: r1, address: 10.1.@.2, source: 10.1.@.1, asn: 65000, families: [ipv4]}
      - {name: r2, address: 10.2.@.2, source: 10.2.@.1, asn: 65000, families: [ipv4]}
`, "@", host)
	}
	config += "services:\n"
	for i, keys := range []string{"order: [lb1, lb2]", "order: [lb1, lb2]", "order: [lb1, lb2]", "order: [lb2, lb1]"} {
		config += fmt.Sprintf("  - {name: s%d, vips: [10.255.0.%[1]d/32], check: up, failback: {delay: 500ms}, %s}\n", i+1, keys)
	}
	for _, host := range []string{"lb1", "lb2"} {
		l.Node(host).WriteFile(configFile, config)
	}
	for router, other := range map[string]string{"r1": "10.3.0.2", "r2": "10.3.0.1"} {
		text := l.Node("lb1").Rhid("config", "router", configFile, "--router", router, "--router-wide")
		labcluster.LoadFRRText(t, l.Node(router), nil, text+strings.ReplaceAll(`router bgp 65000
 neighbor @ remote-as 65000
 neighbor @ timers connect 1
 address-family ipv4 unicast
  neighbor @ next-hop-self
`, "@", other))
	}
	for _, host := range []string{"lb1", "lb2"} {
		l.Node(host).StartRhid(configFile, "--node", host)
	}
	l.awaitRoutes("r1", "10.1.1.1")
	l.awaitRoutes("r2", "10.2.1.1")
	return l
}

func (l *twoRouters) awaitRoutes(router, via string) {
	l.t.Helper()
	l.WaitFor("the first three VIPs via "+via, networkUp, func() bool {
		return strings.Count(l.Node(router).Must("ip", "route", "show", "root", "10.255.0.0/30"), "via "+via) == 3
	})
}

func (l *twoRouters) configure(router string, lines ...string) {
	l.t.Helper()
	labcluster.LoadFRRText(l.t, l.Node(router), nil, "router bgp 65000\n"+strings.Join(lines, "\n")+"\n")
}

// refusals reads the routes' states, because the alarm is raised only after a delay.
func (l *twoRouters) refusals(host string) (routes []string) {
	l.t.Helper()
	for _, service := range l.MustStatus(l.Node(host)).Services {
		for _, place := range service.VIPs[0].Routes["bgp"].Places {
			if place.State == announce.Refused {
				routes = append(routes, service.Name+" at "+place.Name)
			}
		}
	}
	return routes
}

func (l *twoRouters) expectNoRefusal(when string, hosts ...string) {
	l.t.Helper()
	for end := time.Now().Add(3 * twoRoutersAcceptTimeout); time.Now().Before(end); <-time.After(200 * time.Millisecond) {
		for _, host := range hosts {
			if refused := l.refusals(host); refused != nil {
				l.t.Errorf("%s, %s takes these for refused: %v", when, host, refused)
				return
			}
		}
	}
}

func TestTwoRoutersCauseNoFalseRefusal(t *testing.T) {
	t.Parallel()
	l := startTwoRouters(t)
	l.expectNoRefusal("after a common start", "lb1", "lb2")

	l.configure("r2", "neighbor 10.2.1.1 shutdown", "neighbor 10.2.2.1 shutdown")
	l.awaitRoutes("r2", "10.3.0.1")
	l.Node("lb2").Rhid("drain", "node:lb1", "--wait", "15s")
	l.Node("lb2").Rhid("undrain", "node:lb1")
	l.awaitRoutes("r1", "10.1.1.1")
	l.expectNoRefusal("with one router down", "lb1", "lb2")

	// With solo, FRR sends no route back to its sender, like BIRD. So r2 first advertises lb1's routes
	// as it has them from r1, and withdraws them when it selects the direct ones.
	l.configure("r2", "neighbor 10.2.1.1 solo", "no neighbor 10.2.1.1 shutdown")
	l.awaitRoutes("r2", "10.2.1.1")
	l.configure("r2", "no neighbor 10.2.2.1 shutdown")
	l.expectNoRefusal("after a router's return", "lb1", "lb2")

	l.Node("r1").Must("vtysh", "-c", "clear bgp 10.1.1.1 soft out")
	l.expectNoRefusal("after the router has sent its table again", "lb1", "lb2")
	l.Node("lb2").Rhid("drain", "node:lb1", "--wait", "15s")
}

func TestRefusalAtOneOfTwoRoutersIsDetected(t *testing.T) {
	t.Parallel()
	l := startTwoRouters(t)
	l.expectNoRefusal("after a common start", "lb1", "lb2")
	l.configure("r1", "neighbor 10.3.0.2 shutdown", "exit", "ip prefix-list DENY deny 10.255.0.1/32", "ip prefix-list DENY permit any",
		"router bgp 65000", "address-family ipv4 unicast", "neighbor 10.1.1.1 prefix-list DENY in")
	l.WaitFor("the refusal", networkUp, func() bool { return slices.Equal(l.refusals("lb1"), []string{"s1 at 10.1.1.2"}) })
}
