package cli

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const twoNodesText = `cluster: {insecure: true}
nodes: [{name: a, address: 10.1.0.11}, {name: b, address: "fd00::12", router_id: 10.1.0.12}]
services: [{name: s, vips: [10.255.0.10/32], via: [kernel], order: [%s], check: c}]
checks:
  c: %s
`

func TestConfigCheckBuildsEveryNode(t *testing.T) {
	for _, tt := range []struct{ order, check, want string }{
		{"b", "{type: icmp, address: 10.1.0.1, count: 9, spacing: 1s}", ":5:6: checks.c: node b cannot run this"},
		{"a, b", `{type: tcp, address: "self:80", source: 10.1.0.11}`, "node b cannot run this: check c: tcp check: source"},
		{"b", `{type: https, address: "self:443", ca_file: /missing/ca.pem}`, ""},
		{"b", `{type: radius, address: "self:1812", request: status, secret_file: /missing/secret}`, ""},
		{"b", "{type: exec, command: [/bin/true], user: only-on-b}", ""},
	} {
		file := writeNamesFile(t, t.TempDir(), "rhid.yaml", fmt.Sprintf(twoNodesText, tt.order, tt.check))
		for _, flag := range []string{"--no-files", "--node=a"} {
			_, stderr, status := runConfig(t, "check", flag, file)
			if (status == 0) != (tt.want == "") || !strings.Contains(stderr, tt.want) {
				t.Errorf("%s with %s: status %d and %q, want %q", tt.check, flag, status, stderr, tt.want)
			}
		}
	}
}

func TestConfigCheckInspectsSecrets(t *testing.T) {
	const check = `checks: {c: {type: ftp, address: "self:21", user: u, tls: none, password_file: FILE}}`
	for _, section := range []string{
		check,
		`checks: {c: {type: radius, address: "self:1812", request: status, secret_file: FILE}}`,
		`web: {listen: "127.0.0.1:9152", viewer: {token_file: FILE}}`,
		`control: {report: {listen: "127.0.0.1:9151", token_file: FILE}}`,
		`notify: [{name: n, webhook: {url: "http://127.0.0.1/", token_file: FILE}}]`,
		`notify: [{name: n, snmp: {server: "127.0.0.1:162", community_file: FILE}}]`,
		`sites: [{name: x, routers: [{address: 10.1.0.1, asn: 1, password_file: FILE}]}]`,
		`sites: [{name: x, routers: [{address: 10.1.0.1, asn: 1, bfd: {auth: keyed-sha1, key_file: FILE}}]}]`,
	} {
		for _, tt := range []struct {
			secret, want string
			status       int
			mode         os.FileMode
		}{
			{"0123456789abcdef\r\n\r\n", "", 0, 0o600},
			{"0123456789abcdef\nmore\n", "has 2 lines with text", 0, 0o400},
			{"$ANSIBLE_VAULT;1.1;AES256\n62313365\n", "encrypted with ansible-vault", exitUsage, 0o600},
			{"0123456789abcdef\n", "its mode 0644 gives other users access: chmod 600", exitUsage, 0o644},
			{"0\x001\x00", "UTF-16 without a byte order mark", exitUsage, 0o600},
		} {
			dir := t.TempDir()
			secret := filepath.Join(dir, "secret")
			if err := errors.Join(os.WriteFile(secret, []byte(tt.secret), 0o600), os.Chmod(secret, tt.mode)); err != nil {
				t.Fatal(err)
			}
			file := writeNamesFile(t, dir, "rhid.yaml", strings.ReplaceAll(section, "FILE", secret)+`
nodes: [{name: a, address: 10.1.0.11}]
services: [{name: s, vips: [10.255.0.10/32], via: [kernel], check: {type: tcp, address: "self:80"}}]`)
			_, stderr, status := runConfig(t, "check", "--node=a", file)
			if status != tt.status || !strings.Contains(stderr, tt.want) || strings.Contains(stderr, secret) != (tt.want != "") {
				t.Errorf("%s with %q: status %d and %q, want %d and %q", section, tt.secret, status, stderr, tt.status, tt.want)
			}
		}
	}
}

func TestFindConfigPrefersTheInstalledFile(t *testing.T) {
	installed := filepath.Join(t.TempDir(), "rhid.yaml")
	t.Chdir(t.TempDir())
	if got := findConfig(installed); got != installed {
		t.Errorf("without any file: %s", got)
	}
	writeNamesFile(t, ".", "rhid.yaml", "")
	if got := findConfig(installed); got != "./rhid.yaml" || hasOtherLocalConfig(got) {
		t.Errorf("with a local file: %s", got)
	}
	writeNamesFile(t, filepath.Dir(installed), "rhid.yaml", "")
	if got := findConfig(installed); got != installed || !hasOtherLocalConfig(got) {
		t.Errorf("with both files: %s", got)
	}
}

func TestPlanNeedsNoSecrets(t *testing.T) {
	file := writeNamesFile(t, t.TempDir(), "rhid.yaml", `
bgp: {asn: 65010}
cluster: {key_file: /missing/gossip.keys}
sites: [{name: x, routers: [{address: 10.1.0.1, asn: 65000, password_file: /missing/bgp.password}]}]
nodes: [{name: a, site: x, address: 10.1.0.11}, {name: b, site: x, address: 10.1.0.12}]
services: [{name: s, vips: [10.255.0.10/32], check: {type: tcp, address: "self:80"}}]`)
	var out bytes.Buffer
	if status := run([]string{"plan", "-c", file, "--each", "node"}, &out, &out); status != 0 || !strings.Contains(out.String(), "moves") {
		t.Errorf("status %d:\n%s", status, &out)
	}
}
