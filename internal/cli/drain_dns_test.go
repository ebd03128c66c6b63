package cli

import (
	"net/netip"
	"slices"
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/dns/policy"
)

func TestDrainWarnsOfCachedDNSAnswers(t *testing.T) {
	for state, want := range map[policy.State]string{policy.Normal: "", policy.Drained: " once cached DNS answers have expired (TTL 30s)"} {
		dns := &control.DNS{Names: []control.DNSName{{TTL: 30, Sites: []control.DNSSite{{State: state}}}}}
		if got := cachedAnswersCaveat(dns); got != want {
			t.Errorf("%s: got %q, want %q", state, got, want)
		}
	}
}

func TestDrainWaitsForEveryAddressFamily(t *testing.T) {
	up := control.DNSSite{State: policy.Normal}
	drained := control.DNSSite{State: policy.Drained, DrainedServices: []string{"web"}}
	down := control.DNSSite{State: policy.Down, Reason: "web: check-down"}
	for name, tt := range map[string]struct {
		subject   string
		a, b      control.DNSSite
		aaaaIsInA bool
		blocked   bool
	}{
		"a drained site":               {"site:a", drained, up, true, true},
		"its last node":                {"node:a1", drained, up, true, true},
		"its service":                  {"service:web", drained, up, true, true},
		"a failed site":                {"site:a", down, up, true, true},
		"the last resort":              {"site:a", drained, down, true, true},
		"all clients have left":        {"site:a", drained, up, false, false},
		"another node serves":          {"node:a1", up, up, true, false},
		"another service":              {"service:atm", drained, up, true, false},
		"another site":                 {"site:b", up, drained, true, false},
		"an outage of the whole name":  {"site:a", down, down, true, false},
		"a drain of the whole service": {"service:web", drained, drained, true, false},
	} {
		tt.a.Site = "a"
		tt.b.Site = "b"
		tt.a.Answers = []control.DNSAnswer{
			{Address: netip.MustParseAddr("192.0.2.1")}, {Address: netip.MustParseAddr("2001:db8::1"), Eligible: tt.aaaaIsInA},
		}
		status := &control.Status{
			DNS: &control.DNS{Names: []control.DNSName{{Name: "www.example", Sites: []control.DNSSite{tt.a, tt.b}}}},
			Cluster: &control.Cluster{
				Nodes:   []control.Node{{Name: "a1", Site: "a"}, {Name: "a2", Site: "a"}, {Name: "b1", Site: "b"}},
				Intents: []control.Intent{{Kind: "drain", Subject: tt.subject}},
			},
		}
		var want []string
		if tt.blocked {
			want = []string{"www.example still gives AAAA answers in site a: no other site in use has taken over its AAAA clients"}
		}
		if got := stillAnswered(status, tt.subject); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
