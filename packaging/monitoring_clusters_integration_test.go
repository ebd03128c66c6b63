//go:build integration

package packaging

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// fields is an object in a test file of promtool. The files are written as JSON, which is valid YAML.
type fields = map[string]any

// target is a node as Prometheus sees it.
type target struct {
	instance string
	labels   string // the operator's, each with a leading comma
	info     string // the labels of rhid_cluster_info

	// history has a character for each minute: the node answers (1), is down (0), or is no target (-).
	history string
	// series are further metrics, in which $ stands for the target's labels, with their values.
	series map[string]string
}

const (
	clusterA = `cluster_id="a",last_node="a2"`
	clusterB = `cluster_id="b",last_node="b2"`
	single   = `cluster_id=""`
)

// inputSeries returns what the scrapes of the targets store.
func inputSeries(targets []target) (input []fields) {
	for _, t := range targets {
		add := func(series string, replacer *strings.Replacer) {
			labels := fmt.Sprintf(`job="rhid",instance=%q%s`, t.instance, t.labels)
			values := strings.TrimSpace(replacer.Replace(t.history))
			input = append(input, fields{"series": strings.ReplaceAll(series, "$", labels), "values": values})
		}
		whileAnswering := func(value string) *strings.Replacer {
			return strings.NewReplacer("1", value+" ", "0", "stale ", "-", "stale ")
		}
		add("up{$}", strings.NewReplacer("1", "1 ", "0", "0 ", "-", "stale "))
		if t.info != "" {
			add("rhid_cluster_info{$,"+t.info+"}", whileAnswering("1"))
		}
		for series, value := range t.series {
			add(series, whileAnswering(value))
		}
	}
	return input
}

// query is a check of promtool: at the given minute, expr has these values, by their labels.
func query(expr string, minute int, want map[string]float64) fields {
	samples := []fields{}
	for labels, value := range want {
		samples = append(samples, fields{"labels": "{" + labels + "}", "value": value})
	}
	return fields{"expr": expr, "eval_time": fmt.Sprintf("%dm", minute), "exp_samples": samples}
}

// runPromtool evaluates the shipped rules over the targets' history, and then the queries.
func runPromtool(t *testing.T, targets []target, queries ...fields) {
	t.Helper()
	testRules(t, "1m", inputSeries(targets), queries...)
}

// testRules evaluates the shipped rules over series that have a sample for each interval, and then the queries.
func testRules(t *testing.T, interval string, input []fields, queries ...fields) {
	t.Helper()
	rules, err := filepath.Abs("monitoring/rhid.rules.yml")
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(fields{
		"rule_files": []string{rules}, "evaluation_interval": interval,
		"tests": []fields{{"interval": interval, "input_series": input, "promql_expr_test": queries}},
	})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "test.yml")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// wantAlerts checks all alerts that fire at the end of the first target's history.
func wantAlerts(t *testing.T, targets []target, alerts []string) {
	t.Helper()
	want := map[string]float64{}
	for _, labels := range alerts {
		want[labels] = 1
	}
	const firing = `count without (alertstate, severity, job) (ALERTS{alertstate="firing"})`
	runPromtool(t, targets, query(firing, len(targets[0].history)-1, want))
}

func TestSilentClusterPages(t *testing.T) {
	const up, down, gone = "1111111", "1100000", "11-----"
	const clusterDown, hostDown = `alertname="RhidClusterDown"`, `alertname="RhidHostDown"`
	node := func(instance, info, labels, history string) target {
		return target{instance: instance, info: info, labels: labels, history: history}
	}
	pairs := func(info1, info2, labels1, labels2, history string) []target {
		return []target{
			node("a1", info1, labels1, history), node("a2", info1, labels1, history),
			node("b1", info2, labels2, up), node("b2", info2, labels2, up),
		}
	}
	hours := strings.Repeat("-", 180)
	for name, tt := range map[string]struct {
		targets []target
		want    []string
	}{
		"all answer":     {pairs(clusterA, clusterB, "", "", up), nil},
		"without labels": {pairs(clusterA, clusterB, "", "", down), []string{clusterDown + `,cluster_id="a"`}},
		"with labels":    {pairs(clusterA, clusterB, `,team="x"`, `,team="y"`, down), []string{clusterDown + `,cluster_id="a",team="x"`}},
		"same addresses": {
			pairs(clusterA, clusterA, `,cluster="x"`, `,cluster="y"`, down), []string{clusterDown + `,cluster_id="a",cluster="x"`},
		},
		"targets vanish":   {pairs(clusterA, clusterB, "", "", gone), []string{clusterDown + `,cluster_id="a"`}},
		"never answered":   {[]target{node("a1", clusterA, "", "0000"), node("a2", clusterA, "", "0000")}, []string{clusterDown}},
		"after hours":      {[]target{node("a1", clusterA, "", "110"+hours)}, []string{clusterDown + `,cluster_id="a"`}},
		"a single node":    {[]target{node("a1", single, "", down), node("b1", single, "", up)}, []string{clusterDown + `,cluster_id="a1"`}},
		"a node vanishes":  {[]target{node("a1", clusterA, "", gone), node("a2", clusterA, "", up)}, nil},
		"a label is added": {[]target{node("a1", clusterA, "", gone), node("a1", clusterA, `,cluster="x"`, "--11111")}, nil},
		"one node is down": {
			[]target{node("a1", clusterA, "", down), node("a2", clusterA, "", up)}, []string{hostDown + `,cluster_id="a",instance="a1"`},
		},
		"one site is down": {
			[]target{node("a1", clusterA, `,site="bj"`, down), node("a2", clusterA, `,site="sh"`, up)},
			[]string{hostDown + `,cluster_id="a",instance="a1",site="bj"`},
		},
		"a new node is not installed yet": {
			[]target{node("a1", clusterA, "", up), node("a2", clusterA, "", "0000000")}, []string{hostDown + `,instance="a2"`},
		},
		"the first node is removed": {
			[]target{node("a1", clusterA, "", gone), node("a2", `cluster_id="a2",last_node="a2"`, "", up)}, nil,
		},
	} {
		t.Run(name, func(t *testing.T) { wantAlerts(t, tt.targets, tt.want) })
	}
}

// web returns the metrics of a node for a service that wants two active nodes.
func web(state, holders, standbys string) map[string]string {
	return map[string]string{
		`rhid_service_state{$,service="web",state="` + state + `"}`: "1",
		`rhid_service_holders{$,service="web"}`:                     holders,
		`rhid_service_holders_wanted{$,service="web"}`:              "2",
		`rhid_service_standbys{$,service="web"}`:                    standbys,
		`rhid_service_standbys_expected{$,service="web"}`:           "1",
	}
}

func TestAlertsKeepClustersApart(t *testing.T) {
	for name, tt := range map[string]struct {
		a, b   target
		labels string // of the alerts
	}{
		"without labels": {target{info: clusterA}, target{info: clusterB}, `,cluster_id="a"`},
		"with labels":    {target{info: clusterA, labels: `,env="x"`}, target{info: clusterB}, `,cluster_id="a",env="x"`},
	} {
		t.Run(name, func(t *testing.T) {
			a := target{instance: "a1", info: tt.a.info, labels: tt.a.labels, history: "1111"}
			b := target{instance: "b1", info: tt.b.info, labels: tt.b.labels, history: "1111", series: web("up", "2", "1")}
			of := tt.labels
			a.series = web("down", "0", "0")
			wantAlerts(t, []target{a, b}, []string{`alertname="RhidNoHolder",service="web"` + of})
			a.series = web("degraded", "1", "0")
			a.series[`rhid_alarms{$,code="vip-split"}`] = "1"
			a.series[`rhid_ready{$}`] = "0"
			wantAlerts(t, []target{a, b}, []string{
				`alertname="RhidFewHolders",service="web"` + of, `alertname="RhidNoStandby",service="web"` + of,
				`alertname="RhidVIPSplit"` + of, `alertname="RhidNotReady",instance="a1"` + of,
			})
		})
	}
}

func TestIsolatedSiteDoesNotSpeakForItsCluster(t *testing.T) {
	wantAlerts(t, []target{
		{instance: "a1", info: clusterA, labels: `,site="bj"`, history: "1111", series: web("down", "0", "0")},
		{instance: "a2", info: clusterA, labels: `,site="sh"`, history: "1111", series: web("up", "2", "1")},
	}, nil)
}

// dashboardQueries returns the panels' queries by title, for all services and a range of four minutes.
func dashboardQueries(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile("monitoring/grafana.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	queries := map[string]string{}
	for _, panel := range dashboard.Panels {
		for i, target := range panel.Targets {
			title := panel.Title + strings.Repeat(" (next query)", i)
			queries[title] = strings.NewReplacer("$service", ".*", "$__range", "210s").Replace(target.Expr)
		}
	}
	return queries
}

func TestDashboardAvailability(t *testing.T) {
	panels := dashboardQueries(t)
	byCluster := func(title string) string { return "sum by (cluster_id) (" + panels[title] + ")" }
	node := func(name, history, state, holders string) target {
		return target{instance: name, info: single, history: history, series: web(state, holders, "0")}
	}
	values := func(up, down, unverified, dies float64) map[string]float64 {
		return map[string]float64{
			`cluster_id="up"`: up, `cluster_id="down"`: down, `cluster_id="unverified"`: unverified, `cluster_id="dies"`: dies,
		}
	}
	runPromtool(t,
		[]target{
			node("up", "11111", "up", "1"), node("down", "11111", "down", "0"), node("unverified", "11111", "unverified", "1"),
			node("dies", "11000", "up", "1"),
		},
		query(byCluster("Availability in this range, by samples"), 4, values(1, 0, 0, 0.25)),
		query(byCluster("Services that nobody announces"), 4, values(0, 1, 0, 1)),
		query(byCluster("Hosts down"), 4, values(0, 0, 0, 1)),
	)
}

func TestEveryPanelKeepsClustersApart(t *testing.T) {
	series := web("up", "1", "1")
	for _, name := range []string{
		`rhid_bgp_session_up{$,neighbour="core",address="x"}`, `rhid_alarms{$,code="disk"}`, `rhid_ready{$}`,
		`rhid_vip_path{$,service="web",vip="v",from_site="bj",state="reached",node="lb-1"}`, `rhid_service_connections{$,service="web"}`,
		`rhid_service_announced{$,service="web"}`, `rhid_service_role{$,service="web",role="active"}`,
		`rhid_check_duration_seconds_bucket{$,check="c",le="+Inf"}`, `rhid_check_failures_total{$,check="c",cause="tls"}`,
		`rhid_withdraw_duration_seconds_bucket{$,le="+Inf"}`, `rhid_decision_duration_seconds_bucket{$,le="+Inf"}`,
		`rhid_cluster_round_trip_seconds{$,node="lb-2"}`, `rhid_service_standby_readiness{$,service="web",state="blocked",reason="r"}`,
	} {
		series[name] = "1"
	}
	var queries []fields
	for title, expr := range dashboardQueries(t) {
		minute := 2
		if title == "State (next query)" { // it shows the clusters of which no node answers
			minute = 3
		}
		want := map[string]float64{`cluster_id="a",team="x"`: 1, `cluster_id="b",team="x"`: 1}
		queries = append(queries, query("group by (cluster_id, team) ("+expr+")", minute, want))
	}
	runPromtool(t, []target{
		{instance: "a1", info: clusterA, labels: `,team="x"`, history: "1110", series: series},
		{instance: "b1", info: clusterB, labels: `,team="x"`, history: "1110", series: series},
	}, queries...)
}
