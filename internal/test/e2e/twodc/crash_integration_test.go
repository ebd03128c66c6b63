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
	for name, standby := range map[string]string{"atm": "a2", "counter": "b2"} {
		for _, branch := range []string{"client-a", "client-b"} {
			client := d.Node(branch).ProbeHTTP(strings.TrimSuffix(serviceOf(name).vip, "/32")+":9200", 100*time.Millisecond)
			d.WaitFor(branch+" reaching "+name+" at "+standby, time.Minute, func() bool { return client.Result().Who[standby] > 0 })
			client.Stop()
		}
		d.waitWire(name, standby)
	}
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
