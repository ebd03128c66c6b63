package config

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// write puts files into a directory and returns the path of the first.
func write(t *testing.T, files ...string) string {
	t.Helper()
	dir := t.TempDir()
	for i := 0; i < len(files); i += 2 {
		if err := os.WriteFile(filepath.Join(dir, files[i]), []byte(files[i+1]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, files[0])
}

// loadAs loads a file as the named node.
func loadAs(t *testing.T, path, node string) *Config {
	t.Helper()
	cfg, err := LoadAlone(path, node)
	if err != nil {
		t.Fatalf("as %s: %v", node, err)
	}
	return cfg
}

// A configuration of 200 services on six nodes in two sites stays short enough to read.
func TestLargeExampleStaysShort(t *testing.T) {
	const file = "../../packaging/examples/two-sites.yaml"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(text), "\n"); n >= 150 {
		t.Errorf("%d lines", n)
	}
	sockets := map[string]string{
		"lb-bj-1": "/run/haproxy-rhid.sock", "lb-bj-3": "/run/haproxy-new/rhid.sock", "lb-sh-2": "/var/lib/haproxy/rhid.sock",
	}
	first := loadAs(t, file, "lb-bj-1").Written
	for node, socket := range sockets {
		cfg := loadAs(t, file, node)
		last := cfg.Services[len(cfg.Services)-1]
		if len(cfg.Services) != 200 || len(cfg.Nodes) != 6 || len(cfg.Sites) != 2 || last.Name != "counter-100" ||
			last.Failback.Delay.Minutes() != 5 {
			t.Errorf("%s: %d services, the last is %+v", node, len(cfg.Services), last)
		}
		if shown, err := Show(cfg); err != nil || strings.Count(string(shown), "socket: "+socket) != 200 {
			t.Errorf("%s does not look for HAProxy at %s: %v", node, socket, err)
		}
		if diff := cmp.Diff(first, cfg.Written); diff != "" {
			t.Errorf("%s takes the same file for another (-first +this):\n%s", node, diff)
		}
	}
}

const shared = `cluster: {insecure: true}
bgp: {asn: 65010}
sites:
  - {name: north, vars: {uplink: eth0}, routers: [{address: 10.1.0.1, asn: 65000}]}
nodes:
  - {name: a, site: north, address: 10.1.0.11}
  - {name: b, site: north, address: 10.1.0.12, vars: {uplink: bond0}}
`

// Host-local variables do not change the digests that nodes compare.
func TestHostLocalVariablesKeepSharedDigests(t *testing.T) {
	const services = "services:\n  - {name: s, vips: [10.255.0.1/32], order: [a, b], check: {type: interface, device: \"${uplink}\"}}\n"
	writtenOf := func(text string) Written { return loadAs(t, write(t, "rhid.yaml", text), "b").Written }
	first := writtenOf(shared + services)
	tests := map[string]struct {
		old, new string
		differs  []string
	}{
		"its own interface":    {"uplink: bond0", "uplink: bond1", nil},
		"a VIP":                {"10.255.0.1/32", "10.255.0.2/32", []string{"services"}},
		"the order by itself":  {"order: [a, b]", "order: [b, a]", []string{"services"}},
		"a variable elsewhere": {"address: 10.1.0.12, vars: {", "address: \"${ip}\", vars: {ip: 10.1.0.13, ", []string{"nodes"}},
		"the check":            {"type: interface,", "type: interface, interval: 7s,", []string{"services"}},
	}
	for name, tt := range tests {
		now := writtenOf(strings.Replace(shared+services, tt.old, tt.new, 1))
		var differs []string
		for key := range now.Shared {
			if now.Shared[key] != first.Shared[key] {
				differs = append(differs, key)
			}
		}
		if diff := cmp.Diff(tt.differs, differs); diff != "" || now.Digest == first.Digest {
			t.Errorf("%s: other keys differ (-want +got), or the whole does not:\n%s", name, diff)
		}
	}
}

func TestIncludedFilesAddListsAndChecks(t *testing.T) {
	path := write(t, "rhid.yaml", shared+"include: [teams-*.yaml]\nchecks: {web: {type: http}}\n",
		"teams-1.yaml", "services: [{name: s1, vips: [10.255.0.1/32], servers: {addresses: [\"10.9.0.1:80\"]}, check: web}]\n",
		"teams-2.yaml", "checks: {port: {type: tcp}}\nservices: [{name: s2, vips: [10.255.0.2/32], servers: {addresses: [\"10.9.0.1:80\"]}, "+
			"check: port}]\n")
	cfg := loadAs(t, path, "a")
	if len(cfg.Services) != 2 || cfg.Services[1].Name != "s2" || len(cfg.Checks) != 2 {
		t.Errorf("services %+v, checks %+v", cfg.Services, cfg.Checks)
	}
}

// Shell commands use ${…} too.
func TestEscapedVariableStaysLiteral(t *testing.T) {
	cfg := loadAs(t, write(t, "rhid.yaml",
		shared+"services: [{name: s, vips: [10.255.0.1/32], check: {type: exec, command: [/bin/sh, -c, \"test -e $${HOME} -a ${1:-x} = "+
			"${uplink}\"]}}]\n"), "a")
	if text := string(forLoading().render(cfg)); !strings.Contains(text, `"test -e $${HOME} -a ${1:-x} = eth0"`) {
		t.Errorf("the command is another:\n%s", text)
	}
	if _, err := Show(cfg); err != nil {
		t.Error(err)
	}
}

func TestUnfoldingErrorsHavePositions(t *testing.T) {
	const rest = "services:\n  - {name: s, vips: [10.255.0.1/32], check: {type: interface, device: \"${uplink}\"}}\n"
	const web = "checks: {web: {type: http}}\n"
	tests := map[string]struct {
		files []string
		want  string
	}{
		"unknown variable": {[]string{"r", shared + strings.Replace(rest, "uplink", "uplnk", 1)},
			`r:9:71: services[0] "s": check.device: "a" has no variable "uplnk"; did you mean "uplink"?; $${uplnk} is the literal text`},
		"wrong value": {[]string{"r", strings.Replace(shared, "uplink: eth0", "uplink: eth0, many: x", 1) + strings.Replace(rest, "name: s,",
			"name: s, priority: \"${many}\",", 1)},
			`r:9:25: services[0] "s": priority: must be a whole number, not "x"; it comes from ${many} in line 4`},
		"variable of variables": {[]string{"r", strings.Replace(shared, "uplink: eth0", "uplink: \"${x}\"", 1) + rest},
			`r:4:34: sites[0] "north": vars.uplink: a variable cannot refer to other variables`},
		"unknown template": {[]string{"r",
			shared + "templates: {web: {priority: 1}}\n" + strings.Replace(rest, "name: s,", "name: s, template: wbe,", 1)},
			`r:10:25: services[0] "s": template: there is no template "wbe"; did you mean "web"?`},
		"one fault for all that take it": {[]string{"r", shared + "templates:\n  t:\n    priority: x\nservices:\n" +
			"  - {name: s, template: t, vips: [10.255.0.1/32], check: {type: load}}\n  - {name: u, template: t, vips: [10.255.0.2/32], check: " +
			"{type: load}}\n"},
			`r:10:15: services[0] "s": priority: must be a whole number, not "x"`},
		"files in a circle": {[]string{"r", shared + "include: [a]\n" + rest, "a", "include: [b]\n", "b", "include: [a]\n"},
			`b:1:11: include[0]: a is part of the configuration already`},
		"no such file": {[]string{"r", shared + "include: [a]\n" + rest},
			`r:8:11: include[0]: a cannot be read: no such file or directory`},
		"a file alone": {[]string{"r", "include: a\n" + shared + rest}, "r:1:10: include: must be a list of files, not a string"},
		"templates of templates": {[]string{"r", "defaults: {template: t}\ntemplates: {t: 5}\n" + shared + rest},
			"r:1:22: templates and defaults cannot inherit from a template\n" +
				"r:2:16: templates and defaults are mappings of a service's keys, not a number"},
		"a variable of several values": {[]string{"r", strings.Replace(shared, "eth0", "[eth0, eth1]", 1)},
			`r:4:34: sites[0] "north": vars.uplink: must be a text or a number, not a list`},
		"included files of another form": {[]string{"r", shared + "include: [a, b]\n", "a", "- x\n", "b", "x: [1\n"},
			"a:1:1: must be a mapping, not a list\nb:1:4: not valid YAML: ',' or ']' is missing"},
		"what is no file": {[]string{"r", shared + "include: [{path: a}]\n" + rest}, `r:8:11: include[0]: must be the path of a file`},
		"a fault in an included file": {[]string{"r", shared + "include: [a]\n", "a",
			"\nservices: [{name: s, vips: [10.255.0.1/32], check: wbe}]\n" + web},
			`a:2:52: services[0] "s": check: there is no check "wbe"; did you mean "web"?`},
		"the same twice": {[]string{"r", shared + rest + web + "include: [a]\n", "a", "bgp: {hold: 3s}\n" + web},
			"a:1:6: bgp: is in line 2 of r, too, and can be in one file only\na:2:15: checks.web: is in line 10 of r, too"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			path := write(t, tt.files...)
			_, err := LoadAlone(path, "a")
			var errs Errors
			if !errors.As(err, &errs) {
				t.Fatalf("error is %v, want Errors", err)
			}
			if diff := cmp.Diff(tt.want, strings.ReplaceAll(errs.Error(), filepath.Dir(path)+"/", "")); diff != "" {
				t.Errorf("errors differ (-want +got):\n%s", diff)
			}
		})
	}
}

func TestCommandsKeepShellVariables(t *testing.T) {
	const check = `{type: exec, shell: true, command: ["ls ${HOME} ${uplink}"]}`
	const service = "services: [{name: s, vips: [10.255.0.1/32], "
	for name, text := range map[string]string{
		"inline check": service + "check: " + check + "}]",
		"named check":  service + "check: c}]\nchecks: {c: " + check + "}",
		"template":     service + "template: t}]\ntemplates: {t: {check: " + check + "}}",
	} {
		cfg := loadAs(t, write(t, "rhid.yaml", shared+text), "a")
		if got := string(forLoading().render(cfg)); !strings.Contains(got, "ls $${HOME} eth0") { // render escapes it
			t.Errorf("%s: wrong command in\n%s", name, got)
		}
	}
}

// The shell would silently expand the forgotten variable to nothing.
func TestCommandsRefuseVariablesConfiguredOnlyElsewhere(t *testing.T) {
	text := strings.Replace(shared, "uplink: bond0", "port: 80", 1) + `checks: {c: {type: exec, command: [/bin/probe, "${port}"]}}`
	_, err := LoadAlone(write(t, "rhid.yaml", text), "a")
	if want := `"a" has no variable "port"`; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error is %v, want %s", err, want)
	}
}
