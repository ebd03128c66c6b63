package drillreport

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/services"
)

type report = control.DrillReport

func ms(n time.Duration) *checks.Millis { return new(checks.Millis(n * time.Millisecond)) }

func sample() *report {
	return &report{
		ID: "d1", Subject: "site:a", Who: "li", Why: "CHG-7 季度演练", For: *ms(120000), RTO: *ms(5000), Restored: ms(120000),
		Outcome: control.DrillCompleted, Victims: []string{"a1", "a2"},
		Services: []control.DrillService{{
			Service: "atm", From: []string{"a1"}, TakenOverBy: []string{"b1"},
			Detection: ms(10), Withdrawal: ms(50), Takeover: ms(100), Return: ms(120360), Outage: ms(350),
			Sites: []control.DrillSite{{Site: "a", Node: "b1", Reachable: ms(400)}},
		}},
		Timeline: []control.DrillEvent{
			{At: *ms(100), Step: control.DrillStepTakenOver, Service: "atm", Node: "b1"}, {Step: control.DrillStepInjected},
		},
		Simulated: []string{"Failed health checks."}, Measured: []string{"Path probes."},
	}
}

func writeUnfolded(w io.Writer, r *report) error {
	return WriteText(w, r, func(text, _ string) string { return text + "\n" })
}

func render(t *testing.T, write func(io.Writer, *report) error, r *report) string {
	t.Helper()
	var out strings.Builder
	if err := write(&out, r); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestTextReport(t *testing.T) {
	const want = `Drill of site:a
RTO of 5s met: the slowest recovery took 0.400 s

ID:           d1
Outcome:      completed
Planned for:  2m0s
Operator:     li
Reason:       CHG-7 季度演练
Injected on:  a1, a2

Service atm: RTO met
  detection              0.010 s
  withdrawal             0.050 s  by a1
  takeover               0.100 s  by b1
  reachable from a       0.400 s  at b1
  failure ended        120.000 s
  return               120.360 s  0.360 s after the failure ended
  outage                 0.350 s  as in the availability report

Timeline
     0.000 s  injected
     0.100 s  taken over  atm on b1

Simulated
  - Failed health checks.

Measured
  - Path probes.
`
	if diff := cmp.Diff(want, render(t, writeUnfolded, sample())); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestVerdictAgainstRTO(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*report)
		want   string
	}{
		"at the limit":  {func(r *report) { r.RTO = *ms(400) }, "400ms met"},
		"late":          {func(r *report) { r.RTO = *ms(399) }, "missed: 1 of 1"},
		"never reached": {func(r *report) { r.Services[0].Sites[0].Reachable = nil }, "missed: 1 of 1"},
		"no takeover":   {func(r *report) { r.Services[0].Takeover = nil }, "missed: 1 of 1"},
		"no probes":     {func(r *report) { r.Services[0].Sites[0] = control.DrillSite{Unverified: true} }, "unverified: recovery"},
		"a site is never reached": {func(r *report) {
			r.Services[0].Sites[0].Reachable = nil
			r.Services[0].RealDetection = *ms(3700)
		}, "did not recover in time; the recovery of atm was not observed"},
		"another node serves": {func(r *report) {
			r.Services[0].Standbys = []string{"a2"}
			r.Services[0].ServedBy = []string{"b1"}
			r.Services[0].StandbyFault = "no router had the route of a2"
		}, "missed: standby a2 failed to serve atm, and b1 served"},
		"no return": {func(r *report) { r.Services[0].Return = nil }, "0.400 s; atm did not return"},
		"a standby is passed over": {func(r *report) {
			r.Untested = []control.DrillUntested{{Service: "atm", Node: "a2", Reason: services.CodeNodeAbsent}}
		}, "a2 for atm (down)"},
		"ended early": {func(r *report) {
			r.Services[0].Takeover = nil
			r.Restored = ms(20)
		}, "unverified: recovery"},
		"aborted": {func(r *report) { r.Outcome = control.DrillAborted }, "unverified: the drill was aborted"},
		"running": {func(r *report) {
			r.Services[0].Takeover = nil
			r.Outcome = control.DrillRunning
		}, "still running"},
		"empty": {func(r *report) { *r = report{} }, "unverified: no service"},
	} {
		r := sample()
		tt.change(r)
		for _, out := range []string{render(t, writeUnfolded, r), render(t, WriteHTML, r)} {
			if !strings.Contains(out, tt.want) {
				t.Errorf("%s: no %q in:\n%s", name, tt.want, out)
			}
		}
	}
}

func TestSummaryFigureHasItsRow(t *testing.T) {
	r := sample()
	r.Services[0].RealDetection = *ms(3569)
	r.Services[0].Expected = &services.Recovery{FailedCheck: services.Outage{TotalMS: 4300, DetectedBy: "check web"}}
	got := strings.Join(strings.Fields(render(t, writeUnfolded, r)), " ")
	for _, want := range []string{
		"the slowest recovery took 3.969 s", "recovery from a real fault 3.969 s 0.400 s measured, and 3.569 s to notice it",
		"worst case, failed check 4.300 s an estimate, not this drill's result",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in %s", want, got)
		}
	}
}

func TestChartSeparatesSubSecondStepsMinutesApart(t *testing.T) {
	want := chart{
		RTO: 52, Cuts: []span{{40, 52, "+5s"}, {52, 64, "+1m55s"}},
		Bars: []*span{{To: 1}, {To: 5}, {To: 10}, {To: 40}, {To: 64}, {From: 64, To: 100}, nil}, // the outage has no bar
	}
	if diff := cmp.Diff(want, newView(sample()).Services[0].Chart); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestUsersTextStaysText(t *testing.T) {
	const s = "\"><script>\nforged\x1b\u202e"
	list := []string{s}
	r := &report{
		ID: s, Subject: s, Who: s, Why: s, Observer: s, Outcome: s, AbortReason: s, Victims: list, Simulated: list, Measured: list,
		Services: []control.DrillService{{
			Service: s, From: list, TakenOverBy: list, ReturnNote: s, Standbys: list, StandbyFault: s,
			Sites: []control.DrillSite{{Site: s, Node: s, Detail: s}},
		}},
		Timeline: []control.DrillEvent{{Step: s, Service: s, Node: s, Site: s, Detail: s}},
	}
	page := render(t, WriteHTML, r)
	if strings.Contains(page, "<script") || !strings.Contains(page, "&lt;script&gt;") {
		t.Errorf("markup is not escaped:\n%s", page)
	}
	if out := page + render(t, writeUnfolded, r); strings.Contains(out, "\nforged") || strings.ContainsAny(out, "\x1b\u202e") {
		t.Errorf("control characters are not escaped: %q", out)
	}
}
