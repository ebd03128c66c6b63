//go:build integration

package programs

import (
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/operate/rollout/rehearsal"
)

const goodRules = `table inet filter
delete table inet filter
table inet filter {
  set rate { type ipv4_addr; flags dynamic; timeout 1m; }
  chain input {
    type filter hook input priority filter; policy drop;
    fib saddr . iif oif missing drop
    iif lo accept
    ct state invalid drop
    ct state established,related accept
    icmp type echo-request limit rate 1/minute burst 2 packets accept
    icmpv6 type { echo-request, nd-neighbor-solicit } accept
    iif rhid-up ip saddr 10.1.0.0/24 ct state new tcp dport 179 update @rate { ip saddr } accept
    ip6 saddr fd00:1::/64 tcp dport 179 accept
    ip saddr 10.1.0.0/24 ip ttl 255 udp dport 3784 accept
    ip saddr 10.1.0.0/24 meta l4proto 89 accept
    ip6 saddr fe80::/10 meta l4proto 89 accept
  }
  chain output {
    type filter hook output priority filter; policy drop;
    oif lo accept
    ct state { established, related } accept
    meta skuid 0 tcp dport 179 accept
    meta l4proto { 89, udp } accept
    icmpv6 type nd-neighbor-solicit accept
  }
}
`

// routingFlows returns flows in both families. Each has a purpose of its own, except the echoes.
func routingFlows() (all []rehearsal.Flow) {
	add := func(purpose string, protocol rehearsal.Protocol, from, to string, port uint16) {
		all = append(all, rehearsal.Flow{
			Purpose: purpose, Protocol: protocol, Link: "rhid-up", From: netip.MustParseAddr(from), To: netip.MustParseAddr(to), ToPort: port,
			IsInbound: !strings.HasSuffix(purpose, "-out"), NeedsReply: protocol == rehearsal.TCP || protocol == rehearsal.Echo,
		})
	}
	add("bgp", rehearsal.TCP, "10.1.0.2", "10.1.0.11", 179)
	add("bgp-out", rehearsal.TCP, "10.1.0.11", "10.1.0.2", 179)
	add("bgp6", rehearsal.TCP, "fd00:1::2", "fd00:1::11", 179)
	add("bgp6-out", rehearsal.TCP, "fd00:1::11", "fd00:1::2", 179)
	add("bfd", rehearsal.UDP, "10.1.0.2", "10.1.0.11", 3784)
	add("bfd-out", rehearsal.UDP, "10.1.0.11", "10.1.0.2", 3784)
	add("ospf-out", rehearsal.OSPF, "10.1.0.11", "10.1.0.2", 0)
	add("ospf", rehearsal.OSPF, "10.1.0.2", "10.1.0.11", 0)
	add("hello", rehearsal.OSPF, "10.1.0.2", "224.0.0.5", 0)
	add("hello-out", rehearsal.OSPF, "10.1.0.11", "224.0.0.5", 0)
	add("hello6", rehearsal.OSPF, "fe80::2", "ff02::5", 0)
	add("hello6-out", rehearsal.OSPF, "fe80::11", "ff02::5", 0)
	add("discovery", rehearsal.Discovery, "fe80::2", "fe80::11", 0)
	add("solicitation", rehearsal.Discovery, "fe80::2", "ff02::1:ff00:11", 0)
	add("solicitation-out", rehearsal.Discovery, "fe80::11", "ff02::1:ff00:2", 0)
	add("gossip-out", rehearsal.UDP, "10.1.0.11", "10.1.0.12", 7946)
	all[len(all)-1].User = 4242
	add("echo6", rehearsal.Echo, "fd00:1::2", "fd00:1::11", 0)
	add("never admitted", rehearsal.UDP, "10.1.0.2", "10.1.0.11", 9)
	for host := range 5 { // more than the rate limit admits at once
		add("echo", rehearsal.Echo, fmt.Sprint("10.2.0.1", host), "10.255.0.10", 0)
	}
	all = append(all, rehearsal.Flow{
		Purpose: "loopback", Protocol: rehearsal.TCP, Link: "lo", From: netip.MustParseAddr("127.0.0.1"), To: netip.MustParseAddr("127.0.0.1"),
		ToPort: 80, IsInbound: true, NeedsReply: true,
	})
	return all
}

// runGoodRules gives the test's own network namespace an uplink and goodRules.
func runGoodRules(t *testing.T) {
	t.Helper()
	if out, err := exec.Command("ip", "link", "add", "rhid-up", "type", "veth", "peer", "name", "rhid-down").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() {
		if out, err := exec.Command("sh", "-ec", "nft delete table inet filter; ip link del rhid-up").CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	})
	if err := loadRules(t.Context(), []byte(goodRules)); err != nil {
		t.Fatal(err)
	}
}

func TestRehearsalFindsTheFlowsThatAMistakeDrops(t *testing.T) {
	runGoodRules(t)
	for name, c := range map[string]struct{ old, new, lost string }{
		"no mistake":           {"", "", ""},
		"a wrong source range": {"10.1.0.0/24 ip ttl", "10.1.1.0/24 ip ttl", "bfd"},
		"a wrong interface":    {"iif rhid-up", "iif rhid-down", "bgp"},
		"no OSPF":              {"ip saddr 10.1.0.0/24 meta l4proto 89 accept", "", "ospf hello"},
		"no OSPFv3":            {"ip6 saddr fe80::/10 meta l4proto 89 accept", "", "hello6"},
		"no BGP over IPv6":     {"ip6 saddr fd00:1::/64 tcp dport 179 accept", "", "bgp6"},
		"no ICMPv6":            {"{ echo-request, nd-neighbor-solicit }", "echo-reply", "discovery solicitation echo6"},
		"no pings":             {"icmp type echo-request", "icmp type echo-reply", "echo"},
		"no loopback":          {"iif lo accept", "", "loopback"},
		"no replies in":        {"ct state established,related accept", "", "bgp-out bgp6-out"},
		"no replies out":       {"ct state { established, related } accept", "", "bgp bgp6 echo6 echo"},
		"no output of OSPF":    {"{ 89, udp }", "udp", "ospf-out hello-out hello6-out"},
		"another user's BGP":   {"skuid 0", "skuid 12345", "bgp-out bgp6-out"},
		"only root's flows":    {"meta l4proto { 89,", "meta skuid 0 meta l4proto { 89,", "gossip-out"},
		"only rhid's flows":    {"meta l4proto { 89,", "meta skuid 4242 meta l4proto { 89,", "bfd-out ospf-out hello-out hello6-out"},
		"both users' flows":    {"meta l4proto { 89,", "meta skuid { 0, 4242 } meta l4proto { 89,", ""},
		"no multicast":         {"ct state invalid drop", "meta pkttype multicast drop", "hello hello6 solicitation"},
		"no OSPF frames":       {"ct state invalid drop", "ether daddr 01:00:5e:00:00:05 drop", "hello"},
	} {
		lost, err := RehearseFirewall(t.Context(), []byte(strings.Replace(goodRules, c.old, c.new, 1)), routingFlows())
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var purposes []string
		for _, f := range lost {
			purposes = append(purposes, f.Purpose)
		}
		if diff := cmp.Diff(c.lost, strings.Join(slices.Compact(purposes), " ")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestRehearsalRefusesAFileThatDiffersAtTheNextBoot(t *testing.T) {
	runGoodRules(t)
	for line, want := range map[string]string{"delete table inet filter\n": "does not delete it", "table inet filter\n": "at the next boot"} {
		_, err := RehearseFirewall(t.Context(), []byte(strings.Replace(goodRules, line, "", 1)), nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("without %q, the error is %v, want %q", line, err, want)
		}
	}
}

func TestLearnedElementsAreNoDifference(t *testing.T) {
	runGoodRules(t)
	loaded, err := runningTables(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		command string
		differs bool
	}{
		{"add element inet filter rate { 10.0.0.1, 10.0.0.2, 10.0.0.3, 10.0.0.4, 10.0.0.5 }\n", false},
		{"add rule inet filter input tcp dport 23 accept\n", true},
	} {
		if err := loadRules(t.Context(), []byte(c.command)); err != nil {
			t.Fatal(err)
		}
		running, err := runningTables(t.Context())
		if differing := running.differingFrom(loaded); err != nil || (differing != nil) != c.differs {
			t.Errorf("after %q, the tables %q differ: %v", c.command, differing, err)
		}
	}
}

func TestFirewallIsFoundWithAUsersPath(t *testing.T) {
	t.Setenv("PATH", "/usr/local/bin:/usr/bin:/bin")
	if err := SearchSystemDirectories(); err != nil {
		t.Fatal(err)
	}
	if _, err := runningTables(t.Context()); err != nil {
		t.Error(err)
	}
}
