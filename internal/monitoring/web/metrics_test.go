package web

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"golang.org/x/sys/unix"

	"rhid/announce"
	"rhid/announce/bfd"
	"rhid/announce/bgp"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/internal/monitoring/report"
	"rhid/services"
)

// staticSource is a fake daemon that always returns the same snapshot.
type staticSource struct {
	Source
	snap *report.Snapshot
}

func (s staticSource) Snapshot(context.Context) (*report.Snapshot, error) { return s.snap, nil }

// busy returns the snapshot of a node with n services. It announces every second one, and one of its two routers has the route.
func busy(t testing.TB, n int) *report.Snapshot {
	t.Helper()
	var text strings.Builder
	text.WriteString(`
cluster: {insecure: true}
bgp: {asn: 65010}
sites: [{name: bj, routers: [{name: core, address: 10.1.0.1, asn: 65000, bfd: {}}, {name: edge, address: 10.1.0.2, asn: 65000}]}]
nodes: [{name: lb-1, site: bj, address: 10.1.0.11}, {name: lb-2, site: bj, address: 10.1.0.12}]
checks: {echo: {type: tcp}}
services:
`)
	for i := range n {
		fmt.Fprintf(&text, "- {name: s%d, vips: [10.200.%d.%d/32], ports: [443], check: echo, servers: {addresses: [\"10.9.%d.%d:80\"]}}\n",
			i, i/250, i%250+1, i/250, i%250+1)
	}
	cfg, err := config.Parse("rhid.yaml", []byte(text.String()), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "lb-1", model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	since := time.Unix(1_700_000_000, 500e6)
	s := &report.Snapshot{
		Now: since.Add(time.Minute), Version: "1.0.0", Phase: "running", Model: m, Runs: map[string]checks.Status{},
		Neighbours: []bgp.NeighbourStatus{
			{Name: "core", Address: "10.1.0.1", State: report.Established, Flaps: 2},
			{Name: "edge", Address: "10.1.0.2", State: "active", Since: since},
		},
		BFD: []bfd.Status{{Name: "core", Address: netip.MustParseAddr("10.1.0.1"), State: bfd.Up}},
	}
	state := &cluster.State{Services: map[string]cluster.ServiceState{}}
	for i, svc := range m.Services {
		out := i%2 == 0
		r := report.Service{Model: svc, State: services.State{Fitness: services.Ready}, Plan: services.Decision{Service: svc.Name, Wanted: 1}}
		route := announce.RouteStatus{Wanted: out}
		if out {
			r.Act = status.Act{Verdict: services.Announce}
			r.Exported = status.Export{Places: 1, Of: 2}
			route.Differs = since
			state.Services[svc.Name] = cluster.ServiceState{
				Announcing: true, Share: 30, Places: 1, Of: 2, Handover: cluster.HandoverAwaitingProof,
				Paths: []cluster.Path{{VIP: svc.Conf.VIPs[0], Nodes: []string{"lb-1"}}},
				Clients: []cluster.ClientEvidence{
					{VIP: svc.Conf.VIPs[0], Port: 443, Verdict: cluster.ClientsServed, Seconds: 2, Attempts: 14, Completed: 13},
				},
			}
		}
		s.Services = append(s.Services, r)
		s.VIPs = append(s.VIPs, announce.VIPStatus{
			Prefix: svc.Conf.VIPs[0], Service: svc.Name, Routes: map[string]announce.RouteStatus{model.ViaBGP: route},
		})
	}
	for _, spec := range m.Specs {
		c := checks.Status{ID: spec.ID, Name: spec.Name, State: checks.Up, Causes: map[checks.Cause]uint64{checks.CauseTimeout: 1}}
		c.Took.Add(3 * time.Millisecond)
		s.Runs[spec.ID] = c
	}
	s.Stalls.Add(3*time.Second, since)
	s.Failovers = map[string]uint64{"s0": 2}
	s.Pace.Decisions.Add(time.Minute)
	s.Pace.Withdraws.Add(15 * time.Millisecond)
	s.View = &cluster.View{
		Nodes: []cluster.NodeView{
			{Name: "lb-1", Site: "bj", Liveness: cluster.Alive, State: state},
			{Name: "lb-2", Site: "bj", Liveness: cluster.Dead, Since: since, RTT: 250 * time.Microsecond},
		},
		Intents:  []cluster.Intent{{Kind: "drain", Subject: "node:lb-2", Set: since}},
		Problems: []cluster.Problem{{Code: cluster.ProblemWrongKey}},
	}
	return s
}

// open returns a handler without access grants, as for a loopback listener.
func open(src Source) http.Handler {
	return Handler(src, func() *Access { return &Access{} }, slog.New(slog.DiscardHandler))
}

// scrape gets /metrics.
func scrape(t *testing.T, src Source) (int, string) {
	t.Helper()
	w := get(t, open(src), "GET /metrics", nil)
	return w.Code, w.Body.String()
}

func TestMetrics(t *testing.T) {
	code, text := scrape(t, staticSource{snap: busy(t, 2)})
	if code != http.StatusOK {
		t.Fatalf("%d %s", code, text)
	}
	problems, err := promlint.New(strings.NewReader(text)).Lint()
	if err != nil || len(problems) > 0 {
		t.Errorf("promlint: %v %v", problems, err)
	}
	var got []string
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "rhid_") && !strings.Contains(line, "_bucket{") && !strings.HasPrefix(line, "rhid_build_info") {
			got = append(got, strings.TrimSpace(line))
		}
	}
	want := strings.Split(strings.TrimSpace(wantMetrics), "\n")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if want := `rhid_withdraw_duration_seconds_bucket{le="0.02"} 1`; !strings.Contains(text, want) {
		t.Errorf("there is no %s", want)
	}
}

const wantMetrics = `
rhid_alarms{code="node-dead"} 1
rhid_alarms{code="wanted-not-actual"} 1
rhid_alarms{code="wrong-key"} 1
rhid_bfd_session_up{address="10.1.0.1",neighbour="core"} 1
rhid_bfd_sessions_lost_total{address="10.1.0.1",neighbour="core"} 0
rhid_bgp_session_up{address="10.1.0.1",neighbour="core"} 1
rhid_bgp_session_up{address="10.1.0.2",neighbour="edge"} 0
rhid_bgp_sessions_lost_total{address="10.1.0.1",neighbour="core"} 2
rhid_bgp_sessions_lost_total{address="10.1.0.2",neighbour="edge"} 0
rhid_check_duration_seconds_sum{check="echo"} 0.006
rhid_check_duration_seconds_count{check="echo"} 2
rhid_check_failures_total{cause="timeout",check="echo"} 2
rhid_check_up{check="echo",target="10.9.0.1:80"} 1
rhid_check_up{check="echo",target="10.9.0.2:80"} 1
rhid_cluster_info{cluster_id="rhid@10.1.0.11",last_node="rhid@10.1.0.12"} 1
rhid_cluster_node_up{node="lb-1"} 1
rhid_cluster_node_up{node="lb-2"} 0
rhid_cluster_round_trip_seconds{node="lb-2"} 0.00025
rhid_decision_duration_seconds_sum 60
rhid_decision_duration_seconds_count 1
rhid_intent_set_timestamp_seconds{kind="drain",subject="node:lb-2"} 1.7e+09
rhid_leading_alarms{code="node-dead",severity="warning"} 1
rhid_leading_alarms{code="wanted-not-actual",severity="warning"} 1
rhid_leading_alarms{code="wrong-key",severity="warning"} 1
rhid_log_dropped_lines_total 0
rhid_ready 1
rhid_service_announced{service="s0"} 1
rhid_service_announced{service="s1"} 0
rhid_service_differs_timestamp_seconds{service="s0"} 1.7000000005e+09
rhid_service_failed_seconds_total{service="s0"} 0
rhid_service_failed_seconds_total{service="s1"} 0
rhid_service_failovers_total{service="s0"} 2
rhid_service_failovers_total{service="s1"} 0
rhid_service_fitness{service="s0"} 5
rhid_service_fitness{service="s1"} 5
rhid_service_handover{node="lb-1",service="s0",state="awaiting-proof"} 1
rhid_service_holder_rank{node="lb-1",service="s0"} 0
rhid_service_holder_share_ratio{node="lb-1",service="s0"} 0.3
rhid_service_holders{service="s0"} 1
rhid_service_holders{service="s1"} 0
rhid_service_holders_wanted{service="s0"} 1
rhid_service_holders_wanted{service="s1"} 1
rhid_service_routers{service="s0"} 2
rhid_service_routers_accepted{service="s0"} 1
rhid_service_standby_readiness{reason="off",service="s1",state="untested"} 1
rhid_service_standbys{service="s0"} 0
rhid_service_standbys{service="s1"} 0
rhid_service_standbys_expected{service="s0"} 0
rhid_service_standbys_expected{service="s1"} 0
rhid_service_state{service="s0",state="up"} 1
rhid_service_state{service="s1",state="unverified"} 1
rhid_service_verified{level="route",service="s0"} 1
rhid_service_verified{level="route",service="s1"} 0
rhid_service_verified{level="service",service="s0"} 0
rhid_service_verified{level="service",service="s1"} 0
rhid_stalls_total 1
rhid_vip_client_attempts{node="lb-1",port="443",protocol="tcp",result="completed",service="s0",vip="10.200.0.1/32"} 13
rhid_vip_client_attempts{node="lb-1",port="443",protocol="tcp",result="failed",service="s0",vip="10.200.0.1/32"} 1
rhid_vip_clients{node="lb-1",port="443",protocol="tcp",service="s0",verdict="served",vip="10.200.0.1/32"} 1
rhid_vip_path{from_site="bj",node="",service="s1",state="unverified",vip="10.200.0.2/32"} 1
rhid_vip_path{from_site="bj",node="lb-1",service="s0",state="reached",vip="10.200.0.1/32"} 1
rhid_withdraw_duration_seconds_sum 0.015
rhid_withdraw_duration_seconds_count 1
`

// A node whose routers cannot be observed still announces. Without it in the count, RhidNoHolder would page.
func TestHolderWithoutObservableRoutersCounts(t *testing.T) {
	snap := busy(t, 1)
	snap.Services[0].Exported = status.Export{}
	state := snap.View.Nodes[0].State.Services["s0"]
	state.Places = 0
	state.Of = 0
	snap.View.Nodes[0].State.Services["s0"] = state
	if _, text := scrape(t, staticSource{snap: snap}); !strings.Contains(text, `rhid_service_holders{service="s0"} 1`) {
		t.Error(text)
	}
}

func TestOutageExportsItsAdviceOnce(t *testing.T) {
	snap := busy(t, 1)
	snap.Alarms = []control.Alarm{
		{Code: control.AlarmUnreachable, What: "s0", Service: "s0"},
		{Code: control.AlarmClientsFailing, What: "s0@lb-1", Service: "s0", Cause: "every-firewall"},
		{Code: control.AlarmClientsFailing, What: "s0@lb-2", Service: "s0", Cause: "every-firewall"},
	}
	_, text := scrape(t, staticSource{snap: snap})
	series := regexp.MustCompile(`(?m)^rhid_outage_advice_info.*`).FindAllString(text, -1)
	const want = `nft list ruleset.*,cause="every-firewall",code="clients-failing",service="s0"} 1`
	if len(series) != 1 || !regexp.MustCompile(want).MatchString(series[0]) {
		t.Errorf("got %q, want one series with %s", series, want)
	}
}

// A panic during a scrape must not crash the daemon, which would withdraw all routes.
func TestPanicInScrapeIsRecovered(t *testing.T) {
	snap := busy(t, 1)
	snap.Services[0].Model = nil
	if code, text := scrape(t, staticSource{snap: snap}); !strings.Contains(text, "go_goroutines") ||
		strings.Contains(text, "rhid_service_fitness{") {
		t.Errorf("%d %s", code, text)
	}
}

// BenchmarkScrape measures the CPU time of a scrape with 1,000 services.
func BenchmarkScrape(b *testing.B) {
	srv := httptest.NewServer((&server{src: staticSource{snap: busy(b, 1000)}, log: slog.New(slog.DiscardHandler)}).metrics())
	defer srv.Close()
	before := cpuTime(b)
	size := int64(0)
	for b.Loop() {
		resp, err := http.Get(srv.URL + "/metrics")
		if err != nil {
			b.Fatal(err)
		}
		if size, err = io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != http.StatusOK {
			b.Fatal(resp.Status, err)
		}
		resp.Body.Close()
	}
	b.ReportMetric(float64((cpuTime(b)-before).Microseconds())/1e3/float64(b.N), "cpu-ms/op")
	b.ReportMetric(float64(size), "bytes/op")
}

// cpuTime returns the CPU time that this process has used.
func cpuTime(b *testing.B) time.Duration {
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
