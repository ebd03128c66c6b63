package routerconf

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/config"
)

var vipPool = []string{"10.255.0.10/32", "10.255.0.20/32", "10.255.0.30/32", "10.255.1.10/32", "fd00:255::10/128", "fd00:255::20/128"}

// cluster is one configuration of a sequence.
type cluster struct {
	vips  []string
	nodes []int
	keys  map[int]string // of each node's session
	allow bool           // as ranges, which cover the whole pool
}

// releasedCluster is the one in testdata/0.5.0.
var releasedCluster = cluster{vips: slices.Delete(slices.Clone(vipPool), 3, 4), nodes: []int{3, 1, 2}}

func randomCluster(random *rand.Rand) cluster {
	c := cluster{keys: map[int]string{}, allow: random.IntN(5) == 0}
	for _, i := range random.Perm(len(vipPool))[:1+random.IntN(len(vipPool))] {
		c.vips = append(c.vips, vipPool[i])
	}
	keys := []string{"", "bfd: {},", "password_file: /pw, ttl_security: true,", "multihop: 2,", "password_file: /pw, bfd: {},"}
	for _, i := range random.Perm(4)[:1+random.IntN(4)] {
		c.nodes = append(c.nodes, i+1)
		c.keys[i+1] = keys[random.IntN(len(keys))]
	}
	return c
}

func nodeAddress(n int) string { return fmt.Sprint("10.1.0.", n) }

func (c cluster) config(t *testing.T) *config.Config {
	t.Helper()
	text := "cluster: {insecure: true}\nbgp: {asn: 65010, hold: 30s}\n"
	if c.allow {
		text += "allow: [10.255.0.0/16, \"fd00:255::/64\"]\n"
	}
	text += "nodes:\n"
	for _, n := range c.nodes {
		text += fmt.Sprintf(`  - {name: lb%d, address: %s, routers: [{name: tor, asn: 65000, %s address: 10.1.0.254, next_hop6: "fd00::%[1]d"}]}`,
			n, nodeAddress(n), c.keys[n]) + "\n"
	}
	text += "services:\n"
	for i, vip := range c.vips {
		text += fmt.Sprintf("  - {name: s%d, vips: [%q], check: {type: interface, device: lo}}\n", i, vip)
	}
	return mustParse(t, text)
}

func mustParse(t *testing.T, text string) *config.Config {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func (c cluster) permits(vip string) bool {
	sameFamily := func(other string) bool { return strings.Contains(other, ":") == strings.Contains(vip, ":") }
	return slices.Contains(c.vips, vip) || (c.allow && slices.ContainsFunc(c.vips, sameFamily))
}

func (c cluster) sessions() []string {
	var out []string
	for _, n := range c.nodes {
		has := func(key string) bool { return strings.Contains(c.keys[n], key) }
		out = append(out, describeSession(nodeAddress(n), has("bfd"), has("password"), has("ttl"), has("multihop")))
	}
	return slices.Sorted(slices.Values(out))
}

func releasedText(t *testing.T, vendor string) string {
	t.Helper()
	text, err := os.ReadFile("testdata/0.5.0/" + vendor + ".conf")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestSequencesOnModels is to the hardware vendors what TestRouterFollowsChanges, a lab, is to FRR and BIRD.
func TestSequencesOnModels(t *testing.T) {
	for _, vendor := range slices.DeleteFunc(Vendors(), func(vendor string) bool { return !IsHardware(vendor) }) {
		t.Run(vendor, func(t *testing.T) {
			for seed := range uint64(5) {
				random := rand.New(rand.NewPCG(seed, 0))
				m := newModelRouter(vendor)
				history := releasedText(t, vendor) // all texts so far stand in for the running configuration
				m.load(history, func(string) {})
				before := releasedCluster
				for step := range 7 {
					after := randomCluster(random)
					if step == 0 { // the first text marks the sessions as this cluster's
						after.nodes = before.nodes
					}
					if !slices.Contains(after.nodes, before.nodes[0]) { // a session that stays identifies the cluster
						after.nodes = append(after.nodes, before.nodes[0])
					}
					history += changeModel(t, m, history, before, after)
					before = after
				}
			}
		})
	}
}

// changeModel loads the text twice and then the removals, and returns the text.
func changeModel(t *testing.T, m *modelRouter, history string, before, after cluster) string {
	t.Helper()
	observe := func(command string) {
		for _, n := range before.nodes {
			for _, vip := range vipPool {
				was := before.permits(vip)
				will := after.permits(vip)
				if slices.Contains(after.nodes, n) && was == will && m.permits(nodeAddress(n), netip.MustParsePrefix(vip)) != was {
					t.Fatalf("from %+v to %+v: after %q, %s from lb%d is permitted: %t", before, after, command, vip, n, !was)
				}
			}
		}
	}
	o := Options{For: m.vendor, Via: config.ViaBGP, Current: history, Password: func(config.Router) (string, error) { return "pw", nil }}
	cfg := after.config(t)
	text := mustWrite(t, cfg, o)
	m.load(text, observe)
	m.load(text, observe)
	o.Removals = true
	m.load(mustWrite(t, cfg, o), observe)

	if diff := cmp.Diff(after.sessions(), m.sessions()); diff != "" {
		t.Fatalf("from %+v to %+v: sessions (-want +got):\n%s", before, after, diff)
	}
	for _, n := range after.nodes {
		for _, vip := range vipPool {
			if got := m.permits(nodeAddress(n), netip.MustParsePrefix(vip)); got != after.permits(vip) {
				t.Fatalf("from %+v to %+v: %s from lb%d is permitted: %t\n%s", before, after, vip, n, got, text)
			}
		}
	}
	return text
}

func TestFiltersAreReplacedWithoutCurrent(t *testing.T) {
	after := cluster{vips: []string{"10.255.0.20/32", "10.255.1.10/32", "fd00:255::20/128"}, nodes: []int{1, 2, 3}}
	for _, vendor := range slices.DeleteFunc(Vendors(), func(vendor string) bool { return !IsHardware(vendor) }) {
		m := newModelRouter(vendor)
		m.load(releasedText(t, vendor), func(string) {})
		m.load(mustWrite(t, after.config(t), Options{For: vendor, Via: config.ViaBGP}), func(string) {})
		got := slices.DeleteFunc(slices.Clone(vipPool), func(vip string) bool { return !m.permits("10.1.0.1", netip.MustParsePrefix(vip)) })
		if diff := cmp.Diff(after.vips, got); diff != "" || m.peers["10.1.0.1"]["bfd"] != "" {
			t.Errorf("%s: sessions %q, permitted (-want +got):\n%s", vendor, m.sessions(), diff)
		}
	}
}

func TestBIRDProtocolsKeepTheirNames(t *testing.T) {
	protocol := regexp.MustCompile(`protocol bgp (\w+) \{ # (\w+)`)
	for _, tt := range []struct {
		nodes   []int
		current string
		want    map[string]string
	}{
		{[]int{1, 2, 3}, "", map[string]string{"lb1": "rhid1", "lb2": "rhid2", "lb3": "rhid3"}},
		{[]int{3, 2}, "", map[string]string{"lb2": "rhid2", "lb3": "rhid3"}},
		{[]int{2, 1, 4}, releasedText(t, BIRD), map[string]string{"lb1": "rhid2", "lb2": "rhid3", "lb4": "rhid4"}},
		{
			[]int{1, 2}, "protocol bgp rhid2 {\n  neighbor 10.1.0.1 as 65010;\n}\n",
			map[string]string{"lb1": "rhid2", "lb2": "rhid_10_1_0_2"},
		},
	} {
		cfg := cluster{vips: vipPool, nodes: tt.nodes}.config(t)
		got := map[string]string{}
		for _, match := range protocol.FindAllStringSubmatch(mustWrite(t, cfg, Options{For: BIRD, Via: "bgp", Current: tt.current}), -1) {
			got[match[2]] = match[1]
		}
		if !maps.Equal(got, tt.want) {
			t.Errorf("nodes %v: got %v, want %v", tt.nodes, got, tt.want)
		}
	}
}

const twinRouters = `bgp: {asn: 65010}
cluster: {insecure: true}
nodes:
  - name: lb1
    address: 10.1.0.1
    routers:
      - {name: r4, asn: 65000, address: 10.1.0.254, services: [a, b]}
      - {name: r6, asn: 65000, address: "fd00::fe", source: "fd00::a", services: [c]}
  - {name: lb2, address: 10.1.0.2, routers: [{name: r4, asn: 65000, address: 10.1.0.254}]}
services:
  - {name: a, vips: [10.255.0.10/32], order: [lb1], check: {type: interface, device: lo}}
  - {name: b, vips: [10.255.0.20/32], order: [lb2], check: {type: interface, device: lo}}
  - {name: c, vips: ["fd00:255::10/128"], order: [lb1], check: {type: interface, device: lo}}
`

func TestPartialTextsLeaveTheRestAlone(t *testing.T) {
	cfg := mustParse(t, twinRouters)
	text := mustWrite(t, cfg, Options{For: FRR, Via: "bgp", Node: "lb1", Routers: []string{"r4"}})
	expectLines(t, "the other node's VIP", text, "ip prefix-list RHID-VIPS seq 10 permit 10.255.0.20/32\n")
	if strings.Contains(text, "RHID-VIPS6") || strings.Contains(text, "10.1.0.2 ") {
		t.Errorf("the text touches the other session's list, or the other node:\n%s", text)
	}
}

func TestRemovals(t *testing.T) {
	id := string(newClusterID("rhid", "a node that has left"))
	running := strings.ReplaceAll(`ip prefix-list RHID-@-VIPS seq 5 permit 10.255.0.10/32
ip prefix-list RHID-@-VIPS-0BADF00D seq 5 permit 10.255.0.10/32
ipv6 prefix-list RHID-@-VIPS6 seq 5 permit FD00:255::10/128
ip prefix-list RHID-VIPS-0BADF00D seq 5 permit 10.255.0.10/32
route-map UPSTREAM permit 10
 match ip address prefix-list RHID-@-VIPS
router bgp 65000
 neighbor 10.1.0.2 description cluster @: rhid on lb2
 neighbor 10.1.0.3 description cluster @: rhid on lb3
 neighbor 10.1.0.4 description rhid on lb4
 neighbor FD00::A description cluster @: rhid on lb1
 neighbor 10.7.0.1 description core
 address-family ipv4
  neighbor 10.1.0.2 prefix-list RHID-@-VIPS-0BADF00D in
 address-family ipv4 vrf red
  neighbor 10.1.0.5 description cluster @: rhid on lb5
 address-family ipv6
  neighbor FD00::A prefix-list RHID-@-VIPS6 in
`, "@", id)
	o := Options{For: Cisco, Via: "bgp", Node: "lb1", Routers: []string{"r4"}, Current: running, Removals: true}
	text := mustWrite(t, mustParse(t, twinRouters), o)
	got := slices.DeleteFunc(slices.Collect(strings.Lines(text)), func(line string) bool { return strings.TrimSpace(line)[0] == '!' })
	want := []string{"router bgp 65000\n", " no neighbor 10.1.0.3\n", "exit\n", "no ip prefix-list RHID-" + id + "-VIPS-0BADF00D\n"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	expectLines(t, "comments", text, "lb1 may still use fd00::a", "as long as route-map UPSTREAM permit 10 refers",
		"lb4 does not name its cluster", " ! no neighbor 10.1.0.4\n", "is in a VRF", "RHID-VIPS is not marked")

	o.Current = ""
	if _, err := Write(mustParse(t, twinRouters), o); err == nil || !strings.Contains(err.Error(), "--current FILE") {
		t.Errorf("without --current: error %v", err)
	}
}

// FuzzCurrent checks that no running configuration makes the removals delete a session that stays.
func FuzzCurrent(f *testing.F) {
	for i, vendor := range Vendors() {
		if text, err := os.ReadFile("testdata/0.5.0/" + vendor + ".conf"); err == nil {
			f.Add(uint8(i), string(text))
		}
	}
	f.Add(uint8(0), "router bgp 1\n neighbor\n neighbor x\n bmp targets RHID\nbfd\n profile RHID-1\n")
	deletion := regexp.MustCompile(`(?m)^( no neighbor| undo peer|delete .* neighbor) 10\.1\.0\.1$`)
	f.Fuzz(func(t *testing.T, vendor uint8, running string) {
		o := Options{For: Vendors()[int(vendor)%len(Vendors())], Via: "bgp", Current: running + "\n"}
		cfg := mustParse(t, twinRouters)
		if _, err := Write(cfg, o); err != nil && !strings.HasPrefix(err.Error(), "--current: ") {
			t.Errorf("the error does not name the file's flag: %v", err)
		}
		o.Removals = true
		if text, err := Write(cfg, o); err == nil && deletion.MatchString(text) {
			t.Errorf("a session that stays is deleted:\n%s", text)
		}
	})
}
