package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/services"
)

const exampleFile = "../../packaging/examples/one-node.yaml"

// runConfig executes "rhid config" and returns what it wrote and its status.
func runConfig(t *testing.T, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	var out, errOut bytes.Buffer
	status = run(append([]string{"config"}, args...), &out, &errOut)
	return out.String(), errOut.String(), status
}

func writeWrong(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(exampleFile)
	if err != nil {
		t.Fatal(err)
	}
	wrong := strings.NewReplacer("timeout: 500ms", "timeout: 2s", "asn: 65000", "asn: x").Replace(string(text))
	file := filepath.Join(t.TempDir(), "rhid.yaml")
	if err := os.WriteFile(file, []byte(wrong), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestConfigCheck(t *testing.T) {
	file := writeWrong(t)
	none := file + ".none"
	unreadable := "rhid: reading the configuration: open " + none + ": no such file or directory\n"
	tests := []struct {
		name           string
		args           []string
		stdout, stderr string
		status         int
	}{
		{"right", []string{"check", exampleFile}, exampleFile + ": ok: 2 services, 1 node\n", "", 0},
		{"wrong", []string{"check", file}, "", file + `:12:14: nodes[0] "lb-1": routers[0].asn: must be a whole number, not "x"` + "\n" +
			file + `:37:47: services[1] "pos": check.timeout: 2s must be shorter than interval 1s` + "\n", exitUsage},
		{"no file", []string{"check", none}, "", unreadable, exitUsage},
		{"form", []string{"check", "-o", "xml", file}, "",
			"rhid: -o xml: must be table, wide or json\nusage: rhid config check [FILE] [flags]\n", exitUsage},
		{"show wrong", []string{"show", none}, "", unreadable, exitUsage},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			stdout, stderr, status := runConfig(t, tt.args...)
			got := []any{stdout, stderr, status}
			if diff := cmp.Diff([]any{tt.stdout, tt.stderr, tt.status}, got); diff != "" {
				t.Errorf("stdout, stderr, status (-want +got):\n%s", diff)
			}
		})
	}
}

func TestConfigFileDefaultsToTheDaemons(t *testing.T) {
	for _, command := range []string{"check", "show"} {
		stdout, stderr, status := runConfig(t, command)
		wantOut, wantErr, wantStatus := runConfig(t, command, defaultConfig)
		if diff := cmp.Diff([]any{wantOut, wantErr, wantStatus}, []any{stdout, stderr, status}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", command, diff)
		}
	}
}

func TestConfigCheckJSON(t *testing.T) {
	stdout, stderr, status := runConfig(t, "check", "-o", "json", writeWrong(t))
	var report checkReport
	if err := json.Unmarshal([]byte(stdout), &report); err != nil {
		t.Fatal(err)
	}
	if status != exitUsage || stderr != "" || report.OK || len(report.Errors) != 2 {
		t.Fatalf("status %d, stderr %q, report %+v", status, stderr, report)
	}
	if e := report.Errors[1]; e.Line != 37 || e.Path != "services[1].check.timeout" || e.Item != "pos" {
		t.Errorf("second error is %+v", e)
	}
	stdout, _, status = runConfig(t, "check", "-o", "json", exampleFile)
	if err := json.Unmarshal([]byte(stdout), &report); err != nil {
		t.Fatal(err)
	}
	if status != 0 || !report.OK || report.Services != 2 || len(report.Digest) != 64 {
		t.Errorf("status %d, report %+v", status, report)
	}
}

func TestConfigCheckWithoutFiles(t *testing.T) {
	text := `
bgp: {asn: 65010}
nodes: [{name: a, address: 10.1.0.11, routers: [{address: 10.1.0.1, asn: 65000, password_file: /nowhere/pw}]}]
`
	file := filepath.Join(t.TempDir(), "rhid.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, stderr, status := runConfig(t, "check", file); status != exitUsage || !strings.Contains(stderr, "/nowhere/pw cannot be read") {
		t.Errorf("with files: status %d, stderr %q", status, stderr)
	}
	if stdout, _, _ := runConfig(t, "check", "-o", "json", file); !strings.Contains(stdout, "use --no-files") {
		t.Errorf("the report does not name --no-files: %s", stdout)
	}
	if _, stderr, status := runConfig(t, "check", "--no-files", file); status != 0 {
		t.Errorf("without files: status %d, stderr %q", status, stderr)
	}
}

func TestConfigShowAndSchema(t *testing.T) {
	stdout, _, status := runConfig(t, "show", exampleFile)
	if status != 0 || !strings.Contains(stdout, "    fast_interval: 1s\n") {
		t.Errorf("show: status %d:\n%s", status, stdout)
	}
	stdout, _, status = runConfig(t, "schema")
	if status != 0 || !json.Valid([]byte(stdout)) {
		t.Errorf("schema: status %d:\n%.200s", status, stdout)
	}
}

func TestConfigRouter(t *testing.T) {
	wrong := writeWrong(t)
	for _, tt := range []struct {
		name   string
		args   []string
		status int
		out    string // part of what is written
	}{
		{"frr", []string{"router", exampleFile}, 0, "router bgp 65000\n"},
		{"bird", []string{"router", exampleFile, "--for", "bird"}, 0, "protocol bgp rhid1 {"},
		{"unknown system", []string{"router", exampleFile, "--for", "routeros"}, exitUsage, ""},
		{"no kernel service", []string{"router", exampleFile, "--via", "kernel"}, exitUsage, ""},
		{"wrong configuration", []string{"router", wrong}, exitUsage, ""},
		{"no file", []string{"router", "/does/not/exist"}, exitUsage, ""},
	} {
		out, _, status := runConfig(t, tt.args...)
		if status != tt.status || !strings.Contains(out, tt.out) || (tt.out == "" && out != "") {
			t.Errorf("%s: status %d, want %d, and %q in:\n%s", tt.name, status, tt.status, tt.out, out)
		}
	}
}

// `config check` reports everything that would make the daemon exit at its start.
func TestCheckFindsWhatWouldStopRun(t *testing.T) {
	const text = `cluster: {key_file: /nowhere/gossip.keys}
control: {socket: /nowhere/at/all/rhid.sock}
bgp: {asn: 65010}
nodes:
  - {name: lb1, address: 10.1.0.11, routers: [{address: 10.1.0.1, asn: 65001}]}
  - {name: lb2, address: 10.1.0.12, routers: [{address: 10.1.0.1, asn: 65001}]}
services:
  - {name: atm, vips: [10.255.0.10/32], servers: {addresses: ["127.0.0.1:1"]}, check: {type: https, ca_file: /nowhere/ca.pem}}
  - {name: log, vips: [10.255.0.11/32], servers: {addresses: ["127.0.0.1:1"]},
     check: {type: radius, user: u, password: p, secret_file: /nowhere/secret}}
`
	file := filepath.Join(t.TempDir(), "rhid.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		args   []string
		output []string
	}{
		{[]string{"--node", "lb1"}, []string{
			"service atm: ", "/nowhere/ca.pem", "service log: ", "/nowhere/secret",
			"cluster.key_file: ", "/nowhere/gossip.keys", "/nowhere/at/all/rhid.sock cannot be made", "use --no-files",
		}},
		{nil, []string{"no node with the host name", "use --no-files"}},
		{[]string{"--no-files"}, nil},
	} {
		var out, errs bytes.Buffer
		status := run(append([]string{"config", "check", file}, tt.args...), &out, &errs)
		if (status != 0) != (tt.output != nil) || (status != 0 && status != exitUsage) {
			t.Errorf("%v: status %d: %s", tt.args, status, errs.String())
		}
		for _, want := range tt.output {
			if !strings.Contains(errs.String(), want) {
				t.Errorf("%v: no %q in %s", tt.args, want, errs.String())
			}
		}
	}
}

// previewSource is a fake daemon that answers reload previews.
type previewSource struct {
	fakePair
	read string
}

func (f *previewSource) Preview(_ context.Context, text string) (services.Outlook, error) {
	f.read = text
	return services.Outlook{
		Changes: []string{"check atm@10.9.1.1:1 ends"},
		Services: []services.Effect{{Service: "atm", Before: []string{"a"}, After: []string{"b"}, Moves: true},
			{Service: "pos", Before: []string{"a"}, After: []string{"a"}}},
	}, nil
}

func TestConfigDiffShowsWhatDiffers(t *testing.T) {
	src := &previewSource{}
	socket := serving(t, src)
	out, errOut, status := runConfig(t, "diff", "--socket", socket, exampleFile)
	const want = "check atm@10.9.1.1:1 ends\nSERVICE  NOW  THEN  EFFECT\natm      a    b     moves\n\n"
	if status != 0 || out != want || !strings.Contains(src.read, "  hold: 9s\n") {
		t.Errorf("status %d, %s%s; the daemon was given:\n%s", status, out, errOut, src.read)
	}
	if _, _, status := runConfig(t, "diff", "--socket", socket, writeWrong(t)); status != exitUsage {
		t.Errorf("a file that is wrong: status %d", status)
	}
}
