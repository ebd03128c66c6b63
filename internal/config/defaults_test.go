package config

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// factsText returns a pair's file. It takes the keys of the service, and pairs of texts to replace.
func factsText(service string, edits ...string) string {
	return strings.NewReplacer(edits...).Replace(`cluster: {insecure: true}
bgp: {asn: 65010}
sites: [{name: s, routers: [{address: 10.0.1.1, asn: 65000}]}]
nodes: [{name: a1, site: s, address: 10.0.1.2}, {name: a2, site: s, address: 10.0.1.3}]
services: [{name: atm, vips: [10.255.0.1/32], ` + service + "}]\n")
}

const haproxyCheck = "check: {type: haproxy, socket: /run/h, backend: b"

// watchesOf returns the keys of a configuration that begin with "watch_" and are on.
func watchesOf(cfg *Config) string {
	var keys []string
	for _, match := range regexp.MustCompile(`watch_(\w+): true`).FindAllStringSubmatch(Text(cfg), -1) {
		keys = append(keys, match[1])
	}
	slices.Sort(keys)
	return strings.Join(keys, " ")
}

func TestChecksWatchWhatTheyCan(t *testing.T) {
	for service, want := range map[string]string{
		haproxyCheck + "}":                                          "exit maxconn servers",
		haproxyCheck + ", watch_exit: false}":                       "maxconn servers",
		haproxyCheck + ", frontend: none}":                          "exit servers",
		haproxyCheck + ", server: s}":                               "exit servers",
		haproxyCheck + ", invert: true}":                            "",
		`check: {type: haproxy, address: "10.9.1.1:1", backend: b}`: "maxconn servers",
		"check: {type: process, name: nginx}":                       "exit",
		"check: {type: process, name: backup, invert: true}":        "",

		`check: {type: tcp, address: "self:80"}`:                         "backlog",
		`check: {type: http, address: "self:80", connection_limit: 512}`: "backlog",
		`check: {type: tcp}, servers: {addresses: ["127.0.0.1:80"]}`:     "backlog",
		`check: {type: tcp, address: "self:80", watch_backlog: false}`:   "",
		`check: {type: tcp, address: "self:80", invert: true}`:           "",
		`check: {type: tcp, address: "localhost:80", resolve: all}`:      "",
		`check: {type: tcp, address: "10.9.1.1:80"}`:                     "",
		`check: {type: udp, address: "self:53", send: x}`:                "",
	} {
		cfg := mustParse(t, factsText(service))
		if got := watchesOf(cfg); got != want {
			t.Errorf("%s: it watches %q, want %q", service, got, want)
		}
		again, err := ParseResolved("resolved", []byte(Text(cfg)), nil)
		if err != nil || Text(again) != Text(cfg) {
			t.Errorf("%s: the resolved text does not load as the same: %v", service, err)
		}
	}
}

func TestOverloadCheckStillFailsAtFullServer(t *testing.T) {
	text := factsText("check: port") + "checks: {port: {type: tcp, address: \"self:80\"}}\n"
	if got := watchesOf(mustParse(t, text)); got != "backlog" {
		t.Errorf("a named check watches %q", got)
	}
	if got := watchesOf(mustParse(t, text+"overload: port\n")); got != "" {
		t.Errorf("the check of overload watches %q", got)
	}
}

func TestLastRouteIsKeptOnlyWhereThatIsHarmless(t *testing.T) {
	const check = haproxyCheck + "}"
	const secondNode = ", {name: a2, site: s, address: 10.0.1.3}"
	for name, tt := range map[string]struct{ text, want string }{
		"a pair":                   {factsText(check), "keep"},
		"a pair that chooses":      {factsText(check + ", all_down: withdraw"), "withdraw"},
		"a choice for all":         {factsText(check) + "defaults: {all_down: withdraw}\n", "withdraw"},
		"a lone node":              {factsText(check, secondNode, ""), "withdraw"},
		"a lone node that chooses": {factsText(check+", all_down: keep", secondNode, ""), "keep"},
		"equal metrics":            {factsText(check + ", metric: {step: 0}"), "withdraw"},
		"FRR without tiers":        {factsText(check+", via: [kernel]") + "kernel: {readback: {from: [frr]}}\n", "withdraw"},
		"FRR with tiers":           {factsText(check+", via: [kernel]") + "kernel: {readback: {from: [frr]}, next_hop: tier}\n", "keep"},
		"a primary":                {factsText(check + ", exclusive: true"), "withdraw"},
		"limited withdrawals":      {factsText(check, "insecure: true", "insecure: true, max_withdrawals: 1"), "withdraw"},
		"a switch that withdraws":  {factsText(haproxyCheck + ", maintenance_file: /run/off, maintenance: withdraw}"), "withdraw"},
	} {
		if got := mustParse(t, tt.text).Services[0].AllDown; got != tt.want {
			t.Errorf("%s: all_down is %s, want %s", name, got, tt.want)
		}
	}
}

func TestStandbyProbesAreOffWithoutPathProbes(t *testing.T) {
	if mustParse(t, factsText(haproxyCheck+"}", "insecure: true", "insecure: true, path_probes: false")).Cluster.StandbyProbes {
		t.Error("they are on")
	}
}

func TestReadbackStaysOffInTheResolvedText(t *testing.T) {
	for keys, wantsOff := range map[string]bool{"": false, "kernel: {readback: {from: []}}\n": true} {
		again := mustParse(t, Text(mustParse(t, factsText(haproxyCheck+"}")+keys)))
		if isOff := again.Kernel.Readback.From != nil; isOff != wantsOff {
			t.Errorf("with %q, read-back is off: %v", keys, isOff)
		}
	}
}

func TestDefaultsThatHaveChanged(t *testing.T) {
	text := factsText("check: {all: [proxy, port, script]}") + `checks:
  proxy: {type: haproxy, socket: /run/h, backend: b}
  port: {type: tcp, address: "self:80"}
  script: {type: exec, command: [pgrep, haproxy]}
`
	former, err := ParseResolved("rhid.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	current := mustParse(t, text)
	want := []string{
		"cluster.standby_probes: false -> true",
		"bgp.track_gateways: false -> true",
		"checks.port.watch_backlog: false -> true",
		"checks.proxy.watch_maxconn: false -> true",
		"checks.proxy.watch_exit: false -> true",
		"checks.proxy.watch_servers: false -> true",
		"checks.script.warning_is: ok -> fail",
		"services.atm.all_down: withdraw -> keep",
		"confirm_removals: false -> true",
	}
	if diff := cmp.Diff(want, Diff(former, current)); diff != "" {
		t.Error(diff)
	}
	if current.Written.Warnings != nil {
		t.Errorf("a file with only the facts draws warnings: %v", current.Written.Warnings)
	}
}
