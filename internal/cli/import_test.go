package cli

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"

	"rhid/internal/config"
)

const importSample = "../operate/setup/importer/testdata/keepalived/lb-1/keepalived.conf"

func runImport(args string) (stdout, stderr string, status int) {
	var out, errs bytes.Buffer
	status = run(strings.Fields("import "+args), &out, &errs)
	return out.String(), errs.String(), status
}

func TestImportPassesConfigCheck(t *testing.T) {
	stdout, stderr, status := runImport("keepalived " + importSample + " ../operate/setup/importer/testdata/keepalived/lb-2/keepalived.conf " +
		"--node lb-1=10.1.0.11 --node lb-2=10.1.0.12 --router 10.1.0.1 --router-asn 65000 --asn 65010 --port 443")
	const warning = "warning: With the checks of web, rhid will not notice a proxy that hangs"
	onlyWarns := strings.HasPrefix(stderr, warning) && !strings.Contains(stderr, "needs editing")
	if status != 0 || !onlyWarns || !strings.Contains(stdout, "\n    ports: [443]\n") || !strings.Contains(stdout, "ports: [9100]") {
		t.Fatalf("status %d\n%s%s", status, stderr, stdout)
	}
	if err := validateConfig(t, stdout); err != nil {
		t.Error(err)
	}
}

func TestImportWithoutFlagsNamesMissingValues(t *testing.T) {
	stdout, stderr, status := runImport("keepalived " + importSample)
	const want = "bgp.asn: is not filled in; replace TODO with the nodes' AS number (--asn)"
	if err := validateConfig(t, stdout); status != 0 || !strings.Contains(stderr, want) || err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("status %d, config check: %v\n%s", status, err, stderr)
	}
}

func TestImportPrintsNothingAfterAnError(t *testing.T) {
	const sample = "keepalived " + importSample
	for args, want := range map[string]string{
		"keepalived":                                    "requires at least 2 arg",
		"haproxy " + importSample:                       `"haproxy" is not one of keepalived, exabgp, anycast-healthchecker`,
		"exabgp " + importSample:                        "is it a configuration of exabgp?",
		sample + " none.conf":                           "open none.conf: no such file",
		"keepalived testdata":                           "not a file: a directory",
		sample + " --node lb-1":                         "is not a host name and an address",
		sample + " --node a:b=10.1.0.11":                "is not a host name and an address",
		sample + " --node a=10.1.0.1 --node a=10.1.0.2": "is given twice",
		sample + " --router tor-1":                      "has no unicast IP address",
		sample + " --haproxy-config none.cfg":           "open none.cfg: no such file",
		"exabgp a.conf --haproxy-config a.cfg":          "only for keepalived",
		sample + " --asn 0":                             `--asn: "0" is not one number`,
		sample + " --port 70000":                        "from 1 to 65535",
	} {
		if stdout, stderr, status := runImport(args); status != exitUsage || stdout != "" || !strings.Contains(stderr, want) {
			t.Errorf("%s: status %d, stdout %q, stderr %q; want %s", args, status, stdout, stderr, want)
		}
	}
}

func TestImportAndInitShareFlagsAndSettings(t *testing.T) {
	const flags = " --node lb-1=10.1.0.11，lb-2=10.1.0.12 --router 10.1.0.1 --router-asn AS65000 --asn 1.10 --for Huawei --port 443 --dir "
	var got []string
	for _, command := range []string{"init --vip 10.255.0.10", "import keepalived " + importSample} {
		var out bytes.Buffer
		dir := t.TempDir()
		if status := run(strings.Fields(command+flags+dir), &out, &out); status != 0 {
			t.Fatalf("%s: %s", command, &out)
		}
		cfg, err := config.LoadAlone(dir+"/rhid.yaml", "lb-1")
		if err != nil {
			t.Fatal(err)
		}
		files, _ := fs.Glob(os.DirFS(dir), "*")
		router := cfg.RoutersOf("lb-1")[0]
		got = append(got, fmt.Sprint(files, cfg.Cluster.KeyFile, cfg.BGP.ASN, router.Hold, router.PasswordFile, *router.BFD))
		if status := run([]string{"config", "check", dir + "/rhid.yaml"}, &out, &out); status != 0 {
			t.Errorf("%s, then config check: %s", command, &out)
		}
		if status := run([]string{"config", "router", "--secrets", dir + "/rhid.yaml"}, &out, &out); status != 0 {
			t.Errorf("%s, then config router: %s", command, &out)
		}
	}
	if got[0] != got[1] {
		t.Errorf("init:   %s\nimport: %s", got[0], got[1])
	}
}

func TestSlipsInFlagsAreExplained(t *testing.T) {
	for args, want := range map[string]string{
		"init --nodes a=10.1.0.11":            `did you mean "--node"?`,
		"init --router_asn 1":                 `did you mean "--router-asn"?`,
		"init --node a=10.1.0.11 b=10.1.0.12": `"b=10.1.0.12" belongs to no flag`,
		"init --vip 10.255.0.10:443":          "give the service's port with --port",
	} {
		var out bytes.Buffer
		if status := run(strings.Fields(args), &out, &out); status != exitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("%s: status %d: %s", args, status, &out)
		}
	}
}

func TestImportWritesAndPrintsTheLinesForHAProxy(t *testing.T) {
	const line = "\n    stats socket /run/haproxy-rhid.sock user rhid mode 600 level user\n"
	const args = "keepalived " + importSample + " --haproxy-config ../operate/setup/importer/testdata/haproxy/debian.cfg " +
		"--node lb-1=10.1.0.11 --node lb-2=10.1.0.12 --router 10.1.0.1 --router-asn 65000 --asn 65010"
	stdout, stderr, status := runImport(args)
	if err := validateConfig(t, stdout); status != 0 || err != nil || !strings.Contains(stderr, line) || strings.Contains(stdout, "s3cr3t") {
		t.Errorf("status %d, config check: %v\n%s%s", status, err, stderr, stdout)
	}
	dir := t.TempDir()
	stdout, stderr, status = runImport(args + " --dir " + dir)
	written, err := os.ReadFile(dir + "/add-to-haproxy.cfg")
	if status != 0 || err != nil || !strings.Contains(string(written), line) || !strings.Contains(stdout, string(written)) {
		t.Errorf("with --dir: status %d, %v\n%s%s", status, err, stderr, stdout)
	}
}
