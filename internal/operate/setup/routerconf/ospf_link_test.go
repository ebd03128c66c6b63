package routerconf

import (
	"strings"
	"testing"

	"rhid/internal/config"
)

const securedOSPF = "password_file: /etc/rhid/ospf.password, bfd: {interval: 200ms, multiplier: 4}"

// linkConfig has the nodes a1 and a2 on one LAN, and b1 alone in another site.
func linkConfig(t *testing.T, ospf string) *config.Config {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(`cluster: {insecure: true}
kernel: {ospf: {`+ospf+`}}
allow: [10.255.0.0/24, 10.254.0.0/24, "fd00:255::/64"]
sites: [{name: a}, {name: b}]
nodes: [{name: a1, site: a, address: 10.1.0.11}, {name: a2, site: a, address: 10.1.0.12}, {name: b1, site: b, address: 10.2.0.11}]
services: [{name: atm, via: [kernel], vips: [10.255.0.10/32, "fd00:255::10/128"], check: {type: tcp, address: "self:80"}}]
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func linkOptions(vendor, side, node, key string) Options {
	o := Options{For: vendor, Via: config.ViaKernel, Side: side, Node: node}
	if key != "" {
		o.OSPFPassword = func() (string, error) { return key, nil }
	}
	return o
}

func TestNetworkTypeFitsTheLink(t *testing.T) {
	for _, tt := range []struct{ node, ospf, flag, want string }{
		{"a1", "", "", Broadcast},
		{"a1", "", PointToPoint, PointToPoint},
		{"b1", "", "", PointToPoint},
		{"b1", "bfd: {}", "", PointToPoint},
		{"b1", "", Broadcast, Broadcast},
		{"b1", securedOSPF, "", Broadcast},
	} {
		for _, side := range []string{SideHost, SideRouter} {
			o := linkOptions(FRR, side, tt.node, "")
			o.Network = tt.flag
			text := withoutComments(mustWrite(t, linkConfig(t, tt.ospf), o))
			wantsPriority := side == SideHost && tt.want == Broadcast
			if strings.Count(text, " network "+tt.want) != 2 || (strings.Count(text, " priority 0") == 2) != wantsPriority {
				t.Errorf("%+v, %s:\n%s", tt, side, text)
			}
		}
	}
}

func TestOSPFTextFollowsTheConfiguration(t *testing.T) {
	cfg := linkConfig(t, "dead_interval: 40s, "+securedOSPF)
	for vendor, wants := range map[string][]string{
		FRR: {
			" ip ospf hello-interval 10\n ip ospf dead-interval 40\n", "  detect-multiplier 4\n  transmit-interval 200\n",
			" ip ospf message-digest-key 1 md5 KEY%s\n", "hmac-sha-256 key KEY%s\n", " ipv6 ospf6 bfd profile RHID-OSPF",
			" max-metric router-lsa administrative\n", " ipv6 ospf6 cost 65535\n", "permit 10.254.0.0/24 ge 32\n",
		},
		BIRD: {
			"hello 10; dead 40;", "min tx interval 200 ms; multiplier 4;", `"KEY%s" { id 1; algorithm keyed md5; }`, "hmac sha256",
			"stub router yes;", "cost 65535;", "10.254.0.0/24{32,32}",
		},
	} {
		text := mustWrite(t, cfg, linkOptions(vendor, SideBoth, "", "KEY%s"))
		expectLines(t, vendor, withoutComments(text), wants...)
		if got := strings.Count(text, "The router ("); got != 2 {
			t.Errorf("%s: %d routers' texts for two sites", vendor, got)
		}
		hidden := mustWrite(t, cfg, linkOptions(vendor, SideBoth, "", ""))
		if !strings.Contains(hidden, "the first line of /etc/rhid/ospf.password") || strings.Contains(withoutComments(hidden), "authentication") {
			t.Errorf("%s, without secrets:\n%s", vendor, hidden)
		}
		_, err := Write(cfg, linkOptions(vendor, SideBoth, "", "seventeen-letters"))
		if err == nil || !strings.Contains(err.Error(), "at most 16") || strings.Contains(err.Error(), "seventeen") {
			t.Errorf("%s: a long key gives the error %v", vendor, err)
		}
	}
}

func TestTextSaysFirstThatItEndsAnAdjacency(t *testing.T) {
	for _, vendor := range []string{FRR, BIRD} {
		plain := mustWrite(t, linkConfig(t, ""), linkOptions(vendor, SideHost, "b1", ""))
		secured := mustWrite(t, linkConfig(t, securedOSPF), linkOptions(vendor, SideHost, "b1", "old"))
		for _, tt := range []struct{ node, ospf, key, current, want string }{
			{node: "b1"},
			{node: "b1", ospf: "bfd: {}", current: plain},
			{node: "b1", ospf: securedOSPF, key: "old", current: secured},
			{node: "a1"},
			{node: "a1", current: strings.ReplaceAll(plain, "10.2.0.11", "10.1.0.11"), want: "the link becomes broadcast"},
			{node: "b1", ospf: "dead_interval: 8s", current: plain, want: "the dead interval becomes 8 s"},
			{node: "b1", ospf: securedOSPF, current: plain, want: "it gets a key"},
			{node: "b1", ospf: securedOSPF, key: "new", current: secured, want: "the key changes"},
		} {
			o := linkOptions(vendor, SideHost, tt.node, tt.key)
			o.Current = tt.current
			head, _, _ := strings.Cut(mustWrite(t, linkConfig(t, tt.ospf), o), "Tested")
			if strings.Contains(head, "WARNING") != (tt.want != "") || !strings.Contains(head, tt.want) {
				t.Errorf("%s, %s with {%s}: the text begins with %q, want %q", vendor, tt.node, tt.ospf, head, tt.want)
			}
		}
	}
}

func TestOnlyAChangedKeyIsDeleted(t *testing.T) {
	const removal = " no ip ospf message-digest-key 1\n"
	cfg := linkConfig(t, securedOSPF)
	for _, side := range []string{SideHost, SideRouter} {
		for _, tt := range []struct {
			old, key  string
			isDeleted bool
		}{{"old", "new", true}, {"old", "old", false}, {"old", "", false}, {"", "new", false}} {
			o := linkOptions(FRR, side, "a1", tt.key)
			o.Current = "interface eth7\n ip ospf message-digest-key 1 md5 other\n" + mustWrite(t, cfg, linkOptions(FRR, side, "a1", tt.old))
			text := mustWrite(t, cfg, o)
			replaces := strings.Contains(text, removal+" ip ospf message-digest-key 1 md5 "+tt.key+"\n")
			if strings.Contains(text, removal) != tt.isDeleted || replaces != tt.isDeleted {
				t.Errorf("%s, %+v:\n%s", side, tt, text)
			}
		}
	}
}

func TestRemovalsDeleteOnlyTheBFDOfAnEarlierText(t *testing.T) {
	o := linkOptions(FRR, SideHost, "a1", "")
	o.Current = mustWrite(t, linkConfig(t, "bfd: {}"), o) + "interface eth7\n ip ospf bfd\n"
	o.Removals = true
	text := mustWrite(t, linkConfig(t, ""), o)
	expectLines(t, "removals", text, "interface eth0\n no ip ospf bfd\n", " no ipv6 ospf6 bfd\n", " no profile RHID-OSPF\n")
	if strings.Contains(text, "eth7") {
		t.Errorf("the operator's own BFD is removed:\n%s", text)
	}
}
