//go:build integration

package twodc

import (
	"strings"
	"time"
)

// testCrashWithProbes kills the active node of each site. Whether or not a backup bridges the
// LSA delay, both branches end up at the local standby, and the backup leaves by itself.
func testCrashWithProbes(d *dc) {
	d.up(settings{})
	d.kill("a1", "b1")
	d.waitTakeover("atm", "a2")
	d.waitTakeover("counter", "b2")
}

// waitTakeover waits until both branches reach a service at a node, and no other node announces it. A core that
// has flushed a VIP's LSA may take 5 s to originate the next, and the other site then rightly announces a backup.
func (d *dc) waitTakeover(service, node string) {
	d.t.Helper()
	for _, branch := range []string{"client-a", "client-b"} {
		client := d.Node(branch).ProbeHTTP(strings.TrimSuffix(serviceOf(service).vip, "/32")+":9200", 100*time.Millisecond)
		d.WaitFor(branch+" reaching "+service+" at "+node, time.Minute, func() bool { return client.Result().Who[node] > 0 })
		client.Stop()
	}
	d.waitWire(service, node)
}

// testDeadLoadBalancer kills the active node's HAProxy while its servers stay healthy.
func testDeadLoadBalancer(d *dc) {
	d.up(settings{})
	d.Node("a1").KillAll("haproxy")
	defer d.Node("a1").Must("haproxy", "-D", "-f", "/etc/haproxy/haproxy.cfg")
	client := d.Node("client-a").ProbeHTTP("10.255.0.10:9200", 100*time.Millisecond)
	defer client.Stop()
	d.WaitFor("the branch reaching atm at a2", time.Minute, func() bool { return client.Result().Who["a2"] > 0 })
}
