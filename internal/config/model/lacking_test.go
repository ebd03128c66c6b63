package model

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/config"
)

// A missing file fails only the check that names it. The node still announces its other services.
func TestOneMissingCertificateStopsOneService(t *testing.T) {
	ca := filepath.Join(t.TempDir(), "ca.pem")
	cfg, err := config.Parse("rhid.yaml", []byte(`bgp: {asn: 65010}
nodes: [{name: lb1, address: 10.1.0.11, routers: [{address: 10.1.0.1, asn: 65001}]}]
services:
  - {name: atm, vips: [10.255.0.10/32], servers: {addresses: ["127.0.0.1:1"]}, check: {type: https, ca_file: `+ca+`}}
  - {name: pos, vips: [10.255.0.11/32], servers: {addresses: ["127.0.0.1:1"]}, check: {type: tcp}}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := New(cfg, "lb1", Extra{}); err == nil || !strings.Contains(err.Error(), "service atm: ") ||
		!strings.Contains(err.Error(), ca) {
		t.Errorf("a reload takes it, or does not say why not: %v", err)
	}
	m, err := New(cfg, "lb1", Extra{Lacking: true})
	if err != nil || len(m.Specs) != 2 {
		t.Fatalf("the daemon does not start: %v", err)
	}
	probe := func() string { return m.Specs[0].Prober.Probe(t.Context()).Detail }
	if got := probe(); !strings.Contains(got, ca) {
		t.Errorf("the check does not say what it lacks: %s", got)
	}
	if err := os.WriteFile(ca, []byte("no certificate"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := probe(); !strings.Contains(got, "has no certificate in PEM form") {
		t.Errorf("the file is not looked for again: %s", got)
	}
}
