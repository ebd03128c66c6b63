//go:build integration

package manual

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

// ospfTranscript has the commands that build a cluster with OSPF.
const ospfTranscript = "../../hostlab/testdata/ospf/cluster.md"

// TestSchedulesPage builds the cluster of ospfTranscript, with keep_connections, and follows the page on it.
func TestSchedulesPage(t *testing.T) {
	t.Parallel()
	dist := hostlab.BuildPackages(t, "package")
	r := hostlab.StartTwoSites(t, testfile.Only(t, filepath.Join(dist, "*.deb")), hostlab.WANSettings{})
	setup, _, _ := strings.Cut(testfile.Read(t, ".", ospfTranscript), "## Check the routes")
	setup = regexp.MustCompile("(?s)\nwrote rhid.yaml.*?\n```").ReplaceAllString(setup, " >/dev/null\n```") // the flag changes the output
	r.Read(strings.Replace(setup, "# rhid init ", "# rhid init --keep-connections ", 1))
	awaitCalm(r)

	page := testfile.Read(t, testfile.Root(t), "docs/how-to/schedules.md")
	scheduleDrills(r, page)
	skipDuringFreeze(r, page)
	failAndRepeatDrill(r, page)
	t.Log(drillLog(r.Hosts["lb-bj-2"]))
}

// awaitCalm waits until every service is up, and no node has an alarm.
func awaitCalm(r *hostlab.Reader) {
	r.T.Helper()
	for _, h := range r.Hosts {
		h.Until("no alarm", func() bool {
			s := h.Status()
			isNotUp := func(service control.Service) bool { return service.State != control.StateUp }
			return len(s.Services) > 0 && len(s.Alarms) == 0 && !slices.ContainsFunc(s.Services, isNotUp)
		})
	}
}

// section returns the text of a page from a heading to the next one.
func section(page, heading string) string {
	_, rest, _ := strings.Cut(page, "## "+heading+"\n")
	body, _, _ := strings.Cut(rest, "\n## ")
	return body
}

func drillReport(h *hostlab.Host) (report control.DrillReport) {
	h.T.Helper()
	if err := json.Unmarshal([]byte(h.Run("rhid drill report -o json")), &report); err != nil {
		h.T.Fatal(err)
	}
	return report
}

// drillLog returns what the unit has printed so far.
func drillLog(h *hostlab.Host) string {
	return h.Run("journalctl --sync; journalctl -u rhid-drill -o cat")
}

// wantSkippedDrill starts the unit, which must succeed, give the reason, and start no drill.
func wantSkippedDrill(h *hostlab.Host, reason string) {
	h.T.Helper()
	const latest = "rhid drill report | grep ^ID:"
	before := h.Run(latest)
	h.Run("systemctl start rhid-drill")
	if log := drillLog(h); !strings.Contains(log, "skipped: "+reason) || h.Run(latest) != before {
		h.T.Errorf("%s: want no drill after %s, because %s:\n%s", h.Name, before, reason, log)
	}
}

// scheduleDrills lets the timers of all nodes fire together, and then starts the unit again on another node.
func scheduleDrills(r *hostlab.Reader, page string) {
	first := r.Hosts["lb-bj-1"]
	if state := first.Ask("systemctl is-enabled rhid-drill.timer; systemctl is-active rhid-drill.timer"); state != "disabled\ninactive" {
		r.T.Fatalf("after the installation, the timer is %q", state)
	}
	r.Read(section(page, "Drill every week"))
	soon := time.Now().Add(10 * time.Second).UTC().Format("2006-01-02 15:04:05 UTC")
	for _, h := range r.Hosts {
		h.Run("mkdir /etc/systemd/system/rhid-drill.timer.d")
		testfile.Write(r.T, h.File("/etc/systemd/system/rhid-drill.timer.d/override.conf"), "[Timer]\nOnCalendar=\nOnCalendar="+soon+"\n", 0o644)
		h.Run("systemctl daemon-reload; systemctl restart rhid-drill.timer")
	}
	var logs string
	for _, h := range r.Hosts {
		h.Until("the unit has ended", func() bool { return h.Ask("systemctl show --value -p ExecMainCode rhid-drill") != "0" })
		logs += drillLog(h) + "\n"
	}
	if strings.Count(logs, "Drill of node:lb-bj-1") != 1 || strings.Count(logs, "skipped: another drill") != len(r.Hosts)-1 {
		r.T.Errorf("want one drill, which the other nodes give way to:\n%s", logs)
	}
	r.Hosts["lb-bj-2"].Run("systemctl start rhid-drill")
	if report := drillReport(first); report.Subject != "node:lb-bj-2" || report.Verdict != control.DrillRTOMet {
		r.T.Errorf("the second drill: %+v\n%s", report, drillLog(r.Hosts["lb-bj-2"]))
	}
}

// skipDuringFreeze runs the unit and the page's cron job during a freeze, and the job again after it.
func skipDuringFreeze(r *hostlab.Reader, page string) {
	h := r.Hosts["lb-bj-1"]
	job := regexp.MustCompile(`(?m)^0 2 \* \* \* root (.*)$`).FindStringSubmatch(page)[1]
	h.Run("rhid freeze")
	wantSkippedDrill(h, "an operator override is in force: freeze")
	if out := h.Run(job); !strings.HasPrefix(out, "skipped: ") || len(h.Status().Cluster.Intents) != 1 {
		r.T.Errorf("the fail-back during a freeze: %s", out)
	}
	h.Run("rhid unfreeze")
	if out := h.Run(job); !strings.Contains(out, "in force: failback") {
		r.T.Errorf("the fail-back after the freeze: %s", out)
	}
}

// failAndRepeatDrill has a drill miss its RTO. The alarm must reach another node, and stand until a repeat passes.
func failAndRepeatDrill(r *hostlab.Reader, page string) {
	if out, err := r.Run("lb-bj-1", "rhid drill next --for 2s --rto 500ms --why test"); err == nil {
		r.T.Fatalf("a health check cannot fail within the RTO, but the drill has passed:\n%s", out)
	}
	h := r.Hosts["lb-bj-2"]
	h.Until("the alarm", func() bool {
		return slices.ContainsFunc(h.Status().Alarms, func(a control.Alarm) bool { return a.Code == control.AlarmDrillFailed })
	})
	h.Run("systemctl start rhid-drill")
	if report := drillReport(h); report.Subject != "node:lb-sh-2" {
		r.T.Errorf("the scheduled drill after the failed one: %+v\n%s", report, drillLog(h))
	}
	r.Read(section(page, "When a drill fails"))
	if report := drillReport(h); report.Subject != "node:lb-sh-1" {
		r.T.Errorf("the repeated drill: %+v", report)
	}
	awaitCalm(r)
}
