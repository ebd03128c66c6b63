//go:build integration

package wan

import (
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const strangersVIP = "10.255.0.10" // of the service atm, whose main node is lb-bj-1

// TestOSPFStrangerPages has a router of the reference network draw the clients of a VIP, in three ways. The week has one with BGP.
func TestOSPFStrangerPages(t *testing.T) {
	t.Parallel()
	n := banklab.StartDeployment(t, banklab.Deployment{Protocol: banklab.OSPF, NoMonitor: true})
	expectStranger(t, n, "OSPF router 10.1.0.3 advertises this VIP from one of its interfaces", func() func() {
		return startAppliance(n, "10")
	})
	expectStranger(t, n, "OSPF router 10.1.0.3 advertises this VIP for a router in another area", func() func() {
		return n.AnnounceFromLoopback("tor-bj2", strangersVIP, "0")
	})
	expectStranger(t, n, "OSPF router 10.1.0.3 advertises this VIP as an external route of type 1", func() func() {
		router := n.Node("tor-bj2")
		route := "ip route " + strangersVIP + "/32 blackhole"
		router.Must("vtysh", "-c", "configure", "-c", route, "-c", "router ospf", "-c", "redistribute static metric-type 1 metric 1")
		return func() { router.Must("vtysh", "-c", "configure", "-c", "no "+route) }
	})
}

// startAppliance makes tor-bj2 a stranger that accepts the clients' connections.
func startAppliance(n *banklab.Network, area string) (remove func()) {
	server := n.Node("tor-bj2").ServeHTTP("0.0.0.0:8001")
	withdraw := n.AnnounceFromLoopback("tor-bj2", strangersVIP, area)
	return func() {
		withdraw()
		server.Stop()
	}
}

// expectStranger checks that a stranger raises its own alarm alone, moves nothing, and leaves no trace.
func expectStranger(t *testing.T, n *banklab.Network, detail string, announce func() (remove func())) {
	t.Helper()
	c := labcluster.Join(t, n.Lab, banklab.Nodes()...)
	isAtRest := func(s control.Status) bool { return len(s.Alarms) == 0 && s.Services[0].State == control.StateUp }
	c.Await("rest", time.Minute, func(s control.Status) bool { return isAtRest(s) && routesAreInSync(s) })

	remove := announce()
	began := time.Now()
	c.Await(detail, 30*time.Second, func(s control.Status) bool {
		return slices.ContainsFunc(s.Alarms, func(a control.Alarm) bool {
			return a.Code == control.AlarmStranger && strings.Contains(a.Detail, detail)
		})
	}, n.Node("lb-bj-1"))
	t.Logf("the alarm came after %s", time.Since(began))
	isDisturbed := func() bool {
		return slices.ContainsFunc(c.Hosts, func(host *lab.Node) bool {
			s := c.Status(host)
			holders := s.Services[0].Holders
			isAnother := func(a control.Alarm) bool { return a.Code != control.AlarmStranger }
			return slices.ContainsFunc(s.Alarms, isAnother) || len(holders) != 1 || holders[0].Node != "lb-bj-1"
		})
	}
	if _, disturbed := lab.Poll(12*time.Second, isDisturbed); disturbed {
		t.Errorf("%s: another alarm was raised, or the service has moved", detail)
	}
	text, _ := c.Hosts[0].Run("sh", "-c", "rhid status -o wide; true") // only for the log
	t.Log(text)
	if atm := c.Status(c.Hosts[0]).Services[0]; atm.State == control.StateUp || atm.Evidence[0].Basis != control.BasisStranger {
		t.Errorf("%s: the service is %s, by %+v", detail, atm.State, atm.Evidence)
	}

	remove()
	began = time.Now()
	if _, ok := lab.Poll(30*time.Second, func() bool { return isDisturbed() || isAtRest(c.Status(c.Hosts[0])) }); !ok || isDisturbed() {
		t.Errorf("%s: the removal did not end quietly: %+v", detail, c.Status(c.Hosts[0]).Alarms)
	}
	c.Await("rest after the removal", 30*time.Second, isAtRest)
	t.Logf("the cluster was at rest after %s", time.Since(began))
	n.AwaitServicesAtHome()
}

// routesAreInSync is false while a router has yet to acknowledge a change, as after a cold start. That may still raise an alarm.
func routesAreInSync(s control.Status) bool {
	for _, service := range s.Services {
		for _, vip := range service.VIPs {
			for _, route := range vip.Routes {
				if !route.Differs.IsZero() {
					return false
				}
			}
		}
	}
	return true
}
