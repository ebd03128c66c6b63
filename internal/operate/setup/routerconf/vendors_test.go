package routerconf

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/config"
)

// anycastConfig has two announcers in different ASes; lb1 is in AS 65010.
func anycastConfig(t *testing.T, router string) *config.Config {
	t.Helper()
	vip := "10.255.0.10/32"
	if strings.Contains(router, "[ipv6]") {
		vip = "fd00:255::10/128"
	}
	cfg, err := config.Parse("rhid.yaml", []byte(`bgp: {asn: 65010}
cluster: {insecure: true}
bmp: {listen: "0.0.0.0:11019"}
sites: [{name: a, routers: [{name: tor, `+router+`}]}]
nodes:
  - {name: lb1, site: a, address: 10.1.0.11, vars: {hop: "fd00::11"}}
  - {name: lb2, site: a, address: 10.1.0.12, vars: {hop: "fd00::12"}, asn: 65011}
services: [{name: atm, announcers: all, vips: ["`+vip+`"], check: {type: tcp, address: "10.9.1.1:80"}}]
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func mustWrite(t *testing.T, cfg *config.Config, o Options) string {
	t.Helper()
	text, err := Write(cfg, o)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestCommandsAffectOnlyOwnSessions(t *testing.T) {
	harmless := regexp.MustCompile(`^ *([!#]|(no )?neighbor 10\.1\.0\.1[12] |(undo )?peer 10\.1\.0\.1[12] |.*RHID` +
		`|(router )?bgp \d+\n|\S+-family|exit|quit|(set|apply) local-preference|bmp (monitor|connect))`)
	cfg := anycastConfig(t, "asn: 65001, address: 10.1.0.1, families: [ipv4]")
	for _, vendor := range []string{FRR, Cisco, Huawei, H3C, EOS} {
		for _, routerWide := range []bool{false, true} {
			text := mustWrite(t, cfg, Options{For: vendor, Via: "bgp", RouterWide: routerWide})
			others := slices.DeleteFunc(slices.Collect(strings.Lines(text)), harmless.MatchString)
			if (len(others) > 0) != routerWide {
				t.Errorf("%s, RouterWide %v: router-wide commands are %q", vendor, routerWide, others)
			}
		}
	}
	if text := mustWrite(t, parse(t, ""), Options{For: FRR, Via: "kernel", Side: SideRouter}); strings.Contains(text, "\n timers") {
		t.Errorf("the router's OSPF timers are changed:\n%s", text)
	}
}

func TestRouterWideAddsExactlyTheSharedSettings(t *testing.T) {
	cfg := anycastConfig(t, "asn: 65001, address: 10.1.0.1, families: [ipv4], "+
		"bfd: {multihop: always, min_ttl: 254, interval: 200ms, multiplier: 4}")
	for vendor, want := range map[string][]string{
		Cisco:  {" bgp always-compare-med", " bgp bestpath as-path multipath-relax", "  maximum-paths 2"},
		Huawei: {"bfd", " quit", "  compare-different-as-med", "  maximum load-balancing 2", "  load-balancing as-path-relax"},
		H3C: {
			"bfd multi-hop min-transmit-interval 200", "bfd multi-hop min-receive-interval 200", "bfd multi-hop detect-multiplier 4",
			" compare-different-as-med", "  balance 2", "  balance as-path-relax", "undo ip redirects enable",
		},
		EOS: {" bgp always-compare-med", " maximum-paths 2", " bgp bestpath as-path multipath-relax", "no ip icmp redirect"},
		NXOS: {
			"feature bgp", "feature bfd", " bestpath always-compare-med", " bestpath as-path multipath-relax", "  maximum-paths 2",
		},
	} {
		byDefault := strings.Split(mustWrite(t, cfg, Options{For: vendor, Via: "bgp"}), "\n")
		var added []string
		for i, line := range strings.Split(mustWrite(t, cfg, Options{For: vendor, Via: "bgp", RouterWide: true}), "\n") {
			if i >= len(byDefault) || line != byDefault[i] {
				added = append(added, line)
			}
		}
		if diff := cmp.Diff(want, added); diff != "" {
			t.Errorf("%s (-want +got):\n%s", vendor, diff)
		}
	}
}

func TestCiscoMaximumPathsStaysInRange(t *testing.T) {
	out := newText(Options{For: Cisco, RouterWide: true})
	ciscoFamily(out, router{multipath: true}, family{name: "ipv4", sessions: slices.Repeat([]session{{asn: 65010}}, 33)})
	if !strings.Contains(out.String(), "\n  maximum-paths 32\n") {
		t.Errorf("no maximum-paths 32 in\n%s", out.String())
	}
}

func TestLargeCommunityCommandIsPrintedForHuaweiOnly(t *testing.T) {
	cfg := anycastConfig(t, "asn: 65001, address: 10.1.0.1, families: [ipv4]")
	for vendor, want := range map[string]bool{Huawei: true, H3C: false} {
		text := mustWrite(t, cfg, Options{For: vendor, Via: "bgp"})
		if got := strings.Contains(text, "\n  peer 10.1.0.11 advertise-large-community\n"); got != want {
			t.Errorf("%s: command printed = %v, want %v, in\n%s", vendor, got, want, text)
		}
	}
}

func TestSessionKinds(t *testing.T) {
	for router, wants := range map[string]map[string][]string{
		"asn: 65001, address: 10.1.0.1, families: [ipv4], hold: 9s, keepalive: 3s": {
			FRR:   {"! Tested: "},
			BIRD:  {"# Tested: ", "  med metric on;\n"},
			Cisco: {"! NOT TESTED: ", "permit 65535:0\n", "  neighbor 10.1.0.11 route-map RHID-IN in\n"},
			Huawei: {"# NOT TESTED: ", "permit 65535:0\n", "\n  peer 10.1.0.11 route-update-interval 0\n", "adj-rib-in post-policy",
				"Continue? [Y/N]"},
			H3C: {"# NOT TESTED: ", "permit 65535:0\n", "\n peer 10.1.0.11 route-update-interval 0\n", "post-policy"},
		},
		"asn: 65010, address: 10.1.0.1, families: [ipv4], bfd: {}": {
			Cisco:  {"10.1.0.11 route-reflector-client\n"},
			Huawei: {"\n# bfd\n # quit\n", "10.1.0.11 reflect-client\n", "10.1.0.11 bfd enable single-hop-prefer\n", "10.1.0.12 bfd enable\n"},
			H3C:    {"10.1.0.11 reflect-client\n", "10.1.0.11 bfd single-hop\n"},
		},
		`asn: 65001, address: "fe80::1%eth1"`: {
			Cisco:  {" neighbor LINK-LOCAL-ADDRESS-OF-lb1%Vlan7 remote-as 65010\n", "RFC 8950", "set ipv6 next-hop", "keep only the %,"},
			Huawei: {"lb1 connect-interface Vlan7\n"},
			H3C:    {"lb1 connect-interface Vlan7\n"},
		},
		`asn: 65001, address: 10.1.0.1, families: [ipv6], next_hop6: "${hop}"`: {
			FRR:    {" address-family ipv4 unicast\n  no neighbor 10.1.0.11 activate\n"},
			Cisco:  {" address-family ipv4 unicast\n  no neighbor 10.1.0.11 activate\n"},
			Huawei: {" ipv4-family unicast\n  undo peer 10.1.0.11 enable\n"},
		},
		`asn: 65001, address: 10.1.0.1, families: [ipv4], password_file: "/etc/two\nlines"`: {
			FRR: {"/etc/two lines on the host\n"},
		},
	} {
		for vendor, lines := range wants {
			text := mustWrite(t, anycastConfig(t, router), Options{For: vendor, Via: "bgp", RouterInterface: "Vlan7"})
			for _, want := range lines {
				if !strings.Contains(text, want) {
					t.Errorf("%s, {%s}: no %q in\n%s", vendor, router, want, text)
				}
			}
		}
	}
}

func TestPasswordIsVerbatimOrRefused(t *testing.T) {
	for password, acceptedBy := range map[string][]string{
		"x9'#!%s+/=": Vendors(),
		"x9 z":       {BIRD},
		`x9"z`:       {FRR},
		`x9\z`:       {FRR, BIRD},
		"x9?z":       {FRR, BIRD},
		"x9密码":       {FRR, BIRD},
		"x9\tz":      nil,
		"x9\rz":      nil,
	} {
		for _, vendor := range Vendors() {
			read := func(config.Router) (string, error) { return password, nil }
			text, err := Write(parse(t, ""), Options{For: vendor, Via: "bgp", Password: read})
			switch {
			case slices.Contains(acceptedBy, vendor):
				if !strings.Contains(text, password) {
					t.Errorf("%s: %q is not printed verbatim (%v)", vendor, password, err)
				}
			case err == nil || !strings.Contains(err.Error(), "/etc/rhid/bgp.pw") || strings.Contains(err.Error(), "x9"):
				t.Errorf("%s, %q: error %v, want one with the file and without the password", vendor, password, err)
			}
		}
	}
}

func TestVendorsLimits(t *testing.T) {
	const v4, v6 = "asn: 65001, address: 10.1.0.1, families: [ipv4]", `asn: 65001, address: 10.1.0.1, families: [ipv6], next_hop6: "${hop}"`
	const multihop = v4 + ", multihop: 3, bfd: {min_ttl: 250}"
	for _, tt := range []struct {
		options      Options
		router, text string
		want         bool
	}{
		{Options{For: Huawei, Weighted: true, RouterWide: true}, v4, "  load-balancing ucmp\n  quit\n", true},
		{Options{For: Cisco, Weighted: true, RouterWide: true}, v4, "\n  bgp dmzlink-bw\n", true},
		{Options{For: Cisco, Weighted: true, RouterWide: true}, v6, "\n  bgp dmzlink-bw\n", false},
		{Options{For: Huawei}, multihop, "TTL of 253", true},
		{Options{For: Huawei}, multihop, "\nbfd\n", false},
		{Options{For: Huawei, Prerequisites: true}, multihop, "\nbfd\n", true},
		{Options{For: NXOS, Prerequisites: true}, v4 + ", bfd: {}", "\nfeature bfd\n", true},
		{Options{For: Junos}, v4, "set protocols bgp precision-timers", true},
		{Options{For: Junos}, v4 + ", hold: 30s", "precision-timers", false},
		{Options{For: Huawei}, v4, "set bgp.hold: 30s", true},
		{Options{For: FRR}, v4, "set bgp.hold", false},
		{Options{For: EOS}, v4 + ", bfd: {multiplier: 2}", "multiplier of 3 to 50", true},
		{Options{For: EOS}, v4 + ", bfd: {}", "multiplier of 3 to 50", false},
		{Options{For: Junos, RouterInterface: "irb.10"}, v4, "\nset interfaces irb.10 family inet no-redirects", true},
	} {
		tt.options.Via = config.ViaBGP
		if text := mustWrite(t, anycastConfig(t, tt.router), tt.options); strings.Contains(text, tt.text) != tt.want {
			t.Errorf("%s, %s: has %q: %t, want %t\n%s", tt.options.For, tt.router, tt.text, !tt.want, tt.want, text)
		}
	}
	if _, err := Write(anycastConfig(t, v4), Options{For: Junos, Via: config.ViaBGP, RouterInterface: "xe-0/0/1"}); err == nil {
		t.Error("a Junos interface without a unit is accepted")
	}
}
