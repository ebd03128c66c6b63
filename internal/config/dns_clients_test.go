package config

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/dns/clients"
)

const exampleClients = "{file: /etc/rhid/clients.csv}"

func TestSeveralClientFiles(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"own": "10.9.0.0/16,south", "provinces": "CN,北京,10.8.0.0/15", "isp": "10.0.0.0/8"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cfg, err := parseDNSExample("bj", exampleClients, strings.ReplaceAll("{file: DIR/own, region_labels: {North: [北京]}, "+
		"files: [{file: DIR/provinces, columns: {region: 2}}, {file: DIR/isp, isp: telecom}, {file: DIR/own}]}", "DIR", dir))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{dir + "/own", dir + "/provinces", dir + "/isp"}, cfg.DNS.ClientFiles()); diff != "" {
		t.Error(diff)
	}
	if _, err := Parse("shown", []byte(Text(cfg)), nil); err != nil {
		t.Errorf("the resolved text does not load: %v", err)
	}
	m, err := cfg.DNS.LoadClients()
	if err != nil || m.Warnings() != nil {
		t.Fatal(err, m.Warnings())
	}
	for addr, region := range map[string]string{"10.8.0.1": "north", "10.9.0.1": "south", "10.10.0.1": ""} {
		if got, _ := m.Lookup(netip.MustParseAddr(addr)); got != (clients.Location{Region: region, ISP: "telecom"}) {
			t.Errorf("%s: got %v, want %q on telecom", addr, got, region)
		}
	}
}

func TestClientKeyErrors(t *testing.T) {
	for text, want := range map[string]string{
		"{}":                                                    "needs either file or mmdb",
		"{files: [{isp: telecom}]}":                             "files[0]: needs either file or mmdb",
		"{files: [{file: a}]}":                                  "absolute path",
		"{files: [{mmdb: /a, isp: telecom}]}":                   "apply only to a file",
		"{file: /a, columns: {start: 1}}":                       "needs both start and end",
		"{file: /a, columns: {isp: 0}}":                         "numbered from 1",
		"{file: /a, columns: {isp: a, mask: A}}":                "named twice",
		"{file: /a, columns: {prefix: 1, start: 2, end: 3}}":    "either prefix and mask, or start and end",
		"{files: [{file: /a, isp: x, columns: {isp: 2}}]}":      "has no effect",
		"{file: /a, region_labels: {nort: [a]}}":                `did you mean "north"`,
		"{file: /a, isp_labels: {unicom: [a]}}":                 `no ISP "unicom"`,
		"{file: /a, region_labels: {north: [a], south: [A]}}":   "listed twice",
		"{files: [" + strings.Repeat("{file: /a},", 257) + "]}": "more than 256 files",
	} {
		_, err := parseDNSExample("bj", exampleClients, text)
		if err == nil || !strings.HasPrefix(err.Error(), "rhid.yaml:3:") || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: got %v, want %q in line 3", text, err, want)
		}
	}
}
