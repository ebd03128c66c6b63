package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/services"
)

// pairText has a node in each of two sites. The arguments are further keys of the cluster, of each site's router, and of the service.
func pairText(cluster, routerA, routerB, service string) string {
	return fmt.Sprintf(`cluster: {insecure: true, %s}
bgp: {asn: 65010}
sites:
- {name: a, routers: [{address: 10.0.1.1, asn: 65000, %s}]}
- {name: b, routers: [{address: 10.0.2.1, %s}]}
nodes: [{name: a1, site: a, address: 10.0.1.2}, {name: b1, site: b, address: 10.0.2.2}]
services:
- {name: atm, vips: [10.255.0.1/32], order: [a1, b1], check: {type: tcp, address: "self:1", watch_backlog: true}, %s}
`, cluster, routerA, routerB, service)
}

func TestRecoveryAfterSilentHost(t *testing.T) {
	const sameAS, otherAS, prepends = "asn: 65000", "asn: 65001", "attributes: {ranks: [{prepend: 2}], worst: {prepend: 5}}"
	iBGPInTwoASes := pairText("", "local_asn: 65000", otherAS+", local_asn: 65001", "")
	for _, tt := range []struct {
		text    string
		totalMS int64
		warning string
	}{
		{pairText("", "", sameAS, ""), 2500, ""},
		{pairText("loss_time: 400ms", "", sameAS, ""), 1200, ""},
		{pairText("detection: lan", "", sameAS, ""), 4500, ""},
		{pairText("path_probes: false", "", sameAS, ""), 9500, ""},
		{pairText("", "", otherAS, ""), 9500, "different ASes; give rank 0 a prepend of 2"},
		{pairText("", prepends, otherAS+", "+prepends, ""), 2500, ""},
		{pairText("", "bfd: {interval: 300ms, multiplier: 3}", otherAS, ""), 1400, ""},
		{pairText("", "", sameAS, "metric: {base: 0}"), 9500, "its MED of 0 is not below 0"},
		{pairText("", "", sameAS+", attributes: {takeover: {prepend: 1}}", ""), 9500, "it has more prepends"},
		{pairText("", "", sameAS+", attributes: {ranks: [{origin: incomplete}]}", ""), 9500, "its origin is incomplete"},
		{pairText("", "attributes: {ranks: [{origin: egp}]}", sameAS, "metric: {base: 0}"), 2500, ""},
		{strings.Replace(iBGPInTwoASes, "name: b,", "name: b, "+prepends+",", 1), 9500, "iBGP carries no prepends"},
		{strings.Replace(iBGPInTwoASes, "name: a,", "name: a, "+prepends+",", 1), 9500, "iBGP carries no prepends"},
	} {
		cfg := mustParse(t, tt.text)
		got := cfg.EstimateOutages(&cfg.Services[0], "a1", "b1").SilentHost
		warning := cfg.Written.Warnings.Error()
		if got.TotalMS != tt.totalMS || !strings.Contains(warning, tt.warning) || (warning == "") != (tt.warning == "") {
			t.Errorf("%s\ngot %+v and %q, want %d ms and %q", tt.text, got, warning, tt.totalMS, tt.warning)
		}
	}
}

func TestPlanDoesNotRelyOnUnansweredProbes(t *testing.T) {
	cfg := mustParse(t, pairText("", "", "asn: 65000", ""))
	for unverified, want := range map[bool]int64{false: 2500, true: 9500} {
		outlook := services.Outlook{Services: []services.Effect{{Service: "atm", Before: []string{"a1"}, After: []string{"b1"}}}}
		cfg.AddOutageEstimates(&outlook, map[string]bool{"atm": unverified})
		if got := outlook.Services[0].Recovery.SilentHost; got.TotalMS != want {
			t.Errorf("unverified %t: got %+v, want %d ms", unverified, got, want)
		}
	}
}

func TestRecoveryIncludesEveryPartOfTheDetection(t *testing.T) {
	const haproxy = "type: haproxy, socket: /run/h.sock, backend: atm"
	for check, want := range map[string][3]int64{ // a failed check, refusing servers and silent servers, in milliseconds
		`type: tcp, address: "self:1", window: {size: 10, fail: 8}`: {9300, 0, 0},
		haproxy + ", watch_servers: false":                          {4300, 10300, 16300},
		haproxy:                                                     {4300, 2850, 5250},
	} {
		cfg := mustParse(t, strings.Replace(pairText("", "", "asn: 65000", ""), `type: tcp, address: "self:1", watch_backlog: true`, check, 1))
		r := cfg.EstimateOutages(&cfg.Services[0], "a1", "b1")
		if got := [3]int64{r.FailedCheck.TotalMS, r.RefusingServers.TotalMS, r.SilentServers.TotalMS}; got != want {
			t.Errorf("%s: got %v, want %v", check, got, want)
		}
	}
}

func TestRecoveryAfterFailedCheck(t *testing.T) {
	const slow = "type: tcp, interval: 5s, fast_interval: 1s, timeout: 900ms, fall: 4"
	text := strings.Replace(pairText("", "", "asn: 65000", ""), "type: tcp", slow, 1)
	cfg := mustParse(t, text)
	got := cfg.EstimateOutages(&cfg.Services[0], "a1", "b1").FailedCheck
	if got.DetectionMS < 8900 || got.DetectionMS > 9900 || got.Advice == "" {
		t.Errorf("got %+v, want an interval, three fast intervals, the timeout and some jitter", got)
	}
}

func portList(count int) string {
	var ports []string
	for i := range count {
		ports = append(ports, fmt.Sprint(9000+i))
	}
	return "[" + strings.Join(ports, ", ") + "]"
}

func TestAServiceMayListManyPorts(t *testing.T) {
	ports := portList(MaxPorts)
	if _, err := Parse("rhid.yaml", []byte(pairText("", "", "asn: 65000", "ports: "+ports+", udp_ports: "+ports)), nil); err != nil {
		t.Error(err)
	}
}

func TestWrongPorts(t *testing.T) {
	for ports, want := range map[string]string{
		"[443, 443]": "port 443 is listed twice", "[0]": "ports[0]", "[65536]": "65535",
		portList(MaxPorts + 1): fmt.Sprintf("the limit is %d; list one port of each range", MaxPorts),
	} {
		for _, key := range []string{"ports: ", "udp_ports: "} {
			_, err := Parse("rhid.yaml", []byte(pairText("", "", "asn: 65000", key+ports)), nil)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s%s: got %v, want %q", key, ports, err, want)
			}
		}
	}
}

func TestUDPPorts(t *testing.T) {
	cfg := mustParse(t, pairText("", "", "asn: 65000", "ports: [53], udp_ports: [53, 443]"))
	if diff := cmp.Diff([]int{53, 443}, cfg.Services[0].UDPPorts); diff != "" {
		t.Error(diff)
	}
}
