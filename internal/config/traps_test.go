package config

import (
	"strings"
	"testing"
)

// A byte order mark and unquoted addresses are accepted, and long values are shortened in errors.
func TestBOMUnquotedAndLongValues(t *testing.T) {
	const file = `bgp: {asn: 65010}
nodes: [{name: lb1, address: 10.1.0.11, routers: [{address: 10.1.0.1, asn: 65001}]}]
services: [{name: atm, vips: [10.255.0.10/32], servers: {addresses: ["10.9.1.1:80"]}, check: {type: tcp}}]
`
	long := strings.Repeat("x", 200)
	for _, tt := range []struct{ name, text, want string }{
		{"a byte order mark", "\ufeff" + file, ""},
		{"no quotes", strings.Replace(file, `"10.9.1.1:80"`, `10.9.1.1:80`, 1), ""},
		{"a long value", strings.Replace(file, "type: tcp", "type: "+long, 1), `check: "` + long[:60] + `…" is not a check type`},
	} {
		_, err := Parse("rhid.yaml", []byte(tt.text), nil)
		got := ""
		if err != nil {
			got = err.Error()
		}
		if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) || strings.Contains(got, "\n") {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}
