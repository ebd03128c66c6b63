package drill

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/services"
)

func TestSiteDrillSparesVIPsThatResolversHaveCached(t *testing.T) {
	const (
		text = fourNodes + `
services:
  - {name: front, vips: [%s], order: [%s], via: [kernel], check: {type: tcp, address: "self:80"}}
  - {name: wide, vips: [10.255.0.10/32], order: [a1, b1], via: [kernel], check: {type: tcp, address: "self:80"}}
  - {name: app-a, order: [a2], check: {type: tcp, address: "self:80"}}
  - {name: app-b, order: [b1], check: {type: tcp, address: "self:80"}}
dns:
  zones:
    - zone: example
      nameservers: {ns: [192.0.2.53]}
      names: [%s, {name: other, services: [app-a, app-b], answers: [{address: 192.0.2.8, site: a}, {address: 192.0.2.9, site: b}]}]
`
		answers = "answers: [{address: 192.0.2.1, site: a}, {address: 192.0.2.2, site: b}]}"
		moves   = "{name: moves, services: [front, wide], " + answers
		stays   = "{name: stays, services: [front, app-b], " + answers
		answer  = "192.0.2.1/32"
	)
	whole := []services.Failure{{Kind: "site", Name: "a"}}
	spared := []services.Failure{{Kind: "service", Name: "wide", Node: "a1"}, {Kind: "service", Name: "app-a", Node: "a2"}}
	for name, tt := range map[string]struct {
		vips, order, names string
		want               []services.Failure
	}{
		"a nameserver":                {"192.0.2.53/32", "a1", stays, spared},
		"moved by a routed service":   {answer, "a1", moves, spared},
		"moved by a DNS-only service": {answer, "a1", "{name: www, services: [app-a, app-b], " + answers, spared},
		"its name would not move":     {answer, "a1", stays, whole},
		"one of its names would not":  {answer, "a1", stays + ", " + moves, whole},
		"no other site answers":       {answer, "a1", "{name: www, services: [wide], answers: [{address: 192.0.2.1, site: a}]}", whole},
		"another site can take it":    {answer, "a1, b1", moves, whole},
		"a second VIP is no answer":   {answer + ", 10.255.0.11/32", "a1", moves, whole},
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tt.want, siteFailures(parse(t, fmt.Sprintf(text, tt.vips, tt.order, tt.names)), "a")); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
