package config

const router = "{address: 10.1.0.1, asn: 65000"

// wrongBGP are mistakes in allow-lists, attributes and sessions.
var wrongBGP = []mistake{
	{"default routes", []edit{{"10.255.0.10/32", `0.0.0.0/0, "::/0"`}}, []string{
		`13:12: services[0] "atm": vips[0]: 0.0.0.0/0 is the default route, which rhid never announces`,
		`13:23: services[0] "atm": vips[1]: ::/0 is the default route, which rhid never announces`,
	}},
	{"short prefixes", []edit{{"10.255.0.10/32", `10.255.0.0/23, "fd00:255::/47"`},
		{"10.255.0.11/32]", "10.250.0.0/23]\n    short_prefixes: true"}}, []string{
		`13:12: services[0] "atm": vips[0]: 10.255.0.0/23 is shorter than /24; set short_prefixes if that is intended`,
		`13:27: services[0] "atm": vips[1]: fd00:255::/47 is shorter than /48; set short_prefixes if that is intended`,
	}},
	{"host bits and overlaps", []edit{{"10.255.0.10/32", "10.255.0.10/28, 10.255.0.0/28"}}, []string{
		`13:12: services[0] "atm": vips[0]: 10.255.0.10/28 is not a network; write 10.255.0.0/28, or 10.255.0.10/32`,
		`18:12: services[1] "pos": vips[0]: 10.255.0.11/32 overlaps with the VIP 10.255.0.0/28 of service "atm" in line 13`,
	}},
	{"a block around a VIP", []edit{{"10.255.0.11/32", "10.255.0.0/28"}}, []string{
		`18:12: services[1] "pos": vips[0]: 10.255.0.0/28 overlaps with the VIP 10.255.0.10/32 of service "atm" in line 13`,
	}},
	{"a block around a node, and as an address", []edit{{"10.255.0.10/32", "10.1.0.0/28, 10.254.0.0/28"},
		{"    check: web\n", "    check: web\n    vip: {mode: address}\n"}}, []string{
		`13:12: services[0] "atm": vips[0]: 10.1.0.0/28 is not a single address, and mode address makes each VIP an address on lo; ` +
			"use anyip",
		`13:25: services[0] "atm": vips[1]: 10.254.0.0/28 is not a single address, and mode address makes each VIP an address on lo; ` +
			"use anyip",
	}},
	{"a block around a router", []edit{{"10.255.0.10/32", "10.1.0.0/28"}}, []string{
		`13:12: services[0] "atm": vips[0]: 10.1.0.0/28 cannot be a VIP: it contains 10.1.0.1, the address of router "10.1.0.1"`,
	}},
	{"BFD timers", []edit{{router, router + ", bfd: {interval: 5ms, multiplier: 0}"},
		{"asn: 65010}", "asn: 65010, hold: 3s}"}}, []string{
		`5:57: sites[0] "beijing": routers[0].bfd.interval: must be at least 10ms, not 5ms`,
		`5:74: sites[0] "beijing": routers[0].bfd.multiplier: must be at least 1, not 0`,
	}},
	{"BFD without an address", []edit{
		{"{address: 10.1.0.1, asn: 65000", "{interface: eth0, asn: 65000, bfd: {interval: 100ms}"}}, []string{
		`5:44: sites[0] "beijing": routers[0].bfd: needs the router's address`,
	}},
	{"BFD slower than BGP", []edit{{router, router + ", bfd: {interval: 1s}"}, {"asn: 65010}", "asn: 65010, hold: 3s}"}}, []string{
		`5:46: sites[0] "beijing": routers[0].bfd: interval 1s × multiplier 3 is not shorter than the hold time 3s, so BFD would ` +
			"not speed up failure detection",
	}},
	{"BFD over one hop and several", []edit{{router, router + ", multihop: 3, bfd: {multihop: never}"}}, []string{
		`5:70: sites[0] "beijing": routers[0].bfd.multihop: the router is not on the link (multihop: 3), where a session over one ` +
			"hop cannot reach it",
	}},
	{"BFD over several hops that one forged packet ends", []edit{
		{router, router + ", multihop: 3, bfd: {interval: 100ms}"}}, []string{
		`5:59: sites[0] "beijing": routers[0].bfd: over several hops one forged packet from anywhere would end the session, and BGP ` +
			"with it: set auth and key_file, or min_ttl",
	}},
	{"BFD always over several hops", []edit{{router, router + ", bfd: {multihop: always}"}}, []string{
		`5:46: sites[0] "beijing": routers[0].bfd: over several hops one forged packet from anywhere would end the session, and BGP ` +
			"with it: set auth and key_file, or min_ttl",
	}},
	{"BFD least TTL of a router on the link", []edit{{router, router + ", bfd: {min_ttl: 254}"}}, []string{
		`5:56: sites[0] "beijing": routers[0].bfd.min_ttl: is for a router that is not on the link; a directly connected router ` +
			"must use TTL 255",
	}},
	{"BFD least TTL that keeps nobody out", []edit{{router, router + ", multihop: 3, bfd: {min_ttl: 64}"}}, []string{
		`5:69: sites[0] "beijing": routers[0].bfd.min_ttl: must be at least 200, not 64`,
	}},
	{"BFD authentication without a key", []edit{{router, router + ", bfd: {auth: keyed-sha1}"}}, []string{
		`5:53: sites[0] "beijing": routers[0].bfd.auth: needs a key: set key_file`,
	}},
	{"BFD key without authentication", []edit{{router, router + ", bfd: {key_file: /etc/rhid/good}"}}, []string{
		`5:57: sites[0] "beijing": routers[0].bfd.key_file: has no effect without auth`,
	}},
	{"BFD authentication of an unknown kind", []edit{{router, router + ", bfd: {auth: md5, key_file: /etc/rhid/good}"}}, []string{
		`5:53: sites[0] "beijing": routers[0].bfd.auth: "md5" is not one of keyed-sha1, meticulous-keyed-sha1`,
	}},
	{"BFD key too long", []edit{{router, router + ", bfd: {auth: keyed-sha1, key_file: /etc/rhid/long-bfd}"}}, []string{
		`5:75: sites[0] "beijing": routers[0].bfd.key_file: the key in /etc/rhid/long-bfd has 21 bytes; SHA-1 authentication allows at most 20`,
	}},
	{"BFD key file relative", []edit{{router, router + ", bfd: {auth: keyed-sha1, key_file: key}"}}, []string{
		`5:75: sites[0] "beijing": routers[0].bfd.key_file: "key" must be an absolute path`,
	}},
	{"BFD check of a router without BFD", []edit{{"type: http,", "type: bfd, router: 10.1.0.1,"}}, []string{
		`10:28: checks.web.router: there is no router "10.1.0.1" with a bfd section`,
		`16:12: services[0] "atm": check: does not probe the servers: it has an address of its own, or needs no target; take the ` +
			"address out, or leave servers out",
	}},
	{"outside of the cluster's list", []edit{{"", "allow: [10.254.0.0/24, 10.255.0.10/31]\n"},
		{"10.255.0.11/32", "10.255.0.12/32"}}, []string{
		`18:12: services[1] "pos": vips[0]: 10.255.0.12/32 is outside the prefixes that the cluster may announce (allow: 10.254.0.0/24, ` +
			"10.255.0.10/31)",
	}},
	{"outside of a site's and a node's list", []edit{{"    routers:\n", "    allow: [10.255.0.0/24]\n    routers:\n"},
		{"10.255.0.10/32", "10.254.0.10/32"}, {"10.1.0.12}", "10.1.0.12, allow: [10.255.0.10/32]}"}}, []string{
		`14:12: services[0] "atm": vips[0]: 10.254.0.10/32 is outside the prefixes that site "beijing" may announce (allow: 10.255.0.0/24)`,
		`19:12: services[1] "pos": vips[0]: 10.255.0.11/32 is outside the prefixes that node "lb-2" may announce (allow: 10.255.0.10/32)`,
	}},
	{"lists that are none", []edit{{"", "allow: [10.255.0.1/24, 0.0.0.0/0, 10.255.0.0/24, 10.255.0.0/24]\n"}}, []string{
		"23:9: allow[0]: 10.255.0.1/24 is not a network; write 10.255.0.0/24",
		"23:24: allow[1]: 0.0.0.0/0 allows everything; leave it out",
		"23:50: allow[3]: 10.255.0.0/24 is listed twice, first in line 23",
	}},
	{"attributes", []edit{
		{router, router + ", attributes: {ranks: [{prepend: 32, local_preference: 7}], worst: {communities: [graceful-shutdown, " +
			`"65010:1:0"]}}`}}, []string{
		`5:72: sites[0] "beijing": routers[0].attributes.ranks[0].prepend: must be at most 31, not 32`,
		`5:94: sites[0] "beijing": routers[0].attributes.ranks[0].local_preference: is for iBGP; node "lb-1" is in AS 65010 and this ` +
			"router in AS 65000",
		`5:121: sites[0] "beijing": routers[0].attributes.worst.communities[0]: graceful-shutdown is set by rhid itself, while it ` +
			"drains (RFC 8326)",
		`5:140: sites[0] "beijing": routers[0].attributes.worst.communities[1]: 65010:1:0 is of the form that rhid sets by itself: ` +
			"ASN, node id, rank",
	}},
	{"attributes of nothing", []edit{{"    routers:\n", "    attributes: {}\n    routers:\n"}}, []string{
		`4:17: sites[0] "beijing": attributes: is empty: set ranks, worst, draining, degraded or takeover`,
	}},
	{"large community with AS 0", []edit{
		{"    check: web\n", "    check: web\n    communities: [\"0:1:2\", \"65010:0:1\"]\n"}}, []string{
		`17:19: services[0] "atm": communities[0]: "0:1:2" begins with 0, which no AS has (RFC 8092)`,
		`17:28: services[0] "atm": communities[1]: 65010:0:1 is of the form that rhid sets by itself: ASN, node id, rank`,
	}},
	{"a router lists an unknown service", []edit{{router, router + ", services: [atm, atn, atm]"}}, []string{
		`5:57: sites[0] "beijing": routers[0].services[1]: there is no service "atn"; did you mean "atm"?`,
		`5:62: sites[0] "beijing": routers[0].services[2]: "atm" is listed twice, first in line 5`,
		`18:12: services[1] "pos": vips[0]: no router of node "lb-2" takes ipv4 of this service`,
	}},
	{"sessions", []edit{{router, router + ", password_credential: ../x, max_prefixes: 0, warn_prefixes: 0"},
		{"    routers:\n", "    min_neighbours: 2\n    routers:\n"}}, []string{
		`4:21: sites[0] "beijing": min_neighbours: 2 is more than the 1 routers of the site`,
		`6:62: sites[0] "beijing": routers[0].password_credential: "../x" is not the name of a credential: letters, digits, '.', '_' ` +
			"and '-'",
		`6:82: sites[0] "beijing": routers[0].max_prefixes: must be at least 1, not 0`,
		`6:100: sites[0] "beijing": routers[0].warn_prefixes: must be at least 1, not 0`,
	}},
	{"two passwords", []edit{{router, router + ", password_file: /etc/rhid/good, password_credential: bgp"}}, []string{
		`5:93: sites[0] "beijing": routers[0].password_credential: cannot be combined with password_file`,
	}},
	{"bandwidth of a node that is not there", []edit{
		{"    check: web\n", "    check: web\n    link_bandwidth: {lb-1: 10000, lb-3: 100}\n"}}, []string{
		`17:41: services[0] "atm": link_bandwidth.lb-3: there is no node "lb-3"; did you mean "lb-1"?`,
	}},
	{"fate without a check of each VIP", []edit{{"    check: web\n", "    check: web\n    fate: per-vip\n"}}, []string{
		`17:11: services[0] "atm": fate: per-vip: no check distinguishes the health of one VIP from that of another; let servers have the ` +
			"address vip:PORT",
	}},
	{"fate and families", []edit{{"    check: web\n", "    check: web\n    fate: per-vip\n    families: apart\n"}}, []string{
		`18:15: services[0] "atm": families: apart has no effect when fate is per-vip`,
	}},
	{"VIPs checked that are not there", []edit{{"10.255.0.10/32", "10.255.0.10/32, 10.255.1.0/28"},
		{`"10.9.1.1:80", "10.9.1.2:80"`, `"vip:80", "10.9.1.2:80"`},
		{"    check: web\n", "    check: web\n    fate: any\n"}}, []string{
		`13:28: services[0] "atm": vips[1]: the block 10.255.1.0/28 has no address of its own to check as vip`,
		`15:26: services[0] "atm": servers.addresses: vip cannot be combined with other servers`,
	}},
	{"VIPs checked that are local only while announced", []edit{{`"10.9.1.1:80", "10.9.1.2:80"`, `"vip:80"`},
		{"    check: web\n", "    check: web\n    fate: any\n"}}, []string{
		`15:14: services[0] "atm": servers: vip: the VIP is on this host only while it is announced, so the check could never go up; ` +
			"set bind to always or never",
	}},
	{"families that cannot be apart", []edit{{"    check: web\n", "    check: web\n    families: apart\n"}}, []string{
		`17:15: services[0] "atm": families: apart needs VIPs of both families, and there is none of ipv6`,
	}},
	{"a family without servers", []edit{{router, router + `, next_hop6: "${hop}"`},
		{"10.1.0.11}", `10.1.0.11, vars: {hop: "fd00:1::11"}}`}, {"10.1.0.12}", `10.1.0.12, vars: {hop: "fd00:1::12"}}`},
		{"10.255.0.10/32", `10.255.0.10/32, "fd00:255::10/128"`},
		{"    check: web\n", "    check: web\n    families: apart\n"}, {"name: pos", "name: atm-ipv6"}}, []string{
		`15:26: services[0] "atm": servers.addresses: has no server of ipv6, and families are apart`,
		`18:11: services[1] "atm-ipv6": name: there is a service "atm-ipv6" already, first in line 12`,
	}},
	{"a router that is nowhere", []edit{{router, "{asn: 65000"}}, []string{
		`5:9: sites[0] "beijing": routers[0]: has neither an address nor an interface`,
	}},
	{"one link-local address on two links", []edit{
		{router + "}", router + "}\n      - {name: left, address: \"fe80::1%eth1\", asn: 65000}\n      - {address: \"fe80::1%eth2\", " +
			"asn: 65000}\n      - {address: \"fe80::2%eth2\", asn: 65000}"}}, []string{
		`7:19: sites[0] "beijing": routers[2].address: router left has the same link-local address (fe80::1%eth1), and rhid cannot ` +
			"tell the two apart; give one of them another",
	}},
	{"link-local in part", []edit{{router + "}", router + "}\n" +
		`      - {address: "fe80::1%eth1", asn: 65000, source: "fd00:1::11", password_file: /etc/rhid/good}`}}, []string{
		`6:19: sites[0] "beijing": routers[1].address: fe80::1%eth1 may be on other links, too, so it cannot have a password`,
		`6:55: sites[0] "beijing": routers[1].source: fd00:1::11 is not link-local, as the router fe80::1%eth1 is`,
	}},
	{"unnumbered, and more", []edit{
		{router + "}", router + "}\n      - {interface: eth1, asn: 65000, source: 10.1.0.11, password_file: /etc/rhid/good}\n      - " +
			"{interface: eth1, asn: 65000}\n      - {interface: e:1, asn: 65000}"}}, []string{
		`6:47: sites[0] "beijing": routers[1].source: cannot be combined with interface: the session is between link-local ` +
			"addresses",
		`6:73: sites[0] "beijing": routers[1].password_file: cannot be combined with interface: the session is between link-local ` +
			"addresses",
		`7:21: sites[0] "beijing": routers[2].interface: there is a router at eth1 already, first in line 6`,
		`8:21: sites[0] "beijing": routers[3].interface: "e:1" is not the name of an interface`,
	}},
	{"a router with an empty service list", []edit{{router, router + ", services: []"}}, []string{
		`5:51: sites[0] "beijing": routers[0].services: must not be empty; without it all services are announced to the router`,
	}},
	{"a router lists a service without bgp", []edit{{router, router + ", services: [atm, pos]"},
		{"    check: web\n", "    check: web\n    via: [kernel]\n"}}, []string{
		`5:52: sites[0] "beijing": routers[0].services[0]: service "atm" is not announced by bgp`,
	}},
	{"VIPs that a session needs", []edit{
		{"10.1.0.12}", "10.1.0.12, routers: [{address: 10.1.0.2, asn: 65000, source: 10.255.0.10, next_hop: 10.255.0.11}]}"}}, []string{
		`13:12: services[0] "atm": vips[0]: 10.255.0.10/32 cannot be a VIP: it is the source address towards router "10.1.0.2"`,
		`18:12: services[1] "pos": vips[0]: 10.255.0.11/32 cannot be a VIP: it is the next hop advertised to router "10.1.0.2"`,
	}},
	{"addresses that nobody can listen on", []edit{{"65010}", `65010, listen_addresses: [224.0.0.5, "::ffff:10.0.0.1"]}`},
		{"", "bmp: {listen: \"0.0.0.0:0\"}\n"}}, []string{
		"1:38: bgp.listen_addresses[0]: 224.0.0.5 is not an address to listen on",
		"1:49: bgp.listen_addresses[1]: ::ffff:10.0.0.1 is not an address to listen on",
		"23:15: bmp.listen: 0.0.0.0:0 is not an address and port to listen on",
	}},
	{"BFD over several hops of one link", []edit{
		{router + "}", router + "}\n      - {address: \"fe80::1%eth1\", asn: 65000, bfd: {multihop: always, min_ttl: 254}}"}}, []string{
		`6:63: sites[0] "beijing": routers[1].bfd.multihop: fe80::1%eth1 is on the link, and cannot be reached over several hops`,
	}},
	{"a public key that is none", []edit{{"10.1.0.11}", "10.1.0.11, public_key: c2hvcnQ=}"}}, []string{
		`7:65: nodes[0] "lb-1": public_key: must be 32 bytes in base64, as rhid keys show prints them`,
	}},
	{"a link that nothing probes", []edit{{"    routers:", "    links: [{name: core, check: {type: report}}]\n    routers:"}}, []string{
		`4:33: sites[0] "beijing": links[0].check: is of type report, which watches a service's traffic; an active check is ` +
			"required here",
	}},
	{"probes that leave from a VIP", []edit{{"interval: 1s}", "interval: 1s, source: 10.255.0.11}"}}, []string{
		`10:43: checks.web.source: 10.255.0.11 is a VIP of service "pos": it is not always on this host`,
	}},
	{"a family with too few servers", []edit{{"address: 10.1.0.1,", `address: "fd00:1::1",`},
		{"10.255.0.10/32", `10.255.0.10/32, "fd00:255::10/128"`}, {`"10.9.1.2:80"]`, `"[fd00:9::1]:80"], min_healthy: 2`},
		{"    check: web\n", "    check: web\n    families: apart\n"}}, []string{
		`15:74: services[0] "atm": servers.min_healthy: 2 is more than the 1 servers of ipv4`,
	}},
	{"a family named as another service", []edit{{"address: 10.1.0.1,", `address: "fd00:1::1",`}, {"name: atm", "name: pos-ipv4"},
		{"10.255.0.11/32", `10.255.0.11/32, "fd00:255::10/128"`},
		{"      address: 10.9.1.3:9100\n", "    families: apart\n    servers: {addresses: [\"10.9.1.3:80\", \"[fd00:9::1]:80\"]}\n"}}, []string{
		`17:11: services[1] "pos": name: one of its parts is named "pos-ipv4", which is the name of another service, first in line 12`,
	}},
	{"families that only one check tells of", []edit{{"address: 10.1.0.1,", `address: "fd00:1::1",`},
		{"10.255.0.11/32", `10.255.0.11/32, "fd00:255::10/128"`}, {"    order: [lb-2]\n", "    order: [lb-2]\n    families: apart\n"}}, []string{
		`20:15: services[1] "pos": families: apart: no check distinguishes the health of the two families; give the service ` +
			"servers of both",
	}},
	{"traps without credentials, and routes of another daemon", []edit{
		{"", "notify: [{name: a, snmp: {server: \"10.0.0.9:162\"}}]\nkernel: {protocol: 9}\n"}}, []string{
		`23:26: notify[0] "a": snmp: needs community_file, for v2c, or user, for v3`,
		"24:20: kernel.protocol: 9 belongs to another routing daemon; choose an unused number, such as 151",
	}},
}
