package routerconf

import (
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// areaCommand matches the commands of OSPFv2 and OSPFv3 that name an area.
var areaCommand = regexp.MustCompile(`(?m)^ .*\barea\b.*$`)

func TestFRRAreaFitsWhatRuns(t *testing.T) {
	const (
		v4, v6      = " ip ospf area 10", " ipv6 ospf6 area 10"
		inArea5     = "interface eth0\n ip ospf area 5\n ipv6 ospf6 area 0.0.0.5\n"
		inArea10    = "interface eth0\n ip ospf area 0.0.0.10\n ipv6 ospf6 area 10\n"
		asNSSA      = "router ospf\n area 0.0.0.10 nssa no-summary\nrouter ospf6\n area 10 nssa\n"
		wan         = "router ospf\n network 10.0.0.0/8 area 0\n"
		lanInArea10 = " network 10.1.0.0/24 area 10"
		normal      = "area: 10, area_type: normal"
		nssa        = "area: 10, area_type: nssa"
	)
	for name, tt := range map[string]struct {
		ospf, side, current, lan string
		want                     []string
	}{
		"a new NSSA":     {ospf: nssa, want: []string{v4, v6, " area 10 nssa", " area 10 nssa"}},
		"the same NSSA":  {ospf: nssa, current: inArea10 + asNSSA, want: []string{v4, v6}},
		"a wrong area":   {ospf: normal, current: inArea5, want: []string{" no ip ospf area", v4, " no ipv6 ospf6 area", v6}},
		"a wrong NSSA":   {ospf: normal, current: inArea10 + asNSSA, want: []string{v4, v6, " no area 10 nssa", " no area 10 nssa"}},
		"no stated area": {current: inArea5, want: []string{" ip ospf area 0", " ipv6 ospf6 area 0"}},
		"no stated type": {ospf: "area: 10", current: inArea10 + asNSSA, want: []string{v4, v6}},
		"an area with other links": {
			ospf: nssa, side: SideRouter, current: strings.Replace(inArea10, "eth0", "eth7", 1), want: []string{v4, v6},
		},
		"a subnet alone":    {ospf: normal, side: SideRouter, lan: "10.1.0.1/24", want: []string{v6, lanInArea10}},
		"a wider statement": {ospf: normal, side: SideRouter, current: wan, lan: "10.1.0.0/24", want: []string{v6, lanInArea10}},
		"a right statement": {ospf: normal, side: SideRouter, current: wan + lanInArea10, want: []string{v6}},
		"gossip on another network": {
			ospf: normal, side: SideRouter, want: []string{v6},
			current: "interface eth0\n ip ospf retransmit-interval 1\nrouter ospf\n network 10.0.0.0/16 area 0\n network 10.5.0.0/24 area 10\n",
		},
		"a wrong statement": {
			ospf: normal, side: SideRouter, current: "interface eth0\n ip address 10.1.0.1/24\n" + wan + " network 10.1.0.1/32 area 5\n",
			want: []string{v6, " no network 10.1.0.1/32 area 5", lanInArea10},
		},
	} {
		for _, side := range []string{SideHost, SideRouter} {
			if tt.side != "" && tt.side != side {
				continue
			}
			o := linkOptions(FRR, side, "a1", "")
			o.Current = tt.current
			if tt.lan != "" {
				o.LAN = netip.MustParsePrefix(tt.lan)
			}
			text := mustWrite(t, linkConfig(t, tt.ospf), o)
			if diff := cmp.Diff(tt.want, areaCommand.FindAllString(withoutComments(text), -1)); diff != "" {
				t.Errorf("%s, %s: %s", name, side, diff)
			}
		}
	}
	o := linkOptions(FRR, SideRouter, "a1", "")
	for _, o.Current = range []string{wan, "router ospf\n network 10.5.0.0/24 area 10\n"} {
		if _, err := Write(linkConfig(t, normal), o); err == nil || !strings.Contains(err.Error(), "--lan") {
			t.Errorf("an unknown subnet gives the error %v with\n%s", err, o.Current)
		}
	}
}

func TestRouterTextsJoinAnNSSAAndLeaveThePriority(t *testing.T) {
	cfg := linkConfig(t, "area: 10, area_type: nssa, network: broadcast, router_interface: lan.7")
	for _, vendor := range Vendors() {
		commands := withoutComments(mustWrite(t, cfg, linkOptions(vendor, SideRouter, "a1", "")))
		activations := len(regexp.MustCompile(`(no|undo|delete) .*(passive|silent)`).FindAllString(commands, -1))
		isActive := activations == 2 || vendor == BIRD // An interface of BIRD is passive only if its own block says so.
		if strings.Count(commands, "nssa") != 2 || !isActive || strings.Contains(commands, "priority") {
			t.Errorf("%s:\n%s", vendor, commands)
		}
	}
}

func TestEachSiteGetsItsVendorsText(t *testing.T) {
	cfg := linkConfig(t, "network: broadcast, router_vendor: cisco, router_interface: Vlan10")
	cfg.Kernel.Readback.From = []string{BIRD}
	cfg.Sites[1].OSPF.RouterVendor = FRR
	text := mustWrite(t, cfg, linkOptions("", SideBoth, "", ""))
	for part, want := range map[string]int{
		"BIRD beside rhid": 3, "The router (Cisco": 1, "The router (FRR) on the link to b1": 1, "The router (": 2,
	} {
		if got := strings.Count(text, part); got != want {
			t.Errorf("%q occurs %d times, want %d, in\n%s", part, got, want, text)
		}
	}
}
