package alarm

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestNightShiftPageIsComplete checks that each critical alarm, and each alert that is sent to a person, has a row under its severity.
func TestNightShiftPageIsComplete(t *testing.T) {
	severities := map[string]Severity{}
	for _, row := range Rows() {
		severities[row.Code] = row.Severity
	}
	rules := readPage(t, "../packaging/monitoring/rhid.rules.yml")
	for _, alert := range regexp.MustCompile(`(?s)- alert: (\w+).*?severity: (\w+)`).FindAllStringSubmatch(rules, -1) {
		severities[alert[1]] = Severity(alert[2])
	}

	listed := nightShiftRows(t, "how-to/night-shift.md", "## Warnings")
	for name, severity := range severities {
		isAlert := strings.HasPrefix(name, "Rhid")
		isNeeded := severity == Critical || (isAlert && severity == Warning)
		if isNeeded && listed[name] == "" {
			t.Errorf("night-shift.md lacks a row with a command for %s", name)
		}
	}
	for name, severity := range listed {
		if severities[name] != severity {
			t.Errorf("night-shift.md lists %s as %s, but its severity is %q", name, severity, severities[name])
		}
	}
	if diff := cmp.Diff(listed, nightShiftRows(t, "how-to/night-shift.zh.md", "## 警告")); diff != "" {
		t.Errorf("the night-shift pages differ (-English +Chinese):\n%s", diff)
	}
}

// nightShiftRows returns the alarms and alerts that have a row with a command, and the severity under which they stand.
func nightShiftRows(t *testing.T, page, warningsHeading string) map[string]Severity {
	t.Helper()
	critical, warnings, _ := strings.Cut(readPage(t, page), warningsHeading)
	rowWithCommand := regexp.MustCompile("(?m)^\\| (`[^|]+)\\|[^|]+\\|.*`(?:rhid|systemctl) ")
	quoted := regexp.MustCompile("`([^`]+)`")
	listed := map[string]Severity{}
	for severity, table := range map[Severity]string{Critical: critical, Warning: warnings} {
		for _, row := range rowWithCommand.FindAllStringSubmatch(table, -1) {
			for _, name := range quoted.FindAllStringSubmatch(row[1], -1) {
				listed[name[1]] = severity
			}
		}
	}
	return listed
}
