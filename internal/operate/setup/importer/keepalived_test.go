package importer

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// vrrp returns an instance whose settings start in line 2.
func vrrp(settings string) string {
	return "vrrp_instance web {\n" + settings + "\nvirtual_ipaddress { 10.255.0.10 }\n}\n"
}

func tracked(script, settings string) string {
	return vrrp("track_script { s }\n"+settings) + "vrrp_script s {\n" + script + "\n}\n"
}

func TestKeepalived(t *testing.T) {
	const script = "script /usr/local/bin/check\n"
	const second = "vrrp_instance db {\npriority 90\nvirtual_ipaddress { 10.255.0.20/24 dev eth1 }\ntrack_interface { eth1 }\n}\n"
	testTranslations(t, Keepalived, pair(), []translation{
		{"order by priority", []string{vrrp("state MASTER\npriority 90"), vrrp("priority 110\npreempt_delay 30")},
			[]string{"order: [lb-2, lb-1]", "failback: {delay: 30s}"}},
		{"instances match by VIP", []string{vrrp(""), strings.Replace(vrrp("priority 101"), "web", "VI_1", 1)}, []string{"order: [lb-2, lb-1]"}},
		{"equal priorities", []string{vrrp(""), vrrp("")}, []string{"order: [lb-2, lb-1]", "nodes: {lb-2: 100, lb-1: 100}"}},
		{"weights decide", []string{tracked(script+"weight 20", ""), tracked(script+"weight 10", "")},
			[]string{"order: [lb-1, lb-2]  # by priority: 120, 110", `penalties: {s: "${check_weight}"}`,
				"vars: {check_weight: 10}"}},
		{"weight too small", []string{tracked(script+"weight -2", "priority 150"), tracked(script+"weight -2", "")},
			[]string{"nodes: {lb-1: 150, lb-2: 100}", "penalties: {s: 2}", "TODO the weight is too small"}},
		{"reversed weights", []string{tracked(script+"weight 20 reverse", ""), tracked(script+"weight -20 reverse", "")},
			[]string{"nodes: {lb-2: 120, lb-1: 100}", "penalties: {s: 20}", "invert: true", "TODO the weight is too small"}},
		{"a weight on one node", []string{vrrp("priority 101"), tracked(script+"weight -5", "")}, []string{"vars: {check_weight: 0}"}},
		{"the owner has no weights", []string{tracked(script+"weight -5", "priority 255\nnopreempt"), vrrp("")},
			[]string{"failback: {delay: 0s}", "keepalived ignores a weighted check"}},
		{"strict mode", []string{"global_defs {\nvrrp_strict\n}\n" + vrrp("state MASTER\nnopreempt\npriority 101"), vrrp("")},
			[]string{"failback: {mode: never}"}},
		{"preemption differs", []string{tracked(script+"weight -5", "priority 101\nnopreempt"), tracked(script+"weight -5", "")},
			[]string{"TODO b.conf:1: vrrp_instance: differs in preemption"}},
		{"not translated, and moves the VIP", []string{vrrp("track_file { f }\nvirtual_routes { 0.0.0.0/0 via 10.1.0.1 }")},
			[]string{"TODO a.conf:2: track_file: ", "TODO a.conf:3: virtual_routes: "}},
		{"no shell", []string{tracked(`script "curl -sf http://127.0.0.1:81/h?deep=1&db=1"`, `notify "/bin/tell $(id) a&b" root`)},
			[]string{`path: "/h?deep=1&db=1"`, `command: [/bin/tell, "$(id)", "a&b"]`}},
		{"unquoted arguments", []string{tracked("script /bin/check a b", "")}, []string{"command: [/bin/check]", "ignores the words after"}},
		{"no program", []string{tracked(`script "exit 0"`, "")}, []string{"TODO is not a program"}},
		{"private directory", []string{tracked(`script "test -f /tmp/up"`, "")}, []string{"TODO cannot see /tmp"}},
		{"default timeout", []string{tracked(script+"interval 4", "")}, []string{"interval: 4s\n    timeout: 3990ms"}},
		{"unknown condition", []string{vrrp("@high priority 170")}, []string{"TODO a.conf:2: @high: is the name of no node"}},
		{"late parameters", []string{"$A=1${B}\n$B=70\n$IF=@lb-1\n" + tracked(`script "${_PWD}/x ${_INSTANCE}"`, "$IF priority $A")},
			[]string{"by priority: 170", "command: [/etc/keepalived/x, lb-1]"}},
		{"free text", []string{"global_defs {\nrouter_id $HOSTNAME\nnotification_email {\no'brien@bank.example\n}\n}\n" + vrrp("")},
			[]string{"a.conf:2: router_id"}},
		{"only IPVS", []string{"virtual_server 10.255.0.10 80 {\n}\nvirtual_server 10.255.0.10 443 {\n}\n"},
			[]string{"ports: [80, 443]", "TODO no vrrp_instance says"}},
		{"nopreempt with MASTER", []string{vrrp("state MASTER\nnopreempt\npriority 101"), vrrp("")},
			[]string{"failback: {delay: 0s}", "a.conf:3: nopreempt: keepalived ignores it"}},
		{"one file", []string{vrrp("interface eth0\nunicast_peer { 10.1.0.13 }")},
			[]string{"order: [lb-1, lb-2]", "device: eth0", "only one of the files", "a.conf:3: 10.1.0.13: is not the address"}},
		{"sync group", []string{"vrrp_sync_group G {\ngroup {\nweb\ndb\n}\nnotify_fault /bin/page\n}\n" + vrrp("") + second},
			[]string{"name: G\n", "vips: [10.255.0.10/32, 10.255.0.20/32]", "check: eth1", "= FAULT ]",
				"a.conf:12: vrrp_instance: has another priority"}},
		{"weight in a sync group", []string{"vrrp_sync_group G { group { web } }\n" + tracked(script+"weight 20", "")},
			[]string{"by priority: 100\n", "keepalived ignores a weighted check"}},
		{"braces and comments", []string{"vrrp_instance web{ ! x\npriority 7#y\nvirtual_ipaddress\n{\n10.255.0.10}}"},
			[]string{"by priority: 7", "vips: [10.255.0.10/32]"}},
		{"unknown keywords", []string{vrrp("priorty 150\nalpha_mode {\nx 1\n}\nuse_vmac\nsmtp_alert\nauth_pas s3cr3t")},
			[]string{`a.conf:2: priorty: unknown to rhid import; did you mean "priority"?`, "a.conf:3-5: alpha_mode: unknown", "a.conf:6: use_vmac",
				"a.conf:7: smtp_alert", "a.conf:8: auth_pas: unknown to rhid import\n"}},
		{"undefined script", []string{vrrp("track_script { none }") + "vrrp_script idle {\n" + script + "}"},
			[]string{"a.conf:2: none: no vrrp_script", "a.conf:5-7: vrrp_script: no instance tracks it", "check: always-up"}},
		{"timeout equal to interval", []string{tracked(script+"interval 2\ntimeout 2\nuser nobody\nweight 0 reverse", "")},
			[]string{"timeout: 1990ms", "a.conf:10: user: ", "invert: true"}},
		{"parameters and conditions", []string{"$P=150\n" + vrrp("@lb-1 priority 10\n@^lb-1 priority $P"), vrrp("@lb-2 priority 20")},
			[]string{"by priority: 20, 10"}},
		{"values that differ", []string{vrrp("track_interface { eth0 }"), vrrp("track_interface { ens3 }")},
			[]string{`device: "${check_device}"`, "vars: {check_device: eth0}", "vars: {check_device: ens3}"}},
		{"checks that differ", []string{tracked(script, "priority 101"), tracked(`script "pidof x"`, "")},
			[]string{"TODO b.conf:1: vrrp_instance: also gets the check at a.conf:7", "TODO b.conf:7: script: is not used"}},
		{"command asks the VIP", []string{tracked(`script "dig @10.255.0.10 x"`, "")}, []string{"vip: {bind: always}"}},
		{"addresses with a prefix length", []string{
			vrrp("unicast_src_ip 10.1.0.11/24\nunicast_peer { 10.1.0.12/24 }") + "virtual_server 10.255.0.10/32 80 {\n}\n", vrrp("priority 90"),
		}, []string{"address: 10.1.0.11}", "ports: [80]"}},
		{"a timeout above the interval", []string{tracked(script+"interval 2\ntimeout 5\nfall 3", "")}, []string{"check: {any: [s, s-patient]}"}},
		{"the same with a weight", []string{tracked(script+"interval 2\ntimeout 5\nfall 3\nweight -9", "")},
			[]string{"interval: 5s\n    timeout: 4990ms", "penalties: {s: 9}"}},
		{"link-local VIP", []string{vrrp("virtual_ipaddress { fe80::1/64 }")}, []string{"fe80::1/128 cannot be a routed VIP"}},
		{"process", []string{vrrp("track_process { p }") + "vrrp_track_process p {\nprocess nginx\nquorum 2\n}"},
			[]string{"name: nginx\n    min: 2"}},
		{"HTTP_GET", []string{vrrp("") + "virtual_server 10.255.0.10 80 {\nreal_server 10.9.1.1 8080 {\nHTTP_GET {\n" +
			"url {\npath /up\nstatus_code 204\n}\nconnect_port 81\n}\n}\n}\nvirtual_server 10.255.0.10 53 {\nprotocol UDP\n}"},
			[]string{"ports: [80]\n", "real_server: IPVS's servers never moved the VIP"}},
	})
}

func TestIncludesAreFoundBesideACopiedFile(t *testing.T) {
	t.Chdir(t.TempDir())
	var files []string
	for node, priority := range []string{"100", "150"} {
		dir := pair().Nodes[node].Name
		files = append(files, filepath.Join(dir, "keepalived.conf"))
		writeFile(t, files[node], "include ${_PWD}/conf.d/*\ninclude none/*\n")
		writeFile(t, filepath.Join(dir, "conf.d/web"), vrrp("include /opt/site/priority"))
		writeFile(t, filepath.Join(dir, "conf.d/.web.swp"), "}")
		writeFile(t, filepath.Join(dir, "priority"), "priority "+priority)
	}
	out, err := Import(Keepalived, files, pair())
	text := unwrap(string(out.Config))
	if err != nil || !strings.Contains(text, "order: [lb-2, lb-1]") || !strings.Contains(text, ":2: include: no file matches") {
		t.Errorf("%v\n%s", err, text)
	}
}

func TestNotifyMasterRunsOnlyForItsState(t *testing.T) {
	out, err := importTexts(t, Keepalived, pair(), vrrp(`notify_master "echo 'a  b' $(id) c&d" root`))
	if err != nil {
		t.Fatal(err)
	}
	argv := load(t, todoKey.ReplaceAllString(out, ""), "lb-1").Notify[0].Exec.Command
	for state, want := range map[string]string{"MASTER": "a  b $(id) c&d\n", "BACKUP": ""} {
		got, err := exec.CommandContext(t.Context(), argv[0], slices.Concat(argv[1:], []string{"INSTANCE", "web", state, "100"})...).Output()
		if err != nil || string(got) != want {
			t.Errorf("%s: got %q, %v; want %q", state, got, err, want)
		}
	}
}

func TestCommandChecks(t *testing.T) {
	const command, shell = "{type: exec, command: [", "], shell: true}"
	for line, want := range map[string]string{
		"/usr/bin/killall -0 haproxy":      "{type: process, name: haproxy}",
		"timeout 2s pidof nginx":           "{type: process, name: nginx}",
		"killall haproxy":                  command + "killall, haproxy]}",
		"pgrep -f 'java.*app'":             command + `pgrep, "-f", "java.*app"]}`,
		"nc -z -w 1 127.0.0.1 3306":        `{type: tcp, address: "127.0.0.1:3306"}`,
		"nc -zu 127.0.0.1 53":              command + `nc, "-zu", 127.0.0.1, 53]}`,
		"curl -skf https://[::1]/a?b":      `{type: https, address: "[::1]:443", path: "/a?b", expect_status: [200-399], skip_verify: true}`,
		"curl -I http://localhost:81":      `{type: http, address: "localhost:81", path: /, method: HEAD, expect_status: [200-599]}`,
		"curl -fL http://localhost":        command + `curl, "-fL", "http://localhost"]}`,
		"pidof a || exit 1":                command + `"pidof a || exit 1"` + shell,
		"ls child?.pid":                    command + `"ls child?.pid"` + shell,
		"ls /run/child[12].pid":            command + `"ls /run/child[12].pid"` + shell,
		"ls /run/{a,b}.pid":                command + `"ls /run/{a,b}.pid"` + shell,
		"ls '/run/child?.pid'":             command + `ls, "/run/child?.pid"]}`,
		"type haproxy":                     command + `"type haproxy"` + shell,
		"curl -f http://a/?b=1&c=2":        command + `"curl -f http://a/?b=1&c=2"` + shell,
		"exit 0":                           command + `"exit 0"` + shell,
		`test "$(cat /run/role)" = active`: command + `"test \"$(cat /run/role)\" = active"` + shell,
	} {
		at := new(source).directive(place{}, "script")
		if diff := cmp.Diff(want, new(instance).commandCheck(at, "s", line).fields.String()); diff != "" {
			t.Errorf("%s:\n%s", line, diff)
		}
	}
}

func TestConditionsFollowTheConfigID(t *testing.T) {
	text := vrrp("@high priority 170\n@^high priority 20")
	named, dotted := pair(), pair()
	named.ConfigIDs = []string{"low", "high"}
	dotted.Nodes[1].Name = "high.bank.example"
	for _, o := range []Options{named, dotted} {
		if out, err := importTexts(t, Keepalived, o, text, text); err != nil || !strings.Contains(out, ", lb-1]  # by priority: 170, 20") {
			t.Errorf("%v\n%s", err, out)
		}
	}
}

func TestVirtualServerGroupIsKeepaliveds(t *testing.T) {
	testTranslations(t, Keepalived, pair(), []translation{{
		"addresses",
		[]string{"virtual_server_group web {\n10.255.0.10 80\n10.255.0.10 8443\n10.255.0.20-29 25\nfwmark 1\n}\n"},
		[]string{"ports: [80, 8443]", "ports: [25]", "TODO no vrrp_instance says", "TODO only the first address"},
	}})
	_, err := importTexts(t, Keepalived, pair(), "virtual_server_group web {\nfwmark 1\n}\n")
	if err == nil || !strings.Contains(err.Error(), "import the node's main file") {
		t.Errorf("a group without an address: %v", err)
	}
}

func TestRoomForFurtherVIPsAvoidsOtherHosts(t *testing.T) {
	for vip, want := range map[string]string{
		"10.255.0.10/24": "10.255.0.0/24", // a subnet of its own
		"10.1.0.100/24":  "10.1.0.96/28",
		"10.1.0.100":     "10.1.0.96/28",
		"10.1.2.100/22":  "10.1.2.96/28", // The nodes are in its LAN, though not in its /24.
		"10.1.0.9/24":    "10.1.0.8/31",  // beside the nodes
		"10.1.0.10/24":   "10.1.0.10/32",
		"10.1.0.250/24":  "10.1.0.248/30", // The LAN's last addresses may be routers'.
		"10.1.0.120/25":  "10.1.0.120/30",
	} {
		out, err := importTexts(t, Keepalived, pair(), "vrrp_instance web {\nvirtual_ipaddress {\n"+vip+"\n}\n}\n")
		if err != nil || !strings.Contains(out, "\nallow: ["+want+"] ") {
			t.Errorf("%s: %v; want %s\n%s", vip, err, want, out)
		}
	}
}
