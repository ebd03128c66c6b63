package daemon

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/monitoring/audit/recording"
)

// reporting returns a daemon whose checks are not running. Services atm and web (in two parts) have a report check; pos has none.
func reporting(t *testing.T) *Daemon {
	t.Helper()
	d := &Daemon{log: slog.New(slog.DiscardHandler), runner: checks.NewRunner(slog.New(slog.DiscardHandler), checks.RunnerOptions{})}
	d.queries = &queries{runner: d.runner}
	d.commands = &commands{journal: &events{requests: recording.NewRequestRecorder(func(slog.Level, control.Event) {})}}
	m := &model.Model{
		Config: &config.Config{},
		Specs: []checks.Spec{
			{ID: "business@atm", Name: "business", Type: "report", Passive: true},
			{ID: "business@web-ipv4", Name: "business", Type: "report", Passive: true},
			{ID: "business@web-ipv6", Name: "business", Type: "report", Passive: true},
		},
		Services: []*model.Service{
			{Name: "atm", Members: []string{"business@atm", "tcp@self"}, Conf: &config.Service{Name: "atm"}},
			{Name: "pos", Members: []string{"tcp@self"}, Conf: &config.Service{Name: "pos"}},
			{Name: "web-ipv4", Members: []string{"business@web-ipv4"}, Conf: &config.Service{Name: "web-ipv4", PartOf: "web"}},
			{Name: "web-ipv6", Members: []string{"business@web-ipv6"}, Conf: &config.Service{Name: "web-ipv6", PartOf: "web"}},
		},
	}
	if err := d.runner.Update(m.Specs); err != nil {
		t.Fatal(err)
	}
	known := m.Reported()
	d.reported.Store(&known)
	return d
}

func TestReport(t *testing.T) {
	d := reporting(t)
	rate := func() checks.RateStatus {
		st, ok := statusOf(d, "business@atm")
		if !ok {
			t.Fatal("the check is gone")
		}
		return *st.Rate
	}
	if err := d.Report(t.Context(), []control.Report{{Service: "atm", OK: 30},
		{Service: "atm", OK: 5, Fail: 10, LatencyMS: 3, Detail: "host does not answer"}}); err != nil {
		t.Fatal(err)
	}
	if got := rate(); got.OK != 35 || got.Fail != 10 {
		t.Errorf("%+v, want 35 and 10", got)
	}
	// A batch is atomic.
	for name, want := range map[string]error{"pos": control.ErrRefused, "none": control.ErrNotFound} {
		if err := d.Report(t.Context(), []control.Report{{Service: "atm", OK: 1}, {Service: name, OK: 1}}); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", name, err, want)
		}
	}
	if got := rate(); got.OK != 35 || got.Fail != 10 {
		t.Errorf("%+v after batches that were refused", got)
	}
	st, _ := statusOf(d, "business@atm")
	if st.State != checks.Down || !strings.Contains(st.Why, "host does not answer") {
		t.Errorf("%s: %s", st.State, st.Why)
	}
}

// A report for a service counts for each of its parts.
func TestReportOfParts(t *testing.T) {
	d := reporting(t)
	if err := d.Report(t.Context(), []control.Report{{Service: "web", OK: 7}, {Service: "web-ipv6", OK: 2}}); err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]float64{"business@web-ipv4": 7, "business@web-ipv6": 9, "business@atm": 0} {
		st, ok := statusOf(d, id)
		if !ok || (st.Rate == nil && want > 0) || (st.Rate != nil && float64(st.Rate.OK) != want) {
			t.Errorf("%s: %+v, want %v good ones", id, st.Rate, want)
		}
	}
}

// Failure reports take a service down until they expire, and their detail appears in the explanation. Success reports
// alone never bring a service up.
func TestFailureReportsWithdrawService(t *testing.T) {
	r := newRig(t)
	a := listen(t, "")
	r.write(`- {name: a, vips: [10.255.0.10/32], check: {all: [echo, business]}, failback: {delay: 0s}, servers: {addresses: ["` +
		a.Addr().String() + `"]}}`)
	r.edit("checks:\n", "checks:\n  business: {type: report, rate: {over: 5s, min: 90%}}\n")
	r.start()
	r.routes(vipA) // without reports the check abstains
	if err := r.client.Report(t.Context(), []control.Report{{Service: "a", OK: 5, Fail: 20, Detail: "the host does not answer"}}); err != nil {
		t.Fatal(err)
	}
	r.routes()
	e, err := r.client.Explain(t.Context(), "a")
	if why := e.Service.Reason.Evidence; err != nil || !strings.Contains(why, "5 of the last 25 results within 5s succeeded (20 %)") ||
		!strings.Contains(why, "the host does not answer") {
		t.Errorf("explain does not tell why: %+v, %v", e.Service, err)
	}
	r.routes(vipA)
	a.Close() //nolint:errcheck,gosec // it is a test server
	r.routes()
	for end := time.Now().Add(time.Second); time.Now().Before(end); <-time.After(20 * time.Millisecond) {
		if err := r.client.Report(t.Context(), []control.Report{{Service: "a", OK: 100}}); err != nil {
			t.Fatal(err)
		}
	}
	r.routes()
	if got := r.status().Services[0].Fitness.String(); got != "out" {
		t.Errorf("good reports made a service with dead servers %s", got)
	}
	r.daemon.signal(syscall.SIGTERM)
	r.daemon.ended()
}

func statusOf(d *Daemon, id string) (checks.Status, bool) {
	all := d.runner.Status()
	i := slices.IndexFunc(all, func(st checks.Status) bool { return st.ID == id })
	if i < 0 {
		return checks.Status{}, false
	}
	return all[i], true
}
