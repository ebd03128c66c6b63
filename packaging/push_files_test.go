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

// pushDesk is an operator's directory, with stand-ins for the programs that the scripts call. The stand-in for ssh
// runs nothing, but stores what each host is sent. TestPushFilesReloadsOnlyWhatDiffers has real nodes.
type pushDesk struct {
	t              *testing.T
	dir, bin, sent string
}

// newPushDesk writes the operator's files. Each has its own name as content, and is invalid if the name begins with "!".
func newPushDesk(t *testing.T, config, files string) *pushDesk {
	t.Helper()
	d := &pushDesk{t: t, dir: t.TempDir(), bin: t.TempDir(), sent: t.TempDir()}
	for file := range strings.FieldsSeq(files) {
		testfile.Write(t, filepath.Join(d.dir, strings.TrimPrefix(file, "!")), file, 0o644)
	}
	testfile.Write(t, filepath.Join(d.bin, "rhid.yaml"), config, 0o644)
	for _, command := range []string{"show", "nodes"} {
		var out bytes.Buffer
		if status := cli.Run(cli.Build{}, []string{"config", command, filepath.Join(d.bin, "rhid.yaml")}, &out, &out); status != 0 {
			t.Fatalf("rhid config %s: %s", command, &out)
		}
		testfile.Write(t, filepath.Join(d.bin, command+".txt"), out.String(), 0o644)
	}
	const validate = `for file; do :; done; ! grep -q '^!' "$file"`
	for name, script := range map[string]string{
		"rhid":    `cat "$(dirname "$0")/$2.txt"`,
		"nft":     validate,
		"haproxy": validate,
		"ssh":     `shift $(($# - 2)); cat >"$SENT/$1"; [ "$1" != "$DOWN" ]`,
	} {
		testfile.Write(t, filepath.Join(d.bin, name), "#!/bin/sh\n"+script+"\n", 0o755)
	}
	return d
}

// run runs a script while the host named down fails, and returns the script's output and exit status.
func (d *pushDesk) run(script, down string, args ...string) (string, int) {
	d.t.Helper()
	path, err := filepath.Abs(script)
	if err != nil {
		d.t.Fatal(err)
	}
	cmd := exec.CommandContext(d.t.Context(), path, args...)
	cmd.Dir = d.dir
	cmd.Env = []string{"PATH=" + d.bin + ":" + os.Getenv("PATH"), "SENT=" + d.sent, "DOWN=" + down}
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

func TestPushFilesGivesEachNodeItsSitesFile(t *testing.T) {
	for files, want := range map[string]map[string]string{
		"haproxy.cfg":                   {"b1": "haproxy.cfg", "s1": "haproxy.cfg"},
		"haproxy.cfg haproxy-sh.cfg":    {"b1": "haproxy.cfg", "s1": "haproxy-sh.cfg"},
		"haproxy-bj.cfg haproxy-sh.cfg": {"b1": "haproxy-bj.cfg", "s1": "haproxy-sh.cfg"},
	} {
		d := newPushDesk(t, pushedConfig, "nftables.conf "+files)
		if out, status := d.run("rhid-push-files", "", "rhid.yaml"); status != 0 || d.contacted() != "b1 b2 s1" {
			t.Fatalf("%s: exit status %d after contacting %q:\n%s", files, status, d.contacted(), out)
		}
		d.wantFile(d.dir, "nodes", "b1\nb2\ns1\n")
		for node, file := range want {
			request, err := exec.CommandContext(t.Context(), "tar", "-xOf", filepath.Join(d.sent, node), "request").Output()
			if err != nil || !strings.HasPrefix(string(request), node+"\n"+file+"\n") {
				t.Errorf("%s: %s should install %s: %v\n%s", files, node, file, err, request)
			}
		}
	}
}

func TestPushFilesRefusesBeforeItChangesAnything(t *testing.T) {
	for files, want := range map[string]string{
		"haproxy.cfg":                                             "has no nftables.conf",
		"!nftables.conf haproxy.cfg":                              "nftables.conf is not valid",
		"nftables.conf haproxy-bj.cfg !haproxy-sh.cfg":            "haproxy-sh.cfg is not valid",
		"nftables.conf haproxy-bj.cfg":                            "the site sh has no file",
		"nftables.conf haproxy.cfg haproxy-bj.cfg haproxy-sh.cfg": "no node would get haproxy.cfg",
		"nftables.conf haproxy.cfg haproxy-hs.cfg":                "haproxy-hs.cfg is named after no site",
	} {
		d := newPushDesk(t, pushedConfig, files)
		if out, status := d.run("rhid-push-files", ""); status != 2 || !strings.Contains(out, want) || d.contacted() != "" {
			t.Errorf("%s: want %q, got exit status %d after contacting %q:\n%s", files, want, status, d.contacted(), out)
		}
	}
}

func TestPushFilesGoesOnPastAHostThatIsDown(t *testing.T) {
	d := newPushDesk(t, pushedConfig, "nftables.conf haproxy.cfg")
	if out, status := d.run("rhid-push-files", "b2"); status != 1 || !strings.HasPrefix(out, "not updated: b2; ") {
		t.Errorf("exit status %d:\n%s", status, out)
	}
	if got := d.contacted(); got != "b1 b2 monitor s1" {
		t.Errorf("contacted %q", got)
	}
	d.wantFile(d.sent, "monitor", pushedTargets)
}

func TestPushFilesTellsTheNamedMonitorOfIPv6Nodes(t *testing.T) {
	toIPv6 := strings.NewReplacer("10.1.0.", "fd00:1::", "10.2.0.", "fd00:2::")
	d := newPushDesk(t, toIPv6.Replace(pushedConfig), "nftables.conf haproxy.cfg")
	testfile.Write(t, filepath.Join(d.dir, "monitor-host"), "ops@prom\n", 0o644)
	if out, status := d.run("rhid-push-files", ""); status != 0 {
		t.Fatalf("exit status %d:\n%s", status, out)
	}
	inBrackets := strings.NewReplacer("10.1.0.11", "[fd00:1::11]", "10.1.0.12", "[fd00:1::12]", "10.2.0.11", "[fd00:2::11]")
	d.wantFile(d.sent, "ops@prom", inBrackets.Replace(pushedTargets))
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
	if out, status := d.run(script, ""); status != 0 || d.contacted() != "b1 b2 monitor s1" {
		t.Fatalf("exit status %d after contacting %q:\n%s", status, d.contacted(), out)
	}
	d.wantFile(d.dir, "nodes", "b1\nb2\ns1\n")
	d.wantFile(d.sent, "monitor", pushedTargets)
}
