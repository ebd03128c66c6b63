package routerconf

import (
	"slices"
	"strings"
)

// redirects turns ICMP redirects off. A client on the nodes' link obeys them, and then sends to the old node
// for minutes after a VIP has moved.
func (t *text) redirects(families []family) {
	t.comment("Turn ICMP redirects off on every interface towards a node: they pin clients on that link to one node.")
	t.stopRedirects(t, families)
}

func hasIPv6(families []family) bool {
	return slices.ContainsFunc(families, func(f family) bool { return f.name == "ipv6" })
}

// linuxRedirects prints shell commands, which the routing daemon cannot run.
func linuxRedirects(t *text, families []family) {
	t.comment("Run this in the router's shell (--router-interface %s), and keep the settings in /etc/sysctl.d.", t.routerInterface)
	t.comment("Linux sends redirects if either `all` or the interface has send_redirects=1.")
	key := strings.ReplaceAll(t.routerInterface, ".", "/") // sysctl's spelling of a VLAN interface
	t.comment("sysctl -w net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.%s.send_redirects=0", key)
	if hasIPv6(families) {
		t.comment("IPv6 has no such setting. Drop them, and keep the rule in the router's nftables configuration:")
		t.comment("nft 'add table ip6 rhid_redirects; add chain ip6 rhid_redirects output { type filter hook output priority 0; }'")
		t.comment(`nft 'add rule ip6 rhid_redirects output oifname "%s" icmpv6 type nd-redirect drop'`, t.routerInterface)
	}
}

// onInterface writes commands for the nodes' interface of a hardware router, with IFNAME for its name. No hardware
// router has an interface with the default name, so the commands are comments until the operator names the interface.
func (t *text) onInterface(commands ...string) {
	write := t.line
	name := t.routerInterface
	if name == defaultInterface {
		t.comment("Add by hand, or name the interface with --router-interface:")
		write = t.comment
		name = "INTERFACE"
	}
	for _, command := range commands {
		write("%s", strings.ReplaceAll(command, "IFNAME", name))
	}
}

func ciscoRedirects(t *text, families []family) {
	commands := []string{"interface IFNAME"}
	for _, f := range families {
		commands = append(commands, " no "+f.ip+" redirects")
	}
	t.onInterface(append(commands, " exit")...)
}

func huaweiRedirects(t *text, families []family) {
	t.onInterface("interface IFNAME", " undo icmp redirect send", " quit")
	if hasIPv6(families) {
		t.comment("Add by hand: no ICMPv6 redirects either. The command varies by release.")
	}
}

func junosRedirects(t *text, families []family) {
	var commands []string
	for _, f := range families {
		commands = append(commands, "set interfaces IFNAME family "+f.inet+" no-redirects")
	}
	t.onInterface(commands...)
}

// globalRedirects returns the writer for a vendor that turns redirects off with one command for all interfaces.
// In the command, FAMILY stands for ip or ipv6.
func globalRedirects(purpose, command string) func(*text, []family) {
	return func(t *text, families []family) {
		var commands []string
		for _, f := range families {
			commands = append(commands, strings.Replace(command, "FAMILY", f.ip, 1))
		}
		if commands != nil {
			t.routerWide(purpose, commands...)
		}
	}
}
