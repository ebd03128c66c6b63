package routerconf

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/config"
)

const file = `bgp: {asn: 65010, hold: 3s}
allow: [10.255.0.0/27, "fd00:255::/64"]
kernel: {KERNEL}
bmp: {listen: "0.0.0.0:11019"}
sites:
  - name: beijing
    routers:
      - {name: tor, address: 10.1.0.1, asn: 65001, ttl_security: true, password_file: /etc/rhid/bgp.pw, families: [ipv4]}
      - {name: far, address: "fd00::1", asn: 65001, multihop: 3, services: [atm], bfd: {interval: 100ms, min_ttl: 250}}
cluster: {insecure: true}
nodes:
  - {name: lb1, site: beijing, address: 10.1.0.11}
  - {name: lb2, site: beijing, address: 10.1.0.12}
services:
  - {name: atm, vips: [10.255.0.10/32, "fd00:255::10/128"], check: {type: tcp, address: "10.9.1.1:80"}}
  - {name: pos, vips: [10.255.0.11/32], check: {type: tcp, address: "10.9.1.1:80"}}
  - {name: counter, via: [kernel], vips: [10.255.0.20/32, "fd00:255::20/128"], check: {type: tcp, address: "10.9.1.1:80"}}
`

func parse(t *testing.T, kernel string) *config.Config {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(strings.Replace(file, "KERNEL", kernel, 1)), nil)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestWrite(t *testing.T) {
	secret := func(config.Router) (string, error) { return "secret", nil }
	for _, tt := range []struct {
		name   string
		kernel string
		o      Options
		has    []string
		hasNot []string
	}{
		{
			"frr", "", Options{For: FRR, Via: "bgp", Routers: []string{"tor"}},
			[]string{
				"router bgp 65001\n", " neighbor 10.1.0.11 remote-as 65010\n", " neighbor 10.1.0.12 ttl-security hops 1\n",
				" neighbor 10.1.0.11 timers 1 3\n", "permit 10.255.0.0/27 ge 32\n", "  neighbor 10.1.0.11 route-map RHID-VIPS out\n",
				" ! neighbor 10.1.0.11 password the first line of /etc/rhid/bgp.pw on the host\n",
				" bmp targets RHID-10.1.0.11\n  bmp monitor ipv4 unicast post-policy\n  bmp connect 10.1.0.11 port 11019 ",
				" bmp targets RHID-10.1.0.12\n", "  bmp connect 10.1.0.12 port 11019 ",
			},
			[]string{"ipv6", "seq 10", "multihop"},
		},
		{
			"frr, with passwords", "", Options{For: FRR, Via: "bgp", Node: "lb2", Password: secret},
			[]string{" neighbor 10.1.0.12 password secret\n", " neighbor IPV6-ADDRESS-OF-lb2 ebgp-multihop 3\n",
				" neighbor IPV6-ADDRESS-OF-lb2 bfd profile RHID-100x3\n", "  neighbor 10.1.0.12 maximum-prefix 2000 restart 1\n"},
			[]string{"10.1.0.11 "},
		},
		{
			"two neighbours that are one router", "", Options{For: FRR, Via: "bgp", Node: "lb1", Routers: []string{"tor", "fd00::1"}},
			[]string{" neighbor 10.1.0.11 ttl-security hops 1\n", " neighbor IPV6-ADDRESS-OF-lb1 ebgp-multihop 3\n"},
			[]string{"Router far"},
		},
		{
			"bird 2.0.7, router-wide", "", Options{For: BIRD, Via: "bgp", Password: secret, RouterWide: true, BIRDVersion: "2.0.7"},
			[]string{
				"  neighbor 10.1.0.11 as 65010;\n", "  password \"secret\";\n", "  multihop 3;\n", "  ttl security on;\n",
				"  bfd on; #", "  multihop {\n    min rx interval 100 ms; min tx interval 100 ms; multiplier 3;\n",
				"  if net !~ [ 10.255.0.0/27{32,32} ] then reject;\n  if (65535, 0) ~ bgp_community then bgp_local_pref = 0;\n",
			},
			[]string{"10.255.0.10"},
		},
		{
			"bird", "", Options{For: BIRD, Via: "bgp"},
			[]string{"\n  bfd { min rx interval 100 ms; min tx interval 100 ms; multiplier 3; };", "\n# protocol bfd rhid_bfd {\n"},
			[]string{"\nprotocol bfd", "\n  multihop {"},
		},
		{
			"frr as the router, whatever the host's table", "table: 1000", Options{For: FRR, Via: "kernel", Side: SideRouter},
			[]string{"router ospf6\n"},
			[]string{"table 1000", "import-table"},
		},
		{
			"cisco", "", Options{For: Cisco, Via: "bgp"},
			[]string{" neighbor 10.1.0.11 ttl-security hops 1\n", "  neighbor 10.1.0.11 prefix-list RHID-VIPS out\n",
				" neighbor 10.1.0.11 timers 1 3\n", " neighbor IPV6-ADDRESS-OF-lb1 fall-over bfd multi-hop\n",
				"  neighbor 10.1.0.11 send-community both\n"},
			nil,
		},
		{
			"huawei", "", Options{For: Huawei, Via: "bgp"},
			[]string{" peer 10.1.0.11 as-number 65010\n", " peer 10.1.0.11 valid-ttl-hops 1\n",
				"ip ip-prefix RHID-VIPS index 10 permit 10.255.0.0 27 greater-equal 32 less-equal 32\n",
				"  peer 10.1.0.11 ip-prefix RHID-VIPS export\n", " peer IPV6-ADDRESS-OF-lb1 bfd enable\n",
				" peer IPV6-ADDRESS-OF-lb1 bfd min-tx-interval 100 min-rx-interval 100 detect-multiplier 3\n"},
			nil,
		},
		{
			"h3c", "", Options{For: H3C, Via: "bgp"},
			[]string{"bgp 65001\n peer 10.1.0.11 as-number 65010\n", " peer 10.1.0.11 ttl-security hops 1\n",
				"ip prefix-list RHID-VIPS index 10 permit 10.255.0.0 27 greater-equal 32 less-equal 32\n",
				" address-family ipv4 unicast\n  peer 10.1.0.11 enable\n", "  peer 10.1.0.11 prefix-list RHID-VIPS export\n"},
			[]string{"ipv4-family"},
		},
		{
			"frr beside rhid, tiers", "next_hop: tier, tiers: [10, 100]",
			Options{For: FRR, Via: "kernel", Node: "lb1", HostInterface: "ens3", RouterInterface: "eth7", Area: "0.0.0.1"},
			[]string{
				"interface ens3\n ip ospf network broadcast\n", " ip ospf area 0.0.0.1\n", "interface eth7\n",
				" match ip next-hop prefix-list RHID-TIER-100\n set metric 100\n",
				" ospf router-id 10.1.0.11\n", "ipv6 prefix-list RHID-VIPS6 permit fd00:255::/64 ge 128\n",
			},
			[]string{"BGP", "host lb2"},
		},
		{
			"frr beside rhid, tiers with devices", "next_hop: tier, tiers: [10, 100], tier_devices: [t0, t1]",
			Options{For: FRR, Via: "kernel", Side: SideHost, Node: "lb1"},
			[]string{
				"route-map RHID-OSPF6 permit 10\n match ipv6 address prefix-list RHID-VIPS6\n match interface t0\n set metric 10\n",
				"route-map RHID-OSPF6 permit 20\n match ipv6 address prefix-list RHID-VIPS6\n match interface t1\n set metric 100\n",
			},
			[]string{"+1", "permit 30"},
		},
		{
			"frr beside rhid, metric", "protocol: 150", Options{For: FRR, Via: "kernel", Side: SideHost, Node: "lb1"},
			[]string{" match ip address prefix-list RHID-VIPS\n no match ip next-hop prefix-list\n set metric +1\n"},
			[]string{"TIER", "The router"},
		},
		{
			"bird beside rhid", "protocol: 150, table: 151", Options{For: BIRD, Via: "kernel", Side: SideHost, HostInterface: "ens3", Area: "0"},
			[]string{"krt_source != 150", "  kernel table 151;\n", "area 0 { interface \"ens3\"",
				"net !~ [ fd00:255::/64{128,128} ]", "On host lb2"},
			[]string{"The router"},
		},
		{
			"bird as the router", "", Options{For: BIRD, Via: "kernel", Side: SideRouter, Node: "lb1", RouterInterface: "eth7", Area: "0"},
			[]string{"interface \"eth7\" {\n    type broadcast; hello 1; dead 4;", "export none"},
			[]string{"learn"},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			kernel := tt.kernel
			if kernel == "" {
				kernel = "lease: true"
			}
			got, err := Write(parse(t, kernel), tt.o)
			if err != nil {
				t.Fatal(err)
			}
			got = withoutDigests(got)
			for _, want := range tt.has {
				if !strings.Contains(got, want) {
					t.Errorf("lacks %q:\n%s", want, got)
				}
			}
			for _, bad := range tt.hasNot {
				if strings.Contains(got, bad) {
					t.Errorf("has %q:\n%s", bad, got)
				}
			}
		})
	}
}

func TestRefusals(t *testing.T) {
	for want, o := range map[string]Options{
		`nothing can be written for "vyos"; known are frr, bird, cisco, huawei, h3c, nxos, eos, junos`: {For: "vyos", Via: "bgp"},
		"--side hots: must be host, router or both":                                                    {For: FRR, Via: "kernel", Side: "hots"},
		`"isis" is neither bgp nor kernel`:                                                             {For: FRR, Via: "isis"},
		"over BGP rhid speaks itself: there is no host's side":                                         {For: FRR, Via: "bgp", Side: SideHost},
		"the configuration has no such BGP router (one without an address is written for frr only)": {For: FRR,
			Via: "bgp", Routers: []string{"nobody"}},
		"no service of such a node is announced via kernel": {For: FRR, Via: "kernel", Node: "lb9"},

		"kernel.table is 151: FRR redistributes IPv6 VIPs from the main table only; remove kernel.table, or use BIRD": {
			For: FRR, Via: "kernel"},
		`--bird-version "1.6" is not a version of BIRD 2 or later: write it as 2.0.7 or 3.1`: {
			For: BIRD, Via: "bgp", BIRDVersion: "1.6"},
		"router tor: no password": {For: FRR,
			Via: "bgp", Password: func(config.Router) (string, error) { return "", errors.New("no password") }},
	} {
		_, err := Write(parse(t, "table: 151"), o)
		if err == nil {
			t.Errorf("no error, want %q", want)
			continue
		}
		if diff := cmp.Diff(want, err.Error()); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}

func TestFRRImportTableRange(t *testing.T) {
	for table, wantRefusal := range map[int]bool{1: false, 251: false, 252: true, 253: true, mainTable: false, 1000: true} {
		if err := checkFRRTable(host{table: table}); (err != nil) != wantRefusal {
			t.Errorf("table %d: error %v, want a refusal: %v", table, err, wantRefusal)
		}
	}
}

func TestFRRImportTableRankChanges(t *testing.T) {
	for _, tt := range []struct {
		version string
		tiers   []int
		step    uint32
		refused bool
	}{
		{"", nil, 0, false},
		{"10.3", nil, 100, true},
		{"7.5.1", []int{1, 2, 3}, 100, false},
		{"10.3", []int{1, 2, 3}, 100, false},
		{"10.3", []int{1, 2}, 100, true},
		{"10.3", []int{1, 2, 1, 3}, 100, true},
		{"10.3", []int{1, 2}, 0, false},
		{"8.4.4", []int{1, 2, 3}, 0, true},
		{"", []int{1, 2, 3}, 100, true},
	} {
		s := &config.Service{Order: []string{"a", "b"}}
		s.Metric.Step = tt.step
		err := checkFRRTable(host{options: Options{FRRVersion: tt.version}, table: 151, tiers: tt.tiers, services: []*config.Service{s}})
		if (err != nil) != tt.refused {
			t.Errorf("%+v: error %v", tt, err)
		}
	}
}

// Unnumbered, link-local and IPv6 sessions name the host by the address or interface that the router actually sees.
func TestNeighbourAddressOfEachSessionKind(t *testing.T) {
	for router, want := range map[string]string{
		"interface: eth1":                              " neighbor swp7 interface v6only remote-as 65010\n",
		`address: "fe80::1%eth1"`:                      " neighbor LINK-LOCAL-ADDRESS-OF-lb1 remote-as 65010\n",
		`address: "fd00:1::1", source: "fd00:1::11"`:   " neighbor fd00:1::11 remote-as 65010\n",
		"address: 10.1.0.1, families: [ipv4]":          "permit 10.255.0.10/32\n",
		"address: 10.1.0.1":                            "permit 10.255.8.0/28\n",
		`address: "fd00:1::1", source: "fd00:1::11", `: " neighbor fd00:1::11 capability extended-nexthop\n",
	} {
		cfg, err := config.Parse("rhid.yaml", []byte(`bgp: {asn: 65010}
nodes: [{name: lb1, address: 10.1.0.11, routers: [{name: tor, asn: 65001, `+router+`}]}]
services:
  - {name: atm, vips: [10.255.0.10/32], check: {type: tcp, address: "10.9.1.1:80"}}
  - {name: net, vips: [10.255.8.0/28], check: {type: tcp, address: "10.9.1.1:80"}}
`), nil)
		if err != nil {
			t.Fatal(err)
		}
		got, err := Write(cfg, Options{For: FRR, Via: "bgp", RouterInterface: "swp7"})
		if err != nil || !strings.Contains(got, want) {
			t.Errorf("%s: no %q (%v) in\n%s", router, want, err, got)
		}
	}
}
