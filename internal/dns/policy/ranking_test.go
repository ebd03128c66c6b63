package policy

import (
	"net/netip"
	"testing"
)

func TestLatencyForNorthernTelecomResolver(t *testing.T) {
	locations := parseClients(t, "10.0.0.0/8,north,telecom")
	resolver := netip.MustParseAddr("10.0.0.53")
	sites := []Path{{Site: "bj"}, {Site: "sh"}}
	links := []Path{{"bj", "bj-telecom"}, {"bj", "bj-unicom"}, {Site: "sh"}}
	shFaster := NewRanking(sites, []PathSet{0b10})
	regionFirst := []Criterion{PreferRegion, PreferLatency, PreferISP}
	for _, c := range []struct {
		name    string
		ranking *Ranking
		edit    func(*Name)
		query   string
		want    string
	}{
		{"against the region", shFaster, nil, mainName, "sh-telecom latency"},
		{"not measured", nil, nil, mainName, "bj-telecom region-isp"},
		{"no clear difference", NewRanking(sites, nil), nil, mainName, "bj-telecom region-isp"},
		{"contradictory", NewRanking(sites, []PathSet{0b10, 0b01}), nil, mainName, "bj-telecom region-isp"},
		{"a link", NewRanking(links, []PathSet{0b010, 0, 0b010}), nil, mainName, "bj-unicom latency"},
		{"only the slowest is known", NewRanking(links, []PathSet{0b100}), nil, mainName, "bj-unicom latency"},
		{"backup", shFaster, nil, backupName, "bj-telecom backup"},
		{"not preferred", shFaster, func(n *Name) { n.Prefer = nil }, mainName, "bj-telecom region-isp"},
		{"after the region", shFaster, func(n *Name) { n.Prefer = regionFirst }, mainName, "bj-telecom region-isp"},
		{"down", shFaster, func(n *Name) { n.Sites["sh"] = Health{State: Down} }, mainName, "bj-telecom site-down"},
		{"drained", shFaster, func(n *Name) { n.Sites["sh"] = Health{State: Drained} }, mainName, "bj-telecom drained"},
		{"pinned", shFaster, func(n *Name) { n.Pin = "bj" }, mainName, "bj-telecom pinned"},
		{"active site", shFaster, func(n *Name) { n.Active = "bj" }, mainName, "bj-telecom active"},
	} {
		table, name := twoSites()
		if name.Prefer = []Criterion{PreferLatency}; c.edit != nil {
			c.edit(name)
		}
		result, _ := compile(t, table).ResolveRanked(c.query, IPv4, resolver, locations, c.ranking)
		if got := result.Link + " " + result.Reason.String(); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}
