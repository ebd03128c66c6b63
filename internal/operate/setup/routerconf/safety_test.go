package routerconf

import (
	"net/netip"
	"regexp"
	"strings"
	"testing"
)

// withoutDigests takes the cluster's ID from all names, and the digest of their content from those of prefix lists.
func withoutDigests(text string) string {
	text = regexp.MustCompile(`RHID-[0-9A-F]{8}-`).ReplaceAllString(text, "RHID-")
	return regexp.MustCompile(`(RHID-VIPS6?)-[0-9A-F]{8}`).ReplaceAllString(text, "$1")
}

func expectLines(t *testing.T, what, text string, wants ...string) {
	t.Helper()
	text = withoutDigests(text)
	for _, want := range wants {
		if !strings.Contains(text, want) {
			t.Errorf("%s: no %q in\n%s", what, want, text)
		}
	}
}

func TestPrefixLimitFollowsVIPs(t *testing.T) {
	cfg := parse(t, "")
	for i := range 2200 {
		cfg.Services[1].VIPs = append(cfg.Services[1].VIPs, netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 200, byte(i >> 8), byte(i)}), 32))
	}
	cfg.Allow = append(cfg.Allow, netip.MustParsePrefix("10.200.0.0/16"))
	wants := map[string]string{
		FRR: "maximum-prefix N restart 1\n", BIRD: "import limit N action restart;", Cisco: "maximum-prefix N restart 1\n",
		Huawei: "route-limit N idle-timeout 1\n", H3C: "route-limit N reconnect 60\n", NXOS: "maximum-prefix N restart 1\n",
		EOS: "maximum-routes 4000\n neighbor 10.1.0.11 idle-restart-timer 60\n", Junos: "prefix-limit maximum N\n",
	}
	for _, vendor := range Vendors() {
		if wants[vendor] == "" {
			t.Fatalf("no expectation for %s", vendor)
		}
		text := mustWrite(t, cfg, Options{For: vendor, Via: "bgp"})
		expectLines(t, vendor, text, strings.Replace(wants[vendor], "N", "4000", 1), strings.Replace(wants[vendor], "N", "2000", 1))
	}
}

func TestEveryTextStopsRedirectsAndSaysHowToSave(t *testing.T) {
	linux := []string{"sysctl -w net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.v/7.send_redirects=0\n", `oifname "v.7" icmpv6`}
	cisco := []string{"\ninterface v.7\n no ip redirects\n no ipv6 redirects\n", "copy running-config startup-config\n"}
	wants := map[string][]string{
		FRR: append(linux, "write memory"), BIRD: append(linux, "bird.conf"), Cisco: cisco, NXOS: cisco,
		Huawei: {"\ninterface v.7\n undo icmp redirect send\n", "ICMPv6", "commit\n", "save\n"},
		H3C:    {"\nundo ip redirects enable\nundo ipv6 redirects enable\n", "save force\n"},
		EOS:    {"\nno ip icmp redirect\nno ipv6 icmp redirect\n", "copy running-config startup-config\n"},
		Junos:  {"\nset interfaces v.7 family inet no-redirects\nset interfaces v.7 family inet6 no-redirects\n", "commit\n"},
	}
	for _, vendor := range Vendors() {
		if wants[vendor] == nil {
			t.Fatalf("no expectation for %s", vendor)
		}
		o := Options{For: vendor, Via: "bgp", RouterInterface: "v.7", RouterWide: true}
		expectLines(t, vendor, mustWrite(t, parse(t, ""), o), wants[vendor]...)
		if vendor == FRR || vendor == BIRD {
			o.Via = "kernel"
			o.Side = SideRouter
			expectLines(t, vendor+", OSPF", mustWrite(t, parse(t, ""), o), wants[vendor]...)
		}
	}
}

func TestUnknownInterfaceIsLeftToTheOperator(t *testing.T) {
	for vendor, want := range map[string]string{
		Cisco: "\n! interface INTERFACE\n ! no ip redirects\n", NXOS: "\n! interface INTERFACE\n ! no ip redirects\n",
		Huawei: "\n# interface INTERFACE\n # undo icmp redirect send\n", Junos: "\n# set interfaces INTERFACE family inet no-redirects\n",
	} {
		expectLines(t, vendor, mustWrite(t, parse(t, ""), Options{For: vendor, Via: "bgp", RouterInterface: defaultInterface}), want)
	}
}
