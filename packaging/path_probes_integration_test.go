//go:build integration

package packaging

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/test/hostlab"
)

const pathProbesConf = `
cluster: {name: test, key_file: /var/lib/rhid/gossip.keys}
sites: [{name: a}, {name: b}]
nodes:
  - {name: lb-2, site: a, address: 10.0.0.2}
  - {name: lb-3, site: b, address: 10.0.0.3}
services:
  - name: web
    vips: [10.255.0.1/32, "fd00:255::1/128"]
    order: [lb-2, lb-3]
    via: [kernel]
    failback: {delay: 1s}
    check: {type: interface, device: lo}
`

// pathProbesUnderShippedUnit shows that the unit's capabilities, address families and
// system call filter allow sending and answering probes. With one node in each site, status
// shows the standby's probes apart from those that return to the active node.
func pathProbesUnderShippedUnit(t *testing.T, deb string) {
	_, nodes := startRoutedHosts(t, deb, pathProbesConf)
	nodes[0].Until("both sites reach both VIPs at lb-2", func() bool {
		var status control.Status
		if json.Unmarshal([]byte(nodes[0].Ask("rhid status -o json 2>/dev/null")), &status) != nil || len(status.Services) == 0 {
			return false
		}
		missed := func(p control.Path) bool {
			return p.State != control.PathReached || !slices.Equal(p.Nodes, []string{"lb-2"})
		}
		paths := status.Services[0].Paths
		return len(paths) == 4 && !slices.ContainsFunc(paths, missed)
	})
}

// startRoutedHosts starts lb-2 and lb-3 behind a router, whose static routes lead both VIPs to lb-2.
func startRoutedHosts(t *testing.T, deb, conf string) (router *hostlab.Host, nodes []*hostlab.Host) {
	t.Helper()
	hosts := hostlab.StartHosts(t, deb, conf, 3)
	router = hosts[0]
	nodes = hosts[1:]
	router.Run(`systemctl stop rhid
		sysctl -w net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
		ip addr add fd00::1/64 dev sw nodad
		ip route add 10.255.0.1 via 10.0.0.2
		ip route add fd00:255::1 via fd00::2`)
	for i, node := range nodes {
		node.Run(fmt.Sprintf("ip addr add fd00::%d/64 dev eth0 nodad", i+2))
		node.Run("ip route add default via 10.0.0.1; ip route add default via fd00::1")
	}
	return router, nodes
}
