//go:build integration

package deployment

import (
	"fmt"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/test/banklab"
)

// This file has the week's steps in which routers come and go.

const (
	gateway = "tor-bj"
	// vrrpWait is three advertisements and the backup's skew, and the client's next SYN.
	vrrpWait = 3700*time.Millisecond + time.Second
	// mutedSiteWait is the longest wait when a site's gateway has no routes.
	mutedSiteWait = 10 * time.Second
	// gapMemory outlasts the two minutes within which outages add up to a page.
	gapMemory = timing.DowntimeWindow
)

// isRescueByOtherSite reports that a node is outside the LAN of the service's main node, and that the clients were failing.
func isRescueByOtherSite(s bankService, node string, met experience) bool {
	return !isSameSite(node, s.main) && len(met.outages) > 0
}

// restartRouters stops and starts each router. In Beijing, each stop is that of OSPF's designated router,
// and those stops are repeated with slower routers.
func (d *deployment) restartRouters() {
	for _, router := range []string{"tor-sh2", "tor-sh", "tor-bj2", "tor-bj"} {
		d.step("restart "+router, func() { d.restartRouter(router, 0) })
	}
	if d.network.Protocol != banklab.OSPF {
		return
	}
	for _, delay := range []time.Duration{time.Second, 4 * time.Second} {
		for _, router := range []string{"tor-bj2", "tor-bj"} {
			d.step(fmt.Sprintf("restart %s with routes %v late", router, delay), func() { d.restartRouter(router, delay) })
		}
	}
}

// restartRouter also checks that the router comes back with the configuration that it had.
func (d *deployment) restartRouter(router string, lanDelay time.Duration) {
	const configuration = "vtysh -c 'show running-config' | sort"
	before := d.Must(router, configuration)
	restart := func() {
		d.network.StopRouter(router, lanDelay)
		d.logf("%s has stopped", router)
		time.Sleep(mutedSiteWait) // Whatever rhid makes of the stop, it does so by then.
		d.network.StartRouter(router)
	}
	if d.network.Protocol == banklab.OSPF { // At its default timers, the WAN can lose the way to a host for several seconds.
		d.expected.networkGaps = d.measureNetworkGaps(func() {
			restart()
			d.network.AwaitSettledOSPF(router)
		})
		d.expected.mayVisit = func(s bankService, node string, _ experience) bool {
			return !isSameSite(node, s.main) && len(d.expected.networkGaps[s.main]) > 0
		}
	} else {
		restart()
	}
	d.awaitServicesAtHome()
	if diff := cmp.Diff(before, d.Must(router, configuration)); diff != "" {
		d.T.Errorf("%s came back with another configuration (-before +after):\n%s", router, diff)
	}
}

// powerGatewayOff lets VRRP move the gateway, and back. The router preempts when it boots, perhaps before it has routes.
func (d *deployment) powerGatewayOff() {
	d.expected.networkWait = vrrpWait
	d.network.PowerOff(gateway)
	d.logf("the gateway is off")
	time.Sleep(pageWait)
	d.consultDoctor(d.gatewayFault(control.AlarmNeighbourDown, "router:10.1.0.2"), operatorHost)
	d.network.PowerOn(gateway)
	d.logf("the gateway has booted")
	d.network.AwaitWAN(gateway)
	d.Lab.WaitFor("the preemption", faultWait, func() bool { return d.network.IsGateway(gateway) })
}

// stopGatewaysRouting leaves the hosts with a gateway that forwards nothing, while the other router brings clients in.
// No command brings the services back.
func (d *deployment) stopGatewaysRouting() {
	time.Sleep(time.Until(d.lastOutageEnd.Add(gapMemory))) // Otherwise this would be the last gap of a fault that comes and goes.
	d.expected.networkWait = mutedSiteWait
	d.expected.mayVisit = isRescueByOtherSite
	d.network.StopRouting(gateway)
	d.logf("the gateway has no routes")
	time.Sleep(time.Minute)
	if !d.network.IsGateway(gateway) {
		d.T.Error("the gateway has lost its VRRP address")
	}
	d.logf("before the repair:\n%s", d.Hosts[operatorHost].Ask("rhid status"))
	d.consultDoctor(d.gatewayFault("site-routers", "site:beijing"), operatorHost)
	d.network.StartRouting(gateway)
	d.network.AwaitWAN(gateway)
	d.awaitServicesAtHome()
}

// gatewayFault is what doctor must find while the gateway fails. With OSPF, the hosts just use the other router.
func (d *deployment) gatewayFault(code, about string) diagnosis {
	return diagnosis{code: code, about: about, mayBeInvisible: d.network.Protocol == banklab.OSPF}
}

// awaitServicesAtHome waits for the fail-back policy.
func (d *deployment) awaitServicesAtHome() {
	d.Hosts[operatorHost].Until("the services are on their main nodes", func() bool {
		return d.servicesAway(d.Hosts[operatorHost].Status()) == ""
	})
}

// announceFromAppliance has a device announce the VIP of atm from its loopback. It draws clients, and refuses them.
func (d *deployment) announceFromAppliance() {
	if d.network.Protocol == banklab.BGP {
		// The active node's route vanishes from what the routers advertise.
		// A standby tries its own, which wins if the appliance is only a fallback.
		d.expected.mayVisit = func(s bankService, _ string, _ experience) bool { return s == atm }
	}
	d.allowLossesAt(atm.main)
	began := time.Now()
	remove := d.network.AnnounceFromLoopback("tor-bj2", "10.255.0.10", "10")
	d.awaitPage(time.Minute)
	if !d.hasAlarm(operatorHost, control.AlarmStranger) {
		d.T.Errorf("no alarm names the stranger:\n%s", d.Hosts[operatorHost].Ask("rhid status"))
	}
	d.consultDoctor(diagnosis{code: control.AlarmStranger, about: "vip:10.255.0.10/32"}, operatorHost)
	remove()
	d.expected.outageLimits[atm.name] = time.Since(began) + mutedSiteWait // "until you act"
	d.awaitServicesAtHome()
}
