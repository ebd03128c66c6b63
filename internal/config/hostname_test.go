package config

import (
	"net/netip"
	"strings"
	"testing"

	"rhid/internal/config/strict"
)

func TestNodeForHost(t *testing.T) {
	cfg := &Config{Nodes: []Node{{Name: "lb-1"}, {Name: "lb-1.dr"}, {Name: "lb-2.east"}, {Name: "lb-2.west"}, {Name: "lb-3.east"}}}
	for host, want := range map[string]string{
		"lb-1": "lb-1", "lb-1.bank.example": "lb-1", "LB-1.": "lb-1", "lb-1.dr": "lb-1.dr", "lb-3": "lb-3.east",
		"lb-2": "", "lb-3.west": "", "lb-10.bank.example": "", "": "",
	} {
		if got, ok := cfg.NodeForHost(host); got != want || ok != (want != "") {
			t.Errorf("%q: got %q, %v; want %q", host, got, ok, want)
		}
	}
}

func TestQualifiedHostNameSelectsTheNodesVariables(t *testing.T) {
	text := apply(t, []edit{{"lb-1", "lb-1, vars: {g: one}"}, {"lb-2", "lb-2, vars: {g: two}"}, {"", "control: {group: '${g}'}\n"}})
	cfg, err := currentDefaults.parse("rhid.yaml", []byte(text), "lb-2.bank.example", nil, nil)
	if err != nil || cfg.Control.Group != "two" {
		t.Errorf("got %v, %v", cfg, err)
	}
}

func TestFindNodeByAddress(t *testing.T) {
	doc, err := strict.Read("rhid.yaml", []byte(`
- {address: 10.1.0.11}
- {address: "10.1.0.${host}", vars: {host: 12}}
- {address: "2001:db8::13"}
- {address: 127.0.0.1}
- {address: nonsense}
- {}`))
	if err != nil {
		t.Fatal(err)
	}
	nodes := []string{"lb-1", "lb-2", "lb-3", "local", "wrong", "empty"}
	addressOf := func(i int) netip.Addr {
		entry := doc.Root.Items[i]
		return addressIn(entry, (&unfolding{doc: doc, defined: map[string]bool{}}).vars(entry, strict.Path{"nodes", i}))
	}
	for _, tt := range []struct{ host, addresses, want string }{
		{"localhost", "127.0.0.1 10.255.0.10 10.1.0.11", "lb-1"},
		{"localhost", "10.1.0.12", "lb-2"},
		{"localhost", "2001:db8::13", "lb-3"},
		{"lb-2", "10.1.0.11", "lb-2"},
		{"localhost", "127.0.0.1 10.1.0.99", "or with an address of this host"},
		{"localhost", "10.1.0.11 10.1.0.12", "the addresses of several: lb-1, lb-2"},
	} {
		got, err := findNode(nodes, tt.host, addressOf, func(string) (own []netip.Addr) {
			for address := range strings.FieldsSeq(tt.addresses) {
				own = append(own, netip.MustParseAddr(address))
			}
			return own
		})
		if got != tt.want && (err == nil || !strings.HasSuffix(err.Error(), " "+tt.want) || !strings.Contains(tt.want, " ")) {
			t.Errorf("%s with %s: got %q, %v; want %s", tt.host, tt.addresses, got, err, tt.want)
		}
	}
}

func TestOnlyThisHostIsFoundByAddress(t *testing.T) {
	if got := ownAddresses("a name that no host has"); got != nil {
		t.Errorf("got %v", got)
	}
}
