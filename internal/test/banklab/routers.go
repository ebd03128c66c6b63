package banklab

import (
	"fmt"
	"strings"
	"syscall"
	"time"
)

const (
	frrInit = "/usr/lib/frr/frrinit.sh"
	// costOutTime is how long the network team lets the traffic leave a router before it stops it.
	// An LSA that closely follows another takes up to 5 s at FRR's default timers.
	costOutTime = 6 * time.Second
)

// StopRouter takes a data centre's router out of service in a planned way: it gives up the gateway's address,
// is costed out, and then stops. With OSPF, lanDelay holds the other devices' LSAs on the LAN back for that long,
// as slower routers would. The LAN then has no routes meanwhile, if the router was its designated router.
func (n *Network) StopRouter(router string, lanDelay time.Duration) {
	n.tb.Helper()
	node := n.Node(router)
	node.Must("pkill", "--oldest", "--exact", "keepalived")
	if n.Protocol == OSPF {
		node.Must("vtysh", "-c", "configure", "-c", "router ospf", "-c", "max-metric router-lsa administrative")
	} else {
		node.Must("vtysh", "-c", "configure", "-c", "router bgp", "-c", "bgp graceful-shutdown")
	}
	time.Sleep(costOutTime)
	if lanDelay == 0 {
		n.StopRouting(router)
		return
	}
	lan := n.Node(switchOf(router))
	lan.Must("nft", fmt.Sprintf(`add table bridge slow
		add chain bridge slow updates { type filter hook forward priority 0; }
		add rule bridge slow updates iifname != %s ip protocol 89 @th,8,8 4 drop`, portOf(router)))
	began := time.Now()
	node.SignalAll("watchfrr", syscall.SIGTERM) // It would restart ospfd, and the init script would take a part of the delay.
	node.SignalAll("ospfd", syscall.SIGTERM)
	time.Sleep(lanDelay - time.Since(began))
	lan.Must("nft", "delete table bridge slow")
	n.StopRouting(router)
}

// StartRouter undoes StopRouter. The router has the configuration that it saved last, and joins VRRP once it has its routes.
func (n *Network) StartRouter(router string) {
	n.tb.Helper()
	n.StartRouting(router)
	n.AwaitWAN(router)
	n.Node(router).Must("keepalived", "--vrrp")
}

// AwaitSettledOSPF waits until a router's view of the network has stopped changing, as the network team does before it takes
// the next router out of service. BFD is up long before that, because OSPF repeats a dropped LSA only after up to 10 s.
func (n *Network) AwaitSettledOSPF(router string) {
	n.tb.Helper()
	const quietTime = 11 * time.Second
	var view string
	var changedAt time.Time
	n.WaitFor("OSPF to settle at "+router, convergenceLimit, func() bool {
		time.Sleep(time.Second)
		if now := n.Node(router).Must("sh", "-c", "vtysh -c 'show ip ospf' | grep 'router LSA\\|summary LSA'"); now != view {
			view = now // It has the sums of the LSAs' checksums.
			changedAt = time.Now()
		}
		return time.Since(changedAt) > quietTime
	})
}

// StopRouting stops a router's FRR. The router loses its routes, but keeps its links and its place in VRRP.
func (n *Network) StopRouting(router string) {
	n.tb.Helper()
	n.Node(router).Must(frrInit, "stop")
}

// StartRouting undoes StopRouting. It does not wait for the routes.
func (n *Network) StartRouting(router string) {
	n.tb.Helper()
	n.Node(router).Must("sh", "-c", frrInit+" start >/var/log/frr-start.log 2>&1")
}

// PowerOff ends all links and programs of a data centre's router at once. The hosts keep their carrier, which comes from a switch.
func (n *Network) PowerOff(router string) {
	n.tb.Helper()
	n.Node(router).Must("sh", "-c", `printf 'link set %s down\n' lan servers pair sites near far | ip -batch -
		pkill -KILL 'keepalived|watchfrr|zebra|staticd|bfdd|bgpd|ospfd'
		rm -f /run/keepalived.pid /run/vrrp.pid /run/frr/*.pid
		ip address flush dev lan secondary
		ip address flush dev servers secondary`)
}

// PowerOn undoes PowerOff. VRRP starts beside FRR, so the router may become the gateway before it has routes.
func (n *Network) PowerOn(router string) {
	n.tb.Helper()
	n.Node(router).Must("sh", "-c", `printf 'link set %s up\n' lan servers pair sites near far | ip -batch - && keepalived --vrrp`)
	n.StartRouting(router)
}

// IsGateway reports whether a router holds the address that its site's hosts use as their gateway.
func (n *Network) IsGateway(router string) bool {
	n.tb.Helper()
	return n.Node(router).Must("ip", "-4", "-o", "address", "show", "dev", "lan", "secondary") != ""
}

func switchOf(router string) string {
	return "switch-" + strings.TrimSuffix(strings.TrimPrefix(router, "tor-"), "2")
}

// portOf returns the router's port on the switch of its LAN.
func portOf(router string) string {
	if strings.HasSuffix(router, "2") {
		return "port9"
	}
	return "port8"
}
