package readback

import (
	"net/netip"
	"strings"
	"testing"
)

const birdImportFilter = `      if krt_source != 151 then reject;
      if net !~ [ 10.1.0.100/32, 10.255.0.0/27{32,32} ] then reject;
`

func TestBIRDFileIsJudged(t *testing.T) {
	for vip, want := range map[string]bool{"10.1.0.100/32": true, "10.255.0.30/32": true, "10.255.0.0/28": false, "10.1.0.102/32": false} {
		if hasFilter, permits := judgeByBIRDFile(birdImportFilter, netip.MustParsePrefix(vip)); !hasFilter || permits != want {
			t.Errorf("%s: a filter is found: %v, and permits it: %v, want %v", vip, hasFilter, permits, want)
		}
	}
}

func FuzzExportFilters(f *testing.F) {
	f.Add(birdImportFilter)
	f.Add(" redistribute kernel metric-type 1 route-map RHID-OSPF\n")
	f.Add(" permit, sequence 10 Invoked 0\n  Match clauses:\n    ip address prefix-list RHID-VIPS\n  Set clauses:\n")
	f.Fuzz(func(t *testing.T, text string) {
		if hasFilter, permits := judgeByBIRDFile(text, netip.MustParsePrefix("10.1.0.100/32")); permits && !hasFilter {
			t.Error("no filter is found, but one permits the VIP")
		}
		for _, name := range append(parseRedistribution(text), parseAddressLists(text)...) {
			if len(strings.Fields(name)) != 1 {
				t.Errorf("%q would not be one word of a command", name)
			}
		}
	})
}
