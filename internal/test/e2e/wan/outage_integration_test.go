//go:build integration

package wan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

func (n *network) startClients() {
	n.t.Helper()
	n.clients = map[string]*client{vip4: n.startClient(vip4), vip6: n.startClient(vip6)}
	n.t.Cleanup(func() {
		for vip, client := range n.clients {
			for _, p := range client.periods(time.Time{}) {
				n.monitor.recordAt(p.From, "branch", vip+" reaches "+cmp.Or(p.Server, "no host"))
			}
		}
	})
}

const (
	// forwardingLoop is a router's answer to a request whose TTL expires.
	forwardingLoop = "loop"
	// maxMicroloop allows for BIRD, which calculates its routes once a second.
	maxMicroloop = 1500 * time.Millisecond
)

// reportLoops makes a router answer the requests that it would drop for their TTL.
func (n *network) reportLoops(router device) {
	n.t.Helper()
	own := router.Ports()[0]
	n.Node(router.Name).Must("nft", fmt.Sprintf(`table inet loops { chain expired { type filter hook prerouting priority raw;
		udp dport %[1]d ip ttl 1 ip daddr set %[2]s; udp dport %[1]d ip6 hoplimit 1 ip6 daddr set %[3]s; }; }`,
		servicePort, own.Local(4), own.Local(6)))
	go answerRequests(n.listenUDP(router.Name, servicePort), forwardingLoop)
}

// outages leaves out what routers lose when they switch between two valid routes: one request
// if they delete a route before adding the next, and those in a microloop (RFC 5715).
//
// A withdrawal and the new route pass through the routers one after the other, so a single request can reach the new
// node before the withdrawal reaches the branch. That request does not end the outage.
func (n *network) outages(vip string) (found []labcluster.Period) {
	n.t.Helper()
	all := n.clients[vip].periods(n.measuredFrom)
	for i, p := range all {
		moved := i > 0 && i < len(all)-1 && all[i-1].Server != all[i+1].Server
		dropped := slices.DeleteFunc(slices.Clone(p.Attempts), func(a lab.Attempt) bool { return a.Error == forwardingLoop })
		last := len(found) - 1
		followsSingleAnswer := last >= 0 && found[last].To.Equal(all[i-1].From) && len(all[i-1].Attempts) == 1
		switch {
		case !p.IsOutage():
		case followsSingleAnswer:
			found[last].To = p.To
		case !moved, len(dropped) > 1, p.Length() > maxMicroloop:
			found = append(found, p)
		case len(dropped) < len(p.Attempts):
			n.t.Logf("microloop of %s: %.2f s", vip, p.Length().Seconds())
		}
	}
	return found
}

// awaitServedBy waits until new requests to the VIPs, by default to both, reach a host.
func (n *network) awaitServedBy(host string, vips ...string) {
	n.t.Helper()
	n.awaitServedByOneOf([]string{host}, vips...)
}

// awaitServedByOneOf returns the host that serves the last VIP. It is for backups from different sites:
// a node does not wait for an earlier one in another site that has not reported the loss yet.
func (n *network) awaitServedByOneOf(candidates []string, vips ...string) (host string) {
	n.t.Helper()
	if vips == nil {
		vips = []string{vip4, vip6}
	}
	began := time.Now()
	for _, vip := range vips {
		n.WaitFor(fmt.Sprintf("the branch reaching %s at one of %v", vip, candidates), waitLimit(), func() bool {
			all := n.clients[vip].periods(began)
			if len(all) == 0 {
				return false
			}
			host = all[len(all)-1].Server
			return slices.Contains(candidates, host)
		})
	}
	return host
}

// expectOutage checks that each client had at most one outage, no longer
// than limit, and none without an alarm. A limit of 0 allows none at all.
func (n *network) expectOutage(limit time.Duration) {
	n.t.Helper()
	if _, alarms := n.monitor.history(); n.measureOutage(limit) && len(alarms) == 0 {
		n.t.Error("no node raised an alarm for the outage")
	}
}

func (n *network) measureOutage(limit time.Duration) (occurred bool) {
	n.t.Helper()
	for _, vip := range []string{vip4, vip6} {
		now := time.Now()
		n.WaitFor("the outcome of the last requests", waitLimit(), func() bool { return len(n.clients[vip].periods(now)) > 0 })
		found := n.outages(vip)
		if len(found) == 0 {
			n.t.Logf("outage of %s: none", vip)
		}
		for i, outage := range found {
			occurred = true
			length := outage.Length()
			n.t.Logf("outage of %s: %.2f s", vip, length.Seconds())
			if i > 0 || limit == 0 || length > limit {
				n.t.Errorf("outage %d of %s lasted %v, want at most one of %v", i+1, vip, length, limit)
			}
		}
	}
	return occurred
}

// expectServers checks which hosts have served the branch, in order.
func (n *network) expectServers(want ...string) {
	n.t.Helper()
	for vip := range n.clients {
		if got := n.servedBy(vip); !slices.Equal(got, want) {
			n.t.Errorf("the branch reached %s at %v, want %v", vip, got, want)
		}
	}
}

func (n *network) servedBy(vip string) (hosts []string) {
	for _, p := range n.clients[vip].periods(n.measuredFrom) {
		if !p.IsOutage() {
			hosts = append(hosts, p.Server)
		}
	}
	return slices.Compact(hosts)
}
