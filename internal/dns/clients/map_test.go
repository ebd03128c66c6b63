package clients

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func checkRoundTrip(t *testing.T, m *Map) {
	t.Helper()
	data, err := json.Marshal(m)
	must(t, err)
	var decoded *Map
	must(t, json.Unmarshal(data, &decoded))
	want := Map{ipv4: m.ipv4, ipv6: m.ipv6, locations: m.locations, prefixes: m.networks()}
	if diff := cmp.Diff(&want, decoded, cmp.AllowUnexported(Map{}, ranges{})); diff != "" {
		t.Fatal(diff)
	}
}

// Prefixes vary in one byte, the first or the last that counts, so that all 256 cases can be enumerated.
func TestLookupGivesLongestMatchAndWidestScope(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 400 {
		size, position := []int{4, 4, 16, 16}[round%4], []int{0, 3, 0, 7}[round%4]
		address := func(value int) netip.Addr {
			b := slices.Repeat([]byte{0xff}, size)
			b[position] = byte(value)
			addr, _ := netip.AddrFromSlice(b)
			return addr
		}
		var entries []Entry
		var want [256]Location
		var longest [256]int
		for range 1 + random.IntN(20) {
			e := Entry{netip.PrefixFrom(address(random.IntN(256)), position*8+random.IntN(9)), Location{Region: fmt.Sprint(random.IntN(3))}}
			entries = append(entries, e)
			for i := range want {
				if e.Prefix.Contains(address(i)) && e.Prefix.Bits() >= longest[i] {
					want[i] = e.Location
					longest[i] = e.Prefix.Bits()
				}
			}
		}
		m, err := New(entries)
		must(t, err)
		checkRoundTrip(t, m)
		for i := range want {
			wantScope := position * 8
			for n := 256; slices.ContainsFunc(want[i/n*n:][:n], func(l Location) bool { return l != want[i] }); n /= 2 {
				wantScope++
			}
			if got, scope := m.Lookup(address(i)); got != want[i] || scope != wantScope {
				t.Fatalf("%s in %v: got %v /%d, want %v /%d", address(i), entries, got, scope, want[i], wantScope)
			}
		}
	}
}

func TestLocationIndexDoesNotOverflow(t *testing.T) {
	entries := make([]Entry, maxLocations+1)
	for i := range entries {
		entries[i] = Entry{netip.MustParsePrefix("10.0.0.0/8"), Location{Region: fmt.Sprint(i)}}
	}
	_, err := New(entries[1:])
	must(t, err)
	if _, err := New(entries); err == nil {
		t.Error("accepted too many locations")
	}
}

func FuzzUnmarshalMap(f *testing.F) {
	f.Add(make([]byte, encodedRangeSize))
	f.Add([]byte("\x00\x00\x00\x00\x00\x00\x00\x00\x00\x09"))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, packed []byte) {
		data, err := json.Marshal(encodedMap{1, make([]Location, 2), packed, packed})
		must(t, err)
		var m Map
		if json.Unmarshal(data, &m) != nil {
			return
		}
		if _, scope := m.Lookup(netip.IPv4Unspecified()); scope > 32 {
			t.Errorf("scope %d", scope)
		}
	})
}

func BenchmarkParse100000Prefixes(b *testing.B) {
	var data []byte
	for i := range 100_000 {
		data = fmt.Appendf(data, "%d.%d.%d.0/24,region%d,isp%d\n", 10+i>>15, byte(i>>7), byte(i*2), i%31, i%3)
	}
	var m *Map
	for b.Loop() {
		var err error
		m, err = ParseCSV(data)
		must(b, err)
	}
	b.ReportMetric(float64(cap(m.ipv4.starts)*8+cap(m.ipv4.locations)*2), "map-bytes")
}
