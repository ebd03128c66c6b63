package cli

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/config"
)

const flagsWithoutServices = "--node b1=10.1.0.11,b2=10.1.0.12 --router 10.1.0.1 --router-asn 65000 --asn 65010 "

// describeServices returns each service's ports, check type and keep_connections. The file must have no warning.
func describeServices(t *testing.T, dir string) string {
	t.Helper()
	cfg, err := config.LoadAlone(filepath.Join(dir, "rhid.yaml"), "b1")
	if err != nil {
		t.Fatal(err)
	}
	if len(cfg.Written.Warnings) > 0 {
		t.Error(cfg.Written.Warnings)
	}
	var services []string
	for _, s := range cfg.Services {
		services = append(services, fmt.Sprintf("%v %v %s %t", s.Ports, s.UDPPorts, s.Check.Inline.Type, s.AsksToKeepConnections()))
	}
	return strings.Join(services, "; ")
}

func TestInitChoosesTheCheck(t *testing.T) {
	const one, two = "--vip 10.255.0.10 ", "--vip db=10.255.0.10,ns=10.255.0.20 "
	for flags, want := range map[string]struct{ services, says string }{
		one + "--port 80":                              {"[80] [] tcp false", "may reach a server"},
		one + "--port 80 --keep-connections":           {"[80] [] tcp true", "also between sites"},
		one + "--port 80 --keep-connections=false":     {"[80] [] tcp false", "may reach a server"},
		one + "--port 53":                              {"[53] [53] udp false", "DNS uses UDP, and also TCP"},
		one + "--port 53/tcp":                          {"[53] [] tcp false", "may reach a server"},
		one + "--port 53/UDP":                          {"[] [53] udp false", "even a refusal"},
		one + "--port 514/udp,514":                     {"[514] [514] udp false", "fails only if the port is"},
		one + "--port 3306 --haproxy 10.9.1.1":         {"[3306] [] haproxy false", "reaches no server"},
		two + "--port 80 --haproxy ns=10.9.1.1":        {"[80] [] tcp false; [80] [] haproxy false", "may reach a server"},
		two + "--port 22,ns=53/udp --haproxy 10.9.1.1": {"[22] [] haproxy false; [] [53] udp false", "version.bind"},
		two + "--port 80,ns=53/udp --keep-connections": {"[80] [] tcp true; [] [53] udp false", "also between sites"},
	} {
		dir, out, files := initFiles(t, flagsWithoutServices+flags)
		if got := describeServices(t, dir); got != want.services {
			t.Errorf("%s: the services are %q, want %q", flags, got, want.services)
		}
		if !strings.Contains(out, want.says) || !strings.Contains(files["rhid.yaml"], want.says) {
			t.Errorf("%s: want %q in the output and in the file:\n%s\n%s", flags, want.says, out, files["rhid.yaml"])
		}
		if (files["haproxy.cfg"] != "") != strings.Contains(flags, "--haproxy") {
			t.Errorf("%s: haproxy.cfg is %q", flags, files["haproxy.cfg"])
		}
	}
}

func TestInitWritesHAProxyForOSPF(t *testing.T) {
	dir, _, files := initFiles(t, ospfBankFlags+"--ospf frr --port atm=8001,8011 --keep-connections "+
		"--haproxy atm=10.9.1.1,fd00:9::1,pos=[fd00:9::2]:9000")
	if got, want := describeServices(t, dir), "[8001 8011] [] haproxy true; [8080] [] haproxy true"; got != want {
		t.Errorf("the services are %q, want %q", got, want)
	}
	const want = `atm
  bind 10.255.0.10:8001 transparent
  bind 10.255.0.10:8011 transparent
  bind [fd00:255::10]:8001 transparent
  bind [fd00:255::10]:8011 transparent
  use_backend atm:8011 if { dst_port 8011 }
  server atm-1 10.9.1.1 check port 8001 tcp-ut 30s
  server atm-2 [fd00:9::1] check port 8001 tcp-ut 30s

backend atm:8011
  server atm-1 10.9.1.1:8011 check tcp-ut 30s
  server atm-2 [fd00:9::1]:8011 check tcp-ut 30s

listen pos
  bind 10.255.0.20:8080 transparent
  server pos-1 [fd00:9::2]:9000 check tcp-ut 30s
`
	_, got, _ := strings.Cut(files["haproxy.cfg"], "\nlisten ")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestInitWritesHAProxyForEachSite(t *testing.T) {
	const flags = "--node dc1:a=10.1.0.11 --node sh:b=10.2.0.11 --router dc1=10.1.0.1,sh=10.2.0.1 --router-asn 65000 --asn 65010 " +
		"--vip atm=10.255.0.10,pos=10.255.0.20,web=10.255.0.30 --port 80 " +
		"--haproxy atm=dc1:10.9.1.1:90,[fd00:9::1]:90,sh:10.9.2.1:90,pos=10.9.3.1:90,sh:10.9.2.2:90 --haproxy web=dc1:fd00:9::3"
	_, out, files := initFiles(t, flags)
	got := map[string][]string{}
	for name, text := range files {
		for _, line := range regexp.MustCompile(`(?m)^  server \S+ (\S+) check.* tcp-ut 30s(.*)$`).FindAllStringSubmatch(text, -1) {
			got[name] = append(got[name], line[1]+line[2])
		}
	}
	want := map[string][]string{
		"haproxy-dc1.cfg": {"10.9.1.1:90", "[fd00:9::1]:90", "10.9.2.1:90 backup", "10.9.3.1:90", "10.9.2.2:90 backup", "[fd00:9::3]"},
		"haproxy-sh.cfg":  {"10.9.1.1:90 backup", "[fd00:9::1]:90 backup", "10.9.2.1:90", "10.9.3.1:90", "10.9.2.2:90", "[fd00:9::3]"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if !strings.Contains(out, "Without --keep-connections") {
		t.Errorf("the output does not say what a move costs:\n%s", out)
	}
}

// A name such as dc1 is also the first group of an IPv6 address.
func TestInitDoesNotTakeASiteForAPartOfAnAddress(t *testing.T) {
	const (
		nodes  = "--node dc1:a=fd00:1::11 --node dc2:b=fd00:2::11 --router-asn 65000 --asn 65010 --port 80 "
		others = "--router dc1=fd00:1::1,dc2=fd00:2::1 --vip fd00:255::10 "
	)
	for flags, want := range map[string]string{
		others + "--haproxy DC1:fd00:9::1":                       "is in no known site; --node names dc1, dc2",
		others + "--haproxy dc3:fd00:9::1":                       "is in no known site",
		others + "--haproxy dc1:fd00:9::1,DC2:2001:db8::1":       "is in no known site",
		others + "--node c=dc2:fd00:2::12":                       "the name dc2 before the address fd00:2::12",
		"--router dc1:fd00:1::1 --vip fd00:255::10":              "as in dc1=fd00:1::1",
		"--router dc1=fd00:1::1,dc2=fd00:2::1 --vip db:fd00::10": "as in db=fd00::10",
	} {
		status, out := runInit(t.TempDir(), nodes+flags)
		if status != exitUsage || !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("%s: exit status %d, and no %q in\n%s", flags, status, want, out)
		}
	}
}

func TestInitRefusesWrongPortsAndServers(t *testing.T) {
	for flags, want := range map[string]string{
		"--port 80/sctp":                                 "write /tcp or /udp",
		"--port 80,80/tcp":                               "is given twice",
		"--port 80 --haproxy yes":                        "is not the IP address of a server",
		"--port 80 --haproxy 10.9.1.1:0":                 "is not the IP address of a server",
		"--port 80 --haproxy 10.255.0.10:81":             "is a VIP",
		"--port 80 --haproxy db=10.9.1.1":                `there is no service "db"`,
		"--port 81,82 --haproxy 10.9.1.1:81,10.9.1.1:82": "write its servers without a port, as in web=10.9.1.1,",
		"--port 81,82 --haproxy 10.9.1.1:91,10.9.1.1:92": "so that each port reaches its own",
		"--port 81,82 --haproxy 10.9.1.1:81":             "so that each port reaches its own",
		"--port 80 --haproxy bj:10.9.1.1":                "is in no known site; --node names main",
		"--port 80 --haproxy main=10.9.1.1":              "write main:10.9.1.1",
		"--port 80 --haproxy main:web=10.9.1.1":          "write web=main:10.9.1.1",
		"--port 80 --haproxy 10.9.1.1,main:10.9.1.1":     "is given twice",
		"--port 53 --haproxy 10.9.1.1":                   "does not forward the UDP of service web",
		"--port 514/udp --keep-connections":              "no service has a TCP port",
		"--port 80 --keep-connections=sometimes":         "is neither yes nor no",
		"--haproxy 10.9.1.1 --keep-connections":          "--port: is required",
	} {
		dir := t.TempDir()
		status, out := runInit(dir, flagsWithoutServices+"--vip 10.255.0.10 "+flags)
		if status != exitUsage || !strings.Contains(out, want) || len(fileModes(t, dir)) > 0 {
			t.Errorf("%s: exit status %d, files %v, and no %q in\n%s", flags, status, fileModes(t, dir), want, out)
		}
	}
}

func TestInitLeavesKeptConnectionsToTheDefault(t *testing.T) {
	_, out, files := initFiles(t, flagsWithoutServices+"--vip 10.255.0.10 --port 3306 --haproxy 10.9.1.1")
	if text := out + files["rhid.yaml"]; strings.Contains(text, "keep_connections") || strings.Contains(text, "failback") {
		t.Errorf("the defaults need no key:\n%s", text)
	}
	if !strings.Contains(files["haproxy.cfg"], "clitcpka-idle 60s") {
		t.Errorf("the keepalives do not suit kept connections:\n%s", files["haproxy.cfg"])
	}
}

func TestInitSharesHAProxysRoomAmongServices(t *testing.T) {
	for count, want := range map[int]int{1: 50000, 5: 50000, 40: 6250, 100: 4000} {
		flags := flagsWithoutServices + "--port 80 --haproxy 10.9.1.1"
		for i := 1; i <= count; i++ {
			flags += fmt.Sprintf(" --vip s%d=10.255.0.%[1]d", i)
		}
		if _, _, files := initFiles(t, flags); !strings.Contains(files["haproxy.cfg"], fmt.Sprintf("\n  maxconn %d ", want)) {
			t.Errorf("%d services do not get %d clients each:\n%s", count, want, files["haproxy.cfg"])
		}
	}
}

func TestInitAsksForHAProxy(t *testing.T) {
	var out bytes.Buffer
	dir := t.TempDir()
	cmd := newInitCmd()
	cmd.SetIn(terminalWith(t, "10.255.0.10\n3306\n\nyes\n10.9.1.1, 10.9.1.2\n\x04"))
	cmd.SetOut(&screen{w: &out})
	cmd.SetArgs(strings.Fields(flagsWithoutServices + "--dir " + dir))
	if err := cmd.Execute(); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	_, _, flagged := initFiles(t, flagsWithoutServices+"--vip 10.255.0.10 --port 3306 --haproxy 10.9.1.1,10.9.1.2")
	for _, name := range []string{"rhid.yaml", "haproxy.cfg"} {
		got, err := os.ReadFile(filepath.Join(dir, name))
		if diff := cmp.Diff(flagged[name], string(got)); err != nil || diff != "" {
			t.Error(err, diff)
		}
	}
}
