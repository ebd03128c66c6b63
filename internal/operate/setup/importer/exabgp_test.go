package importer

import (
	"strings"
	"testing"
)

const neighbour = "neighbor 10.1.0.1 {\nlocal-address 10.1.0.11;\nlocal-as 65010;\npeer-as 65000;\n}\n"

func healthcheck(options string) string {
	return "process web { run python3 -m exabgp healthcheck " + options + "; }\n" + neighbourOf("web")
}

// neighbourOf returns a neighbour that gets the routes of these processes.
func neighbourOf(processes string) string {
	return strings.Replace(neighbour, "}", "api { processes [ "+processes+" ]; } }", 1)
}

// withProcess adds the process db in line 1, and names both processes.
func withProcess(options, text string) string {
	return "process db { run exabgp healthcheck --cmd true " + options + "; }\n" + strings.Replace(text, "[ web ]", "[ web, db ]", 1)
}

func iBGP(text string) string {
	return strings.NewReplacer("65000", "65010", "local-address 10.1.0.11;", "").Replace(text)
}

func onSecondNode(text string) string { return strings.ReplaceAll(text, "10.1.0.11", "10.1.0.12") }

func TestExaBGP(t *testing.T) {
	const web = "--cmd true --ip 10.255.0.10 "
	testTranslations(t, ExaBGP, nodesOnly(), []translation{
		{"anycast", []string{healthcheck(web), onSecondNode(healthcheck(web))},
			[]string{"announcers: all", "metric: {base: 100, step: 0}", "all_down: announce", "bind: always", "asn: 65000\n        multihop: 64"}},
		{"default timers", []string{healthcheck(web + "--disable /run/off")}, []string{"check: {any: [web, web-patient]}",
			"interval: 2330ms\n    timeout: 2320ms\n    fall: 3\n    rise: 3\n    maintenance_file: /run/off",
			"interval: 5s\n    timeout: 4990ms\n    fall: 1\n    rise: 3\n    maintenance_file: /run/off"}},
		{"only one node needs two checks", []string{healthcheck(web + "--fall 1"), onSecondNode(healthcheck(web))},
			[]string{"check: {any: [web, web-patient]}", "4990ms"}},
		{"a process that no neighbour names", []string{"process db { run exabgp healthcheck --ip 10.255.0.20; }\n" + healthcheck(web)},
			[]string{"vips: [10.255.0.10/32]", "a.conf:1: process: no neighbour names it"}},
		{"an unnamed process with the same VIP", []string{"process db { run exabgp healthcheck --ip 10.255.0.10; }\n" + healthcheck(web)},
			[]string{"services:\n  - name: web\n"}},
		{"named on one node only", []string{withProcess("--ip 10.255.0.20", healthcheck(web)),
			onSecondNode(strings.Replace(withProcess("--ip 10.255.0.20", healthcheck(web)), ", db", "", 1))}, []string{"order: [lb-1]\n"}},
		{"no process is named", []string{"process web { run exabgp healthcheck " + web + "; }\n" + neighbour},
			[]string{"TODO a.conf:1: process: no neighbour names it"}},
		{"named by a pattern", []string{strings.Replace(withProcess("--ip 10.255.0.20", healthcheck(web)),
			"processes [ web, db ]", `processes-match [ "^[d]b" ]`, 1)}, []string{"vips: [10.255.0.20/32]"}},
		{"one process has a next hop", []string{withProcess("--ip 10.255.0.20 --next-hop 10.1.0.99", healthcheck(web))},
			[]string{"TODO a.conf:1: --next-hop: rhid gives a router one next hop for all VIPs of a family, here the session's own"}},
		{"two next hops", []string{withProcess("--ip 10.255.0.20 --next-hop 10.1.0.99", healthcheck(web+"--next-hop 10.1.0.98"))},
			[]string{"next_hop: 10.1.0.99", "TODO a.conf:2: --next-hop: "}},
		{"the next hop is the session's address", []string{withProcess("--ip 10.255.0.20 --next-hop 10.1.0.11", healthcheck(web))}, nil},
		{"a next hop for each family", []string{withProcess("--ip fd00:255::1 --next-hop fd00:1::11", healthcheck(web)),
			onSecondNode(withProcess("--ip fd00:255::1 --next-hop fd00:1::12", healthcheck(web)))},
			[]string{`next_hop6: "fd00:1::11"`, `next_hop6: "fd00:1::12"`}},
		{"a next hop for each neighbour", []string{
			"neighbor 10.1.0.1 { local-as 1; peer-as 2; static { route 10.255.0.1/32 next-hop 10.1.0.98; } }\n" +
				"neighbor 10.2.0.1 { local-as 1; peer-as 2; static { route 10.255.0.1/32 next-hop 10.2.0.98; } }"},
			[]string{"next_hop: 10.1.0.98", "next_hop: 10.2.0.98"}},
		{"order by AS path", []string{healthcheck(web + "--withdraw --as-path '65010 65010'"), onSecondNode(healthcheck(web + "--withdraw"))},
			[]string{"order: [lb-2, lb-1]", "step: 100"}},
		{"order by local preference", []string{iBGP(healthcheck(web + "--local-preference 50")), iBGP(healthcheck(web))},
			[]string{"order: [lb-2, lb-1]", "step: 100", "TODO b.conf:1: process: keeps its clients when its check fails"}},
		{"private directory", []string{healthcheck(web + "--disable /tmp/off")}, []string{"TODO --disable: rhid's units cannot see /tmp"}},
		{"chosen neighbours", []string{healthcheck(web + "--neighbor 10.1.0.1")}, []string{"TODO --neighbor: "}},
		{"announce and inet4", []string{strings.Replace(neighbour, "}",
			"family { inet4 unicast; }\nannounce { ipv4 { unicast 10.255.0.1/32 next-hop self med 5; } }\n}", 1)},
			[]string{"families: [ipv4]", "vips: [10.255.0.1/32]", "base: 5"}},
		{"order by metric", []string{healthcheck(web + "--up-metric=30"), onSecondNode(healthcheck(web + "--up-metric 10"))},
			[]string{"order: [lb-2, lb-1]", "metric: {base: 10, step: 20}"}},
		{"VIPs of one process", []string{healthcheck(web + "--ip 10.255.0.16/31 --deaggregate-networks --no-ip-setup")},
			[]string{"vips: [10.255.0.10/32, 10.255.0.16/32, 10.255.0.17/32]", "some MEDs change", "bind: never"}},
		{"short options", []string{healthcheck("-c 'nc -z localhost 80' -i10 -f 4 -t 3 --ip 10.255.0.0/16 --withdraw --disable /run/off -s")},
			[]string{"type: tcp", "interval: 10s\n    fast_interval: 4s\n    timeout: 3s", "maintenance: withdraw", "short_prefixes", "--silent: "}},
		{"attributes", []string{healthcheck(web + "--community '1:1 1:2' --large-community 1:2:3 --next-hop 10.1.0.99 --local-preference 9")},
			[]string{`communities: ["1:1", "1:2", "1:2:3"]`, "next_hop: 10.1.0.99", "--local-preference: is only sent over iBGP"}},
		{"version 3", []string{"group edge {\nlocal-as 1.10;\npeer-as 65000;\nneighbor 10.1.0.1 {\nmd5 x;\ngraceful-restart;\nprocess web {\n" +
			"run /usr/bin/python -m exabgp.application.healthcheck \\\n" + web + ";\n}\n}\n}"},
			[]string{"asn: 65546", "password_file: ", "vips: [10.255.0.10/32]", "a.conf:6: graceful-restart: "}},
		{"a router for each node", []string{healthcheck(web), onSecondNode(strings.Replace(healthcheck(web), "10.1.0.1 ", "10.2.0.1 ", 1))},
			[]string{"address: 10.1.0.12\n    routers:\n", "- address: 10.2.0.1"}},
		{"a process for each family", []string{withProcess("--ip fd00:255::1/128", healthcheck(web)) +
			"neighbor fd00:1::1 { local-as 65010; peer-as 65000; api { processes [ web db ]; } family { ipv6 unicast; ipv4 flow; } }"},
			[]string{`vips: ["fd00:255::1/128"]`, "families: [ipv4]", "families: [ipv6]", "ipv4: rhid announces only"}},
		{"static routes", []string{strings.Replace(neighbour, "}", "static {\nroute 10.255.0.1/32 next-hop self med 5 community [1:1 1:2] "+
			"origin igp;\nroute 10.255.1.0/24 {\nnext-hop self;\n}\nroute 0.0.0.0/0 next-hop self;\n}\n}", 1)},
			[]string{"base: 5", `["1:1", "1:2"]`, "vips: [10.255.1.0/24]", "a.conf:6: origin: ", "a.conf:10: route: 0.0.0.0/0 cannot be"}},
	})
}

func TestAnycastHealthchecker(t *testing.T) {
	const web = "[web]\nip_prefix = 10.255.0.10/32\n"
	testTranslations(t, Anycast, pair(), []translation{
		{"no shell", []string{web + "check_disabled = no\nCheck_Cmd = /bin/check a|b\n  'c d'\n"},
			[]string{`command: [/bin/check, "a|b", "c d"]`, "interval: 10s\n    timeout: 2s\n    fall: 2\n    rise: 2", "announcers: all"}},
		{"quoted command", []string{web + "check_disabled = no\ncheck_cmd = \"killall -0 named\"\n"}, []string{"name: named"}},
		{"disabled and advertised", []string{web + "check_cmd = false\non_disabled = 'Advertise'\n"},
			[]string{"check: always-up", "a.conf:3: check_cmd: is not run"}},
		{"old and unknown keys", []string{web + "check_cmd = true\ncheck_disabled = 0\non_disable = withdraw\ncheck_fall = 1\n"},
			[]string{"a.conf:5: on_disable: ", `a.conf:6: check_fall: unknown to rhid import; did you mean "check_fail"?`}},
	})
}
