//go:build integration

package packaging

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// timeline has the history of some series, with a character for each 5 s. A digit is a value, and "-" means that the series is absent.
// The series belong to the target a1, unless they name an instance.
type timeline map[string]string

// wantFiring checks which alerts have fired, and at how many evaluations. An alert that has a gap, or changes its labels, differs.
func wantFiring(t *testing.T, history timeline, want map[string]float64) {
	t.Helper()
	var input []fields
	steps := 0
	for series, values := range history {
		steps = max(steps, len(values)-1)
		if !strings.Contains(series, "instance=") {
			series = strings.Replace(series, "{", `{instance="a1",`, 1)
		}
		values = strings.ReplaceAll(strings.Join(strings.Split(values, ""), " "), "-", "stale")
		input = append(input, fields{"series": strings.Replace(series, "{", `{job="rhid",`, 1), "values": values})
	}
	const fired = `count_over_time(ALERTS{alertstate="firing",alertname!~"RhidHostDown|RhidClusterDown"}[1h])`
	check := query("sum without (alertstate, severity, job, cluster_id) ("+fired+")", 0, want)
	check["eval_time"] = fmt.Sprintf("%ds", 5*steps)
	testRules(t, "5s", input, check)
}

func TestAlertLastsAsLongAsItsOutage(t *testing.T) {
	const (
		up      = `up{}`
		down    = `rhid_service_state{service="atm",state="down"}`
		wanted  = `rhid_service_holders_wanted{service="atm"}`
		atA     = `rhid_vip_clients{service="atm",node="a",port="1",verdict="failing"}`
		atB     = `rhid_vip_clients{service="atm",node="b",port="2",verdict="failing"}`
		full    = `rhid_vip_clients{service="atm",node="b",port="1",verdict="overloaded"}`
		fromSH  = `rhid_vip_path{service="atm",from_site="sh",state="unreachable"}`
		split   = `rhid_alarms{code="vip-split"}`
		failing = `alertname="RhidClientsFailing",service="atm",node="a",port="1"`
	)
	// Each sign is last seen at step 11, so its alert fires until step 14.
	for name, tt := range map[string]struct {
		history timeline
		want    map[string]float64
	}{
		"another node and port": {timeline{atA: "111-----------------", atB: "-----1111111--------"}, map[string]float64{failing: 14}},
		"another kind": {
			timeline{atA: "111-----------------", full: "---1111-------------", fromSH: "-------11111--------"}, map[string]float64{failing: 14},
		},
		"scrapes fail": {timeline{up: "11100000001111111111", atA: "111-------11--------"}, map[string]float64{failing: 14}},
		"every second scrape fails": {
			timeline{up: "10101010101011111111", atA: "1-1-1-1-1-1---------"}, map[string]float64{failing: 14},
		},
		"down, and every second scrape fails": {
			timeline{up: "10101010101011111111", down: "1-1-1-1-1-1---------", wanted: "1-1-1-1-1-1-11111111"},
			map[string]float64{`alertname="RhidServiceDown",service="atm"`: 13},
		},
		"the only witness is not scraped": {
			timeline{up: "11100000001111111111", `up{instance="a2"}`: "11111111111111111111", split: "111-------11--------"},
			map[string]float64{`alertname="RhidVIPSplit"`: 14},
		},
		"a failover ends it":    {timeline{up: "10000000", `up{instance="a2"}`: "11111111", atA: "1-------"}, nil},
		"it returns after 30 s": {timeline{atA: "111------111--------"}, map[string]float64{failing: 10}},
		"a second service is all down": {
			timeline{
				`rhid_alarms{code="all-down"}`:                           "111112222222--------",
				`rhid_outage_advice_info{service="atm",code="all-down"}`: "111111111111--------",
				`rhid_outage_advice_info{service="pos",code="all-down"}`: "-----1111111--------",
			},
			map[string]float64{`alertname="RhidAllDown",service="atm"`: 14, `alertname="RhidAllDown",service="pos"`: 9},
		},
	} {
		t.Run(name, func(t *testing.T) { wantFiring(t, tt.history, tt.want) })
	}
}

func TestRepeatedFailoversAndStallsAlert(t *testing.T) {
	const (
		byA1 = `rhid_service_failovers_total{service="atm"}`
		byA2 = `rhid_service_failovers_total{service="atm",instance="a2"}`
	)
	for name, tt := range map[string]struct {
		history timeline
		want    map[string]float64
	}{
		"two failovers": {timeline{byA1: "00000000001111", byA2: "00000000000011"}, nil},
		"three, with failed scrapes": {
			timeline{byA1: "0000000000-1-1-2-2", byA2: "0000000000--1--1-1"}, map[string]float64{`alertname="RhidServiceFlapping",service="atm"`: 3},
		},
		"a restart": {timeline{byA1: "99999---0000", `rhid_stalls_total{}`: "99999---0000"}, nil},
		"stalls":    {timeline{`rhid_stalls_total{}`: "000-1-2-"}, map[string]float64{`alertname="RhidHostStalls",instance="a1"`: 4}},
	} {
		t.Run(name, func(t *testing.T) { wantFiring(t, tt.history, tt.want) })
	}
}

// Alertmanager delays a further alert of a group by group_interval, which is 5 minutes by default.
func TestEveryExampleSendsASecondPageAtOnce(t *testing.T) {
	for _, file := range []string{
		"monitoring/alertmanager.yml", "../docs/getting-started/production.md", "../docs/getting-started/production.zh.md",
	} {
		example, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if !regexp.MustCompile(`group_wait: 1s.*\s*group_interval: 1s`).Match(example) {
			t.Errorf("%s: the critical route needs a group_interval as short as its group_wait", file)
		}
	}
}
