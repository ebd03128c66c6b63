package clients

import (
	"bytes"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRegionAndISPComeFromSeparateFiles(t *testing.T) {
	file := func(text string) string { return writeFile(t, []byte(text)) }
	m, err := Load([]Source{
		{Path: file("10.8.7.0/24,,unicom\n10.9.0.0/16,mars,\n")},
		{Path: file("网段,省份\n10.8.0.0/16,北京\n10.9.0.0/16,上海\n2001:db8::/32,上海\n")},
		{Path: file("# operator\n10.8.0.0/17\n10.8.128.0-10.9.127.255 # more\n"), Fixed: Location{ISP: "电信"}},
		{Path: file("cidr,x\n2001:db8::/33,bj\n"), Fixed: Location{ISP: "unicom"}, Columns: Columns{Prefix: "1"}},
	}, testNames())
	must(t, err)
	checkRoundTrip(t, m)
	checkNetworks(t, m, map[string]Location{
		"10.8.7.0/24": {"bj", "unicom"}, "10.8.128.0/17": {"bj", "telecom"}, "10.9.0.0/17": {"sh", "telecom"}, "10.9.128.0/17": {"sh", ""},
		"2001:db8::/33": {"sh", "unicom"}, "2001:db8:8000::/33": {"sh", ""}, "128.0.0.0/1": {},
	})
}

// Ranges lie in one /27, so that every address can be compared with the rows that contain it.
func TestInnermostRangeWins(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	const size = 32
	loaded := 0
	for range 2000 {
		var text string
		var rows [][3]int
		for range 1 + random.IntN(5) {
			first := random.IntN(size)
			rows = append(rows, [3]int{first, first + random.IntN(size-first), random.IntN(2)})
		}
		for _, r := range rows {
			text += fmt.Sprintf("10.0.0.%d-10.0.0.%d,r%d\n", r[0], r[1], r[2])
		}
		regions, err := ParseCSV([]byte(text))
		if err != nil {
			continue
		}
		loaded++
		isps, err := ParseCSV([]byte("10.0.0.7-10.0.0.20,,i"))
		must(t, err)
		m, err := overlay(regions, isps)
		must(t, err)
		for i := range size {
			got, _ := m.Lookup(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}))
			if want := innermostRegions(rows, i); !slices.Contains(want, got.Region) || (got.ISP == "i") != (i >= 7 && i <= 20) {
				t.Fatalf("10.0.0.%d: got %v, want one of %q from\n%s", i, got, want, text)
			}
		}
	}
	if loaded < 1000 {
		t.Errorf("only %d files were accepted", loaded)
	}
}

// innermostRegions returns the regions of those rows around an address that enclose no other such row.
func innermostRegions(rows [][3]int, address int) (regions []string) {
	rows = slices.DeleteFunc(slices.Clone(rows), func(r [3]int) bool { return address < r[0] || address > r[1] })
	if len(rows) == 0 {
		return []string{""}
	}
	for _, r := range rows {
		if !slices.ContainsFunc(rows, func(in [3]int) bool { return in != r && in[0] >= r[0] && in[1] <= r[1] }) {
			regions = append(regions, fmt.Sprint("r", r[2]))
		}
	}
	return regions
}

func TestWarnings(t *testing.T) {
	path := writeFile(t, []byte("start,end,region,isp\n10.0.0.0,10.0.0.9,北京,电信\n10.1.0.0,10.1.0.9,上海市,联通\n"+
		"10.2.0.0,10.2.0.9,0,-\n2001:db8::1,2001:db8::9,bj,telecom\n2001:db8::a,2001:db8:0:1::,bj,telecom\n"))
	m, err := Load([]Source{{Path: path}}, testNames())
	must(t, err)
	checkNetworks(t, m, map[string]Location{"10.1.0.0/29": {"", "unicom"}, "2001:db8::/64": {}, "2001:db8:0:1::/64": {"bj", "telecom"}})
	if diff := cmp.Diff([]string{
		path + ": line 5: ranges inside one /64 are ignored (1 in all); widen or remove them",
		path + `: no configured region matches "上海市", so these clients' region is unknown; list such labels in region_labels`,
		`no client network has the region "sh"; use the files' spelling, or list their labels in region_labels`,
		`no file has "上海" of region_labels; correct or remove such labels`,
	}, m.Warnings()); diff != "" {
		t.Error(diff)
	}
	var log bytes.Buffer
	for _, m := range []*Map{m, nil} {
		m.LogWarnings(slog.New(slog.NewTextHandler(&log, nil)))
	}
	if strings.Count(log.String(), "level=WARN") != len(m.Warnings()) {
		t.Errorf("logged %s", &log)
	}
}

func TestSizesAreCheckedBeforeAnyFileIsRead(t *testing.T) {
	invalid := Source{Path: writeFile(t, []byte("invalid"))}
	large := Source{Path: writeFile(t, nil), MMDB: true}
	must(t, os.Truncate(large.Path, maxMMDBBytes))
	for want, sources := range map[string][]Source{
		"together are larger": {invalid, large, large},
		"larger than 64 MiB":  {invalid, {Path: large.Path}},
		"257 files":           slices.Repeat([]Source{invalid}, MaxSources+1),
	} {
		if _, err := Load(sources, Names{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
