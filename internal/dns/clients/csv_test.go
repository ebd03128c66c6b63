package clients

import (
	"net/netip"
	"os"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

const plainCSV = "10.0.0.0/8,北方,联通\n2001:db8::/32,,telecom\n"

func spreadsheetForms(t testing.TB) map[string]string {
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(plainCSV, ",", "\t"))
	must(t, err)
	return map[string]string{
		"plain": plainCSV, "UTF-16 with tabs": utf16, "BOM": "\ufeff" + plainCSV,
		"GBK comments":   "# \xb1\xb1\x81\x7c\n # \x95\x5c\n,# \xfc\n# prefix,region,isp,\xb1\xb1\n" + plainCSV,
		"spaces":         "10.0.0.0/8 北方 联通 # \xb1\xb1\n# prefix isp\n2001:db8::/32 telecom\n",
		"semicolons":     "sep=;\n" + strings.ReplaceAll(plainCSV, ",", ";"),
		"full width":     strings.ReplaceAll(plainCSV, ",", "，"),
		"CR":             strings.ReplaceAll(plainCSV, "\n", "\r"),
		"blank rows":     strings.ReplaceAll(plainCSV, "\n", "\n\n , ,\n# 10.1.0.0/16\n"),
		"title":          "Clients; 2026.01.02 10:30:00\nIP range,Area,Line\n" + plainCSV,
		"partial header": "prefix,province,isp\n" + plainCSV,
		"concatenated":   strings.Repeat("\ufeffprefix,region,isp\n"+plainCSV, 2),
		"reordered":      "ISP;Note;Region;Prefix\n联通;a,b,c,d;北方;10.0.0.0/8\nTelecom;;;2001:DB8::/32",
		"padded":         "1, \"10.0.0.0/8\",北方\u00a0,联通,note\n2,2001:db8::/32 ,,telecom\u200b",
	}
}

func TestCSVSpreadsheetForms(t *testing.T) {
	for name, text := range spreadsheetForms(t) {
		t.Run(name, func(t *testing.T) {
			m, err := Load([]Source{{Path: writeFile(t, []byte(text))}}, Names{Regions: []string{"北方"}})
			must(t, err)
			for addr, want := range map[string]Location{"10.1.2.3": {"北方", "联通"}, "2001:db8::1": {"", "telecom"}, "192.0.2.1": {}} {
				if got, _ := m.Lookup(netip.MustParseAddr(addr)); got != want || m.Len() != 2 {
					t.Errorf("%s: got %v from %d prefixes, want %v from 2", addr, got, m.Len(), want)
				}
			}
		})
	}
}

func TestCSVErrorsNameTheLine(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"", "no prefixes"},
		{"prefix,region,isp\n", "no prefixes"},
		{"\x1f\x8b", "the file is compressed"},
		{"\xab\xcd\xefMaxMind.com", "the file is a MaxMind database"},
		{strings.Repeat("1\n", MaxPrefixes*2), "more than 1000000 prefixes"},
		{plainCSV + "#N/A,a,b", "line 3: #N/A is a spreadsheet error"},
		{"start;end;isp\n168 296 448;168 361 983;a", `line 2: "168 361 983" is not an address`},
		{"PK\x03\x04", "the file is a workbook"},
		{"10.0.0/24,a,b\n" + plainCSV, `line 1: "10.0.0/24" is not a prefix`},
		{"1O.0.0.0/8,a,b\n" + plainCSV, `line 1: "1o.0.0.0/8" is not a prefix`},
		{plainCSV + "\r\nbranch,a,b", `line 4: "branch" is not a prefix`},
		{plainCSV + "10.1.0.0/8,a,b", "line 3: 10.1.0.0/8 has host bits set"},
		{plainCSV + "10.0.0.0/8,a,b", "line 3: the network has a different region or ISP on line 1"},
		{plainCSV + "10.1.0.0/16,,", "line 3: 10.1.0.0/16 has neither"},
		{plainCSV + "10.1.0.0,10.1.0.255,a,b", "line 3: \"10.1.0.255\" after the address 10.1.0.0 may be"},
		{plainCSV + "2001:db8::1,a,b", "line 3: 2001:db8::1/128 is not supported"},
		{plainCSV + "10.1.0.0/16,\"a\n" + plainCSV, "line 3: extraneous or missing"},
		{plainCSV + "10.1.0.0/16,\xb1\xb1", "line 3: the text is not UTF-8; save the file as UTF-8"},
		{plainCSV + "10.1.0.0/16,\"# \xb1\xb1\"", "line 3: the text is not UTF-8"},
		{"\xcd\xf8\xb6\xce,isp\n" + plainCSV, "line 1: the text is not UTF-8"},
		{"10.1.0.0/16,Z\xfcrich", "line 1: the text is not UTF-8"},
		{plainCSV + strings.Repeat(",", maxLineBytes+1), "line 3: longer than"},
	} {
		path := writeFile(t, []byte(c.text))
		if _, err := LoadCSV(path); err == nil || !strings.HasPrefix(err.Error(), path+": "+c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}

func TestFileLimits(t *testing.T) {
	huge := writeFile(t, nil)
	must(t, os.Truncate(huge, maxMMDBBytes+1))
	for path, want := range map[string]string{huge: "larger than", t.TempDir(): "not a regular file", huge + "x": "no such file"} {
		_, csvErr := LoadCSV(path)
		_, mmdbErr := LoadMMDB(path, nil, nil)
		for _, err := range []error{csvErr, mmdbErr} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	}
}

func FuzzParseCSV(f *testing.F) {
	for _, text := range spreadsheetForms(f) {
		f.Add([]byte(text), "", "", "", "", "")
	}
	for _, c := range ordinaryLayouts() {
		f.Add([]byte(c.text), c.columns.Start, c.columns.End, c.columns.Region, c.columns.ISP, "")
	}
	f.Add([]byte("10.0.0.0/8\n"), "", "", "", "", "telecom")
	f.Fuzz(func(t *testing.T, data []byte, start, end, region, isp, fixed string) {
		source := Source{Columns: Columns{Start: start, End: end, Region: region, ISP: isp}, Fixed: Location{ISP: fixed}}
		if m, err := parseCSV(data, source, newMatcher(testNames(), false)); err == nil {
			checkRoundTrip(t, m)
		}
	})
}

func FuzzParseNetwork(f *testing.F) {
	for _, seed := range []string{"10.0.0.0/8", "10.0.0.0/255.0.0.0", "10.0.0.1 - 10.0.0.9", "2001:db8::1~2001:db9::", "1-4294967296"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		check := func(n network, err error) {
			if err == nil && (n.first > n.last || (n.is4 && (n.first<<32 != 0 || ^n.last<<32 != 0))) {
				t.Errorf("%q gives %+v", text, n)
			}
		}
		check(parseNetwork(text))
		start, end, _ := strings.Cut(text, "-")
		check(parseRange(start, end))
	})
}
