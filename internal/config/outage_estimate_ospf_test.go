package config

import (
	"fmt"
	"strings"
	"testing"

	"rhid/services"
)

// ospfText has two nodes in site a and one in site b. The arguments are further keys of the cluster, the kernel and the service.
func ospfText(cluster, kernel, service string) string {
	return fmt.Sprintf(`cluster: {insecure: true, %s}
kernel: {%s}
sites: [{name: a}, {name: b}]
nodes: [{name: a1, site: a, address: 10.0.1.2}, {name: a2, site: a, address: 10.0.1.3}, {name: b1, site: b, address: 10.0.2.2}]
services:
- {name: atm, vips: [10.255.0.1/32], order: [a1, a2, b1], via: [kernel], check: {type: tcp, address: "self:1", watch_backlog: true}, %s}
`, cluster, kernel, service)
}

func TestRecoveryAfterSilentOSPFHost(t *testing.T) {
	const dead40, tier, bird = "ospf: {dead_interval: 40s}, ", "next_hop: tier, takeover_tier: true", "readback: {from: [bird]}"
	displacing := ospfText("", dead40+tier, "")
	for _, tt := range []struct {
		text      string
		totalMS   int64
		displaces bool
		warning   string
	}{
		{ospfText("", "", ""), 4500, false, ""},
		{ospfText("", tier, ""), 4500, false, ""},
		{ospfText("", "ospf: {dead_interval: 4s}, "+tier, ""), 2500, true, ""},
		{ospfText("", "ospf: {dead_interval: 4s}, "+bird, ""), 4500, false, ""},
		{ospfText("", "ospf: {dead_interval: 40s, bfd: {interval: 300ms}}", ""), 2400, false, ""},
		{ospfText("detection: lan", "ospf: {bfd: {interval: 300ms}}", ""), 4500, false, ""},
		{displacing, 2500, true, ""},
		{ospfText("", dead40+tier+", witness_hold: 3s", ""), 5300, true, ""},
		{ospfText("", dead40+bird, ""), 6300, true, ""},
		{ospfText("path_probes: false", dead40+tier, ""), 40500, false, ""},
		{ospfText("", dead40+"next_hop: tier", ""), 40500, false, "kernel.takeover_tier"},
		{ospfText("", dead40+tier, "metric: {base: 21}"), 40500, false, "kernel metric 20"},
		{ospfText("", dead40+tier, "announcers: 2"), 40500, false, "the other active nodes"},
		{strings.Replace(displacing, "10.255.0.1/32", "'fd00::1/128'", 1), 40500, false, "kernel.tier_devices"},
		{strings.Replace(displacing, "a1, a2, b1", "a1, b1, a2", 1), 40500, false, "b1 is in another site"},
	} {
		cfg := mustParse(t, tt.text)
		s := &cfg.Services[0]
		got := cfg.EstimateOutages(s, s.Order[0], s.Order[1]).SilentHost
		displaces := cfg.DisplacesOverOSPF(s, s.Order[0], s.Order[1])
		warning := cfg.Written.Warnings.Error()
		warns := strings.Contains(warning, "dead interval of")
		if got.TotalMS != tt.totalMS || displaces != tt.displaces || !strings.Contains(warning, tt.warning) || warns != (tt.warning != "") {
			t.Errorf("%s\ngot %+v, %t and %q, want %d ms, %t and %q", tt.text, got, displaces, warning, tt.totalMS, tt.displaces, tt.warning)
		}
		if !cfg.FailsOverBetweenSitesByOSPF() {
			t.Errorf("%s\nhas nodes in two sites", tt.text)
		}
	}
}

func TestRecoveryAfterTwoSilentOSPFHostsOfOneLAN(t *testing.T) {
	cfg := mustParse(t, ospfText("", "ospf: {dead_interval: 40s, bfd: {interval: 300ms}}", ""))
	for failures, want := range map[string]int64{"node:a1": 2400, "node:a1 node:b1": 2400, "node:a1 node:a2": 4400, "site:a": 4400} {
		outlook := services.Outlook{
			Fail: strings.Fields(failures), Services: []services.Effect{{Service: "atm", Before: []string{"a1"}, After: []string{"b1"}}},
		}
		cfg.AddOutageEstimates(&outlook, nil)
		if got := outlook.Services[0].Recovery.SilentHost.TotalMS; got != want {
			t.Errorf("%s: got %d ms, want %d", failures, got, want)
		}
	}
}

func TestWrongOSPFKeys(t *testing.T) {
	for keys, want := range map[string]string{
		"ospf: {dead_interval: 2500ms}":                            "whole seconds",
		"ospf: {dead_interval: 1s}":                                "kernel.ospf.dead_interval",
		"ospf: {bfd: {multiplier: 1}}":                             "kernel.ospf.bfd.multiplier",
		"ospf: {bfd: {interval: 1ms}}":                             "kernel.ospf.bfd.interval",
		"ospf: {password_file: ''}":                                "must not be empty",
		"ospf: {password_file: ospf.key}":                          "absolute",
		"takeover_tier: true":                                      "is for next_hop tier",
		"next_hop: tier, takeover_tier: true, tiers: [5, 10]":      "at least three tiers",
		"next_hop: tier, takeover_tier: true, tiers: [10, 10, 20]": "the first is the lowest",
	} {
		if _, err := Parse("rhid.yaml", []byte(ospfText("", keys, "")), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}
