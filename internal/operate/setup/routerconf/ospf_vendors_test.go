package routerconf

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rhid/internal/config"
)

const (
	vendorIPv4VIP   = "10.255.0.10/32"
	vendorIPv6VIP   = `"fd00:255::10/128"`
	vendorBothVIPs  = vendorIPv4VIP + ", " + vendorIPv6VIP
	vendorKeyAndBFD = "password_file: /etc/rhid/ospf.key, bfd: {interval: 200ms, multiplier: 4}"
)

func hardwareVendors() []string {
	return slices.DeleteFunc(Vendors(), func(vendor string) bool { return !IsHardware(vendor) })
}

// vendorOSPFConfig has a service with the given VIPs on lb1, and one with an IPv4 VIP on lb2.
func vendorOSPFConfig(t *testing.T, ospf, vips string) *config.Config {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(`cluster: {insecure: true}
kernel: {ospf: {`+ospf+`}}
sites: [{name: a}]
nodes: [{name: lb1, site: a, address: 10.1.0.11}, {name: lb2, site: a, address: 10.1.0.12}]
services:
  - {name: atm, via: [kernel], order: [lb1], vips: [`+vips+`], check: {type: tcp, address: "10.9.1.1:80"}}
  - {name: pos, via: [kernel], order: [lb2], vips: [10.255.0.11/32], check: {type: tcp, address: "10.9.1.1:80"}}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func vendorOSPFOptions(vendor, key string) Options {
	o := Options{For: vendor, Via: config.ViaKernel, RouterInterface: "lan.7", Area: "258"}
	if key != "" {
		o.OSPFPassword = func() (string, error) { return key, nil }
	}
	return o
}

// withoutComments returns the lines that a router would execute.
func withoutComments(text string) string {
	return regexp.MustCompile(`(?m)^ *[!#].*\n`).ReplaceAllString(text, "")
}

func TestVendorOSPFCommands(t *testing.T) {
	const junos = "set protocols ospf area 0.0.1.2 interface lan.7 "
	cfg := vendorOSPFConfig(t, "dead_interval: 8s, "+vendorKeyAndBFD, vendorBothVIPs)
	for vendor, wants := range map[string][]string{
		Cisco: {
			" ip ospf network broadcast\n ip ospf hello-interval 2\n ip ospf dead-interval 8\n",
			" ip ospf 1 area 0.0.1.2\n bfd interval 200 min_rx 200 multiplier 4\n no bfd echo\n ip ospf bfd\n",
			"interface lan.7\n ip ospf message-digest-key 1 md5 0 s3cret\n ip ospf authentication message-digest\n",
			"key chain RHID-OSPF-", "\n key 1\n  key-string 0 s3cret\n  cryptographic-algorithm hmac-sha-256\n",
			" ospfv3 1 ipv6 area 0.0.1.2\n", " ospfv3 bfd\n", " ospfv3 authentication key-chain RHID-OSPF-", " no ipv6 redirects\n",
		},
		NXOS: {" ip router ospf 1 area 0.0.1.2\n", " ip ospf bfd\n", " md5 0 s3cret\n", " no ip redirects\n"},
		EOS:  {" no ip ospf network\n", " ip ospf area 0.0.1.2\n", " min-rx 200 multiplier 4\n ip ospf neighbor bfd\n", " md5 0 s3cret\n"},
		Junos: {
			junos + "hello-interval 2\n", junos + "dead-interval 8\n",
			junos + "bfd-liveness-detection minimum-interval 200\n", junos + "authentication md5 1 key \"s3cret\"\n",
		},
		Huawei: {
			" ospf enable 1 area 0.0.1.2\n", " ospf timer hello 2 conservative\n ospf timer dead 8\n", " md5 1 cipher s3cret\n",
			" ospf bfd min-tx-interval 200 min-rx-interval 200 detect-multiplier 4\n", " ospfv3 bfd min-transmit-interval 200 ",
			" ospfv3 timer hello 2 conservative\n", " ospfv3 authentication-mode hmac-sha256 key-id 1 cipher s3cret\n",
		},
		H3C: {
			" ospf 1 area 0.0.1.2\n", " ospf timer hello 2\n", " md5 1 plain s3cret\n", " bfd detect-multiplier 4\n ospfv3 bfd enable\n",
			"  key-string plain s3cret\n  send-lifetime utc ", " ospfv3 authentication-mode keychain RHID-OSPF-",
		},
	} {
		text := mustWrite(t, cfg, vendorOSPFOptions(vendor, "s3cret"))
		for _, want := range wants {
			if !strings.Contains(withoutComments(text), want) {
				t.Errorf("%s: no command %q in\n%s", vendor, want, text)
			}
		}
		if left := regexp.MustCompile(`IFNAME|AREA|HELLO|DEAD|INTERVAL|MULTIPLIER|SECRET|CONSERVATIVE`).FindString(text); left != "" {
			t.Errorf("%s: the placeholder %s is left in\n%s", vendor, left, text)
		}
	}
}

func TestVendorOSPFOrderOfKeyAndArea(t *testing.T) {
	cfg := vendorOSPFConfig(t, vendorKeyAndBFD, vendorBothVIPs)
	for _, tt := range []struct{ vendor, first, second string }{
		{Cisco, " ip ospf authentication message-digest", " ip ospf 1 area "},
		{Cisco, " ospfv3 authentication key-chain ", " ospfv3 1 ipv6 area "},
		{NXOS, " ip ospf authentication message-digest", " no ip ospf passive-interface"},
		{NXOS, " ip ospf authentication message-digest", " ip router ospf 1 area "},
		{EOS, " ip ospf authentication message-digest", " ip ospf area "},
		{Huawei, " ospf authentication-mode ", " ospf enable 1 area "},
		{Huawei, " ospfv3 1 area ", " ospfv3 authentication-mode "}, // as in Huawei's manual
		{H3C, " ospf authentication-mode ", " ospf 1 area "},
		{H3C, " ospfv3 authentication-mode ", " ospfv3 1 area "},
	} {
		commands := withoutComments(mustWrite(t, cfg, vendorOSPFOptions(tt.vendor, "s3cret")))
		if first := strings.Index(commands, tt.first); first < 0 || first > strings.Index(commands, tt.second) {
			t.Errorf("%s: want %q before %q in\n%s", tt.vendor, tt.first, tt.second, commands)
		}
	}
}

func TestVendorOSPFFollowsTheOptions(t *testing.T) {
	const ospfv3, shared = `ospfv3|ospf3|ipv6 ospf`, `(?m)^(feature |bfd$| area )|spf-|throttle|spf delay`
	for _, tt := range []struct {
		name, ospf    string
		change        func(*Options)
		inText        string // a pattern, as are the next two fields
		inCommands    string
		notInCommands string
	}{
		{name: "by default", inText: `NOT TESTED: (?s:.*)--side host --for frr`, inCommands: ospfv3, notInCommands: `bfd|auth|key`},
		{name: "shared settings", ospf: vendorKeyAndBFD, inText: "--router-wide", notInCommands: shared},
		{name: "router-wide", change: func(o *Options) { o.RouterWide = true }, inCommands: `spf-|throttle spf|spf delay`},
		{name: "prerequisites", change: func(o *Options) { o.Prerequisites = true }, notInCommands: `spf-|throttle spf|spf delay`},
		{name: "a node with IPv4 only", change: func(o *Options) { o.Node = "lb2" }, inCommands: `dead\S* 4\n`, notInCommands: ospfv3},
		{name: "slow timers", ospf: "dead_interval: 40s", inCommands: `hello\S* 10\n.*dead\S* 40\n`, notInCommands: "conservative"},
		{name: "no secrets", ospf: vendorKeyAndBFD, inText: `the first line of /etc/rhid/ospf\.key`, notInCommands: `md5|key-string|first line`},
		{name: "unusual BFD", ospf: "bfd: {multiplier: 2}", inText: "multiplier of 3 to 50"},
		{name: "no interface", change: func(o *Options) { o.RouterInterface = "" }, inText: "interface INTERFACE", notInCommands: `.`},
		{name: "removals", change: func(o *Options) { o.Removals = true }, inText: "needs no removals", notInCommands: `.`},
	} {
		for _, vendor := range hardwareVendors() {
			o := vendorOSPFOptions(vendor, "")
			if tt.change != nil {
				tt.change(&o)
			}
			text := mustWrite(t, vendorOSPFConfig(t, tt.ospf, vendorBothVIPs), o)
			commands := withoutComments(text)
			if !regexp.MustCompile(tt.inText).MatchString(text) || !regexp.MustCompile(tt.inCommands).MatchString(commands) {
				t.Errorf("%s, %s: want the text %q and the command %q in\n%s", vendor, tt.name, tt.inText, tt.inCommands, text)
			}
			if found := regexp.MustCompile(tt.notInCommands).FindString(commands); found != "" {
				t.Errorf("%s, %s: a command has %q in\n%s", vendor, tt.name, found, text)
			}
		}
	}
}

func TestVendorOSPFv3NeverRunsWithoutTheKey(t *testing.T) {
	cfg := vendorOSPFConfig(t, vendorKeyAndBFD, vendorIPv6VIP)
	for _, vendor := range hardwareVendors() {
		o := vendorOSPFOptions(vendor, "longer-than-an-MD5-key")
		o.Node = "lb1"
		text := mustWrite(t, cfg, o)
		hasTrailer := vendor == Cisco || vendor == Huawei || vendor == H3C
		runs := strings.Contains(withoutComments(text), "area 0.0.1.2")
		warns := strings.Contains(text, "RFC 7166")
		if runs != hasTrailer || warns == hasTrailer {
			t.Errorf("%s: runs OSPFv3: %t, warns: %t, in\n%s", vendor, runs, warns, text)
		}
	}
}

func TestVendorOSPFKeyIsVerbatimOrRefused(t *testing.T) {
	cfg := vendorOSPFConfig(t, vendorKeyAndBFD, vendorIPv4VIP)
	for key, acceptedBy := range map[string][]string{
		"x9'#!%s+/=":        hardwareVendors(),
		"x9IFNAME-AREA-16":  hardwareVendors(),
		"$9$x9":             {Cisco, NXOS, EOS, Huawei, H3C},
		"x9-seventeen-long": nil,
		"x9 z":              nil,
		"x9?z":              nil,
		`x9"z`:              nil,
		"x9\rz":             nil,
	} {
		for _, vendor := range hardwareVendors() {
			text, err := Write(cfg, vendorOSPFOptions(vendor, key))
			switch {
			case slices.Contains(acceptedBy, vendor):
				if !strings.Contains(withoutComments(text), key) {
					t.Errorf("%s: %q is not printed verbatim (%v)", vendor, key, err)
				}
			case err == nil || !strings.Contains(err.Error(), "/etc/rhid/ospf.key") || strings.Contains(err.Error(), "x9"):
				t.Errorf("%s, %q: error %v, want one with the file and without the key", vendor, key, err)
			}
		}
	}
}

func TestVendorOSPFRefusals(t *testing.T) {
	cfg := vendorOSPFConfig(t, vendorKeyAndBFD, vendorIPv6VIP)
	for want, o := range map[string]Options{
		"use --for frr or --for bird": {For: Huawei, Side: SideHost},
		"no service of such a node":   {For: Cisco, Node: "lb9"},
		`--area "backbone" is not`:    {For: EOS, Area: "backbone"},
		`--area "4294967296" is not`:  {For: EOS, Area: "4294967296"},
		"has no unit":                 {For: Junos, RouterInterface: "xe-0/0/1"},
		"unreadable":                  {For: H3C, OSPFPassword: func() (string, error) { return "", errors.New("unreadable") }},
		"like an encrypted key": {
			For: Huawei, Node: "lb1", OSPFPassword: func() (string, error) { return "%^%#0123456789abcdef%^%#", nil },
		},
	} {
		o.Via = config.ViaKernel
		if _, err := Write(cfg, o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want one with %q", err, want)
		}
	}
}
