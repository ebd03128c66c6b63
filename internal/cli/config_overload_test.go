package cli

import (
	"strings"
	"testing"
)

func TestConfigCheckWarnsOfOverload(t *testing.T) {
	file := writeNamesFile(t, t.TempDir(), "rhid.yaml", `nodes: [{name: a1, address: 10.0.1.2}]
services:
  - {name: web, vips: [10.255.0.1/32], via: [kernel], check: {type: http, address: "self:80"}}
`)
	const want = `:3:62: services[0] "web": check: warning: an overload would withdraw service web`
	if _, stderr, status := runConfig(t, "check", "--no-files", file); status != 0 || !strings.Contains(stderr, want) {
		t.Errorf("got status %d and %q, want 0 and %q", status, stderr, want)
	}
}
