package config

// wrongServices are mistakes in services, their checks, and the daemon's settings.
var wrongServices = []mistake{
	{"VIP twice in a service", []edit{{"10.255.0.10/32", "10.255.0.10/32, 10.255.0.10/32"}}, []string{
		`13:28: services[0] "atm": vips[1]: 10.255.0.10/32 is listed twice`,
	}},
	{"VIP of two services", []edit{{"10.255.0.11/32", "10.255.0.10/32"}}, []string{
		`18:12: services[1] "pos": vips[0]: 10.255.0.10/32 is a VIP of service "atm", too, in line 13`,
	}},
	{"VIP is a node", []edit{{"10.255.0.10/32", "10.1.0.12/32"}}, []string{
		`13:12: services[0] "atm": vips[0]: 10.1.0.12/32 cannot be a VIP: it is the address of node "lb-2"`,
	}},
	{"VIP is a router", []edit{{"10.255.0.10/32", "10.1.0.1/32"}}, []string{
		`13:12: services[0] "atm": vips[0]: 10.1.0.1/32 cannot be a VIP: it is the address of router "10.1.0.1"`,
	}},
	{"addresses that cannot be VIPs", []edit{
		{"[10.255.0.10/32]", `[127.0.0.1/32, 0.0.0.0/32, 224.0.0.5/32, 169.254.1.1/32, 255.255.255.255/32, "::ffff:10.0.0.1/128"]`},
	}, []string{
		`13:12: services[0] "atm": vips[0]: 127.0.0.1/32 cannot be a VIP: it is a loopback address`,
		`13:26: services[0] "atm": vips[1]: 0.0.0.0/32 cannot be a VIP: it is the unspecified address`,
		`13:38: services[0] "atm": vips[2]: 224.0.0.5/32 cannot be a VIP: it is a multicast address`,
		`13:52: services[0] "atm": vips[3]: 169.254.1.1/32 cannot be a VIP: it is a link-local address`,
		`13:68: services[0] "atm": vips[4]: 255.255.255.255/32 cannot be a VIP: it is the broadcast address`,
		`13:88: services[0] "atm": vips[5]: ::ffff:10.0.0.1/128 must be written as the IPv4 prefix 10.0.0.1/32`,
	}},
	{"VIP with host bits beyond", []edit{{"10.255.0.10/32", "10.255.0.10/33"}}, []string{
		`13:12: services[0] "atm": vips[0]: "10.255.0.10/33" is not an IP prefix like 10.255.0.1/32 or fd00::1/128`,
	}},
	{"order with unknown node", []edit{{"[lb-1, lb-2]", "[lb-1, lb-3]"}}, []string{
		`14:19: services[0] "atm": order[1]: there is no node "lb-3"; did you mean "lb-1"?`,
	}},
	{"order with a node twice", []edit{{"[lb-1, lb-2]", "[lb-1, lb-1]"}}, []string{
		`14:19: services[0] "atm": order[1]: node "lb-1" is in the order twice, first in line 14`,
	}},
	{"main node unknown", []edit{{"    order: [lb-2]\n", "    main: lb-3\n"}}, []string{
		`19:11: services[1] "pos": main: there is no node "lb-3"; did you mean "lb-1"?`,
	}},
	{"main node and order disagree", []edit{{"    order: [lb-2]\n", "    order: [lb-2]\n    main: lb-1\n"}}, []string{
		`20:11: services[1] "pos": main: is lb-1, but the order begins with lb-2; leave one of them out`,
	}},
	{"several nodes without a key", []edit{{"", "cluster: {name: bank}\n"}}, []string{
		"23:10: cluster: key_file is needed with several nodes (rhid keys generate; the same file on each): without it any host that " +
			"reaches port 7946 can withdraw every VIP; set insecure: true to run without a key",
	}},
	{"a key, and none is wanted", []edit{{"", "cluster: {insecure: true, key_file: /etc/rhid/gossip.keys}\n"}}, []string{
		"23:21: cluster.insecure: there is a key_file: leave out one of them",
	}},
	{"cluster files with relative paths", []edit{{"services:\n", "cluster: {key_file: keys, state_dir: ''}\nservices:\n"}}, []string{
		`11:21: cluster.key_file: "keys" must be an absolute path`,
		`11:38: cluster.state_dir: "" must be an absolute path`,
	}},
	{"damping that cannot end", []edit{{"    order: [lb-2]\n", "    order: [lb-2]\n    damping: {suppress: 500}\n"}}, []string{
		`20:14: services[1] "pos": damping.reuse: 750 must be below suppress, 500`,
	}},
	{"announcers more than the order", []edit{{"    check: web\n", "    check: web\n    announcers: 3\n"}}, []string{
		`17:17: services[0] "atm": announcers: 3 is more than the 2 of the order`,
	}},
	{"announcers zero", []edit{{"    check: web\n", "    check: web\n    announcers: 0\n"}}, []string{
		`17:17: services[0] "atm": announcers: "0" is neither a number from 1 nor all`,
	}},
	{"announcers in words", []edit{{"    check: web\n", "    check: web\n    announcers: every\n"}}, []string{
		`17:17: services[0] "atm": announcers: "every" is neither a number from 1 nor all`,
	}},
	{"unknown backend", []edit{{"    check: web\n", "    check: web\n    via: [bgp, kernal]\n"}}, []string{
		`17:16: services[0] "atm": via[1]: "kernal" is not one of bgp, kernel; did you mean "kernel"?`,
	}},
	{"backend twice", []edit{{"    check: web\n", "    check: web\n    via: [bgp, bgp]\n"}}, []string{
		`17:16: services[0] "atm": via[1]: bgp is listed twice, first in line 17`,
	}},
	{"no backend", []edit{{"    check: web\n", "    check: web\n    via: []\n"}}, []string{
		`17:10: services[0] "atm": via: must not be empty`,
	}},
	{"more healthy servers than there are", []edit{{`"10.9.1.2:80"]`, `"10.9.1.2:80"], min_healthy: 3`}}, []string{
		`15:71: services[0] "atm": servers.min_healthy: 3 is more than the 2 servers, by weight`,
	}},
	{"min_healthy out of range", []edit{{`"10.9.1.2:80"]`, `"10.9.1.2:80"], min_healthy: 120%`}}, []string{
		`15:71: services[0] "atm": servers.min_healthy: 120% must be between 1% and 100%`,
	}},
	{"min_healthy in words", []edit{{`"10.9.1.2:80"]`, `"10.9.1.2:80"], min_healthy: half`}}, []string{
		`15:71: services[0] "atm": servers.min_healthy: "half" is neither a number nor a percentage like 50%`,
	}},
	{"server twice", []edit{{"10.9.1.2:80", "10.9.1.1:080"}}, []string{
		`15:42: services[0] "atm": servers.addresses[1]: 10.9.1.1:080 is listed twice, first in line 15`,
	}},
	{"server without port", []edit{{"10.9.1.1:80", "10.9.1.1"}, {"10.9.1.2:80", "fd00::1"}}, []string{
		`15:27: services[0] "atm": servers.addresses[0]: "10.9.1.1" has no port; write 10.9.1.1:PORT`,
		`15:39: services[0] "atm": servers.addresses[1]: "fd00::1" has no port; write [fd00::1]:PORT`,
	}},
	{"server that is no host", []edit{{"10.9.1.1:80", "10.9.1.300:80"}, {"10.9.1.2:80", "a_b-.x:99999"}}, []string{
		`15:27: services[0] "atm": servers.addresses[0]: "10.9.1.300" is neither an IP address nor a host name`,
		`15:44: services[0] "atm": servers.addresses[1]: "a_b-.x" is neither an IP address nor a host name`,
	}},
	{"server with port for icmp", []edit{{"{type: http, interval: 1s}", "{type: icmp}"}}, []string{
		`15:27: services[0] "atm": servers.addresses[0]: "10.9.1.1:80" has a port, which a check of this type does not use; write ` +
			"10.9.1.1",
		`15:42: services[0] "atm": servers.addresses[1]: "10.9.1.2:80" has a port, which a check of this type does not use; write ` +
			"10.9.1.2",
	}},
	{"server is a VIP", []edit{{"10.9.1.1:80", "10.255.0.11:80"}}, []string{
		`15:27: services[0] "atm": servers.addresses[0]: 10.255.0.11 is a VIP of service "pos": the probe would go wherever the ` +
			"route leads, not to a server of this host; set allow_vip if that is intended",
	}},
	{"servers of another family than the source", []edit{{"interval: 1s}", `interval: 1s, source: "fd00::2"}`}}, []string{
		`15:27: services[0] "atm": servers.addresses[0]: 10.9.1.1 is not of the same address family as the check's source fd00::2`,
		`15:42: services[0] "atm": servers.addresses[1]: 10.9.1.2 is not of the same address family as the check's source fd00::2`,
	}},
	{"no servers", []edit{{`["10.9.1.1:80", "10.9.1.2:80"]`, "[]"}}, []string{
		`15:26: services[0] "atm": servers.addresses: must not be empty`,
	}},
	{"nothing to look at", []edit{{"      address: 10.9.1.3:9100\n", ""}}, []string{
		`21:7: services[1] "pos": check: has no target: give the service servers, or the check an address`,
	}},
	{"unknown check", []edit{{"check: web", "check: wbe"}}, []string{
		`16:12: services[0] "atm": check: there is no check "wbe"; did you mean "web"?`,
	}},
	{"check in place named as another", []edit{{"name: pos", "name: web"}}, []string{
		`21:7: services[1] "web": check: an inline check takes its service's name, and there is a named check "web"`,
	}},
	{"timeout of a check in place", []edit{{"      type: tcp\n", "      type: tcp\n      timeout: 2s\n"}}, []string{
		`22:16: services[1] "pos": check.timeout: 2s must be shorter than interval 1s`,
	}},
	{"timeout against the fast interval", []edit{{"interval: 1s}", "interval: 1s, fast_interval: 200ms, timeout: 500ms}"}}, []string{
		"10:66: checks.web.timeout: 500ms must be shorter than fast_interval 200ms",
	}},
	{"fast interval longer than interval", []edit{{"interval: 1s}", "interval: 1s, fast_interval: 2s}"}}, []string{
		"10:50: checks.web.fast_interval: 2s must not be longer than interval 1s",
	}},
	{"rise and fall", []edit{{"interval: 1s}", "interval: 1s, rise: 0, fall: -1}"}}, []string{
		"10:41: checks.web.rise: must be at least 1, not 0",
		"10:50: checks.web.fall: must be at least 1, not -1",
	}},
	{"interval too short", []edit{{"interval: 1s}", "interval: 1ms}"}}, []string{
		"10:31: checks.web.interval: must be at least 10ms, not 1ms",
	}},
	{"check settings of the type", []edit{
		{"      type: tcp\n", "      type: tcp\n      send: a\n      send_hex: 0x\n      match: prefix\n"}}, []string{
		`23:17: services[1] "pos": check.send_hex: cannot be combined with send; use one of them`,
		`24:14: services[1] "pos": check.match: needs expect or expect_hex`,
	}},
	{"http settings", []edit{{"interval: 1s}", `interval: 1s, path: x, expect_body: "(", expect_status: [999]}`}}, []string{
		`10:41: checks.web.path: "x" must begin with / and have neither blank nor fragment`,
		"10:57: checks.web.expect_body: is not a regular expression: error parsing regexp: missing closing ): `(`",
		`10:77: checks.web.expect_status: "999" is neither a status code nor a range such as 200-299`,
	}},
	{"haproxy settings", []edit{
		{"      type: tcp\n", "      type: haproxy\n      socket: admin.sock\n      backend: a b\n      max_5xx: 100\n"}}, []string{
		`22:15: services[1] "pos": check.socket: "admin.sock" must be an absolute path, as stats socket in HAProxy's configuration ` +
			"has it",
		`23:16: services[1] "pos": check.backend: "a b" is not the name of a backend`,
		`24:16: services[1] "pos": check.max_5xx: must be at most 99, not 100`,
	}},
	{"capture settings", []edit{
		{"      type: tcp\n", "      type: capture\n      device: a/b\n      count: bytes\n      sample: 3\n      resolve: all\n"},
	}, []string{
		`22:15: services[1] "pos": check.device: "a/b" is not the name of an interface: at most 15 characters, none of them blank, / ` +
			"or :",
		`23:14: services[1] "pos": check.count: "bytes" is not one of connections, requests, segments, windows`,
		`24:15: services[1] "pos": check.sample: 3 is not a power of two from 1 to 1024`,
		`25:16: services[1] "pos": check.resolve: all is not for a passive check, which watches one address`,
	}},
	{"exec without command", []edit{{"      type: tcp\n", "      type: exec\n"}}, []string{
		`21:7: services[1] "pos": check.command: is required`,
	}},
	{"metric too high for the kernel", []edit{
		{"    check: web\n", "    check: web\n    via: [kernel]\n    metric: {base: 16777100}\n"}}, []string{
		`18:13: services[0] "atm": metric: the worst rank would have metric 16777300; a kernel metric must be below 16777216, or FRR ` +
			"reads part of it as the administrative distance",
	}},
	{"metric zero for the kernel", []edit{
		{"    check: web\n", "    check: web\n    via: [kernel]\n    metric: {base: 0}\n"}}, []string{
		`18:20: services[0] "atm": metric.base: must be at least 1 for the kernel, which treats 0 as 1024 in IPv6`,
	}},
	{"metric too high for MED", []edit{{"    check: web\n", "    check: web\n    metric: {base: 4294967295}\n"}}, []string{
		`17:13: services[0] "atm": metric: the worst rank would have metric 4294967495, more than a MED can hold`,
	}},
	{"community", []edit{
		{"    check: web\n", "    check: web\n    communities: [65000, 65536:1, graceful-shutdown, blackhole, 1:2:x]\n"}}, []string{
		`17:19: services[0] "atm": communities[0]: "65000" is not a community: write 65000:100 (each below 65536), 65000:1:2, or ` +
			"no-export, no-advertise, local-as, no-peer",
		`17:26: services[0] "atm": communities[1]: "65536:1" is not a community: write 65000:100 (each below 65536), 65000:1:2, or ` +
			"no-export, no-advertise, local-as, no-peer",
		`17:35: services[0] "atm": communities[2]: graceful-shutdown is set by rhid itself, while it drains (RFC 8326)`,
		`17:54: services[0] "atm": communities[3]: blackhole would make routers drop the service's traffic (RFC 7999)`,
		`17:65: services[0] "atm": communities[4]: "1:2:x" is not a community: write 65000:100 (each below 65536), 65000:1:2, or ` +
			"no-export, no-advertise, local-as, no-peer",
	}},
	{"community twice", []edit{{"    check: web\n", "    check: web\n    communities: [65535:65281, no-export]\n"}}, []string{
		`17:32: services[0] "atm": communities[1]: no-export is listed twice, first in line 17`,
	}},
	{"community of rhid's own", []edit{{"    check: web\n", "    check: web\n    communities: [65010:2:0]\n"}}, []string{
		`17:19: services[0] "atm": communities[0]: 65010:2:0 is of the form that rhid sets by itself: ASN, node id, rank`,
	}},
	{"local preference without iBGP", []edit{{"    check: web\n", "    check: web\n    local_preference: 200\n"}}, []string{
		`17:23: services[0] "atm": local_preference: is for iBGP, and no router of the order's nodes is in the node's own AS`,
	}},
	{"prepend without eBGP", []edit{{"{address: 10.1.0.1, asn: 65000}", "{address: 10.1.0.1, asn: 65010}"},
		{"    check: web\n", "    check: web\n    prepend: 2\n"}}, []string{
		`17:14: services[0] "atm": prepend: is for eBGP, and all routers of the order's nodes are in the node's own AS`,
	}},
	{"BGP attributes without bgp", []edit{
		{"    check: web\n", "    check: web\n    via: [kernel]\n    prepend: 1\n    local_preference: 100\n    communities: " +
			"[no-export]\n"}}, []string{
		`18:14: services[0] "atm": prepend: is for bgp, which is not in via`,
		`19:23: services[0] "atm": local_preference: is for bgp, which is not in via`,
		`20:18: services[0] "atm": communities: are for bgp, which is not in via`,
	}},
	{"failback", []edit{{"    check: web\n", "    check: web\n    failback: {mode: automatic, delay: 25h}\n"}}, []string{
		`17:22: services[0] "atm": failback.mode: "automatic" is not one of auto, manual, never`,
		`17:40: services[0] "atm": failback.delay: must be at most 24h, not 25h0m0s`,
	}},
	{"kernel numbers", []edit{{"", "kernel: {protocol: 188, table: 255, tiers: [0, 255]}\n"}}, []string{
		"23:20: kernel.protocol: 188 belongs to FRR; choose an unused number, such as 151",
		"23:32: kernel.table: 255 is the kernel's table of local addresses",
		"23:45: kernel.tiers[0]: must be at least 1, not 0",
		"23:48: kernel.tiers[1]: must be at most 254, not 255",
	}},
	{"metric of FRR", []edit{{"    check: web\n", "    check: web\n    via: [kernel]\n    metric: {base: 10, step: 10}\n"}}, []string{
		`18:13: services[0] "atm": metric: rank 1 would have metric 20, which FRR gives to its own routes: while it has one to another ` +
			"node, the kernel accepts none of rhid's",
	}},
	{"metric of BIRD", []edit{{"    check: web\n", "    check: web\n    via: [bgp, kernel]\n    metric: {base: 32}\n"}}, []string{
		`18:13: services[0] "atm": metric: rank 0 would have metric 32, which BIRD gives to its own routes: while it has one to another ` +
			"node, the kernel accepts none of rhid's",
	}},
	{"tier devices", []edit{{"", "kernel: {next_hop: tier, tier_devices: [t0, t 1, t0]}\n"}}, []string{
		`23:45: kernel.tier_devices[1]: "t 1" is not the name of an interface`,
		"23:50: kernel.tier_devices[2]: t0 is listed twice, first in line 23",
	}},
	{"too many tier devices", []edit{{"", "kernel: {next_hop: tier, tier_devices: [t0, t1, t2, t3]}\n"}}, []string{
		"23:40: kernel.tier_devices: must be one for each of the 3 tiers, and there are 4",
	}},
	{"tier devices without tiers", []edit{{"", "kernel: {tier_devices: [t0, t1, t2]}\n"}}, []string{
		"23:24: kernel.tier_devices: is for next_hop tier, and next_hop is lo",
	}},
	{"address beside FRR", []edit{{"    check: web\n", "    check: web\n    via: [kernel]\n    vip: {mode: address}\n"},
		{"", "kernel: {readback: {from: [frr]}}\n"}}, []string{
		`17:10: services[0] "atm": via: kernel with vip.mode address: FRR, in kernel.readback.from, prefers the connected route of ` +
			"the address and exports nothing; use anyip",
	}},
	{"kernel read-back", []edit{
		{"", "kernel: {readback: {from: [frr, bird, frr, gated], interval: 100ms, bird_socket: bird.ctl}}\n"}}, []string{
		"23:39: kernel.readback.from[2]: frr is listed twice, first in line 23",
		`23:44: kernel.readback.from[3]: "gated" is not one of frr, bird`,
		"23:62: kernel.readback.interval: must be at least 1s, not 100ms",
		`23:82: kernel.readback.bird_socket: "bird.ctl" must be an absolute path`,
	}},
	{"kernel witness", []edit{{"", "kernel: {witness_hold: 11s}\n"}}, []string{
		"23:24: kernel.witness_hold: 11s is longer than cluster.witness_hold, 10s",
	}},
	{"kernel protocol of BIRD", []edit{{"", "kernel: {protocol: 12, table: 0, tiers: []}\n"}}, []string{
		"23:20: kernel.protocol: 12 belongs to BIRD; choose an unused number, such as 151",
		"23:31: kernel.table: must be at least 1, not 0",
		"23:41: kernel.tiers: must not be empty",
	}},
	{"label", []edit{{"", "vip: {label: eth0}\n"}}, []string{
		`23:14: vip.label: "eth0" must be lo: and then letters, digits, '.', '_' or '-'`,
	}},
	{"label too long", []edit{{"", "vip: {label: 'lo:rhid-of-the-bank'}\n"}}, []string{
		`23:14: vip.label: "lo:rhid-of-the-bank" has 19 characters; a label may have 15`,
	}},
	{"label of a service", []edit{{"    check: web\n", "    check: web\n    vip: {label: 'lo:x'}\n"}}, []string{
		`17:11: services[0] "atm": vip.label: unknown key`,
	}},
	{"vip settings", []edit{{"", "vip: {bind: sometimes, linger: 1h}\n"}}, []string{
		`23:13: vip.bind: "sometimes" is not one of announcing, always, never`,
		"23:32: vip.linger: must be at most 10m, not 1h0m0s",
	}},
	{"stop before the drain is over", []edit{{"", "stop: {timeout: 2s}\n"}}, []string{
		"23:17: stop.timeout: 2s must be longer than drain_time 2s",
	}},
	{"socket", []edit{{"", "control: {socket: rhid.sock}\n"}}, []string{
		`23:19: control.socket: "rhid.sock" must be an absolute path`,
	}},
	{"endpoint for reports", []edit{{"", "control: {report: {listen: atm, token_file: token}}\n"}}, []string{
		`23:28: control.report.listen: "atm" is not an IP address and port, as 127.0.0.1:9151, or self:9151`,
		`23:45: control.report.token_file: "token" must be an absolute path`,
	}},
	{"endpoint for reports without a token", []edit{{"", "control: {report: {listen: \"[::1]:9151\"}}\n"}}, []string{
		"23:19: control.report.token_file: is required",
	}},
	{"endpoint for reports on the network, in the clear", []edit{
		{"", "control: {report: {listen: \"self:9151\", token_file: /etc/rhid/token}}\n"}}, []string{
		`23:28: control.report.listen: "self:9151" is on the network, where the token could be read: it needs tls, or 127.0.0.1 in ` +
			"its place",
	}},
	{"endpoint for reports on all addresses, in the clear", []edit{
		{"", "control: {report: {listen: \"[::]:9151\", token_file: /etc/rhid/token}}\n"}}, []string{
		`23:28: control.report.listen: "[::]:9151" is on the network, where the token could be read: it needs tls, or 127.0.0.1 in ` +
			"its place",
	}},
	{"endpoint for reports with half of TLS", []edit{
		{"", "control: {report: {listen: \"self:9151\", token_file: /etc/rhid/token, tls: {cert_file: report.crt}}}\n"}}, []string{
		"23:75: control.report.tls.key_file: is required",
		`23:87: control.report.tls.cert_file: "report.crt" must be an absolute path`,
	}},
	{"endpoint for reports without its certificate", []edit{
		{"", `control: {report: {listen: "self:9151", token_file: /etc/rhid/token, tls: {cert_file: /etc/rhid/none, key_file: ` +
			"/etc/rhid/good}}}\n"}}, []string{
		"23:75: control.report.tls: /etc/rhid/none cannot be read: no such file or directory",
	}},
	{"endpoint for reports with a certificate that is none", []edit{
		{"", `control: {report: {listen: "self:9151", token_file: /etc/rhid/token, tls: {cert_file: /etc/rhid/good, key_file: ` +
			"/etc/rhid/good}}}\n"}}, []string{
		"23:75: control.report.tls: the certificate in /etc/rhid/good with the key in /etc/rhid/good: tls: failed to find any PEM " +
			"data in certificate input",
	}},
	{"web on the network, for everybody", []edit{
		{"", "web: {listen: \"self:9152\", tls: {cert_file: /etc/rhid/good, key_file: /etc/rhid/good}, client_ca_file: /etc/rhid/good}\n"},
	}, []string{
		`23:15: web.listen: "self:9152" is on the network, where anyone could read it: it needs viewer or operator`,
		"23:33: web.tls: the certificate in /etc/rhid/good with the key in /etc/rhid/good: tls: failed to find any PEM data in " +
			"certificate input",
		"23:104: web.client_ca_file: /etc/rhid/good has no certificate in PEM form",
	}},
	{"web on the network, in the clear", []edit{{"", "web: {listen: \"self:9152\", client_ca_file: /etc/rhid/ca}\n"}}, []string{
		`23:15: web.listen: "self:9152" is on the network, where the token could be read: it needs tls, or 127.0.0.1 in its place`,
		"23:44: web.client_ca_file: has no effect without tls",
	}},
	{"web with roles that nobody can have", []edit{
		{"", "web: {listen: \"127.0.0.1:9152\", viewer: {}, operator: {certificates: [noc]}}\n"}}, []string{
		"23:41: web.viewer: needs token_file or certificates",
		"23:70: web.operator.certificates: need client_ca_file, which lists the trusted CAs",
	}},
	{"socket path too long", []edit{
		{"", "control: {socket: " +
			"/xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx}\n"}}, []string{
		"23:19: control.socket: has 108 bytes; a socket's path may have 107",
	}},
	{"log", []edit{{"", "log: {level: trace, format: xml}\n"}}, []string{
		`23:14: log.level: "trace" is not one of debug, info, warn, error`,
		`23:29: log.format: "xml" is not one of text, json`,
	}},
	{"links", []edit{
		{"    routers:", "    links:\n      - {name: core, check: {type: icmp}}\n      - {name: core, check: {type: icmp, address: " +
			"10.1.0.1, timeout: 200ms}, max_delay: 200ms}\n      - {name: w n, check: web, addresses: [10.1.0.1], effect: none}\n    " +
			"routers:"}}, []string{
		`5:9: sites[0] "beijing": links[0].addresses: is required: the link has nothing to probe; or give the check an address`,
		`6:16: sites[0] "beijing": links[1].name: there is a link "core" already, first in line 5`,
		`6:89: sites[0] "beijing": links[1].max_delay: 200ms must be positive and shorter than the check's timeout 200ms: a later ` +
			"answer counts as lost",
		`7:16: sites[0] "beijing": links[2].name: "w n" is not a name: letters, digits, '.', '_' and '-', at most 63, the first a ` +
			"letter or digit",
		`7:45: sites[0] "beijing": links[2].addresses[0]: "10.1.0.1" has no port; write 10.1.0.1:PORT`,
		`7:64: sites[0] "beijing": links[2].effect: "none" is not one of alarm, standby, down`,
	}},
	{"links of a node", []edit{
		{"    routers:", "    links: [{name: core, check: {type: icmp, address: 10.1.0.1}}]\n    routers:"},
		{"address: 10.1.0.11}", "address: 10.1.0.11, links: [{name: core, check: wbe, backends: [bgp, bgp, ospf]}]}"},
		{"address: 10.1.0.12}", "address: 10.1.0.12, links: [{name: x, check: {type: icmp}, addresses: [10.255.0.11, 10.1.0.1, " +
			"10.1.0.1], min_healthy: 4, window: 0, max_loss: 101}]}"}}, []string{
		`8:68: nodes[0] "lb-1": links[0].name: there is a link "core" already, first in line 4`,
		`8:81: nodes[0] "lb-1": links[0].check: there is no check "wbe"; did you mean "web"?`,
		`8:102: nodes[0] "lb-1": links[0].backends[1]: bgp is listed twice, first in line 8`,
		`8:107: nodes[0] "lb-1": links[0].backends[2]: "ospf" is not one of bgp, kernel`,
		`9:104: nodes[1] "lb-2": links[0].addresses[0]: 10.255.0.11 is a VIP of service "pos": the probe would go wherever the route ` +
			"leads, not to a server of this host; set allow_vip if that is intended",
		`9:127: nodes[1] "lb-2": links[0].addresses[2]: 10.1.0.1 is listed twice, first in line 9`,
		`9:151: nodes[1] "lb-2": links[0].min_healthy: 4 is more than the 3 addresses`,
		`9:162: nodes[1] "lb-2": links[0].window: must be at least 1, not 0`,
		`9:175: nodes[1] "lb-2": links[0].max_loss: must be at most 100, not 101`,
	}},
	{"overload", []edit{{"", "overload: {type: tcp}\n"}}, []string{
		"23:11: overload: has no target: give the check an address, or use a check of type load",
	}},
	{"overload by a check that is not there", []edit{{"", "overload: load\n"}}, []string{
		`23:11: overload: there is no check "load"`,
	}},
	{"unusable receivers", []edit{{"", `notify:
  - {name: a, webhook: {url: hooks.bank}, services: [atn], sites: [shanghai]}
  - {name: a, syslog: {server: log.bank}}
  - {name: b}
  - {name: c, exec: {command: [/bin/true]}, syslog: {server: "udp://log.bank:514"}}
  - {name: d, snmp: {server: 10.0.0.9}}
  - {name: e, snmp: {server: "10.0.0.9:162", user: u, auth_file: /etc/a}}
`}}, []string{
		`24:30: notify[0] "a": webhook.url: must begin with http:// or https:// and a host`,
		`24:54: notify[0] "a": services[0]: there is no service "atn"; did you mean "atm"?`,
		`24:68: notify[0] "a": sites[0]: there is no site "shanghai"`,
		`25:12: notify[1] "a": name: there are two receivers "a", first in line 24`,
		`25:32: notify[1] "a": syslog.server: "log.bank" must be like udp://host:514, tcp://host:601 or tls://host:6514`,
		`26:5: notify[2] "b": needs one of webhook, exec, syslog and snmp`,
		`27:5: notify[3] "c": needs one of webhook, exec, syslog and snmp`,
		`28:30: notify[4] "d": snmp.server: "10.0.0.9" is not an address and port, as 10.0.0.9:162`,
		`29:52: notify[5] "e": snmp.user: needs auth_file and priv_file`,
	}},
	{"sockets for monitoring", []edit{{"", "control: {monitor_group: zabbix}\n"}}, []string{
		"23:26: control.monitor_group: has no effect without monitor_socket",
	}},
	{"one socket for both", []edit{{"", "control: {socket: /run/a, monitor_socket: /run//a}\n"}}, []string{
		"23:43: control.monitor_socket: is the control socket; the one for monitoring needs a path of its own",
	}},
}
