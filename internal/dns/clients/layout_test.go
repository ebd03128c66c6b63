package clients

import (
	"encoding/json"
	"net/netip"
	"strings"
	"testing"
)

func testNames() Names {
	return Names{
		Regions: []string{"bj", "sh"}, RegionLabels: map[string][]string{"bj": {"北京"}, "sh": {"上海"}},
		ISPs: []string{"telecom", "unicom"}, ISPLabels: map[string][]string{"telecom": {"电信"}, "unicom": {"联通"}},
	}
}

// checkNetworks checks the location of each prefix, and that it is the scope.
func checkNetworks(t *testing.T, m *Map, networks map[string]Location) {
	t.Helper()
	for text, want := range networks {
		prefix := netip.MustParsePrefix(text)
		if got, scope := m.Lookup(prefix.Addr()); got != want || scope != prefix.Bits() {
			t.Errorf("%s: got %v with scope %d, want %v", prefix, got, scope, want)
		}
	}
}

func jsonOf(t *testing.T, m *Map) string {
	t.Helper()
	data, err := json.Marshal(m)
	must(t, err)
	return string(data)
}

type layoutCase struct {
	text    string
	columns Columns
}

// ordinaryLayouts all put 10.8.0.0/16 in bj on telecom, and 10.9.0.0/16 in sh on unicom.
func ordinaryLayouts() map[string]layoutCase {
	const ip2region = "10.8.0.0|10.8.255.255|中国|0|北京|北京市|电信\n10.9.0.0|10.9.255.255|中国|0|上海|上海市|联通\n" +
		"10.10.0.0|255.255.255.255|0|0|0|0|0\n"
	layouts := map[string]layoutCase{
		"ip2region by number": {ip2region, Columns{Region: "5", ISP: "7"}},
		"integers by number": {
			`"168296448","168361983","CN","bj","telecom"` + "\n" + `"168361984","168427519","CN","sh","unicom"`,
			Columns{Start: "1", End: "2", Region: "4", ISP: "5"},
		},
		"own headers": {
			"Export\nLo;Hi;Via;Zone;Region\n168296448;168361983;telecom;bj;x\n168361984;168427519;unicom;sh;y",
			Columns{Start: "lo", End: "HI", Region: "Zone", ISP: "via"},
		},
		"numbers below a header": {"a,b,c\ntelecom,bj,10.8.0.0/16\nunicom,sh,10.9.0.0/16", Columns{Region: "2", ISP: "1"}},
		"one of two provinces": {
			"cidr,province,省份,isp\n10.8.0.0/16,x,北京,电信\n10.9.0.0/16,y,上海,联通", Columns{Region: "省份", ISP: "isp"},
		},
	}
	for name, text := range map[string]string{
		"no header":           "10.8.0.0/16,bj,telecom\n10.9.0.0/16,sh,unicom",
		"no header, notes":    "10.8.0.0/16,bj,telecom,head office\n10.9.0.0/16,sh,unicom",
		"no header, ranges":   "10.8.0.0,10.8.255.255,bj,telecom\n10.9.0.0,10.9.255.255,sh,unicom",
		"no header, netmasks": "10.8.0.0,255.255.0.0,bj,telecom\n10.9.0.0,255.255.0.0,sh,unicom",
		"ISP first":           "ip,isp,province\n10.8.0.0/16,telecom,bj\n10.9.0.0/16,unicom,sh",
		"country and city":    "cidr,country,province,city,isp\n10.8.0.0/16,CN,bj,haidian,telecom\n10.9.0.0/16,CN,sh,,unicom",
		"start and end":       "start,end,region,isp\n10.8.0.0,10.8.255.255,bj,telecom\n10.9.0.0,10.9.255.255,sh,unicom",
		"ip and end":          "ip,end_ip,region,isp\n10.8.0.0,10.8.255.255,bj,telecom\n10.9.0.0,10.9.255.255,sh,unicom",
		"address last":        "Operator,Province Name,IP Range\ntelecom,bj,10.8.0.0/16\nunicom,sh,10.9.0.0/16",
		"Chinese":             "序号,运营商,省份,城市,IP地址段,备注\n1,电信,北京,北京,10.8.0.0/16,\n2,联通,上海,上海,10.9.0.0/16,新",
		"Chinese ranges":      "起始IP,结束IP,国家,省,市,线路\n10.8.0.0,10.8.255.255,中国,北京,,电信\n10.9.0.0,10.9.255.255,中国,上海,,联通",
		"range in one cell":   "range,region,isp\n10.8.0.0-10.8.255.255,bj,telecom\n10.9.0.0 ～ 10.9.255.255,sh,unicom",
		"integers":            "ip_from\tip_to\tisp\tregion_name\n168296448\t168361983\ttelecom\tbj\n168361984\t168427519\tunicom\tsh",
		"mapped integers":     "start,end,region,isp\n281470850039808,281470850105343,bj,telecom\n::ffff:10.9.0.0,::ffff:10.9.255.255,sh,unicom",
		"both notations": "start_ip,end_ip,start_num,end_num,prov,isp\n10.8.0.0,10.8.255.255,168296448,168361983,bj,telecom\n" +
			"10.9.0.0,10.9.255.255,168361984,168427519,sh,unicom",
		"mask column":        "IP地址,子网掩码,省份,运营商\n10.8.0.0,255.255.0.0,北京,电信\n10.9.0.0,16,上海,联通",
		"ip2region":          "sip|eip|country|area|province|city|isp\n" + ip2region,
		"commented header":   "# IP list by region\n# cidr, isp, province\n10.8.0.0/16,telecom,bj\n10.9.0.0/16,unicom,sh",
		"# heads a column":   "#,cidr,isp,province\n1,10.8.0.0/16,telecom,bj\n2,10.9.0.0/16,unicom,sh",
		"spaces":             "range   isp  region\n10.8.0.0 - 10.8.255.255  telecom bj # a, b\n10.9.0.0/255.255.0.0 unicom  sh\n",
		"one unknown header": "prefix,zone,isp\n10.8.0.0/16,bj,telecom\n10.9.0.0/16,sh,unicom",
		"unknown address":    "isp,region,netz\ntelecom,bj,10.8.0.0/16\nunicom,sh,10.9.0.0/16",
		"two tables":         "cidr,isp,region\n10.9.0.0/16,unicom,sh\nstart,end,region,isp\n10.8.0.0,10.8.255.255,bj,telecom",
		"overlapping parts":  "10.8.0.0-10.8.200.7,bj,telecom\n10.9.0.0/16,sh,unicom\n10.8.99.1-10.8.255.255,bj,telecom",
	} {
		layouts[name] = layoutCase{text: text}
	}
	return layouts
}

func TestOrdinaryLayoutsGiveTheSameMap(t *testing.T) {
	want, err := New([]Entry{
		{netip.MustParsePrefix("10.9.0.0/16"), Location{"sh", "unicom"}}, {netip.MustParsePrefix("10.8.0.0/16"), Location{"bj", "telecom"}},
	})
	must(t, err)
	for name, c := range ordinaryLayouts() {
		t.Run(name, func(t *testing.T) {
			m, err := Load([]Source{{Path: writeFile(t, []byte(c.text)), Columns: c.columns}}, testNames())
			must(t, err)
			checkNetworks(t, m, map[string]Location{"10.8.0.0/16": {"bj", "telecom"}, "10.9.0.0/16": {"sh", "unicom"}, "10.10.0.0/15": {}})
			if got := jsonOf(t, m); got != jsonOf(t, want) {
				t.Errorf("got %s, want %s", got, jsonOf(t, want))
			}
		})
	}
}

func TestAmbiguousLayoutsAreRefused(t *testing.T) {
	const wide = "cidr,country,province,city,isp\n"
	for _, c := range []struct {
		text    string
		columns Columns
		want    string
	}{
		{text: "10.8.0.0/16,telecom,bj", want: `line 1: the region "bj" is in column 3`},
		{text: "10.8.0.0/16,bj,telecom\n10.9.0.0/16,unicom", want: `line 2: the ISP "unicom" is in column 2`},
		{text: "10.8.0.0/16,CN,bj,haidian,telecom", want: `line 1: the region "bj" is in column 3`},
		{text: "10.8.0.0/16,bj,haidian,telecom", want: `line 1: the ISP "telecom" is in column 4`},
		{text: "\n10.8.0.0/16,CN,gd,shenzhen,mobile", want: "line 2: 5 columns and no header"},
		{text: "10.8.0.0|10.8.255.255|中国|0|北京|北京市|电信", want: `line 1: the region "北京" is in column 5`},
		{text: "168296448,168361983,bj,telecom", want: "line 1: the row has numbers but no address"},
		{text: "10.8.0.0,16,bj", want: `line 1: "16" after the address 10.8.0.0 may be a mask`},
		{text: "ip,size,region,isp\n10.8.0.0,65536,bj,telecom", want: `line 2: "65536" after the address`},
		{text: "a,b,c\n10.8.0.0/16,mobile,gd", want: `line 1: the headers "a", "b", "c" are unknown`},
		{text: "cidr,province,asn\n10.8.0.0/16,bj,4134", want: `line 1: the column "asn" has an unknown header`},
		{text: "cidr,province,asn,org\n10.8.0.0/16,bj,4134,telecom", want: `line 2: the ISP "telecom" is in column 4`},
		{text: "start,end,a,b\n10.8.0.0,10.8.0.9,bj,telecom", want: "line 1: none of the headers"},
		{text: "cidr,province,省份\n10.8.0.0/16,bj,上海", want: `line 1: both "province" and "省份" could be the region`},
		{text: "cidr,region,province\n10.8.0.0/16,华北,北京", want: `line 2: the region "北京" is in column 3`},
		{text: "start,count,region\n10.8.0.0,256,bj", want: "line 1: a range needs two columns"},
		{text: wide + "10.8.0.0/16,CN,bj,telecom", want: "line 2: 4 columns instead of 5"},
		{text: wide + "10.8.0.0/16,Korea, Republic of,seoul,seoul,kt", want: "line 2: 6 columns instead of 5"},
		{text: "start,end,region\n10.8.0.0,256,bj", want: `line 2: "256" is a size or netmask`},
		{text: "start,end,region\n10.8.0.0,255.255.0.0,bj", want: `line 2: "255.255.0.0" is a size or netmask`},
		{text: "start,end,region\n1.68E+08,1.69E+08,bj", want: `line 2: "1.69e+08" is not an address`},
		{text: "10.8.0.0,0.0.255.255,bj", want: "line 1: the range 10.8.0.0-0.0.255.255 ends before it starts"},
		{text: "10.8.0.0-2001:db8::,bj", want: "line 1: the range 10.8.0.0-2001:db8:: mixes"},
		{text: "10.8.0.0-255,bj", want: `line 1: "10.8.0.0-255" is not a prefix or range`},
		{text: "10.8.0.5-10.8.0.20,sh\n10.8.0.0-10.8.0.9,bj", want: "line 2: the range overlaps that of line 1"},
		{"cidr,a\n10.8.0.0/16,bj", Columns{Prefix: "cidr", Region: "b"}, `line 1: the header has "cidr", "a", but not "b"`},
		{"cidr,a,a\n10.8.0.0/16,bj,sh", Columns{Region: "a"}, `line 1: two columns are headed "a"`},
		{"10.8.0.0/16,bj", Columns{Region: "a"}, `line 1: no header has "a"`},
		{"10.8.0.0/16,bj", Columns{Region: "3"}, "line 1: columns.region is 3, but there are 2 columns"},
	} {
		path := writeFile(t, []byte(c.text))
		_, err := Load([]Source{{Path: path, Columns: c.columns}}, testNames())
		if err == nil || !strings.HasPrefix(err.Error(), path+": "+c.want) || !strings.Contains(err.Error(), "; ") {
			t.Errorf("%q: got %v, want %q and a correction", c.text, err, c.want)
		}
	}
}
