package cli

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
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
		"keepalived":                                      "requires at least 2 arg",
		"haproxy " + importSample:                         `"haproxy" is not one of keepalived, exabgp, anycast-healthchecker`,
		"exabgp " + importSample:                          "is it a configuration of exabgp?",
		sample + " none.conf":                             "open none.conf: no such file",
		"keepalived testdata":                             "not a file: a directory",
		sample + " --node lb-1":                           "is not a host name and an address",
		sample + " --node a/b=10.1.0.11":                  "is not a host name and an address",
		sample + " --node a=10.1.0.1 --node a=10.1.0.2":   "is given twice",
		sample + " --router tor-1":                        "has no unicast IP address",
		sample + " --haproxy-config none.cfg":             "open none.cfg: no such file",
		"exabgp a.conf --haproxy-config a.cfg":            "only for keepalived",
		sample + " --area 1":                              "--area: is for OSPF; add --ospf",
		sample + " --ospf frr":                            "--node: is required",
		sample + " --ospf frr --node a=10.1.0.11":         "--interface: is required",
		sample + " --ospf frr --node a=10.1.0.11 --asn 1": "--asn: is for BGP",
		sample + " --allow 10.254.0.0/24":                 "--allow: no range contains the VIP 10.255.0.10",
		sample + " --node a=10.255.0.10":                  "is the address of a node or a router",
		sample + " --asn 0":                               `--asn: "0" is not one number`,
		sample + " --port 70000":                          "from 1 to 65535",
	} {
		if stdout, stderr, status := runImport(args); status != exitUsage || stdout != "" || !strings.Contains(stderr, want) {
			t.Errorf("%s: status %d, stdout %q, stderr %q; want %s", args, status, stdout, stderr, want)
		}
	}
}

// networkFiles runs init or import, and returns each file that describes the network, without its secrets.
func networkFiles(t *testing.T, command string) map[string]string {
	t.Helper()
	var out bytes.Buffer
	dir := t.TempDir()
	if status := run(strings.Fields(command+" --dir "+dir), &out, &out); status != 0 {
		t.Fatalf("%s: %s", command, &out)
	}
	if status := run([]string{"config", "check", "--no-files", dir + "/rhid.yaml"}, &out, &out); status != 0 {
		t.Errorf("%s, then config check: %s", command, &out)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, entry := range entries {
		content, err := os.ReadFile(dir + "/" + entry.Name())
		if err != nil {
			t.Fatal(err)
		}
		files[entry.Name()] = regexp.MustCompile(`\bR[A-Z2-7]{15,}|^\S{43}=`).ReplaceAllString(string(content), "SECRET")
	}
	files["rhid.yaml"] = regexp.MustCompile(`(?s)\ncluster:.*\nnodes:[^\n]*(\n  [^\n]*)+?\n+(checks|services):`).FindString(files["rhid.yaml"])
	files["rhid.yaml"] = files["rhid.yaml"][:strings.LastIndex(files["rhid.yaml"], "}")]
	return files
}

func TestImportWritesTheNetworkOfInit(t *testing.T) {
	const pair, sites = " --node lb-1=10.1.0.11，lb-2=10.1.0.12 ", " --node bj:lb-1=10.1.0.11 --node sh:lb-2=10.2.0.12 "
	source := t.TempDir() + "/keepalived.conf"
	const text = "vrrp_script up {\nscript /bin/true\n}\nvrrp_instance web {\n@lb-1 priority 150\n@lb-2 priority 100\n" +
		"virtual_ipaddress {\n10.255.0.10\n}\ntrack_script {\nup\n}\n}\n"
	if err := os.WriteFile(source, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, flags := range []string{
		pair + "--router 10.1.0.1 --router-asn AS65000 --asn 1.10 --for Huawei",
		sites + "--router bj=10.1.0.1,sh=10.2.0.1 --router-asn bj=65000,sh=65100 --asn bj=65010,sh=65020 --allow 10.255.0.0/20",
		pair + "--ospf frr --interface ens3 --router-interface vlan10 --frr-version 10.3",
		pair + "--ospf bird --interface lb-1=ens3,lb-2=ens4 --router-interface Vlanif10 --for huawei --area 10 --area-type nssa",
		sites + "--ospf frr --interface ens3 --router-interface bj=vlan10,sh=vlan20 --area bj=10,sh=20 --keep-connections",
	} {
		want := networkFiles(t, "init --vip 10.255.0.10 --port 443"+flags)
		got := networkFiles(t, "import keepalived "+source+" "+source+" --port 443"+flags)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-init +import):\n%s", flags, diff)
		}
	}
}

func TestImportWithATodoStillWritesTheHostsFiles(t *testing.T) {
	dir := t.TempDir()
	_, stderr, status := runImport("keepalived " + importSample + " --node lb-1=10.1.0.11,lb-2=10.1.0.12 --ospf frr " +
		"--interface ens3 --router-interface vlan10 --dir " + dir)
	if _, err := os.Stat(dir + "/host-lb-2.conf"); status != 0 || err != nil || !strings.Contains(stderr, "has no ports") {
		t.Errorf("status %d, %v\n%s", status, err, stderr)
	}
}

func TestImportOfAnotherBGPSpeakerTakesOSPF(t *testing.T) {
	const samples = "../operate/setup/importer/testdata/"
	for _, files := range []string{
		"exabgp " + samples + "exabgp/lb-1.conf " + samples + "exabgp/lb-2.conf",
		"anycast-healthchecker " + samples + "anycast/anycast-healthchecker.conf " + samples + "anycast",
	} {
		got := networkFiles(t, "import "+files+" --node lb-1=10.1.0.11,lb-2=10.1.0.12 --port 443 "+
			"--ospf bird --interface ens3 --router-interface vlan10")
		if strings.Contains(got["rhid.yaml"], "asn") || got["host-lb-1.conf"] == "" {
			t.Errorf("%s: %v", files, got)
		}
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
