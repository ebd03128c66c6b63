package cli

import (
	"bytes"
	"strings"
	"testing"
)

const importSample = "importer/testdata/keepalived/lb-1/keepalived.conf"

func runImport(args string) (stdout, stderr string, status int) {
	var out, errs bytes.Buffer
	status = run(strings.Fields("import "+args), &out, &errs)
	return out.String(), errs.String(), status
}

func TestImportPassesConfigCheck(t *testing.T) {
	stdout, stderr, status := runImport("keepalived " + importSample + " importer/testdata/keepalived/lb-2/keepalived.conf " +
		"--node lb-1=10.1.0.11 --node lb-2=10.1.0.12 --router 10.1.0.1 --router-asn 65000 --asn 65010 --port 443")
	if status != 0 || stderr != "" || !strings.Contains(stdout, "\n    ports: [443]\n") || !strings.Contains(stdout, "ports: [9100]") {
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
		"keepalived importer":                           "not a file: a directory",
		sample + " --node lb-1":                         "write NAME=ADDRESS",
		sample + " --node a:b=10.1.0.11":                "a name has at most 63",
		sample + " --node a=10.1.0.1 --node a=10.1.0.2": "another node has this name or address",
		sample + " --router tor-1":                      "not an IP address",
		sample + " --asn 0":                             `--asn: "0" is not an AS number`,
		sample + " --port 70000":                        "from 1 to 65535",
	} {
		if stdout, stderr, status := runImport(args); status != exitUsage || stdout != "" || !strings.Contains(stderr, want) {
			t.Errorf("%s: status %d, stdout %q, stderr %q; want %s", args, status, stdout, stderr, want)
		}
	}
}
