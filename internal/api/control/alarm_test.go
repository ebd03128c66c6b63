package control

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestEachAlarmSaysWhatToDo: whoever is woken by a code finds it in docs/reference/alarms.md,
// and finds nothing there that rhid never says.
func TestEachAlarmSaysWhatToDo(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	constant := regexp.MustCompile(`(?m)^(?:\t|const )(?:Alarm|Problem)\w+ +(?:ProblemCode )?= "([a-z-]+)"`)
	var known []string
	for _, file := range append(files, "../../../cluster/problem.go") {
		for _, m := range constant.FindAllStringSubmatch(read(t, file), -1) {
			known = append(known, m[1])
		}
	}
	var documented []string
	for line := range strings.Lines(read(t, "../../../docs/reference/alarms.md")) {
		cells := strings.Split(line, " | ")
		if !strings.HasPrefix(line, "| `") || len(cells) != 3 {
			continue
		}
		for _, m := range regexp.MustCompile("`([a-z-]+)`").FindAllStringSubmatch(cells[0], -1) {
			documented = append(documented, m[1])
		}
	}
	slices.Sort(known)
	known = slices.Compact(known) // both packages name digest-differs
	slices.Sort(documented)
	if diff := cmp.Diff(known, documented); diff != "" || len(known) < 30 {
		t.Errorf("docs/reference/alarms.md (-code +page):\n%s", diff)
	}
}

// TestReasonsAreInTheManual: a program that reads a decision knows each of its codes.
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

// TestAlarmsHaveCodesOfTheList: an alarm with a word of its own would be in no page.
func TestAlarmsHaveCodesOfTheList(t *testing.T) {
	var files []string
	for _, dir := range []string{"../report", "../../daemon"} {
		found, err := filepath.Glob(dir + "/*.go")
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, found...)
	}
	alarm := regexp.MustCompile(`Alarm\{\{?\s*Code: "[^"]*"`)
	for _, f := range files {
		if strings.HasSuffix(f, "_test.go") {
			continue
		}
		if found := alarm.FindString(read(t, f)); found != "" {
			t.Errorf("%s: %s: the code belongs into internal/api/control/api.go and docs/reference/alarms.md", f, found)
		}
	}
}
