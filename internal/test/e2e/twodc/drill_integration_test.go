//go:build integration

package twodc

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// drillRTO is generous: these tests assert outcomes, and log the times.
const drillRTO = 30 * time.Second

// TestDrills runs a drill of each size, with clients at both branches. Most end by a command once the
// clients have recovered; with RHID_FULL they run their full time. RHID_DRILL_HTML names a file for the last report.
func TestDrills(t *testing.T) {
	t.Parallel()
	play(t, scenario{"EachSize", func(d *dc) {
		d.up(settings{
			failback: "failback: {mode: auto, delay: 1s}", drain: "500ms",
			more: "groups: [{name: payments, services: [atm, counter]}]\n",
		})
		stop := func(*lab.Proc) { d.Node("b1").Must("rhid", "drill", "stop") }
		interrupt := func(terminal *lab.Proc) { terminal.Signal(syscall.SIGINT) }
		d.drill("service:atm", map[string]string{"atm": "a2"}, interrupt)
		d.drill("group:payments", map[string]string{"atm": "a2", "counter": "b2"}, stop)
		d.drill("node:a1", map[string]string{"atm": "a2"}, stop)
		d.drillSiteAndKillItsOrigin()
	}})
}

// startDrill returns once the routers use the successors, and they serve the clients of both branches.
func (d *dc) startDrill(origin, subject, length string, successors map[string]string) (terminal *lab.Proc, loads []*load) {
	d.t.Helper()
	for name := range successors {
		loads = append(loads, d.load(name, 20*time.Millisecond, "client-a", "client-b"))
	}
	d.forget()
	terminal = d.Node(origin).Start("drill", "rhid", "drill", subject, "--for", length, "--rto", drillRTO.String(), "--why", "annual exercise")
	for _, l := range loads {
		d.waitActive(l.service, successors[l.service])
	}
	for _, l := range loads {
		d.waitServedAfresh(l)
	}
	return terminal, loads
}

func (d *dc) waitServedAfresh(l *load) {
	d.t.Helper()
	since := time.Now()
	for _, p := range l.probes {
		d.WaitFor("a new connection to "+l.service, dcUp, func() bool {
			return slices.ContainsFunc(p.Attempts(), func(a lab.Attempt) bool { return a.Start.After(since) && a.Error == "" })
		})
	}
}

// waitDrillReport polls a node. The command also prints a report when it exits 1.
func (d *dc) waitDrillReport(node string, ready func(*control.DrillReport) bool) (report control.DrillReport) {
	d.t.Helper()
	d.until("the drill's report at "+node, func() string {
		report = control.DrillReport{}
		text := d.Node(node).Must("sh", "-c", "rhid drill report --json 2>&1; true")
		if json.Unmarshal([]byte(text), &report) != nil || !ready(&report) {
			return "it is " + text
		}
		return ""
	})
	return report
}

func drillFinished(r *control.DrillReport) bool { return r.Outcome != control.DrillRunning }

// judgeClients compares the branches' outages with the RTO.
func (d *dc) judgeClients(subject string, loads []*load) {
	d.t.Helper()
	for _, l := range loads {
		d.waitServedAfresh(l)
		for _, p := range l.probes {
			result := p.Stop()
			d.t.Logf("%s, %s: a branch's longest outage %s, %d of %d connections failed; routed to %s",
				subject, l.service, ms(result.LongestOutage), result.Failed, result.Failed+result.OK, d.fib[l.service])
			if result.LongestOutage > drillRTO {
				d.t.Errorf("%s: %s missed the RTO", subject, l.service)
			}
		}
	}
}

func (d *dc) drill(subject string, successors map[string]string, end func(*lab.Proc)) {
	d.t.Helper()
	length := "10m"
	outcome := control.DrillAborted
	if os.Getenv("RHID_FULL") != "" {
		length = "12s"
		outcome = control.DrillCompleted
		end = func(*lab.Proc) {}
	}
	terminal, loads := d.startDrill("b2", subject, length, successors)
	d.waitDrillReport("b2", func(r *control.DrillReport) bool {
		withdrawing := func(s control.DrillService) bool { return s.Withdrawal == nil }
		return r.Verdict == control.DrillRTOMet && !slices.ContainsFunc(r.Services, withdrawing)
	})
	end(terminal)
	if err := terminal.Wait(time.Minute); terminal.Running() || (err == nil) != (outcome == control.DrillCompleted) {
		d.t.Fatalf("%s should be %s: %v\n%s", subject, outcome, err, terminal.Output())
	}
	report := d.waitDrillReport("a2", drillFinished)
	reported := map[string]string{}
	for _, s := range report.Services {
		reported[s.Service] = join(s.TakenOverBy)
		if s.Detection == nil || s.Withdrawal == nil || s.Return == nil || report.Outcome != outcome {
			d.t.Errorf("%s: incomplete report:\n%s", subject, terminal.Output())
		}
		d.waitActive(s.Service, serviceOf(s.Service).order[0])
	}
	if diff := cmp.Diff(successors, reported); diff != "" {
		d.t.Errorf("%s: takeovers (-routers +report):\n%s", subject, diff)
	}
	d.judgeClients(subject, loads)
}

// drillSiteAndKillItsOrigin kills the terminal and a2, which took the command and is a victim.
func (d *dc) drillSiteAndKillItsOrigin() {
	terminal, loads := d.startDrill("a2", "site:a", "15s", map[string]string{"atm": "b1", "pos": "b2"})
	began := d.waitDrillReport("b1", func(*control.DrillReport) bool { return true }).Started
	d.WaitFor("half of the drill", dcUp, func() bool { return time.Since(began) > 7*time.Second })
	terminal.Kill()
	d.kill("a2")
	d.waitActive("atm", "a1")
	d.waitActive("pos", "a1")
	report := d.waitDrillReport("b1", drillFinished)
	text := d.Node("b1").Must("sh", "-c", "rhid drill report --html /tmp/drill.html; true")
	d.t.Log(text)
	if report.Subject != "site:a" || report.Outcome != control.DrillCompleted || report.Verdict != control.DrillRTOMet {
		d.t.Fatalf("the report is %+v", report)
	}
	if atm, pos := report.Services[0], report.Services[1]; atm.Return == nil || pos.Return != nil || !strings.Contains(pos.ReturnNote, "a2") {
		d.t.Errorf("only atm can have returned: %+v", report.Services)
	}
	d.judgeClients("site:a", loads)
	d.WaitFor("the measurements and a marked alarm in the journal", dcUp, func() bool {
		journal := d.Node("b2").Must("sh", "-c", `grep -rh '"drill":true' /var/lib/rhid/journal`)
		return strings.Contains(journal, report.ID+": atm from a1 to b1") && strings.Contains(journal, control.AlarmCannotServe)
	})
	html, err := d.Node("b1").ReadFile("/tmp/drill.html")
	if path := os.Getenv("RHID_DRILL_HTML"); err == nil && path != "" {
		err = os.WriteFile(path, []byte(html), 0o600)
	}
	if err != nil || !strings.Contains(html, report.ID) {
		d.t.Errorf("the HTML report: %v\n%s", err, html)
	}
}
