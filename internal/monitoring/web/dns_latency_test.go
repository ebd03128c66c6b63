package web

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"rhid/internal/dns/latency"
	"rhid/internal/dns/policy"
	"rhid/internal/monitoring/report"
)

// withLatency adds a name that prefers latency, a resolver that is closer to sh, and one that is silent.
func withLatency(snap *report.Snapshot) *report.Snapshot {
	zone := &withNames(snap).DNS.Table.Zones[0]
	zone.Names = append(zone.Names, policy.Name{Name: "fast", Prefer: []policy.Criterion{policy.PreferLatency}, Answers: []policy.Answer{
		{Address: netip.MustParseAddr("192.0.2.1"), Site: "bj"}, {Address: netip.MustParseAddr("192.0.2.3"), Site: "sh"},
	}}, policy.Name{
		Name: "cut", Answers: zone.Names[0].Answers, Sites: map[string]policy.Health{"bj": {State: policy.Down, OutOfContact: true}},
	})
	rtt := func(m latency.Microseconds) latency.PathRecord {
		return latency.PathRecord{Min: m, Median: m, Max: m}
	}
	snap.Model.Config.DNS.Latency.MaxResolvers = 500
	snap.Latency = &latency.Status{
		Report: &latency.Report{Counters: latency.Counters{Lost: 7, Error: "bj: no route"}},
		Table: &latency.Table{Chooser: "lb-1", Paths: []policy.Path{{Site: "bj"}, {Site: "sh"}}, Entries: []latency.Entry{
			{
				Address: netip.MustParseAddr("198.51.100.53"), Faster: []policy.PathSet{0b10, 0},
				Paths: []latency.PathRecord{rtt(48_000), rtt(12_500)},
			},
			{
				Address: netip.MustParseAddr("2001:db8::53"),
				Paths:   []latency.PathRecord{{Silent: true}, {}},
			},
		}},
	}
	return snap
}

func TestLatencyMetrics(t *testing.T) {
	_, text := scrape(t, staticSource{snap: withLatency(busy(t, 1))})
	if problems, err := promlint.New(strings.NewReader(text)).Lint(); err != nil || len(problems) > 0 {
		t.Errorf("promlint: %v %v", problems, err)
	}
	for _, want := range []string{
		`resolvers 2`, `resolvers_limit 500`, `answering_resolvers{link="",site="bj"} 1`, `preferring_resolvers{link="",site="bj"} 0`,
		`preferring_resolvers{link="",site="sh"} 1`, `rtt_seconds{link="",site="sh"} 0.0125`, `probes_total{result="lost"} 7`,
	} {
		if !strings.Contains(text, "\nrhid_dns_latency_"+want+"\n") {
			t.Errorf("there is no rhid_dns_latency_%s", want)
		}
	}
}

func TestPageShowsLatency(t *testing.T) {
	v := newView(withLatency(busy(t, 1)), "")
	wantOnPage(t, "en", v, "Resolver latency", "2 of at most 500", "lb-1", "bj: no route",
		"198.51.100.0/24", ">48.0 ms<", "<b>12.5 ms</b><small>preferred", "2001:db8::/48", "no reply", "not measured")
	wantOnPage(t, "zh", v, "递归 DNS 时延", "优选", "无应答")
}

func TestNamesAPIExplainsLatencyAndContact(t *testing.T) {
	source := staticSource{snap: withLatency(busy(t, 1))}
	for _, tt := range []struct {
		path, text string
		want       bool
	}{
		{"fast?client=198.51.100.7", `"site":"sh","scope":"198.51.100.0/24","reason":"latency"`, true},
		{"fast?client=198.51.100.7", `{"site":"sh","min_ms":12.5,"median_ms":12.5,"max_ms":12.5,"preferred":true}`, true},
		{"fast?client=198.51.101.7", `"resolver"`, false},
		{"shop?client=198.51.100.7", `"resolver"`, false},
		{"cut", `"out_of_contact":true`, true},
		{"shop", `"out_of_contact"`, false},
	} {
		if w := get(t, open(source), "GET /api/v1/names/"+tt.path, nil); w.Code != 200 || strings.Contains(w.Body.String(), tt.text) != tt.want {
			t.Errorf("%s: got %d %s; should contain %s: %t", tt.path, w.Code, w.Body, tt.text, tt.want)
		}
	}
}
