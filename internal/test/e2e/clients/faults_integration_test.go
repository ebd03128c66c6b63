//go:build integration

package clients

import (
	"fmt"
	"strings"

	"rhid/internal/test/lab"
)

// These are nftables matches.
const (
	toVIP        = "ip daddr " + vip
	toPorts      = toVIP + " meta l4proto { tcp, udp } th dport { 443, 8583 }"
	fromStranger = " ip saddr != " + clientNetwork
)

// filter adds a rule to a hook of the nodes, and returns the function that removes it.
func filter(hook, rule string, nodes ...*lab.Node) (undo func()) {
	table := "inet fault_" + hook
	for _, n := range nodes {
		n.Must("nft", fmt.Sprintf("table %s { chain rules { type filter hook %s priority -150; %s; }; }", table, hook, rule))
	}
	return func() {
		for _, n := range nodes {
			n.Must("nft", "delete table "+table)
		}
	}
}

func hostDropsVIP(p *pair)   { filter("input", toVIP+" drop", p.lb1) }
func hostDropsPorts(p *pair) { filter("input", toPorts+" drop", p.lb1) }
func routerDropsVIP(p *pair) { filter("forward", toVIP+" rt ip nexthop "+lb1Address+" drop", p.router) }

func routerDropsSecondPort(p *pair) {
	filter("forward", toVIP+" tcp dport 8583 rt ip nexthop "+lb1Address+" drop", p.router)
}

// admitOnlyClients drops all other packets to the service's ports, and so the service probes.
func admitOnlyClients(nodes ...*lab.Node) (undo func()) {
	return filter("prerouting", toPorts+fromStranger+" drop", nodes...)
}

// loadFirewall replaces the node's stateful firewall by one that admits new connections to some ports of the VIP.
func loadFirewall(n *lab.Node, ports string) {
	n.Must("nft", `table inet firewall
		delete table inet firewall
		table inet firewall {
			chain input {
				type filter hook input priority filter
				ct state established,related accept
				`+toVIP+` tcp dport { `+ports+` } accept
				`+toVIP+` meta l4proto tcp drop
			}
		}`)
}

// closeSecondPort makes HAProxy stop listening on it. Established connections go on.
func closeSecondPort(nodes ...*lab.Node) (undo func()) {
	each := func(command string) {
		for _, n := range nodes {
			n.Must("sh", "-ec", `answer=$(echo `+command+` | socat - /run/haproxy.sock); echo "$answer"; [ -z "$answer" ]`)
		}
	}
	each("disable frontend second")
	return func() { each("enable frontend second") }
}

// translateToServers makes the hosts forward the VIP's connections with DNAT, so that they have no socket for them.
func translateToServers(p *pair) {
	for _, n := range p.hosts() {
		n.Sysctl("net.ipv4.conf.all.send_redirects", "0")
		n.Sysctl("net.ipv4.conf.eth1.send_redirects", "0")
		n.Sysctl("net.ipv4.ip_forward", "1")
		n.Must("nft", `table ip translate {
			chain in { type nat hook prerouting priority dstnat; `+toVIP+` tcp dport { 443, 8583 } dnat to 10.9.1.1:8443; }
			chain out { type nat hook postrouting priority srcnat; ct status dnat masquerade; }
		}`)
	}
}

// installSYNProxy makes the nodes answer SYNs to the VIP's ports themselves, at the input or the forward hook.
// It offers no timestamps: its ACK to the server would echo a wrong one, which delays each connection by a second.
func installSYNProxy(hook string, nodes ...*lab.Node) {
	for _, n := range nodes {
		n.Must("nft", strings.NewReplacer("HOOK", hook, "PORTS", toVIP+" tcp dport { 443, 8583 }").Replace(`table ip syn_proxy {
			chain untrack { type filter hook prerouting priority raw; PORTS tcp flags syn notrack; }
			chain answer {
				type filter hook HOOK priority filter
				PORTS ct state invalid,untracked synproxy mss 1460
				PORTS ct state invalid drop
			}
		}`))
		n.Sysctl("net.netfilter.nf_conntrack_tcp_loose", "0")
	}
}
