package control

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/alarm"
)

var update = flag.Bool("update", false, "write the generated parts of the manual again")

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

const (
	manualDir     = "../../../docs/"
	monitoringDir = "../../../packaging/monitoring/"
)

// checkPage compares a page with its generated text, or writes it with -update.
func checkPage(t *testing.T, page, want string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(manualDir+page, []byte(want), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(want, read(t, manualDir+page)); diff != "" {
		t.Errorf("docs/%s is out of date: go test ./internal/api/control -update (-code +page):\n%s", page, diff)
	}
}

// checkParagraph generates the line of a page that starts with label, as a list of names.
func checkParagraph(t *testing.T, page, label string, names []string) {
	t.Helper()
	before, rest, found := strings.Cut(read(t, manualDir+page), "\n"+label)
	if !found {
		t.Fatalf("docs/%s has no line that starts with %q", page, label)
	}
	_, after, _ := strings.Cut(rest, "\n")
	list := "none"
	if len(names) > 0 {
		list = "`" + strings.Join(names, "`, `") + "`"
	}
	checkPage(t, page, before+"\n"+label+list+".\n"+after)
}

func criticalAlarms() (codes []string) {
	for _, row := range alarm.Rows() {
		if row.Severity == alarm.Critical {
			codes = append(codes, row.Code)
		}
	}
	slices.Sort(codes)
	return codes
}

func TestManualListsTheCriticalAlarms(t *testing.T) {
	checkParagraph(t, "how-to/notifications.md", "Critical alarms: ", criticalAlarms())
}

// TestAlertRulesAgreeWithSeverities checks that each critical Prometheus rule is named after a critical alarm,
// and that the manual lists them.
func TestAlertRulesAgreeWithSeverities(t *testing.T) {
	var critical []string
	withoutRule := criticalAlarms()
	for _, rule := range strings.Split(read(t, monitoringDir+"rhid.rules.yml"), "- alert: ")[1:] {
		if !strings.Contains(rule, "severity: critical") {
			continue
		}
		name, _, _ := strings.Cut(rule, "\n")
		critical = append(critical, name)
		if name == "RhidClusterDown" || name == "RhidServiceDown" || name == "RhidServiceKeepsFailing" {
			continue // these follow from silence, the state and the downtime, and not from an alarm
		}
		i := slices.IndexFunc(withoutRule, func(code string) bool {
			return strings.EqualFold(name, "rhid"+strings.ReplaceAll(code, "-", ""))
		})
		if i < 0 {
			t.Fatalf("the rule %s is critical, but no critical alarm has that name", name)
		}
		withoutRule = slices.Delete(withoutRule, i, i+1)
	}
	const page = "how-to/monitoring.md"
	checkParagraph(t, page, "Critical rules: ", critical)
	if len(withoutRule) > 0 {
		t.Errorf("critical alarms without a critical rule: %v", withoutRule)
	}
}

// TestReasonsAreInTheManual checks that the manual lists every reason code.
func TestReasonsAreInTheManual(t *testing.T) {
	_, listed, _ := strings.Cut(read(t, "../../../docs/reference/control.md"), "\nReasons: ")
	listed, _, _ = strings.Cut(listed, "\n\n")
	var known, documented []string
	code := read(t, "../../../services/reasons.go")
	for _, m := range regexp.MustCompile(`(?m)^\tCode\w+ +Code = "([a-z-]+)"`).FindAllStringSubmatch(code, -1) {
		known = append(known, m[1])
	}
	for _, m := range regexp.MustCompile("`([a-z-]+)`").FindAllStringSubmatch(listed, -1) {
		documented = append(documented, m[1])
	}
	if diff := cmp.Diff(known, documented); diff != "" || len(known) < 20 {
		t.Errorf("docs/reference/control.md (-code +page):\n%s", diff)
	}
}
