package cli

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/miekg/dns"

	"rhid/internal/api/controlhttp"
	"rhid/internal/daemon"
)

const twoSiteNames = `cluster: {insecure: true}
sites: [{name: a}, {name: b}]
nodes: [{name: a1, site: a, address: 10.0.0.1}, {name: a2, site: a, address: 10.0.0.2}, {name: b1, site: b, address: 10.0.0.3}]
services:
  - {name: web, check: {type: tcp}, servers: {addresses: ["self:80"]}}
  - {name: app, check: {type: tcp}, servers: {addresses: ["self:81"]}}
dns:
  zones:
    - zone: GSLB.bank.example.
      nameservers: {ns1: [192.0.2.53, "2001:db8::53"], ns.notgslb.bank.example.: [192.0.2.54]}
      names:
        - {name: ebank, services: [web, app], answers: [{address: 192.0.2.1, site: a}, {address: 192.0.2.2, site: b}]}
`

// writeNamesFile replaces DIR in the text with the file's directory.
func writeNamesFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	file := filepath.Join(dir, name)
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// runUnaligned returns a command's output with each run of white space as one space.
func runUnaligned(args string) (output string, status int) {
	var out bytes.Buffer
	status = run(strings.Fields(args), &out, &out)
	return strings.Join(strings.Fields(out.String()), " "), status
}

func TestDelegationIsAValidZoneFragment(t *testing.T) {
	var out bytes.Buffer
	if run([]string{"config", "delegation", writeNamesFile(t, t.TempDir(), "rhid.yaml", twoSiteNames)}, &out, &out) != 0 {
		t.Fatal(out.String())
	}
	var got []string
	parser := dns.NewZoneParser(&out, "bank.example.", "")
	for record, ok := parser.Next(); ok; record, ok = parser.Next() {
		got = append(got, record.String())
	}
	want := []string{
		"gslb.bank.example.\t3600\tIN\tNS\tns.notgslb.bank.example.",
		"gslb.bank.example.\t3600\tIN\tNS\tns1.gslb.bank.example.",
		"ns1.gslb.bank.example.\t3600\tIN\tA\t192.0.2.53",
		"ns1.gslb.bank.example.\t3600\tIN\tAAAA\t2001:db8::53",
	}
	if diff := cmp.Diff(want, got); diff != "" || parser.Err() != nil {
		t.Errorf("%v (-want +got):\n%s", parser.Err(), diff)
	}
}

func TestPlanShowsNames(t *testing.T) {
	file := writeNamesFile(t, t.TempDir(), "rhid.yaml", twoSiteNames)
	for _, tt := range []struct {
		failures, want string
		status         int
	}{
		{"node:a1", "ebank.gslb.bank.example a, b a, b stays", 0},
		{"site:a", "ebank.gslb.bank.example a, b b moves", 0},
		{"site:a -o json", `"after": [ "b" ], "moves": true, "lost": false`, 0},
		// Each service survives, but no site has both.
		{"service:web@a1 --fail service:web@a2 --fail service:app@b1", "LOST: clients get an address that is down", exitNo},
	} {
		if got, status := runUnaligned("plan -c " + file + " --fail " + tt.failures); status != tt.status || !strings.Contains(got, tt.want) {
			t.Errorf("%s: exit status %d, want %d and %q:\n%s", tt.failures, status, tt.status, tt.want, got)
		}
	}
}

const oneNodeNames = `control: {socket: DIR/s}
cluster: {state_dir: DIR/state}
vip: {bind: never}
stop: {drain_time: 0s}
sites: [{name: a}]
nodes: [{name: a1, site: a, address: 127.0.0.1}]
services: [{name: web, check: {type: file, path: DIR/clients.csv, interval: 1s, timeout: 900ms, fall: 60}}]
dns:
  socket: DIR/dns
  clients: {file: DIR/clients.csv}
  zones:
    - zone: example
      nameservers: {ns1: [192.0.2.53]}
      names:
        - {name: ebank2, backup_of: ebank}
        - name: ebank
          services: [web]
          answers:
            - {address: 192.0.2.1, site: a, isp: telecom}
            - {address: 192.0.2.2, site: a, isp: unicom}
            - {address: "2001:db8::1", site: a}
`

// startNamesDaemon returns the control socket of a daemon that has its table and its client file.
func startNamesDaemon(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	writeNamesFile(t, dir, "clients.csv", "10.8.0.0/16,north,unicom\n")
	opts := daemon.Options{File: writeNamesFile(t, dir, "rhid.yaml", oneNodeNames), Node: "a1", Log: slog.New(slog.DiscardHandler)}
	if err := loadStartupConfig(&opts, t.Output()); err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if err := daemon.Run(t.Context(), opts); t.Context().Err() == nil {
			t.Errorf("the daemon ended: %v", err)
		}
	})
	socket := filepath.Join(dir, "s")
	deadline := time.Now().Add(time.Minute)
	poller := controlhttp.NewClient(socket) // a client for each poll would reach the connection limit
	for now := range time.Tick(20 * time.Millisecond) {
		s, err := poller.Status(t.Context())
		if err == nil && s.DNS.ClientPrefixes > 0 && len(s.DNS.Names) > 0 && !s.DNS.Names[1].NeedsAttention() {
			break
		}
		if now.After(deadline) || t.Failed() {
			t.Fatalf("not ready: %+v, %v", s.DNS, err)
		}
	}
	return socket
}

func TestNameCommands(t *testing.T) {
	socket := startNamesDaemon(t)
	for args, want := range map[string]string{
		"status":                                       "DNS server: NOT CONNECTED",
		"status names":                                 "ebank2.example - - - backup of ebank.example ebank.example a unverified 3/3",
		"status names --json":                          `"client_prefixes": 1`,
		"explain name:ebank":                           "can be answered with site a (192.0.2.1, 192.0.2.2",
		"explain name:ebank -o wide":                   "192.0.2.2 a unicom - 1 yes",
		"explain name:ebank --client 10.8.1.1":         "A 192.0.2.2 a 10.8.0.0/16 isp: the client's ISP AAAA 2001:db8::1",
		"explain name:ebank --client 10.8.1.0/24":      "region north, ISP unicom",
		"explain name:ebank --client ::ffff:10.8.1.1":  "a 10.8.0.0/16 isp",
		"explain name:ebank --client 2001:db8:1::9":    "2001:db8::/47 weight",
		"explain name:ebank --client 10.8.1.1 -o json": `"reason": "isp"`,
		"explain name:ebank2 --client 10.8.1.1":        "A 192.0.2.1 a 10.8.0.0/16 no-backup",
		"explain name:ebank --client 10.8.1":           `--client: "10.8.1" is not an IP address`,
		"explain name:shop":                            "see rhid status names",
		"explain name:":                                "the name is missing",
		"explain ebank --client 10.8.1.1":              "write name:ebank",
		"plan --fail service:web@a1":                   "ebank.example a a LOST",
	} {
		if got, _ := runUnaligned(args + " --socket " + socket); !strings.Contains(got, want) {
			t.Errorf("rhid %s lacks %q:\n%s", args, want, got)
		}
	}
	if got, _ := runUnaligned("__complete explain --socket " + socket + " name:"); !strings.Contains(got, "name:ebank.example") {
		t.Errorf("completion: %s", got)
	}
}
