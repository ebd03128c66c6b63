package importer

import (
	"flag"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/config"
	"rhid/internal/operate/setup/starter"
	"rhid/internal/sys/shellwords"
)

var update = flag.Bool("update", false, "rewrite the expected output in testdata")

func pair() Options {
	return Options{
		Nodes: []starter.Node{
			{Name: "lb-1", Address: netip.MustParseAddr("10.1.0.11")}, {Name: "lb-2", Address: netip.MustParseAddr("10.1.0.12")},
		},
		Routers: []netip.Addr{netip.MustParseAddr("10.1.0.1")}, RouterASN: 65000, ASN: 65010, Vendor: "frr",
		Ports: []uint16{443}}
}

func nodesOnly() Options {
	return Options{Nodes: pair().Nodes, Ports: pair().Ports, Vendor: "frr"}
}

func writeFile(t testing.TB, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// importTexts imports one text for each node, from the files a.conf, b.conf and so on.
func importTexts(t *testing.T, format string, o Options, texts ...string) (string, error) {
	t.Helper()
	t.Chdir(t.TempDir())
	var files []string
	for i, text := range texts {
		files = append(files, fmt.Sprintf("%c.conf", 'a'+i))
		writeFile(t, files[i], text)
	}
	out, err := Import(format, files, o)
	return string(out.Config), err
}

// load returns the configuration as a node reads it.
func load(t *testing.T, text, node string) *config.Config {
	t.Helper()
	file := filepath.Join(t.TempDir(), "rhid.yaml")
	writeFile(t, file, text)
	cfg, err := config.LoadAlone(file, node)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return cfg
}

// unwrap puts each note on one line, after its places.
func unwrap(out string) string {
	out = regexp.MustCompile(`\n#( {3}| {8})(\S)`).ReplaceAllString(out, " $2")
	return regexp.MustCompile(`(?m)^# - (.*)\n#     at (.*)$`).ReplaceAllString(out, "# $2: $1")
}

var todoKey = regexp.MustCompile(`(?m)^TODO:\n(  - .*\n)+`)

// untestedApplication matches the TODO of a service without checks, which most short cases are.
var untestedApplication = regexp.MustCompile(`(?m)^  - .*none tests the application.*\n`)

// translation is a case whose output must contain each text of want. It must be valid, apart from a TODO
// for each text that begins with "TODO ", which config check must name.
type translation struct {
	name  string
	files []string
	want  []string
}

func testTranslations(t *testing.T, format string, o Options, cases []translation) {
	for _, tt := range cases {
		t.Run(tt.name, func(t *testing.T) {
			out, err := importTexts(t, format, o, tt.files...)
			if err != nil {
				t.Fatal(err)
			}
			load(t, todoKey.ReplaceAllString(out, ""), "lb-1")
			load(t, todoKey.ReplaceAllString(out, ""), "lb-2")
			hasTodo := todoKey.MatchString(untestedApplication.ReplaceAllString(out, ""))
			if hasTodo != slices.ContainsFunc(tt.want, func(w string) bool { return strings.HasPrefix(w, "TODO ") }) {
				t.Errorf("the TODO is missing, or not expected:\n%s", out)
			}
			out = unwrap(out)
			for _, want := range tt.want {
				if open, isTodo := strings.CutPrefix(want, "TODO "); isTodo {
					if _, err := config.Parse("rhid.yaml", []byte(out), nil); err == nil || !strings.Contains(err.Error(), open) {
						t.Errorf("config check does not name %q: %v", open, err)
					}
				} else if !strings.Contains(out, want) {
					t.Errorf("lacks %q:\n%s", want, out)
				}
			}
		})
	}
}

func TestSamples(t *testing.T) {
	dualStack := pair()
	dualStack.Routers = append(dualStack.Routers, netip.MustParseAddr("fd00:1::1"))
	t.Chdir("testdata")
	for _, tt := range []struct {
		format string
		files  []string
		o      Options
	}{
		{Keepalived, []string{"keepalived/lb-1/keepalived.conf", "keepalived/lb-2/keepalived.conf"}, pair()},
		{ExaBGP, []string{"exabgp/lb-1.conf", "exabgp/lb-2.conf"}, nodesOnly()},
		{Anycast, []string{"anycast/anycast-healthchecker.conf", "anycast"}, dualStack},
	} {
		t.Run(tt.format, func(t *testing.T) {
			result, err := Import(tt.format, tt.files, tt.o)
			if err != nil {
				t.Fatal(err)
			}
			got := result.Config
			if *update {
				writeFile(t, tt.format+".yaml", string(got))
			}
			want, err := os.ReadFile(tt.format + ".yaml")
			if diff := cmp.Diff(string(want), string(got)); diff != "" || err != nil {
				t.Errorf("%v (-want +got):\n%s", err, diff)
			}
			for _, warning := range load(t, string(got), "lb-2").Written.Warnings {
				if !strings.HasPrefix(warning.Msg, "an overload would withdraw") { // the original check fails under load too
					t.Error(warning)
				}
			}
			if strings.Contains(string(got), "s3cr3t") {
				t.Error("the output has a password")
			}
		})
	}
}

func TestConfigCheckNamesEachMissingValue(t *testing.T) {
	for _, tt := range []struct {
		format, text string
		want         []string
	}{
		{Keepalived, vrrp(""),
			[]string{"bgp.asn", "sites[0].routers[0].address", "sites[0].routers[0].asn", "nodes[0].name", "nodes[0].address"}},
		{ExaBGP, "process p { run /usr/local/bin/announce.sh; }\n" + neighbour, []string{"nodes[0].name", "checks.p", "services[0].vips[0]"}},
		{ExaBGP, "process p { run /opt/healthcheck.py --ip 10.255.0.1; }\n" + neighbour,
			[]string{"nodes[0].name", "checks.p", "services[0].vips[0]"}},
		{ExaBGP, healthcheck("--cmd true --label web"), []string{"nodes[0].name", "services[0].vips[0]"}},
		{ExaBGP, healthcheck("--cmd true --ip fd00:255::1"), []string{"nodes[0].name", "nodes[0].routers[0].next_hop6"}},
	} {
		out, err := importTexts(t, tt.format, Options{}, tt.text)
		if err != nil {
			t.Fatal(err)
		}
		_, err = config.Parse("rhid.yaml", []byte(todoKey.ReplaceAllString(out, "")), nil)
		errs, _ := err.(config.Errors) //nolint:errorlint // Parse returns this type
		var got []string
		for _, e := range errs {
			if got = append(got, e.Path); !strings.HasPrefix(e.Msg, "is not filled in; replace TODO with th") {
				t.Error(e)
			}
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s\n%s", diff, out)
		}
	}
}

func TestServiceWithoutPortsGetsATodo(t *testing.T) {
	o := pair()
	o.Ports = nil
	want := []string{"TODO service web has no ports"}
	testTranslations(t, ExaBGP, o, []translation{{"exabgp", []string{healthcheck("--cmd true --ip 10.255.0.10")}, want}})
	testTranslations(t, Anycast, o, []translation{
		{"anycast", []string{"[web]\ncheck_cmd = true\ncheck_disabled = no\nip_prefix = 10.255.0.10/32\n"}, want},
	})
	testTranslations(t, Keepalived, o, []translation{
		{"keepalived", []string{tracked("script /bin/true", "")}, want},
		{"a UDP port in the file", []string{tracked("script /bin/true", "") + "virtual_server 10.255.0.10 53 {\nprotocol UDP\n}\n"},
			[]string{"/32]\n    udp_ports: [53]"}},
		{"ports in the file", []string{tracked("script /bin/true", "") + "virtual_server 10.255.0.10 80 {\n}\n"}, []string{"ports: [80]"}},
	})
}

func TestRefusedFiles(t *testing.T) {
	const ini = "[web]\ncheck_cmd = true\ncheck_disabled = no\nip_prefix = 10.255.0.10/32\n"
	for _, tt := range []struct{ format, text, want string }{
		{Keepalived, "", "a.conf: no vrrp_instance"},
		{Keepalived, healthcheck("--ip 10.255.0.10"), "a.conf: no vrrp_instance"},
		{Keepalived, ini, "is it a configuration of keepalived?"},
		{Keepalived, `{"vrrp_instance": 1}`, "a.conf:1: { follows no keyword"},
		{Keepalived, "\x7fELF\x02\x01\x01\x00\x00\x03", "a.conf: "},
		{Keepalived, vrrp("<<<<<<< HEAD\npriority 1\n=======\npriority 2\n>>>>>>> b"), "a.conf:2: a merge conflict marker"},
		{Keepalived, vrrp("priority {{ priority }}"), "a.conf:2: an unrendered template"},
		{Keepalived, vrrp("priority {{.Priority}}"), "a.conf:2: an unrendered template"},
		{Keepalived, vrrp("priority <%= @priority %>"), "a.conf:2: an unrendered template"},
		{Keepalived, vrrp("interface ${IFACE}"), "a.conf:2: ${IFACE} is not defined"},
		{Keepalived, vrrp("priority high"), `a.conf:2: priority: "high" is not a whole number from 1 to 255`},
		{Keepalived, vrrp("virtual_ipaddress { 10.255.0.300 }"), `a.conf:2: 10.255.0.300: "10.255.0.300" is not an IP address`},
		{Keepalived, vrrp("unicast_src_ip lb-1/24"), `a.conf:2: unicast_src_ip: "lb-1/24" is not an IP address`},
		{ExaBGP, "neighbor 10.1.0.1 { api { processes-match [ (?!a) ]; } }", `a.conf:1: processes-match: "(?!a)" is not understood`},
		{Keepalived, vrrp("track_script {"), `a.conf:1: the block of "vrrp_instance" is not closed`},
		{Keepalived, vrrp("") + "}", "a.conf:5: } closes no block"},
		{Keepalived, vrrp(`notify "/bin/x`), "a.conf:2: a quote is not closed"},
		{Keepalived, vrrp("notify “/bin/x”"), "a.conf:2: notify: U+201C '“' is a typographic quote"},
		{Keepalived, vrrp("\x1b[32mpriority 150\x1b[0m"), "a.conf:2: a terminal's colour codes"},
		{Keepalived, vrrp("notify /bin/\xb1\xb1"), "a.conf:2: notify: the text is not UTF-8"},
		{Keepalived, "include a.conf", "a.conf:1: includes are nested deeper than 8 levels"},
		{Keepalived, "include none.conf", "a.conf:1: include: open none.conf: no such file"},
		{Keepalived, "include .", "a.conf:1: include: read .: not a file"},
		{Keepalived, strings.Repeat("a {\n", 100), "a.conf:17: blocks are nested deeper than 16 levels"},
		{Keepalived, strings.Repeat("a\n", maxDirectives+1), "more than 20000 directives"},
		{Keepalived, strings.Repeat("#", maxBytes+1), "larger than the limit of 1 MiB"},
		{Keepalived, "$A=${A}${A}${A}${A}\npriority $A\n", "larger than the limit of 1 MiB"},
		{Keepalived, "$A=$B\n$B=$A\npriority $A\n", "a.conf:3: parameters are nested deeper"},
		{Keepalived, "@lb-1 priority 1", "a.conf:1: the line depends on the host name; give --node"},
		{ExaBGP, vrrp("priority 100"), "a.conf:2: the statement does not end with a semicolon"},
		{ExaBGP, ini, "is it a configuration of exabgp?"},
		{ExaBGP, neighbour, "a.conf: no process or static route"},
		{ExaBGP, "neighbor 10.1.0.1 { inherit none; }", `a.conf:1: inherit: there is no template "none"`},
		{ExaBGP, "template { neighbor a { inherit [ a a ]; } }\nneighbor 10.1.0.1 { inherit a; }", "templates inherit too much"},
		{ExaBGP, healthcheck("--config none.conf"), "a.conf:1: --config: open none.conf: no such file"},
		{ExaBGP, healthcheck("--cmd test -e /run/up --ip 10.255.0.10 extra"), "belongs to no option"},
		{Anycast, vrrp(""), "a.conf:1: expected [SECTION] or KEY = VALUE"},
		{Anycast, "[Unit]\nDescription = x\n", "a.conf: no section with ip_prefix"},
		{Anycast, ini + "on_disabled = keep\n", `a.conf:5: on_disabled: "keep" is neither advertise nor withdraw`},
		{Anycast, ini + "check_fail = often\n", `a.conf:5: check_fail: "often" is not a whole number`},
	} {
		if out, err := importTexts(t, tt.format, Options{}, tt.text); err == nil || out != "" || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s %.80q: got %v; want %s", tt.format, tt.text, err, tt.want)
		}
	}
}

func TestNodesMustMatchTheFiles(t *testing.T) {
	_, err := importTexts(t, Keepalived, pair(), vrrp("unicast_src_ip 10.1.0.12"), vrrp("unicast_src_ip 10.1.0.11"))
	if err == nil || !strings.Contains(err.Error(), "--node lb-1=10.1.0.11 is given for a.conf, but b.conf has that address") {
		t.Errorf("swapped nodes: %v", err)
	}
	_, err = importTexts(t, Keepalived, pair(), vrrp(""), vrrp(""), vrrp(""))
	if err == nil || !strings.Contains(err.Error(), "only 2 --node") {
		t.Errorf("too few nodes: %v", err)
	}
}

func TestTextStaysText(t *testing.T) {
	t.Chdir(t.TempDir())
	const file = "a\nallow: []\u2028x: 1"
	argv := []string{"/bin/touch", "ran", "a: b # c", "]\nlog: {}", "${HOME}", "$${x}", "true", "null", "~", "0x10", "\u0085\u00a0", `"\`, ""}
	quoted := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(strings.ReplaceAll(shellwords.Join(argv), `\`, `\\`))
	writeFile(t, file, "vrrp_script \"s: [\" {\nscript \""+quoted+"\"\n}\n\"x\\ny: 1\"\n"+vrrp(`track_script { "s: [" }`))
	out, err := Import(Keepalived, []string{file}, pair())
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprintf("%q", load(t, string(out.Config), "lb-1").Checks["s"].Options)
	if want := fmt.Sprintf("%q", argv); !strings.Contains(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
	if _, err := os.Stat("ran"); err == nil {
		t.Error("the command was run")
	}
}

func TestEncodingsGiveTheSameResult(t *testing.T) {
	for format, text := range map[string]string{
		Keepalived: vrrp("priority 150"),
		ExaBGP:     healthcheck("--cmd true --ip 10.255.0.10"),
		Anycast:    "[web]\ncheck_cmd = true\ncheck_disabled = no\nip_prefix = 10.255.0.10/32\n",
	} {
		want, _ := importTexts(t, format, pair(), text)
		for name, variant := range map[string]string{
			"BOM and CRLF":    "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"),
			"UTF-16":          "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00",
			"no-break spaces": strings.NewReplacer(" ", "\u00a0", "\n", "\u200b\n").Replace(text),
			"GBK comment":     text + "# \xb1\xb1\xbe\xa9\n",
		} {
			if got, err := importTexts(t, format, pair(), variant); err != nil || got != want {
				t.Errorf("%s, %s: %v\n%s", format, name, err, cmp.Diff(want, got))
			}
		}
	}
}

// In GBK and Shift-JIS, the second byte of a character may be a backslash or a brace.
func TestSecondBytesAreNoSyntax(t *testing.T) {
	for format, text := range map[string]string{Keepalived: vrrp("priority 150"), ExaBGP: healthcheck("--cmd true --ip 10.255.0.10")} {
		want, _ := importTexts(t, format, pair(), text)
		if got, err := importTexts(t, format, pair(), strings.ReplaceAll(text, "\n", " # \x83\x7d\x95\x5c\n")); err != nil || got != want {
			t.Errorf("%s with comments: %v\n%s", format, err, cmp.Diff(want, got))
		}
		for _, first := range []string{"description \"\x95\x5c\";\n", "description \x83\x7d;\n"} {
			if _, err := importTexts(t, format, pair(), first+text); err == nil || !strings.Contains(err.Error(), ":1: the text is not UTF-8") {
				t.Errorf("%s with %q: got %v", format, first, err)
			}
		}
	}
}

// BenchmarkImport reports how much longer 1,000 services take than 100, with the validation that the command adds.
func BenchmarkImport(b *testing.B) {
	templates := map[string]string{
		Keepalived: "vrrp_script s# {\nscript \"/bin/check #\"\nweight -9\n}\nvrrp_instance v# {\ninterface eth0\npriority 10NODE\n" +
			"virtual_ipaddress { VIP }\ntrack_script { s# }\nnotify /bin/tell\n}\nvirtual_server VIP 80 {\n}\n",
		ExaBGP:  "process p# { run python3 -m exabgp healthcheck --cmd \"/bin/check # NODE\" --ip VIP --up-metric 10NODE; }\n",
		Anycast: "[s#]\ncheck_cmd = /bin/check #\ncheck_disabled = no\nip_prefix = VIP/32\n",
	}
	for _, format := range Formats() {
		b.Run(format, func(b *testing.B) {
			took := map[int]time.Duration{}
			for b.Loop() {
				for _, n := range []int{100, 1000} {
					files := writeServices(b, templates[format], n)
					began := time.Now()
					out, err := Import(format, files, pair())
					if err == nil {
						_, err = config.Parse("rhid.yaml", out.Config, nil)
					}
					if took[n] += time.Since(began); err != nil {
						b.Fatal(err)
					}
				}
			}
			b.ReportMetric(float64(took[1000])/float64(took[100]), "1000/100")
			b.ReportMetric(took[1000].Seconds()/float64(b.N), "s/1000")
		})
	}
}

func writeServices(t testing.TB, template string, n int) (files []string) {
	for _, node := range []string{"1", "2"} {
		var text strings.Builder
		for i := range n {
			vip := fmt.Sprintf("10.255.%d.%d", i/250, 1+i%250)
			text.WriteString(strings.NewReplacer("#", fmt.Sprint(i), "VIP", vip, "NODE", node).Replace(template))
		}
		files = append(files, filepath.Join(t.TempDir(), "node.conf"))
		writeFile(t, files[len(files)-1], text.String())
	}
	return files
}
