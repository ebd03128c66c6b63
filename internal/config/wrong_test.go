package config

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// right is a valid configuration. The invalid ones are edits of bare.
const right = bare + insecure

// bare lacks the cluster section that several nodes need.
const bare = `bgp: {asn: 65010}
sites:
  - name: beijing
    routers:
      - {address: 10.1.0.1, asn: 65000}
nodes:
  - {name: lb-1, site: beijing, address: 10.1.0.11}
  - {name: lb-2, site: beijing, address: 10.1.0.12}
checks:
  web: {type: http, interval: 1s}
services:
  - name: atm
    vips: [10.255.0.10/32]
    order: [lb-1, lb-2]
    servers: {addresses: ["10.9.1.1:80", "10.9.1.2:80"]}
    check: web
  - name: pos
    vips: [10.255.0.11/32]
    order: [lb-2]
    check:
      type: tcp
      address: 10.9.1.3:9100
`

// insecure is the minimal cluster section. It comes last, so that it shifts no line numbers.
const insecure = "cluster: {insecure: true}\n"

// edit replaces the first occurrence of old by new; an empty old appends new
// at the end.
type edit struct{ old, new string }

func apply(t *testing.T, edits []edit) string {
	t.Helper()
	text := bare
	for _, e := range edits {
		if !strings.Contains(text, e.old) {
			t.Fatalf("%q is not in the configuration", e.old)
		}
		if e.old == "" {
			text += e.new
			continue
		}
		text = strings.Replace(text, e.old, e.new, 1)
	}
	if !strings.Contains(text, "cluster:") {
		text += insecure
	}
	return text
}

// Valid configurations that resemble a mistake are accepted.
func TestRight(t *testing.T) {
	t.Setenv("CREDENTIALS_DIRECTORY", "")
	_, services, _ := strings.Cut(bare, "services:")
	web := func(more string) []edit { return []edit{{"    check: web\n", "    check: web\n" + more}} }
	for name, edits := range map[string][]edit{
		"as it is":                      nil,
		"no service yet":                {{"services:" + services, ""}},
		"MED as FRR's metric":           web("    metric: {base: 20}\n"),
		"highest metric for the kernel": web("    via: [kernel]\n    metric: {base: 16777213, step: 1}\n"),
		"metric of FRR in a table that is not its": append(web("    via: [kernel]\n    metric: {base: 20}\n"),
			edit{"", "kernel: {table: 100}\n"}),
		"password of a credential": {{router, router + ", password_credential: bgp"}},
		"main node and its order":  {{"    order: [lb-2]\n", "    order: [lb-2]\n    main: lb-2\n"}},
		"no damping":               web("    damping: {penalty: 0, suppress: 5, reuse: 9}\n"),
		"IPv6 VIP on IPv6 session": {{"address: 10.1.0.1,", `address: "fd00:1::1",`}, {"10.255.0.10/32", `"fd00:255::10/128"`}},
		"BFD with a key":           {{router, router + ", multihop: 3, bfd: {auth: keyed-sha1, key_file: /etc/rhid/good}"}},
		"VIPs as servers":          append(web("    fate: any\n    vip: {bind: always}\n"), edit{`"10.9.1.1:80", "10.9.1.2:80"`, `"vip:80"`}),
		"two sockets":              {{"", "control: {socket: /run/a, monitor_socket: /run/b, monitor_group: zabbix}\n"}},
		"receivers": {{"", "notify:\n  - {name: a, webhook: {url: https://hooks.bank}, services: [atm], sites: [beijing]}\n" +
			"  - {name: b, syslog: {server: \"tls://log.bank:6514\"}}\n  - {name: c, exec: {command: [/bin/true]}}\n" +
			"  - {name: d, snmp: {server: \"10.0.0.9:162\", user: u, auth_file: /etc/a, priv_file: /etc/b}}\n"}},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := Parse("rhid.yaml", []byte(apply(t, edits)), fakeFiles); err != nil {
				t.Error(err)
			}
		})
	}
}

// fakeFiles reads from a fixed set of password and token files.
func fakeFiles(path string) ([]byte, error) {
	switch path {
	case "/etc/rhid/empty":
		return []byte("\nsecret\n"), nil
	case "/etc/rhid/long":
		return []byte(strings.Repeat("x", 81)), nil
	case "/etc/rhid/long-bfd":
		return []byte("123456789012345678901\n"), nil
	case "/etc/rhid/token":
		return []byte("0123456789abcdef\n"), nil
	case "/etc/rhid/good":
		return []byte("secret\n"), nil
	}
	return nil, errors.New("no such file or directory")
}

func TestWrong(t *testing.T) {
	t.Setenv("CREDENTIALS_DIRECTORY", "")
	for _, tt := range slices.Concat(wrong, wrongServices, wrongBGP) {
		t.Run(tt.name, func(t *testing.T) { refused(t, apply(t, tt.edits), tt.want) })
	}
}

// refused asserts that a configuration has exactly these errors.
func refused(t *testing.T, text string, want []string) {
	t.Helper()
	_, err := Parse("rhid.yaml", []byte(text), fakeFiles)
	var errs Errors
	if !errors.As(err, &errs) {
		t.Fatalf("error is %v, want Errors; the configuration:\n%s", err, text)
	}
	got := make([]string, len(errs))
	for i, e := range errs {
		got[i] = strings.TrimPrefix(e.Error(), "rhid.yaml:")
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("errors differ (-want +got):\n%s", diff)
	}
}
