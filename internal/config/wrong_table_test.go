package config

import "strings"

// mistake is a set of edits to a valid configuration, and exactly the errors that they must cause, each
// with its line and column.
type mistake struct {
	name  string
	edits []edit
	want  []string
}

// wrong are mistakes in nodes, sites and sessions.
var wrong = []mistake{
	{"not YAML", []edit{{"bgp: {asn: 65010}", "bgp: {asn: 65010"}}, []string{
		"2:6: not valid YAML: ',' or '}' is missing",
	}},
	{"unknown key at the top", []edit{{"", "service: []\n"}}, []string{
		`23:1: service: unknown key; did you mean "services"?`,
	}},
	{"unknown key in a service", []edit{{"    check: web\n", "    check: web\n    prioritty: 5\n"}}, []string{
		`17:5: services[0] "atm": prioritty: unknown key; did you mean "priority"?`,
	}},
	{"unknown key of another check type", []edit{{"{type: http,", "{type: http, send: x,"}}, []string{
		"10:21: checks.web.send: unknown key",
	}},
	{"key twice", []edit{{"    check: web\n", "    check: web\n    check: web\n"}}, []string{
		`17:5: services[0] "atm": check: duplicate key, first in line 16`,
	}},
	{"check twice", []edit{
		{"  web: {type: http, interval: 1s}\n", "  web: {type: http, interval: 1s}\n  web: {type: tcp}\n"}}, []string{
		"11:3: checks.web: duplicate key, first in line 10",
	}},
	{"several wrong values at once", []edit{{"asn: 65010", "asn: many"}, {"10.255.0.10/32", "10.255.0"},
		{"interval: 1s", "interval: 1"}, {"type: tcp", "type: tpc"}}, []string{
		`1:12: bgp.asn: must be a whole number, not "many"`,
		"10:31: checks.web.interval: 1 has no unit; write 1s or 1ms",
		`13:12: services[0] "atm": vips[0]: "10.255.0" is not an IP prefix like 10.255.0.1/32 or fd00::1/128`,
		`21:13: services[1] "pos": check: "tpc" is not a check type; the types are ` + strings.Join(typeNames(), ", ") + "; did you " +
			`mean "tcp"?`,
	}},
	{"missing keys", []edit{{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1}"}, {"    vips: [10.255.0.11/32]\n", ""},
		{"      type: tcp\n", ""}}, []string{
		`5:9: sites[0] "beijing": routers[0].asn: is required`,
		`17:5: services[1] "pos": vips: is required`,
		`20:7: services[1] "pos": check.type: is required`,
	}},
	{"empty values", []edit{{"vips: [10.255.0.10/32]", "vips: []"}, {"order: [lb-1, lb-2]", "order: []"},
		{"name: pos", "name: ''"}, {"    check: web\n", "    check:\n"}}, []string{
		`13:11: services[0] "atm": vips: must not be empty`,
		`14:12: services[0] "atm": order: must not be empty`,
		`16:11: services[0] "atm": check: has no value; give it one or leave the key out`,
		"17:11: services[1].name: must not be empty",
	}},
	{"list in place of a mapping", []edit{{"bgp: {asn: 65010}", "bgp: [asn, 65010]"}}, []string{
		"1:6: bgp: must be a mapping, not a list",
	}},
	{"names that cannot be used", []edit{{"name: beijing", "name: bei jing"}, {"site: beijing,", "site: bei jing,"},
		{"site: beijing,", "site: bei jing,"}, {"name: pos", "name: -pos"}}, []string{
		`3:11: sites[0] "bei jing": name: "bei jing" is not a name: letters, digits, '.', '_' and '-', at most 63, the first a ` +
			"letter or digit",
		`17:11: services[1] "-pos": name: "-pos" is not a name: letters, digits, '.', '_' and '-', at most 63, the first a letter or ` +
			"digit",
	}},
	{"no nodes", []edit{
		{"nodes:\n  - {name: lb-1, site: beijing, address: 10.1.0.11}\n  - {name: lb-2, site: beijing, address: 10.1.0.12}\n", ""},
	}, []string{
		"1:1: nodes: at least one node is needed",
	}},
	{"node twice", []edit{{"name: lb-2", "name: lb-1"}}, []string{
		`8:12: nodes[1] "lb-1": name: there is a node "lb-1" already, first in line 7`,
		`14:19: services[0] "atm": order[1]: there is no node "lb-2"; did you mean "lb-1"?`,
		`19:13: services[1] "pos": order[0]: there is no node "lb-2"; did you mean "lb-1"?`,
	}},
	{"node address twice", []edit{{"10.1.0.12", "10.1.0.11"}}, []string{
		`8:42: nodes[1] "lb-2": address: 10.1.0.11 is the address of another node, first in line 7`,
	}},
	{"node id twice", []edit{{"name: lb-1,", "name: lb-1, id: 2,"}}, []string{
		`8:5: nodes[1] "lb-2": id: 2 is the id of another node, first in line 7`,
	}},
	{"node id out of range", []edit{{"name: lb-1,", "name: lb-1, id: 0,"}, {"name: lb-2,", "name: lb-2, id: 4294967296,"}}, []string{
		`7:22: nodes[0] "lb-1": id: must be at least 1, not 0`,
		`8:22: nodes[1] "lb-2": id: 4294967296 is out of range: 0 to 4294967295`,
	}},
	{"node address not of a host", []edit{{"10.1.0.11", "0.0.0.0"}, {"10.1.0.12", `"::ffff:10.1.0.12"`}}, []string{
		`7:42: nodes[0] "lb-1": address: 0.0.0.0 is not the address of a host`,
		`8:42: nodes[1] "lb-2": address: ::ffff:10.1.0.12 must be written as the IPv4 address 10.1.0.12`,
	}},
	{"node in no site", []edit{{"site: beijing", "site: beijng"}}, []string{
		`7:24: nodes[0] "lb-1": site: there is no site "beijng"; did you mean "beijing"?`,
	}},
	{"node without a router id", []edit{{"10.1.0.11", `"fd00:1::11"`}}, []string{
		`7:5: nodes[0] "lb-1": router_id: is required: the node has BGP neighbours and its address fd00:1::11 is not IPv4`,
	}},
	{"one router id for two nodes", []edit{{"{asn: 65010}", "{asn: 65010, router_id: 10.1.0.11}"}}, []string{
		`8:5: nodes[1] "lb-2": router_id: 10.1.0.11 is the router id of node "lb-1", too`,
	}},
	{"router id not IPv4", []edit{{"{asn: 65010}", `{asn: 65010, router_id: "fd00::1"}`}}, []string{
		"1:30: bgp.router_id: fd00::1 must be written as an IPv4 address, and not 0.0.0.0",
	}},
	{"site twice", []edit{{"nodes:\n", "  - name: beijing\nnodes:\n"}}, []string{
		`6:11: sites[1] "beijing": name: there is a site "beijing" already, first in line 3`,
	}},
	{"router twice", []edit{
		{"      - {address: 10.1.0.1, asn: 65000}\n", "      - {address: 10.1.0.1, asn: 65000}\n      - {address: 10.1.0.1, asn: " +
			"65000}\n"}}, []string{
		`6:19: sites[0] "beijing": routers[1].address: 10.1.0.1 is a duplicate router, first in line 5`,
	}},
	{"router twice, in site and node", []edit{
		{"address: 10.1.0.11}", "address: 10.1.0.11, routers: [{address: 10.1.0.1, asn: 65000}]}"}}, []string{
		`7:73: nodes[0] "lb-1": routers[0].address: 10.1.0.1 is a duplicate router, first in line 5`,
	}},
	{"router name twice", []edit{
		{"      - {address: 10.1.0.1, asn: 65000}\n", "      - {name: tor, address: 10.1.0.1, asn: 65000}\n      - {name: tor, " +
			"address: 10.1.0.2, asn: 65000}\n"}}, []string{
		`6:16: sites[0] "beijing": routers[1].name: "tor" is a duplicate router, first in line 5`,
	}},
	{"router is the node", []edit{{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.11, asn: 65000}"}}, []string{
		`5:19: sites[0] "beijing": routers[0].address: 10.1.0.11 is node "lb-1" itself; for a routing daemon on that host, set bgp.port: -1`,
	}},
	{"router address without interface", []edit{{"{address: 10.1.0.1, asn: 65000}", `{address: "fe80::1", asn: 65000}`}}, []string{
		`5:19: sites[0] "beijing": routers[0].address: fe80::1 needs its interface; write fe80::1%eth0`,
	}},
	{"reserved AS numbers", []edit{{"asn: 65010", "asn: 23456"}, {"asn: 65000", "asn: 65535"}}, []string{
		"1:12: bgp.asn: 23456 is AS_TRANS, which no network has (RFC 6793)",
		`5:34: sites[0] "beijing": routers[0].asn: 65535 is reserved (RFC 7300)`,
	}},
	{"AS number zero", []edit{{"asn: 65000", "asn: 0"}}, []string{
		`5:34: sites[0] "beijing": routers[0].asn: must be at least 1, not 0`,
	}},
	{"hold time too short", []edit{{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1, asn: 65000, hold: 2s}"}}, []string{
		`5:47: sites[0] "beijing": routers[0].hold: must be at least 3s, not 2s`,
	}},
	{"hold time in fractions", []edit{{"{asn: 65010}", "{asn: 65010, hold: 3500ms}"}}, []string{
		"1:25: bgp.hold: 3.5s must be whole seconds",
	}},
	{"keepalive too long", []edit{
		{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1, asn: 65000, hold: 6s, keepalive: 3s}"}}, []string{
		`5:62: sites[0] "beijing": routers[0].keepalive: 3s must be shorter than half of hold 6s, so that one lost keepalive does no ` +
			"harm",
	}},
	{"keepalive too long for the default", []edit{{"{asn: 65010}", "{asn: 65010, keepalive: 5s}"}}, []string{
		"1:30: bgp.keepalive: 5s must be shorter than half of hold 9s, so that one lost keepalive does no harm",
	}},
	{"connect retry in fractions", []edit{{"{asn: 65010}", "{asn: 65010, connect_retry: 1500ms}"}}, []string{
		"1:34: bgp.connect_retry: 1.5s must be whole seconds",
	}},
	{"connect retry too short", []edit{{"{asn: 65010}", "{asn: 65010, connect_retry: 100ms}"}}, []string{
		"1:34: bgp.connect_retry: must be at least 1s, not 100ms",
	}},
	{"TTL security and multihop", []edit{
		{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1, asn: 65000, ttl_security: true, multihop: 3}"}}, []string{
		`5:55: sites[0] "beijing": routers[0].ttl_security: cannot be combined with multihop: it accepts direct neighbours only ` +
			"(RFC 5082)",
	}},
	{"multihop of iBGP", []edit{{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1, asn: 65010, multihop: 3}"}}, []string{
		`5:51: sites[0] "beijing": routers[0].multihop: is for eBGP; node "lb-1" and this router are both in AS 65010`,
	}},
	{"multihop out of range", []edit{{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1, asn: 65000, multihop: 256}"}}, []string{
		`5:51: sites[0] "beijing": routers[0].multihop: must be at most 255, not 256`,
	}},
	{"passive without a listener", []edit{{"{asn: 65010}", "{asn: 65010, port: -1}"},
		{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1, asn: 65000, passive: true}"}}, []string{
		`5:50: sites[0] "beijing": routers[0].passive: neither side would connect: bgp.port is -1`,
	}},
	{"port zero", []edit{{"{asn: 65010}", "{asn: 65010, port: 0}"}}, []string{
		"1:25: bgp.port: 0 is not a port; -1 only dials",
	}},
	{"source of another family", []edit{
		{"{address: 10.1.0.1, asn: 65000}", `{address: 10.1.0.1, asn: 65000, source: "fd00::2"}`}}, []string{
		`5:49: sites[0] "beijing": routers[0].source: fd00::2 is not of the same address family as the router 10.1.0.1`,
	}},
	{"addresses of one host for all of a site", []edit{
		{"{address: 10.1.0.1, asn: 65000}", `{address: 10.1.0.1, asn: 65000, source: 10.1.0.11, next_hop6: "fd00:1::11"}`}}, []string{
		`5:49: sites[0] "beijing": routers[0].source: 10.1.0.11 would be shared by all 2 nodes of the site; write ${name}, with vars ` +
			"at each node",
		`5:71: sites[0] "beijing": routers[0].next_hop6: fd00:1::11 would be shared by all 2 nodes of the site; write ${name}, with ` +
			"vars at each node",
	}},
	{"next hops", []edit{
		{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1, asn: 65000, next_hop: 0.0.0.0, next_hop6: 10.1.0.11}"}}, []string{
		`5:51: sites[0] "beijing": routers[0].next_hop: 0.0.0.0 is not the address of a host on the link`,
		`5:71: sites[0] "beijing": routers[0].next_hop6: 10.1.0.11 must be an IPv6 address`,
	}},
	{"families", []edit{
		{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1, asn: 65000, families: [ipv4, ipv5, ipv4]}"}}, []string{
		`5:58: sites[0] "beijing": routers[0].families[1]: "ipv5" is not one of ipv4, ipv6; did you mean "ipv4"?`,
		`5:64: sites[0] "beijing": routers[0].families[2]: ipv4 is listed twice, first in line 5`,
	}},
	{"no families", []edit{{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1, asn: 65000, families: []}"}}, []string{
		`5:51: sites[0] "beijing": routers[0].families: must not be empty`,
	}},
	{"no router takes the family", []edit{
		{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1, asn: 65000, families: [ipv6]}"}}, []string{
		`13:12: services[0] "atm": vips[0]: no router of node "lb-1" takes ipv4 of this service`,
		`18:12: services[1] "pos": vips[0]: no router of node "lb-2" takes ipv4 of this service`,
	}},
	{"IPv6 VIP without a next hop", []edit{{"vips: [10.255.0.10/32]", `vips: [10.255.0.10/32, "fd00:255::10/128"]`}}, []string{
		`5:9: sites[0] "beijing": routers[0].next_hop6: is required: the session is IPv4 and service "atm" has the IPv6 VIP ` +
			"fd00:255::10; or leave ipv6 out of families",
	}},
	{"password file not there", []edit{
		{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1, asn: 65000, password_file: /etc/rhid/none}"}}, []string{
		`5:56: sites[0] "beijing": routers[0].password_file: password file /etc/rhid/none cannot be read: no such file or directory`,
	}},
	{"password file empty", []edit{
		{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1, asn: 65000, password_file: /etc/rhid/empty}"}}, []string{
		`5:56: sites[0] "beijing": routers[0].password_file: the first line of password file /etc/rhid/empty is empty`,
	}},
	{"password too long", []edit{
		{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1, asn: 65000, password_file: /etc/rhid/long}"}}, []string{
		`5:56: sites[0] "beijing": routers[0].password_file: the password in /etc/rhid/long has 81 bytes; TCP MD5 allows at most 80`,
	}},
	{"password file relative", []edit{
		{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1, asn: 65000, password_file: bgp.pw}"}}, []string{
		`5:56: sites[0] "beijing": routers[0].password_file: "bgp.pw" must be an absolute path`,
	}},
	{"bgp without AS number", []edit{{"bgp: {asn: 65010}\n", ""}}, []string{
		`11:5: services[0] "atm": via: bgp needs an AS number: set bgp.asn, or asn of lb-1, lb-2`,
		`16:5: services[1] "pos": via: bgp needs an AS number: set bgp.asn, or asn of lb-2`,
	}},
	{"bgp without router", []edit{{"    routers:\n      - {address: 10.1.0.1, asn: 65000}\n", ""}}, []string{
		`10:5: services[0] "atm": via: bgp needs a router, and these nodes and their sites have none: lb-1, lb-2`,
		`15:5: services[1] "pos": via: bgp needs a router, and these nodes and their sites have none: lb-2`,
	}},
}
