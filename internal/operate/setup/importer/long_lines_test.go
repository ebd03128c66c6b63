package importer

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// BenchmarkLongLine imports files with one very long statement. Ten times the words should take about ten times as long.
func BenchmarkLongLine(b *testing.B) {
	const instance = "vrrp_instance web {\n virtual_ipaddress {\n 10.255.0.10\n }\n"
	const process = "process web {\n run exabgp-healthcheck --ip 10.255.0.10 --cmd true;\n}\n"
	for _, c := range []struct{ name, format, before, word, after string }{
		{"tracked", Keepalived, instance + "track_interface {\neth0", " %x", "\n}\n}\n"},
		{"group", Keepalived, instance + "}\nvrrp_sync_group all {\ngroup {\nweb", " %x", "\n}\n}\n"},
		{"unknown", Keepalived, instance + "}\n", "%x ", "\n"},
		{"one word", Keepalived, instance + "}\n", "%x_", "\n"},
		{"processes", ExaBGP, process + "neighbor 10.1.0.1 {\napi {\nprocesses [ web", " %x", " ];\n}\n}\n"},
		{"route", ExaBGP, "static {\nroute 10.255.0.10/32 next-hop self community [", "\n%d", " ];\n}\n"},
		{"key", Anycast, "[web]\nip_prefix = 10.255.0.10\ncheck_disabled = false\ncheck_cmd = true\ninterface =", " %x", "\n"},
	} {
		for _, words := range []int{14_000, 140_000} {
			b.Run(fmt.Sprintf("%s/%d", c.name, words), func(b *testing.B) {
				var line strings.Builder
				for i := range words {
					fmt.Fprintf(&line, c.word, i)
				}
				file := filepath.Join(b.TempDir(), "a.conf")
				writeFile(b, file, c.before+line.String()+c.after)
				for b.Loop() {
					if _, err := Import(c.format, []string{file}, pair()); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
