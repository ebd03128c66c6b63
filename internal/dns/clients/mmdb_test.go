package clients

import (
	"bytes"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/maxmind/mmdbwriter"
	mm "github.com/maxmind/mmdbwriter/mmdbtype"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFile(t *testing.T, data []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "clients")
	must(t, os.WriteFile(path, data, 0o600))
	return path
}

func encodeMMDB(t testing.TB, records map[string]mm.Map) []byte {
	t.Helper()
	tree, err := mmdbwriter.New(mmdbwriter.Options{DatabaseType: "test", IncludeReservedNetworks: true})
	must(t, err)
	for prefix, record := range records {
		_, network, err := net.ParseCIDR(prefix)
		must(t, err)
		must(t, tree.Insert(network, record))
	}
	var file bytes.Buffer
	_, err = tree.WriteTo(&file)
	must(t, err)
	return file.Bytes()
}

func TestMMDBLayouts(t *testing.T) {
	city := func(code, name mm.String) mm.Map {
		return mm.Map{
			"country":      mm.Map{"iso_code": mm.String("CN")},
			"subdivisions": mm.Slice{mm.Map{"iso_code": code, "names": mm.Map{"zh-CN": name}}},
		}
	}
	m, err := LoadMMDB(writeFile(t, encodeMMDB(t, map[string]mm.Map{
		"10.0.0.0/16":     {"region": mm.String("North"), "isp": mm.String("telecom")},
		"10.1.0.0/16":     city("BJ", "北京"),
		"10.2.0.0/16":     city("SH", "上海"),
		"10.4.0.0/16":     city("GD", "广东"),
		"10.5.0.0/16":     city("HN", "湖南"),
		"10.6.0.0/16":     {"autonomous_system_number": mm.Uint32(4134)},
		"10.7.0.0/16":     {"isp": mm.String("other")},
		"2001:db8::/48":   {"traits": mm.Map{"isp": mm.String("Telecom")}},
		"2001:db8:1::/80": {"region": mm.String("north")},
	})), []string{"north", "CN", "CN-BJ", "上海"}, []string{"", "telecom", "AS4134"})
	must(t, err)
	for network, want := range map[string]Location{
		"10.0.0.0/16": {"north", "telecom"}, "10.1.0.0/16": {"cn-bj", ""}, "10.2.0.0/16": {"上海", ""},
		"10.4.0.0/15": {"cn", ""}, "10.6.0.0/16": {"", "as4134"}, "10.7.0.0/16": {},
		"2001:db8::/48": {"", "telecom"}, "2001:db8:1::/64": {"north", ""},
	} {
		prefix := netip.MustParsePrefix(network)
		if got, scope := m.Lookup(prefix.Addr()); got != want || scope != prefix.Bits() {
			t.Errorf("%s: got %v with scope %d, want %v", prefix, got, scope, want)
		}
	}
}

func TestMMDBErrors(t *testing.T) {
	south := encodeMMDB(t, map[string]mm.Map{"10.0.0.0/8": {"region": mm.String("south")}})
	for want, data := range map[string][]byte{
		"no network has a configured": south,
		"use an unpacked .mmdb":       south[:len(south)/2],
		"damaged database":            append(bytes.Repeat([]byte{0xff}, 8), south[8:]...),
		"record of 10.0.0.0/8":        encodeMMDB(t, map[string]mm.Map{"10.0.0.0/8": {"region": mm.Uint32(1)}}),
	} {
		if _, err := LoadMMDB(writeFile(t, data), []string{"north"}, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// alternatingMMDB returns a database of 2,097,152 IPv4 networks that alternate between the ISPs a and b.
func alternatingMMDB(t *testing.T) []byte {
	t.Helper()
	tree, err := mmdbwriter.New(mmdbwriter.Options{DatabaseType: "test", IncludeReservedNetworks: true, IPVersion: 4, RecordSize: 24})
	must(t, err)
	for third, isp := range map[byte]mm.String{0: "a", 8: "b"} {
		must(t, tree.Insert(&net.IPNet{IP: net.IP{0, 0, third, 0}, Mask: net.CIDRMask(21, 32)}, mm.Map{"isp": isp}))
	}
	var file bytes.Buffer
	_, err = tree.WriteTo(&file)
	must(t, err)
	for node := range slices.Chunk(file.Bytes()[:20*6], 6) {
		copy(node[3:], node[:3]) // both halves of each of the first 20 levels share a subtree
	}
	return file.Bytes()
}

func TestMMDBLimitCountsMergedNetworks(t *testing.T) {
	sources := []Source{{Path: writeFile(t, alternatingMMDB(t)), MMDB: true}}
	m, err := Load(sources, Names{ISPs: []string{"telecom"}, ISPLabels: map[string][]string{"telecom": {"a", "b"}}})
	must(t, err)
	if got, scope := m.Lookup(netip.MustParseAddr("203.0.113.1")); got.ISP != "telecom" || scope != 0 || m.Len() != 1 {
		t.Errorf("got %v with scope %d from %d networks, want telecom from one", got, scope, m.Len())
	}
	if _, err = Load(sources, Names{ISPs: []string{"a", "b"}}); err == nil || !strings.Contains(err.Error(), "after merging neighbours") {
		t.Errorf("got %v, want the limit", err)
	}
}

func TestMMDBFilesAreCombinedMappedAndWarnedOf(t *testing.T) {
	provinces := writeFile(t, encodeMMDB(t, map[string]mm.Map{
		"10.8.0.0/16": {"province": mm.String("北京")}, "10.9.0.0/16": {"province": mm.String("天津")},
	}))
	operators := writeFile(t, encodeMMDB(t, map[string]mm.Map{
		"10.8.0.0/15": {"autonomous_system_number": mm.Uint32(4134)}, "10.10.0.0/16": {"autonomous_system_number": mm.Uint32(4837)},
	}))
	m, err := Load([]Source{{Path: provinces, MMDB: true}, {Path: operators, MMDB: true}}, Names{
		Regions: []string{"north"}, RegionLabels: map[string][]string{"north": {"北京"}},
		ISPs: []string{"telecom"}, ISPLabels: map[string][]string{"telecom": {"AS4134"}},
	})
	must(t, err)
	checkNetworks(t, m, map[string]Location{"10.8.0.0/16": {"north", "telecom"}, "10.9.0.0/16": {"", "telecom"}, "10.10.0.0/15": {}})
	if diff := cmp.Diff([]string{
		provinces + `: no configured region matches "天津", so these clients' region is unknown; list such labels in region_labels`,
		operators + `: no configured ISP matches "as4837", so these clients' ISP is unknown; list such labels in isp_labels`,
	}, m.Warnings()); diff != "" {
		t.Error(diff)
	}
}

func FuzzParseMMDB(f *testing.F) {
	f.Add(encodeMMDB(f, map[string]mm.Map{"10.0.0.0/8": {"region": mm.String("bj")}, "2001:db8::/80": {"isp": mm.String("telecom")}}))
	f.Fuzz(func(t *testing.T, data []byte) {
		if m, err := parseMMDB(data, newMatcher(testNames(), false)); err == nil {
			checkRoundTrip(t, m)
		}
	})
}
