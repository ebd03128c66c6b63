// Package figures writes the results of `make bench-peers`.
package figures

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Report prints a section of the results, unless the test has failed. If RHID_FIGURES names a directory, it writes NAME.md there.
func Report(t *testing.T, name, text string) {
	t.Helper()
	if t.Failed() {
		return // a report comes from one complete run
	}
	fmt.Fprint(t.Output(), "\n", text, "\n") //nolint:errcheck // the test's log
	if dir := os.Getenv("RHID_FIGURES"); dir != "" {
		write(t, filepath.Join(dir, name+".md"), text)
	}
}

// Publish is Report for the manual. If RHID_FIGURES_PAGE names a page, it replaces the text between that page's markers for the section.
func Publish(t *testing.T, name, text string) {
	t.Helper()
	Report(t, name, text)
	page := os.Getenv("RHID_FIGURES_PAGE")
	if page == "" || t.Failed() {
		return
	}
	old, err := os.ReadFile(page) //nolint:gosec // chosen by the developer
	begin := "<!-- " + name + ": begin -->\n"
	end := "<!-- " + name + ": end -->\n"
	before, rest, _ := strings.Cut(string(old), begin)
	_, after, found := strings.Cut(rest, end)
	if !found {
		t.Fatalf("%s: add the lines %q and %q where the results belong (%v)", page, begin, end, err)
	}
	write(t, page, before+begin+"\n"+text+"\n"+end+after)
}

// Attach writes a file that a report refers to, beside that report.
func Attach(t *testing.T, name, content string) {
	t.Helper()
	if dir := os.Getenv("RHID_FIGURES"); dir != "" {
		write(t, filepath.Join(dir, name), content)
	}
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil { //nolint:gosec // part of the manual
		t.Fatal(err)
	}
}
