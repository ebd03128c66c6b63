package web

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"rhid/internal/config"
	"rhid/internal/dns/feed"
	"rhid/internal/dns/policy"
	"rhid/internal/monitoring/report"
)

// withNames adds more healthy names than the page lists, then one with a busy site and one that is down.
func withNames(snap *report.Snapshot) *report.Snapshot {
	answers := []policy.Answer{
		{Address: netip.MustParseAddr("192.0.2.1"), Site: "bj", ISP: "<b>电信"},
		{Address: netip.MustParseAddr("192.0.2.2"), Site: "bj", Link: "unicom"},
	}
	var names []policy.Name
	for i := range maxServices {
		names = append(names, policy.Name{Name: fmt.Sprint("n", i), Answers: answers[:1]})
	}
	names = append(names,
		policy.Name{
			Name: "ebank", Answers: answers, Sites: map[string]policy.Health{"bj": {State: policy.Busy, Shed: 20, Score: 100}},
			LinkLoads: map[string]policy.LinkLoad{"unicom": {Load: "high", Shed: 30}},
			Tests:     []policy.AddressTest{{Address: answers[0].Address, Site: "bj", Port: 443, Finding: policy.Connects, From: []string{"sh"}}},
		},
		policy.Name{Name: "shop", Answers: answers, Sites: map[string]policy.Health{"bj": {State: policy.Down}}})
	snap.Model.Config.DNS = &config.DNS{}
	snap.DNS.Table = &policy.Table{
		Zones: []policy.Zone{{Zone: "example", Names: names}}, Links: map[string]policy.Health{"unicom": {State: policy.Down}},
	}
	snap.DNS.Server = &feed.Status{Confirmed: snap.Now.Add(-12 * time.Second)}
	snap.DNS.Server.Counters = feed.Counters{
		UDPQueries: 9, Responses: map[string]uint64{"NOERROR": 9}, Reasons: map[string]uint64{"isp": 7},
		Answers: []feed.AnswerCount{{Name: "ebank.example.", Site: "bj", Count: 3}, {Name: "ebank.example.", Site: "bj", Count: 4}},
	}
	return snap
}

func TestDNSMetrics(t *testing.T) {
	_, text := scrape(t, staticSource{snap: withNames(busy(t, 1))})
	if problems, err := promlint.New(strings.NewReader(text)).Lint(); err != nil || len(problems) > 0 {
		t.Errorf("promlint: %v %v", problems, err)
	}
	for _, want := range []string{
		`server_up 0`, `table_age_seconds 12`, `name_up{name="ebank.example"} 1`, `name_up{name="shop.example"} 0`,
		`link_shed_ratio{link="unicom",name="ebank.example"} 0.3`,
		`site_state{name="ebank.example",site="bj",state="busy"} 1`, `site_shed_ratio{name="ebank.example",site="bj"} 0.2`,
		`link_up{link="unicom",site="bj"} 0`, `queries_total{transport="udp"} 9`, `answers_total{name="ebank.example",site="bj"} 7`,
	} {
		if !strings.Contains(text, "\nrhid_dns_"+want+"\n") {
			t.Errorf("there is no rhid_dns_%s", want)
		}
	}
}

func TestPageListsAffectedNamesFirst(t *testing.T) {
	snap := withNames(busy(t, 1))
	wantOnPage(t, "en", newView(snap, ""), `class="banner red"`, ">Outage: shop.example<", `id="search"`,
		"is not connected", "shop.example", "all answers down",
		"ebank.example", ">busy<", "sheds 20%", "&lt;b&gt;电信", "not in use", "link down", "n0.example", "2 more")
	wantOnPage(t, "zh", newView(snap, ""), "DNS 域名", "所有地址故障", ">繁忙<", "分流 20%", "链路故障", ">正常")
	if got := newView(snap, "192.0.2.2").Names.Listed; len(got) != 2 {
		t.Errorf("search by address found %d names, want 2", len(got))
	}
}

func TestPageNamesTheLoadedLink(t *testing.T) {
	snap := withNames(busy(t, 1))
	wantOnPage(t, "en", newView(snap, "ebank"), `"load-high">unicom: link near its limit · sheds 30% of networks<`)
	wantOnPage(t, "zh", newView(snap, "ebank"), `"load-high">unicom: 链路接近上限 · 分流 30% 的网段<`)

	ebank := &snap.DNS.Table.Zones[0].Names[maxServices]
	ebank.LinkLoads["unicom"] = policy.LinkLoad{Load: "busy"}
	wantOnPage(t, "en", newView(snap, "ebank"), `"load-busy">unicom: link over its limit<`)
}

func TestNamesAPI(t *testing.T) {
	running, starting := withNames(busy(t, 1)), withNames(busy(t, 1))
	starting.DNS.Table = nil
	for _, tt := range []struct {
		snap       *report.Snapshot
		path, want string
		code       int
	}{
		{running, "names/shop?client=10.0.0.1", `"reason":"all-down"`, 200},
		{running, "names/shop?client=x", "not an IP address", 400},
		{running, "names/none", "not found", 404},
		{starting, "names/shop", "no answer table yet", 400},
		{starting, "status", `"names":[]`, 200},
		{busy(t, 1), "names/shop", "no dns section", 404},
	} {
		w := get(t, open(staticSource{snap: tt.snap}), "GET /api/v1/"+tt.path, nil)
		if w.Code != tt.code || !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("%s: got %d %s, want %d %s", tt.path, w.Code, w.Body, tt.code, tt.want)
		}
	}
}
