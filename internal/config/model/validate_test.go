package model

import (
	"fmt"
	"strings"
	"testing"

	"rhid/internal/config"
)

func TestWrongCompositionsAreRefused(t *testing.T) {
	for _, tt := range []struct{ link, more, want string }{
		{"check: {any: [a, nothing]}", "", `there is no check "nothing"`},
		{"check: {any: [a, bare]}", "", "addresses: is required"},
		{"check: {any: [a, passive]}", "", "an active check is required"},
		{"check: {any: [port]}, addresses: [10.1.0.1]", "", "has no port"},
		{"check: {any: [load]}, addresses: [10.1.0.1]", "", "none of the link's checks takes a target"},
		{"check: {any: []}", "", "at least one check"},
		{`check: ""`, "", "must not be empty"},
		{"check: a", "overload: {all: [a, bare]}", `check "bare" has no target`},
		{"check: a", `overload: ""`, "must not be empty"},
		{"check: loop", "  loop: {any: [a, loop]}", "is a composition too"},
	} {
		text := fmt.Sprintf(`
nodes: [{name: n, address: 10.1.0.11, links: [{name: up, %s}]}]
services: [{name: s, vips: [10.255.0.10/32], via: [kernel], check: a}]
checks:
  a: {type: icmp, address: 10.1.0.9}
  bare: {type: icmp}
  port: {type: tcp}
  load: {type: load, cpu: 90}
  passive: {type: report}
%s`, tt.link, tt.more)
		if _, err := config.Parse("f", []byte(text), nil); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s %s: got %v, want %q", tt.link, tt.more, err, tt.want)
		}
	}
}

// BenchmarkValidate compares the validation of 16 nodes' models with the parsing that comes before it.
func BenchmarkValidate(b *testing.B) {
	text := []byte("cluster: {insecure: true}\nnodes:\n")
	for i := range 16 {
		text = fmt.Appendf(text, "  - {name: n%d, address: 10.1.0.%d}\n", i, i+1)
	}
	text = append(text, "services:\n"...)
	for i := range config.MaxServices {
		text = fmt.Appendf(text, "  - {name: s%d, vips: [10.255.%d.%d/32], via: [kernel], check: {type: http, address: \"self:%d\"}}\n",
			i, i/256, i%256, i+1)
	}
	cfg, err := config.Parse("f", text, nil)
	if err != nil {
		b.Fatal(err)
	}
	for name, work := range map[string]func() error{
		"parse":    func() error { _, err := config.Parse("f", text, nil); return err },
		"validate": func() error { return Validate("f", cfg) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if err := work(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
