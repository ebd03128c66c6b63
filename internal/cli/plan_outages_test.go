package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPlanPromisesOnlyWhatTheTopologyCanDo(t *testing.T) {
	const (
		cluster = `cluster: {insecure: true}
bgp: {asn: 65010}
sites: [{name: a, routers: [{address: 10.0.1.1, asn: 65000}]}, {name: b, routers: [{address: 10.0.2.1, asn: 65000}]}]
nodes: [{name: a1, site: a, address: 10.0.1.2}, {name: a2, site: a, address: 10.0.1.3}, {name: b1, site: b, address: 10.0.2.2}]
checks: {proxy: {type: haproxy, socket: /run/h.sock, backend: app}}
services:
`
		inOneSite    = "- {name: atm, vips: [10.255.0.1/32], ports: [80], order: [a1, a2], check: proxy}\n"
		inTwoSites   = "- {name: pos, vips: [10.255.0.2/32], ports: [80], order: [a2, b1], check: proxy}\n"
		withoutPorts = "- {name: atm, vips: [10.255.0.1/32], order: [a1, a2], check: proxy}\n"

		lostSite = "lost flows or lost site: up to 6.0 s"
		router   = "forwards nothing: up to 7.0 s"
		servers  = "servers fail: up to"
		noCure   = "no other site can take over atm, so these last until they are repaired"
	)
	for name, tt := range map[string]struct {
		services     string
		has, hasNone []string
	}{
		"one site":  {inOneSite, []string{noCure, "refused route or lost flows: up to 6.0 s"}, []string{lostSite, router, servers, "last node"}},
		"two sites": {inTwoSites, []string{lostSite, router, servers}, []string{"no other site"}},
		"both":      {inOneSite + inTwoSites, []string{noCure, lostSite, router}, nil},
		"reversed":  {inTwoSites + inOneSite, []string{noCure, lostSite, router}, nil},
		"no ports":  {withoutPorts, []string{noCure, "black hole or refused route: up to 6.0 s"}, []string{"lost flows: up to", router}},
	} {
		file := filepath.Join(t.TempDir(), "rhid.yaml")
		if err := os.WriteFile(file, []byte(cluster+tt.services), 0o600); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		run([]string{"plan", "--each", "node", "-c", file}, &out, &out)
		plan := strings.Join(strings.Fields(out.String()), " ")
		for _, text := range tt.has {
			if !strings.Contains(plan, text) {
				t.Errorf("%s: the plan lacks %q:\n%s", name, text, &out)
			}
		}
		for _, text := range tt.hasNone {
			if strings.Contains(plan, text) {
				t.Errorf("%s: the plan has %q:\n%s", name, text, &out)
			}
		}
	}
}
