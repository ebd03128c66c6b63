package routerconf

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/config"
)

func TestNXOSEOSAndJunosSessions(t *testing.T) {
	const junosPeer = "set protocols bgp group RHID neighbor 10.1.0.11 "
	for router, wants := range map[string]map[string][]string{
		"asn: 65001, address: 10.1.0.1, families: [ipv4], ttl_security: true, password_file: /pw, bfd: {interval: 200ms}": {
			NXOS: {
				"! NOT TESTED: ", "\n! feature bfd\n", " neighbor 10.1.0.11\n  remote-as 65010\n", "  timers 3 9\n  bfd\n", "\n  ttl-security hops 1\n",
				"\n  password 0 pw\n", "   prefix-list RHID-VIPS out\n   route-map RHID-IN in\n", "   disable-peer-as-check\n", "permit 65535:0\n",
				" ! bestpath always-compare-med\n", "  ! maximum-paths 2\n", "post-policy",
			},
			EOS: {
				"! NOT TESTED: ", "10.1.0.11 timers 3 9\n", "10.1.0.11 bfd interval 200 min-rx 200 multiplier 3\n", "10.1.0.11 ttl maximum-hops 1\n",
				"10.1.0.11 password 0 pw\n", "10.1.0.11 route-map RHID-OUT4 out\n", " match community RHID-GSHUT\n set local-preference 0\n",
				" ! bgp always-compare-med\n", " ! maximum-paths 2\n", "post-policy",
			},
			Junos: {
				"# NOT TESTED: ", "group RHID advertise-peer-as\n", "group RHID multipath multiple-as\n", junosPeer + "hold-time 9\n",
				junosPeer + "ttl 255\n", junosPeer + `authentication-key "pw"` + "\n", junosPeer + "bfd-liveness-detection minimum-interval 200\n",
				"RHID-OUT term ipv4 from route-filter 10.255.0.10/32 exact\n", "RHID-IN then reject\n", "RHID-OUT then reject\n",
				"\n# set protocols bgp path-selection always-compare-med\n", "\n# set routing-options forwarding-table export", "post-policy",
			},
		},
		"asn: 65001, address: 10.1.0.1, families: [ipv4], multihop: 3, bfd: {min_ttl: 250}": {
			NXOS:  {"  ebgp-multihop 3\n", "  bfd multihop\n"},
			EOS:   {"10.1.0.11 ebgp-multihop 3\n"},
			Junos: {junosPeer + "multihop ttl 3\n", junosPeer + "local-address 10.1.0.1\n", "session-mode multihop\n"},
		},
		"asn: 65010, address: 10.1.0.1, families: [ipv4]": {
			NXOS:  {"   route-reflector-client\n"},
			EOS:   {"10.1.0.11 route-reflector-client\n"},
			Junos: {"group RHID-IBGP cluster 10.1.0.1\n", "group RHID-IBGP neighbor 10.1.0.11 peer-as", "group RHID neighbor 10.1.0.12 peer-as"},
		},
		`asn: 65001, address: "fe80::1%eth1"`: {
			NXOS:  {"  update-source Vlan7.0\n", "RFC 8950"},
			EOS:   {" neighbor LINK-LOCAL-ADDRESS-OF-lb1%Vlan7.0 remote-as 65010\n", "RFC 8950"},
			Junos: {"lb1 local-interface Vlan7.0\n", "RFC 8950"},
		},
		`asn: 65001, address: 10.1.0.1, families: [ipv6], next_hop6: "${hop}"`: {
			NXOS:  {"  address-family ipv6 unicast\n   prefix-list RHID-VIPS6 in\n"},
			EOS:   {"ipv6 prefix-list RHID-VIPS6\n seq 5 permit fd00:255::10/128\n", " address-family ipv4\n  no neighbor 10.1.0.11 activate\n"},
			Junos: {junosPeer + "family inet6 unicast prefix-limit teardown idle-timeout 1\n"},
		},
	} {
		for vendor, lines := range wants {
			o := Options{For: vendor, Via: "bgp", RouterInterface: "Vlan7.0", Password: func(config.Router) (string, error) { return "pw", nil }}
			expectLines(t, vendor+", "+router, mustWrite(t, anycastConfig(t, router), o), lines...)
		}
	}
}

func TestJunosTextIsSetAndDeleteCommands(t *testing.T) {
	text := mustWrite(t, parse(t, ""), Options{For: Junos, Via: "bgp", Weighted: true, RouterWide: true})
	expectLines(t, Junos, text, "route-filter 10.255.0.0/27 prefix-length-range /32-/32\n")
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(line, "set ") && !strings.HasPrefix(line, "delete ") && !strings.HasPrefix(strings.TrimSpace(line), "#") {
			t.Errorf("neither a command nor a comment: %q", line)
		}
	}
}

func TestAristaIsEOS(t *testing.T) {
	write := func(vendor string) string { return mustWrite(t, parse(t, ""), Options{For: vendor, Via: "bgp"}) }
	if diff := cmp.Diff(write(EOS), write(arista)); diff != "" {
		t.Error(diff)
	}
}
