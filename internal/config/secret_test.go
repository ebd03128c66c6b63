package config

import (
	"strings"
	"testing"
)

// config show must mask the tokens in headers, commands, environments and requests.
func TestShowHidesWhatMayBeSecret(t *testing.T) {
	text := right + `
`
	text = strings.Replace(text, "\nchecks:\n", `
checks:
  x1: {type: exec, command: [curl, "-u", "op:hunter2"], env: {TOKEN: hunter2}}
  x2: {type: http, headers: {Authorization: "Bearer hunter2"}, interval: 1s, timeout: 500ms}
  x3: {type: tcp, send: "AUTH hunter2\r\n", expect: ok}
  x4: {type: udp, send_hex: "68756e74657232"}
`, 1)
	cfg := mustParse(t, text)
	if len(cfg.Checks) < 5 {
		t.Fatalf("only %d checks", len(cfg.Checks))
	}
	shown, err := Show(cfg)
	if err != nil {
		t.Fatal(err)
	}
	for _, secret := range []string{"hunter2", "68756e74657232"} {
		if strings.Contains(string(shown), secret) {
			t.Errorf("%s is shown:\n%s", secret, shown)
		}
	}
	for _, name := range []string{"TOKEN: \"********\"", "Authorization: \"********\"", "command: [\"********\"]"} {
		if !strings.Contains(string(shown), name) {
			t.Errorf("%s is not shown", name)
		}
	}
}
