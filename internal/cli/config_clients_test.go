package cli

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestConfigCheckReadsClientFiles(t *testing.T) {
	dir := t.TempDir()
	file := writeNamesFile(t, dir, "rhid.yaml", oneNodeNames)
	for _, c := range []struct {
		clients, want string
		status        int
	}{
		{"cidr,isp\n10.8.0.0/16,telecom\n10.9.0.0/16,unicom", "", 0},
		{"10.8.0.0/16,telecom", `clients.csv: line 1: the ISP "telecom" is in column 2`, exitUsage},
		{"cidr,isp\n10.8.0.0/16,telecom\n10.9.0.0/16,联通", `dns.clients: warning: no client network has the ISP "unicom"`, 0},
	} {
		writeNamesFile(t, dir, "clients.csv", c.clients)
		_, stderr, status := runConfig(t, "check", "--node", "a1", file)
		if status != c.status || !strings.Contains(stderr, c.want) || (c.want == "" && strings.Contains(stderr, "dns.clients")) {
			t.Errorf("%q: got status %d and %q, want %d and %q", c.clients, status, stderr, c.status, c.want)
		}
	}
	stdout, _, _ := runConfig(t, "check", "--node", "a1", "-o", "json", file)
	var report checkReport
	if err := json.Unmarshal([]byte(stdout), &report); err != nil || len(report.Warnings) != 2 {
		t.Fatalf("got %s, %v; want two warnings", stdout, err)
	}
	if first := report.Warnings[0]; first.Line != 10 || !strings.Contains(first.Msg, `no configured ISP matches "联通"`) {
		t.Errorf("got %v, want the unmatched label in line 10", first)
	}
}
