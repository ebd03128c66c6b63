package config

import (
	"strings"
	"testing"
)

const sameHostText = `bgp: {asn: 65010, port: -1}
nodes:
  - name: lb1
    address: 10.1.0.11
    routers: [{address: 10.1.0.12, source: 127.0.0.2, next_hop: 10.1.0.11, asn: 65010, local_asn: 65020}]
`

func TestSameHostWarnings(t *testing.T) {
	for _, tt := range []struct{ old, now, want string }{
		{"", "", ""},
		{"port: -1", "port: 179", "set bgp.port: -1"},
		{"port: -1", "listen_addresses: [0.0.0.0]", "set bgp.port: -1"},
		{"port: -1", "listen_addresses: [127.0.0.2]", ""},
		{"10.1.0.12", "127.0.0.1", "no local session at 127.0.0.1"},
		{"10.1.0.12, source: 127.0.0.2", "10.1.0.11", "set source: 127.0.0.2"},
		{"next_hop: 10.1.0.11,", "", "set next_hop"},
		{"source: 127.0.0.2, next_hop: 10.1.0.11,", "", ""},
		{", local_asn: 65020", "", "router ID 10.1.0.11"},
		{"65020", "65020, bfd: {interval: 1s}", "remove bfd"},
	} {
		got := mustParse(t, strings.Replace(sameHostText, tt.old, tt.now, 1)).Written.Warnings
		if !strings.Contains(got.Error(), tt.want) || len(got) != min(len(tt.want), 1) {
			t.Errorf("%q to %q: got %q, want %q", tt.old, tt.now, got.Error(), tt.want)
		}
	}
}

func TestLocalASNValidation(t *testing.T) {
	for keys, want := range map[string]string{
		"asn: 65010, local_asn: 1.10, multihop: 2":                                 "",
		"asn: 65000, local_asn: 65000, multihop: 2":                                "both in AS 65000",
		"asn: 65000, local_asn: 23456":                                             "local_asn: 23456 is AS_TRANS",
		"asn: 65000, local_asn: 0":                                                 "local_asn",
		"asn: 65000, local_asn: 65000, attributes: {worst: {prepend: 2}}":          "both in AS 65000",
		"asn: 65010, local_asn: 65020, attributes: {worst: {local_preference: 5}}": "is in AS 65020",
	} {
		_, err := Parse("rhid.yaml", []byte(strings.Replace(sameHostText, "asn: 65010, local_asn: 65020", keys, 1)), nil)
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}
