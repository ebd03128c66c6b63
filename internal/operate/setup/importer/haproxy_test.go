package importer

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/internal/config/strict"
	"rhid/internal/operate/setup/starter"
)

const (
	threeBackends = "\nbackend a\n server s 10.9.1.1:1 check\nbackend b\n server s 10.9.1.2:1 check\nbackend c\n server s 10.9.1.3:1 check\n"
	webAndATM     = "frontend www\n mode http\n bind :80\n default_backend a\n" +
		"frontend terminals\n bind :9100\n default_backend b" + threeBackends
)

func sampleOfHAProxy(tb testing.TB, name string) string {
	tb.Helper()
	data, err := os.ReadFile(filepath.Join("testdata/haproxy", name))
	if err != nil {
		tb.Fatal(err)
	}
	return string(data)
}

// importWithHAProxy imports one file of keepalived for both nodes, with the files a.cfg, b.cfg and so on.
func importWithHAProxy(t *testing.T, keepalived string, texts ...string) (Result, error) {
	t.Helper()
	t.Chdir(t.TempDir())
	o := pair()
	o.Ports = nil
	for i, text := range texts {
		o.HAProxyFiles = append(o.HAProxyFiles, fmt.Sprintf("%c.cfg", 'a'+i))
		writeFile(t, o.HAProxyFiles[i], text)
	}
	writeFile(t, "a.conf", keepalived)
	return Import(Keepalived, []string{"a.conf", "a.conf"}, o)
}

// frontends returns some frontends, each with a port and a backend of its own.
func frontends(count int) (text string) {
	for i := range count {
		text += fmt.Sprintf("frontend f%d\nbind :%d\ndefault_backend b%[1]d\nbackend b%[1]d\nserver s 10.9.1.1:1 check\n", i, 9000+i)
	}
	return text
}

func TestEachCertificateGetsACheckThatOnlyWarns(t *testing.T) {
	const text = "listen www\nbind :443 ssl crt /etc/www.pem crt '/etc/my certs/'\nbind :8443 ssl crt /etc/www.pem\nbind 127.0.0.1:19443\n" +
		"server s 10.9.1.1:1 check\nlisten sni\nbind :444\nserver s abns@in\n" +
		"listen inner\nbind abns@in ssl crt /etc/inner.pem\nserver s 10.9.1.1:1 check\n" +
		"listen elsewhere\nbind 10.1.0.11:445 ssl crt /etc/other.pem\nserver s 10.9.1.1:1 check\n"
	first, err := importWithHAProxy(t, vrrp(""), text)
	if err != nil {
		t.Fatal(err)
	}
	additions := first.HAProxyAdditions[0].Content
	want := []string{
		"bind 127.0.0.1:19444 ssl crt /etc/www.pem", `bind 127.0.0.1:19445 ssl crt "/etc/my certs/"`,
		"bind 127.0.0.1:19446 ssl crt /etc/inner.pem",
	}
	if diff := cmp.Diff(want, regexp.MustCompile(`bind .*`).FindAllString(additions, -1)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	again, err := importWithHAProxy(t, vrrp(""), text+additions)
	if err != nil || again.HAProxyAdditions != nil {
		t.Errorf("a second import: %v, %v", err, again.HAProxyAdditions)
	}
	for _, result := range []Result{first, again} {
		out := unwrap(string(result.Config))
		const check = "check: {all: [haproxy-web, {any: [certificate-www, certificate-my-certs, certificate-inner, always-passes]}]}"
		if !strings.Contains(out, check) || !strings.Contains(out, "/etc/my certs/ has several certificates") {
			t.Errorf("want %s:\n%s", check, out)
		}
		cfg := load(t, out, "lb-1")
		prober, err := cfg.Checks["always-passes"].Options.Prober(checks.Target{})
		if err != nil {
			t.Fatal(err)
		}
		if got := prober.Probe(t.Context()); !got.OK || cfg.Written.Warnings != nil {
			t.Errorf("always-passes gives %+v; the warnings are %v", got, cfg.Written.Warnings)
		}
	}
}

func TestNotesBeginWithWhatToDoAndAreWrapped(t *testing.T) {
	result, err := importWithHAProxy(t, vrrp("virtual_router_id 1\nnotify /bin/tell"), sampleOfHAProxy(t, "debian.cfg"))
	if err != nil {
		t.Fatal(err)
	}
	_, notes, _ := strings.Cut(string(result.Config), "keepalived: true\n\n")
	order := regexp.MustCompile(`(?s)^# Do this before you go live:\n# - HAProxy lacks.*notify: runs as.*` +
		`\n# Not translated:.*virtual_router_id`)
	if !order.MatchString(notes) || regexp.MustCompile(`.{101}`).MatchString(notes) {
		t.Error(notes)
	}
}

func TestHAProxyRoutes(t *testing.T) {
	frontend := func(lines string) string { return "frontend f\n" + lines + threeBackends }
	toA := func(binds string) string { return frontend(binds + "\ndefault_backend a") }
	rules := func(lines string) string { return toA("bind :80,:81,:82\n" + lines) }
	conditional := func(condition string) string {
		return "global\nsetenv SITE bj\n" + toA(".if "+condition+"\nbind :80\n.elif 1\nbind :81\n.else\nbind :82\n.endif")
	}
	debian := sampleOfHAProxy(t, "debian.cfg")
	for name, tt := range map[string]struct{ text, want, todo string }{
		"Debian":               {text: debian, want: "80:web 443:api,web"},
		"Debian, from Windows": {text: "\ufeff" + strings.ReplaceAll(debian, "\n", "\r\n"), want: "80:web 443:api,web"},
		"RHEL":                 {text: sampleOfHAProxy(t, "rhel.cfg"), want: "9100:atm"},
		"HAProxy 1.5":          {text: "listen old *:80\nserver s 10.9.1.1:1", want: "80:old"},
		"wildcards":            {text: toA("bind :1,*:2,0.0.0.0:3,ipv4@:4\nbind :::5\nbind [::]:6 v6only"), want: "1:a 2:a 3:a 4:a 5:a"},
		"other addresses":      {text: toA("bind 10.1.0.11:1,127.0.0.1:2,/run/s,[fd00::1]:3,quic4@:4,10.255.0.10:5"), want: "5:a"},
		"a range":              {text: toA("bind tcp@10.255.0.10:8000-8002"), want: "8000:a 8001:a 8002:a"},
		"the VIP beats *":      {text: "listen own\nbind 10.255.0.10:80\nserver s 10.9.1.1:1\n" + toA("bind :80"), want: "80:own"},
		"a host name":          {text: toA("bind vip.bank.example:80,:81"), want: "81:a", todo: "is not an IP address"},
		"dst_port":             {text: rules("use_backend b if { dst_port 81 }"), want: "80:a 81:b 82:a"},
		"a range of dst_port":  {text: rules("acl high dst_port 81:\nuse_backend b unless high"), want: "80:b 81:a 82:a"},
		"an operator":          {text: rules("use_backend b if { dst_port -m int gt 81 }"), want: "80:a 81:a 82:b"},
		"an ACL of two lines":  {text: rules("acl x dst_port 80\nacl x dst_port 82\nuse_backend b if ! x"), want: "80:a 81:b 82:a"},
		"dst": {
			text: rules("use_backend b if { dst 10.255.0.9 }\nuse_backend c if { dst 10.255.0.0/24 }"), want: "80:c 81:c 82:c",
		},
		"and, or":             {text: rules("use_backend b if { dst_port 80 } { path /x } or !{ dst_port le 81 }"), want: "80:b,a 81:a 82:b"},
		"patterns in a file":  {text: toA("bind :80\nuse_backend b if { dst_port -f /etc/ports }"), want: "80:b,a"},
		"no condition":        {text: toA("bind :80\nuse_backend b if FALSE\nuse_backend c"), want: "80:c"},
		"a computed name":     {text: toA("bind :80\nuse_backend %[req.hdr(host),lower,map(/etc/hosts.map)]"), want: "80:b,c,a"},
		"a redirect":          {text: frontend("bind :80\nhttp-request redirect scheme https code 301"), want: "80:"},
		"statistics":          {text: frontend("bind :80\nhttp-request use-service prometheus-exporter")},
		"other sections":      {text: toA("bind :80") + "peers p\nbind :1024\nring r\nserver s 10.9.1.1:1", want: "80:a"},
		"a disabled frontend": {text: toA("bind :80\ndisabled")},
		"disabled servers":    {text: toA("bind :80\nuse_backend d if { path /d }") + "backend d\nserver s 10.9.1.1:1 disabled", want: "80:a"},
		"the last defaults":   {text: "defaults\ndefault_backend a\ndefaults\ndefault_backend b\n" + frontend("bind :80"), want: "80:b"},
		"named defaults": {
			text: "defaults x\ndefault_backend c\ndefaults y from x\ndefaults\nfrontend f from y\nbind :80" + threeBackends, want: "80:c",
		},
		"through a socket": {text: "listen tls\nbind :443\nserver s abns@in send-proxy\n" + toA("bind abns@in accept-proxy"), want: "443:a"},
		"a loop":           {text: "listen l\nbind :80\nserver s 127.0.0.1:80"},
		"quotes and comments": {
			text: frontend("description the bank's\nbind ':80'#:81\n#bind :82\ndefault_backend \"b\" # it's b"), want: "80:b",
		},
		"variables":           {text: "global\npresetenv V 10.255.0.10\n" + toA(`bind "$V:${P-80}","${V}:${PORT}"`), want: "80:a 443:a"},
		"unquoted variables":  {text: "global\nsetenv V 10.255.0.10\n" + toA("bind ${V}:80,$V:${PORT}"), want: "80:a 443:a"},
		"an unquoted unknown": {text: toA("bind $VIP:80"), todo: "a variable that the file does not set"},
		"agents and logs": {
			text: toA("bind :80\nuse_backend %[req.hdr(host)]") + "backend x\nmode spop\nserver s 10.9.1.1:1 check\n" +
				"backend y\noption spop-check\nserver s 10.9.1.1:1 check\nbackend z\nmode log\nserver s udp@10.9.1.1:514",
			want: "80:b,c,a",
		},
		"an unknown variable":  {text: toA(`bind "${VIP}:80"`), todo: "a variable that the file does not set"},
		"a condition holds":    {text: conditional(`streq("$SITE",bj) && (defined(PORT) || defined(X))`), want: "80:a"},
		"a condition fails":    {text: conditional(`!defined(SITE)`), want: "81:a"},
		"an unknown condition": {text: conditional(`defined(X)`), want: "81:a", todo: "cannot tell whether this block applies"},
		"a harmless condition": {text: toA("bind :80\n.if version_atleast(2.4)\noption httplog\n.endif"), want: "80:a"},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "haproxy.cfg")
			writeFile(t, file, tt.text)
			f, err := readHAProxy(file, func(name string) (string, bool) { return "443", name == "PORT" })
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, route := range f.routesOf(netip.MustParseAddr("10.255.0.10")) {
				var backends []string
				for _, backend := range route.backends {
					backends = append(backends, backend.name())
				}
				got = append(got, fmt.Sprintf("%d:%s", route.port, strings.Join(backends, ",")))
			}
			if diff := cmp.Diff(tt.want, strings.Join(got, " ")); diff != "" || f.source.err != nil {
				t.Errorf("%v (-want +got):\n%s", f.source.err, diff)
			}
			if todos := strings.Join(f.source.todos, "\n"); (todos == "") != (tt.todo == "") || !strings.Contains(todos, tt.todo) {
				t.Errorf("the TODO is %q, want %q", todos, tt.todo)
			}
		})
	}
}

func TestImportWithHAProxy(t *testing.T) {
	const (
		alone   = "check: haproxy-web\n"
		single  = "listen atm\nbind :9100\nserver s 10.9.1.1:1 check\n"
		process = "vrrp_track_process p {\nprocess haproxy\n}\n"
	)
	for name, tt := range map[string]struct {
		keepalived string
		haproxy    []string
		want       []string // "TODO " begins a text of the TODO, and "no " a text that must be absent.
	}{
		"one backend": {vrrp("interface eth0\nstate MASTER") + process, []string{single}, []string{
			"backend: atm\n", "ports: [9100]", alone, "bfd: {", "no backend_ports", "no keep_connections", "no failback", "no damping",
			"option clitcpka",
		}},
		"two backends": {vrrp("track_process { p }") + process, []string{webAndATM}, []string{
			"frontend: terminals\n    backend: b\n", `backend_ports: ["a:80", "b:9100"]`, "ports: [80, 9100]", alone,
			"no keep_connections", "option clitcpka", "no all_down", "no type: process",
		}},
		"a weighted killall": {tracked("script \"killall -0 haproxy\"\nweight 2", ""), []string{single}, []string{alone, "no penalties"}},
		"an unread script":   {tracked("script /etc/keepalived/check_haproxy.sh", ""), []string{single}, []string{alone}},
		"a request to a VIP": {tracked(`script "curl -f http://10.255.0.10/"`, ""), []string{webAndATM}, []string{alone, "no bind: always"}},
		"a request by wget":  {tracked(`script "wget -q http://localhost/"`, ""), []string{webAndATM}, []string{alone}},
		"a server's port":    {tracked(`script "nc -z 10.9.1.1 80"`, ""), []string{webAndATM}, []string{"all: [haproxy-web, s]", "no all_down"}},
		"a maintenance file": {tracked(`script "test ! -e /etc/haproxy/down"`, ""), []string{single}, []string{"all: [haproxy-web, s]"}},
		"nopreempt":          {vrrp("nopreempt"), []string{single}, []string{"failback: {mode: never}"}},
		"a cold standby":     {vrrp(`notify_master "/bin/systemctl start haproxy"`), []string{single}, []string{"TODO starts or stops HAProxy"}},
		"several processes":  {vrrp(""), []string{"global\nnbproc 4\n" + single}, []string{"TODO use nbthread"}},
		"VIPs with other ports": {vrrp("virtual_ipaddress { 10.255.0.20 }"), []string{single + "bind 10.255.0.10:80"}, []string{
			"vips: [10.255.0.20/32]\n    ports: [9100]", "vips: [10.255.0.10/32]\n    ports: [80, 9100]",
		}},
		"a long range": {vrrp(""), []string{webAndATM + "listen wide\nbind :1000-3000\nserver s 10.9.1.1 check"}, []string{
			"TODO does not watch 1062, 1063", "ports: [80, 1000, 1001, ", " 1060, 1061, 9100]",
		}},
		"twelve frontends": {vrrp(""), []string{frontends(12)}, []string{" 9010, 9011]", `"b11:9011"`}},
		"the most ports":   {vrrp(""), []string{frontends(64)}, []string{" 9062, 9063]", `"b63:9063"`}},
		"interfaces": {
			vrrp("interface eth0"), []string{single + "bind :22 interface mgmt0\nbind :80 interface eth0\nbind :81 namespace oob"},
			[]string{"ports: [80, 9100]", "a.cfg:4: bind: is left out, because it listens only on the interface mgmt0", "namespace oob"},
		},
		"a server beside the VIP": {
			vrrp(""), []string{single + "server t 10.255.0.13 check"}, []string{"allow: [10.255.0.8/30]", "room for further VIPs in 10.255.0.8/30"},
		},
		"GBK that is not needed": {
			vrrp("") + "global_defs {\nrouter_id \xb1\xb1\xbe\xa9\n}\n",
			[]string{single + "acl x path /\xb1\xb1 “a”\nstats realm \xbe\xa9\nuse_backend atm if { path /\xb1\xb1 }"}, []string{"ports: [9100]"},
		},
		"names that differ": {vrrp(""), []string{single, strings.Replace(single, "atm", "pos", 1)}, []string{
			`backend: "${check_frontend}"`, "vars: {check_frontend: pos}",
		}},
		"ports that differ": {vrrp(""), []string{single, webAndATM}, []string{"TODO make the files alike"}},
		"another's file": {
			vrrp(""), []string{strings.Replace(single, ":9100", "10.255.9.9:1", 1)}, []string{"TODO has no backend for 10.255.0.10"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			result, err := importWithHAProxy(t, tt.keepalived, tt.haproxy...)
			if err != nil {
				t.Fatal(err)
			}
			out := string(result.Config)
			for _, node := range []string{"lb-1", "lb-2"} {
				load(t, todoKey.ReplaceAllString(out, ""), node)
			}
			if todoKey.MatchString(out) != strings.HasPrefix(tt.want[0], "TODO ") {
				t.Errorf("the TODO is missing, or not expected:\n%s", out)
			}
			out = unwrap(out)
			for _, want := range tt.want {
				text, mustLack := strings.CutPrefix(want, "no ")
				if strings.Contains(out, strings.TrimPrefix(text, "TODO ")) == mustLack {
					t.Errorf("want %q:\n%s", want, out)
				}
			}
		})
	}
}

func TestHAProxyGetsOnlyTheLinesThatItLacks(t *testing.T) {
	const socket, sessions = starter.HAProxySocketLine, "stats maxconn 100"
	for name, tt := range map[string]struct {
		globals []string
		want    []string
	}{
		"Debian's socket": {
			[]string{"stats socket /run/haproxy/admin.sock mode 660 level admin"}, []string{"add-to-haproxy.cfg", socket, sessions},
		},
		"its own socket":   {[]string{"stats socket /run/s group rhid mode 660"}, []string{"add-to-haproxy.cfg", sessions}},
		"a closed socket":  {[]string{"stats socket /run/s group rhid mode 600\n" + sessions}, []string{"add-to-haproxy.cfg", socket}},
		"nothing":          {[]string{socket + "\nstats maxconn 200"}, nil},
		"alike on both":    {[]string{socket, socket + "\nstats maxconn 20"}, []string{"add-to-haproxy.cfg", sessions}},
		"only on one node": {[]string{socket + "\n" + sessions, sessions}, []string{"add-to-haproxy-lb-2.cfg", socket}},
	} {
		t.Run(name, func(t *testing.T) {
			var texts, got []string
			for _, global := range tt.globals {
				texts = append(texts, "global\n"+global+"\n"+webAndATM)
			}
			result, err := importWithHAProxy(t, vrrp(""), texts...)
			for _, file := range result.HAProxyAdditions {
				got = slices.Concat(got, []string{file.Name}, strings.Split(strings.TrimSpace(file.Content), "\n    ")[1:])
			}
			if diff := cmp.Diff(tt.want, got); diff != "" || err != nil || result.Warnings != nil {
				t.Errorf("%v, %q (-want +got):\n%s", err, result.Warnings, diff)
			}
		})
	}
}

func TestBadHAProxyFiles(t *testing.T) {
	for text, want := range map[string]string{
		vrrp(""): "a.cfg: no frontend or listen section found",
		"frontend f\nbind :80\ndefault_backend x": `a.cfg:3: default_backend: no backend "x" is defined`,
		"frontend f from x":                       `a.cfg:1: frontend: no defaults section "x"`,
		"frontend":                                "a.cfg:1: frontend: the section has no name",
		"frontend f\nbind \":80":                  "a.cfg:2: a quote is not closed",
		"frontend f\nbind {{ vip }}:80":           "a.cfg:2: an unrendered template",
		"frontend \xb1\xb1":                       "a.cfg:1: frontend: the text is not UTF-8",
		"frontend f\n.if 1":                       "a.cfg:2: .if is not closed",
		"frontend f\n.else":                       "a.cfg:2: .else follows no .if",
		"frontend f\nbind :1-65535,:1-9":          "a.cfg:2: bind: HAProxy listens at more than",
	} {
		if _, err := importWithHAProxy(t, vrrp(""), text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
	_, err := importWithHAProxy(t, vrrp(""), webAndATM, webAndATM, webAndATM)
	if err == nil || !strings.Contains(err.Error(), "one for each") {
		t.Errorf("three files for two nodes: %v", err)
	}
}

func TestHAProxyIsReadWithItsDirectory(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "haproxy.cfg"), "defaults\ndefault_backend a"+threeBackends)
	writeFile(t, filepath.Join(dir, "conf.d/web.cfg"), "frontend f\nbind :80")
	writeFile(t, filepath.Join(dir, "conf.d/old.cfg.bak"), "frontend old\nbind :81")
	writeFile(t, filepath.Join(dir, "services.d/api.cfg"), "frontend api\nbind :82")
	writeFile(t, filepath.Join(dir, "other.d/more.cfg"), "frontend more\nbind :83")
	for _, path := range []string{dir, filepath.Join(dir, "haproxy.cfg")} {
		f, err := readHAProxy(path, nil)
		if err != nil || len(f.routesOf(netip.MustParseAddr("10.255.0.10"))) != 2 {
			t.Fatalf("%s: want two routes, got %v", path, err)
		}
		if got := fmt.Sprint(f.remarks[0].actions); !strings.Contains(got, "other.d are not read") {
			t.Errorf("%s: the first note is %s", path, got)
		}
	}
}

// However keepalived has watched HAProxy's process, the result is a required check that learns of the exit at once.
func TestWatchedHAProxyWithoutItsFile(t *testing.T) {
	for _, text := range []string{
		tracked("script \"killall -0 haproxy\"\ninterval 2\nweight 2", ""),
		tracked("script \"/bin/sh -c 'pidof haproxy >/dev/null'\"\nfall 3", ""),
		tracked(`script "/bin/systemctl is-active --quiet haproxy"`, ""),
		tracked("script check.sh", ""),
		vrrp("track_process { s weight -50 }") + "vrrp_track_process s {\nprocess haproxy\ndelay 1\n}\n",
	} {
		t.Chdir(t.TempDir())
		writeFile(t, "a.conf", text)
		writeFile(t, "check.sh", "#!/bin/sh\nif [ $(ps -C haproxy --no-header | wc -l) -eq 0 ]; then\n  killall keepalived\nfi\n")
		result, err := Import(Keepalived, []string{"a.conf"}, pair())
		if err != nil {
			t.Fatal(err)
		}
		cfg := load(t, string(result.Config), "lb-1")
		if leaves := cfg.Leaves(&cfg.Services[0]); len(leaves) != 1 || !leaves[0].WatchesExit() {
			t.Errorf("the exit is not watched:\n%s", result.Config)
		}
		if !strings.Contains(strings.Join(result.Warnings, " "), "will not notice a proxy that hangs") {
			t.Errorf("the warnings are %q", result.Warnings)
		}
	}
}

func FuzzHAProxy(f *testing.F) {
	f.Add(sampleOfHAProxy(f, "debian.cfg"))
	f.Add(sampleOfHAProxy(f, "rhel.cfg"))
	f.Add("global\nsetenv A 'x y'\n.if !(streq(\"$A\",b) || 1)\n.else\nlisten \"${A[*]}\"\n.endif\n" +
		"bind :1-3\nuse_backend a if !{ dst_port ge 2 } || x\nserver s /s" + threeBackends)
	dir := f.TempDir()
	o := pair()
	o.HAProxyFiles = []string{filepath.Join(dir, "haproxy.cfg")}
	writeFile(f, filepath.Join(dir, "a.conf"), vrrp(""))
	f.Fuzz(func(t *testing.T, text string) {
		writeFile(t, o.HAProxyFiles[0], text)
		if result, err := Import(Keepalived, []string{filepath.Join(dir, "a.conf")}, o); err == nil {
			if _, err := strict.Read("output", result.Config); err != nil {
				t.Fatalf("%v\n%s", err, result.Config)
			}
		}
	})
}
