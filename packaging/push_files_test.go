package packaging

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/cli"
	"rhid/internal/test/testfile"
)

const pushedConfig = `
cluster: {name: bank, key_file: /var/lib/rhid/gossip.keys}
sites: [{name: bj}, {name: sh}]
nodes:
  - {name: b1, site: bj, address: 10.1.0.11}
  - {name: b2, site: bj, address: 10.1.0.12}
  - {name: s1, site: sh, address: 10.2.0.11}
services: [{name: web, vips: [10.255.0.10/32], order: [b1, b2, s1], via: [kernel], check: {type: tcp, address: "self:8080"}}]
`

const pushedTargets = `- {labels: {instance: "b1:9152"}, targets: ["10.1.0.11:9152"]}
- {labels: {instance: "b2:9152"}, targets: ["10.1.0.12:9152"]}
- {labels: {instance: "s1:9152"}, targets: ["10.2.0.11:9152"]}
`

// pushDesk is an operator's directory, with stand-ins for the programs that the script of 0.8.0 calls. The stand-in for ssh
// runs nothing, but stores what each host is sent.
type pushDesk struct {
	t              *testing.T
	dir, bin, sent string
}

// newPushDesk writes the operator's files.
func newPushDesk(t *testing.T, config, files string) *pushDesk {
	t.Helper()
	d := &pushDesk{t: t, dir: t.TempDir(), bin: t.TempDir(), sent: t.TempDir()}
	for file := range strings.FieldsSeq(files) {
		testfile.Write(t, filepath.Join(d.dir, file), file, 0o644)
	}
	testfile.Write(t, filepath.Join(d.bin, "rhid.yaml"), config, 0o644)
	var out bytes.Buffer
	if status := cli.Run(cli.Build{}, []string{"config", "show", filepath.Join(d.bin, "rhid.yaml")}, &out, &out); status != 0 {
		t.Fatalf("rhid config show: %s", &out)
	}
	testfile.Write(t, filepath.Join(d.bin, "show.txt"), out.String(), 0o644)
	for name, script := range map[string]string{
		"rhid":    `cat "$(dirname "$0")/$2.txt"`,
		"nft":     "true",
		"haproxy": "true",
		"ssh":     `shift $(($# - 2)); cat >"$SENT/$1"`,
	} {
		testfile.Write(t, filepath.Join(d.bin, name), "#!/bin/sh\n"+script+"\n", 0o755)
	}
	return d
}

// run runs a script, and returns the script's output and exit status.
func (d *pushDesk) run(script string) (string, int) {
	d.t.Helper()
	path, err := filepath.Abs(script)
	if err != nil {
		d.t.Fatal(err)
	}
	cmd := exec.CommandContext(d.t.Context(), path)
	cmd.Dir = d.dir
	cmd.Env = []string{"PATH=" + d.bin + ":" + os.Getenv("PATH"), "SENT=" + d.sent}
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		d.t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// contacted returns the hosts that ssh was called for.
func (d *pushDesk) contacted() string {
	d.t.Helper()
	entries, err := os.ReadDir(d.sent)
	if err != nil {
		d.t.Fatal(err)
	}
	var hosts []string
	for _, entry := range entries {
		hosts = append(hosts, entry.Name())
	}
	return strings.Join(hosts, " ")
}

func (d *pushDesk) wantFile(dir, name, want string) {
	d.t.Helper()
	got, err := os.ReadFile(filepath.Join(dir, name))
	if diff := cmp.Diff(want, string(got)); err != nil || diff != "" {
		d.t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
	}
}

// TestPastedPushFilesStillWorks runs the script from the manual of 0.8.0, which depends on the layout of rhid config show.
func TestPastedPushFilesStillWorks(t *testing.T) {
	pasted, err := os.ReadFile("testdata/push-files-0.8.0")
	if err != nil {
		t.Fatal(err)
	}
	d := newPushDesk(t, pushedConfig, "nftables.conf haproxy.cfg")
	script := filepath.Join(d.dir, "push-files")
	testfile.Write(t, script, strings.Replace(string(pasted), "cd /root\n", "", 1), 0o755)
	if out, status := d.run(script); status != 0 || d.contacted() != "b1 b2 monitor s1" {
		t.Fatalf("exit status %d after contacting %q:\n%s", status, d.contacted(), out)
	}
	d.wantFile(d.dir, "nodes", "b1\nb2\ns1\n")
	d.wantFile(d.sent, "monitor", pushedTargets)
}
