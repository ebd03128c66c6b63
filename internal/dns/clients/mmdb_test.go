package clients

import (
	"bytes"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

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

func encodeMMDB(t *testing.T, records map[string]mm.Map) []byte {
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
