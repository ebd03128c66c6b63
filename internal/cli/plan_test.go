package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestQuorumWithTwoEqualSites(t *testing.T) {
	const text = `cluster: {insecure: true, partition: quorum}
sites: [{name: a}, {name: b}]
nodes:
  - {name: a1, site: a, address: 10.0.0.1}
  - {name: a2, site: a, address: 10.0.0.2}
  - {name: b1, site: b, address: 10.0.0.3}
  - {name: b2, site: b, address: 10.0.0.4}
services:
  - {name: atm, main: a1, vips: [10.255.0.10/32], via: [kernel], check: {type: tcp}, servers: {addresses: ["127.0.0.1:80"]}}
`
	file := filepath.Join(t.TempDir(), "rhid.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		args, want string
		status     int
	}{
		{"plan --fail site:a -c", "LOST: no majority is left", exitNo},
		{"plan --fail node:a1 -c", "a1   a2    moves", 0},
		{"plan --fail node:a1 -c", "unreachable host: up to 4.5 s, noticed by OSPF's dead interval", 0},
		{"plan --fail node:a1 -c", "just after another move: up to 1.1 s more", 0},
		{"plan --fail node:a1 -o json -c", `"after_move_ms": 1100`, 0},
		{"plan --each node -c", "None of these 4 failures would lose a service.\n", 0},
		{"plan --each node -c", "if node:b2 failed:\nno service moves\n\nexpected outage of atm", 0},
		{"plan --each site -c", "of these 2 failures would lose a service or a name", exitNo},
		{"config check --no-files", ":1:38: cluster.partition: warning: losing site a or b", 0},
		{"config check --no-files -o json", `"warnings": [`, 0},
	} {
		var out bytes.Buffer
		if status := run(append(strings.Fields(tt.args), file), &out, &out); status != tt.status || !strings.Contains(out.String(), tt.want) {
			t.Errorf("rhid %s: exit status %d, want %d and %q:\n%s", tt.args, status, tt.status, tt.want, out.String())
		}
	}
}
