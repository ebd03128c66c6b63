package banklab

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"
)

// This file makes the two lines between the sites imperfect. Each router of a data centre has one, on its device "sites".

// lineEnds returns one end of each line between the sites.
func lineEnds() []string { return []string{"tor-sh", "tor-sh2"} }

// DelaySiteLines delays each direction of the lines between the sites. It restarts the routing of Shanghai's routers, so call it
// before the nodes start. A new device takes over the name and the addresses of the line, and a lab.Forwarder joins the two.
func (n *Network) DelaySiteLines(delay time.Duration) {
	n.tb.Helper()
	for _, router := range lineEnds() {
		n.StopRouting(router)
		n.Node(router).Must("sh", "-ec", `
			address=$(ip -4 -o address show dev sites | awk '{ print $4 }')
			mac=$(ip -br link show dev sites | awk '{ print $3 }')
			ip address flush dev sites
			ip link set sites down
			ip link set sites name line address 02:00:00:00:00:01 arp off up
			ip link add sites address "$mac" type veth peer name wire
			ip link set wire arp off up
			ip address add "$address" dev sites
			ip link set sites up`)
		n.Node(router).Forward("line", "wire").SetDelay(delay)
		n.StartRouting(router)
	}
	for _, router := range SiteRouters() {
		n.AwaitWAN(router)
	}
}

// SetSiteLinesBFD sets the multiplier of BFD on the lines between the sites, whose interval is 300 ms. FRR's default is 3.
func (n *Network) SetSiteLinesBFD(multiplier int) {
	n.tb.Helper()
	peers := map[string]string{"tor-bj": "10.0.0.2", "tor-bj2": "10.0.0.6", "tor-sh": "10.0.0.1", "tor-sh2": "10.0.0.5"}
	for router, peer := range peers {
		use := "interface sites\nip ospf bfd profile carrier"
		if n.Protocol == BGP {
			use = "router bgp\nneighbor " + peer + " bfd profile carrier"
		}
		n.Node(router).Must("vtysh", "-c", fmt.Sprintf("configure\nbfd\nprofile carrier\ndetect-multiplier %d\nexit\nexit\n%s", multiplier, use))
	}
	atBothEnds := fmt.Sprint("Detect-multiplier: ", multiplier)
	for router := range peers {
		n.WaitFor("the new BFD timers at "+router, convergenceLimit, func() bool {
			session := n.siteLineSession(router, "show bfd peers")
			return strings.Contains(session, "Status: up") && strings.Count(session, atBothEnds) == 2
		})
	}
}

// SiteLinesDownEvents returns, by router, FRR's count of the failures of BFD on its line between the sites.
func (n *Network) SiteLinesDownEvents() map[string]string {
	n.tb.Helper()
	count := regexp.MustCompile(`Session down events: \d+`)
	events := map[string]string{}
	for _, router := range SiteRouters() {
		events[router] = count.FindString(n.siteLineSession(router, "show bfd peers counters"))
		if events[router] == "" {
			n.tb.Fatalf("%s has no BFD session with the other site", router)
		}
	}
	return events
}

// siteLineSession returns the part of a command's output that describes the BFD session with the other site.
func (n *Network) siteLineSession(router, command string) string {
	n.tb.Helper()
	for session := range strings.SplitSeq(n.Node(router).Must("vtysh", "-c", command), "\tpeer ") {
		if strings.HasPrefix(session, "10.0.0.") {
			return session
		}
	}
	return ""
}

// SilenceSiteLines drops all packets between the sites for a time, including those of BFD, and returns at once.
// The kernel ends the gap, so a busy machine cannot lengthen it.
func (n *Network) SilenceSiteLines(gap time.Duration) {
	n.tb.Helper()
	rules := fmt.Sprintf(`add table inet carrier
		delete table inet carrier
		table inet carrier {
			set silent { type iface_index; flags timeout; elements = { "sites" timeout %dms }; }
			chain in { type filter hook prerouting priority -500; iif @silent drop; }
			chain out { type filter hook postrouting priority 500; oif @silent drop; }
		}`, gap.Milliseconds())
	var both sync.WaitGroup
	for _, router := range lineEnds() {
		both.Go(func() {
			if _, err := n.Node(router).Run("nft", rules); err != nil {
				n.tb.Errorf("silencing the line of %s: %v", router, err)
			}
		})
	}
	both.Wait()
}
