package cli

import (
	"bytes"
	"regexp"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/cli/drillreport"
	"rhid/services"
)

// longText has words, Chinese without spaces, a long word, escapes, and would-be records.
func longText() string {
	return strings.Repeat("FORGED by a user ", 12) + strings.Repeat("季度演练", 30) + strings.Repeat("x", 200) +
		strings.Repeat("\x1b\t", 30) + "\nFORGED END"
}

// wantFolded checks that out fits the page, and has all of longText without letting it start a line.
func wantFolded(t *testing.T, what, out string) {
	t.Helper()
	for line := range strings.SplitSeq(out, "\n") {
		if displayWidth(line) > columns || regexp.MustCompile(`^ {0,3}(FORGED|by|user|x|季)|\t`).MatchString(line) {
			t.Errorf("%s: line %q", what, line)
		}
	}
	if strings.Count(out, "演") < 30 || !strings.Contains(out, "END") {
		t.Errorf("%s: text is missing:\n%s", what, out)
	}
}

func TestRecordsFitThePage(t *testing.T) {
	dir := t.TempDir()
	service := strings.Repeat("long-name", 6)
	event := control.Event{Seq: 1, Time: time.Now().Add(-time.Minute), Kind: "route", Service: service, What: "announced", Detail: longText()}
	appendToJournal(t, dir, "lb-shanghai-1", event)
	for command, lines := range map[string]int{
		"events --socket " + serving(t, &fakePair{events: []control.Event{event}}): 1,
		"audit show --service " + service + " --dir " + dir:                        4,
	} {
		var narrow, wide bytes.Buffer
		run(strings.Fields(command), &narrow, &narrow)
		wantFolded(t, command, narrow.String())
		run(strings.Fields(command+" -o wide"), &wide, &wide)
		if strings.Count(wide.String(), "\n") != lines {
			t.Errorf("%s -o wide: want %d lines:\n%s", command, lines, &wide)
		}
	}
}

func TestDrillReportFitsThePage(t *testing.T) {
	text := longText()
	r := &control.DrillReport{
		Subject: text, Why: text, Simulated: []string{text}, Timeline: []control.DrillEvent{{Step: "injected", Detail: text}},
		Services: []control.DrillService{{Service: "atm", ReturnNote: text, Sites: []control.DrillSite{{Site: strings.Repeat("s", 63)}}}},
	}
	var narrow, wide bytes.Buffer
	for _, p := range []page{{Writer: &narrow, columns: columns}, {Writer: &wide}} {
		if err := drillreport.WriteText(p, r, p.fold); err != nil {
			t.Fatal(err)
		}
	}
	wantFolded(t, "drill report", narrow.String())
	if got := regexp.MustCompile(`(?m)FORGED by.*END$`).FindAllString(wide.String(), -1); len(got) != 5 {
		t.Errorf("-o wide has %d of 5 texts on one line:\n%s", len(got), &wide)
	}
}

func TestExplainRepeatsTheFailingChecksReason(t *testing.T) {
	var out bytes.Buffer
	printExplanation(page{Writer: &out}, control.Explanation{
		Service: control.Service{Name: "atm", Reason: services.Reason{Code: "check-down", Evidence: "web: connection refused"}},
		Checks:  []checks.Status{{ID: "web", State: checks.Down, Why: "connection refused"}},
	}, time.Now())
	if !regexp.MustCompile(`(?m)^web +down .* connection refused$`).Match(out.Bytes()) {
		t.Errorf("the check's row has no reason:\n%s", &out)
	}
}

func TestOnlyTheWideDrillReportHasTimelineAndEstimates(t *testing.T) {
	r := &control.DrillReport{
		Timeline: []control.DrillEvent{{Step: "injected"}},
		Services: []control.DrillService{{Service: "atm", Expected: new(services.Recovery)}},
	}
	for _, width := range []int{columns, 0} {
		var out strings.Builder
		p := page{Writer: &out, columns: width}
		if err := writeDrillText(p, r); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(out.String(), "Timeline") != p.wide() || strings.Contains(out.String(), "worst case") != p.wide() {
			t.Errorf("with %d columns:\n%s", width, &out)
		}
	}
}
