package cli

import (
	"io"
	"regexp"
	"strings"
	"testing"
)

// The manual page lists every command in the help, and no text in it is parsed as a roff request.
func TestManualPageHasAllCommands(t *testing.T) {
	var page, help strings.Builder
	if status := run([]string{"man"}, &page, io.Discard); status != 0 {
		t.Fatalf("status %d", status)
	}
	run([]string{"help"}, &help, io.Discard)
	_, list, _ := strings.Cut(help.String(), "Available Commands:\n")
	list, _, _ = strings.Cut(list, "\n\n")
	for line := range strings.Lines(list) {
		name := strings.Fields(line)[0]
		heading := regexp.MustCompile(`(?m)^\.SS rhid ` + regexp.QuoteMeta(roff(name)) + `\b`)
		if name != "help" && !heading.MatchString(page.String()) {
			t.Errorf("the page lacks rhid %s", name)
		}
	}
	for line := range strings.Lines(page.String()) {
		if strings.HasPrefix(line, ".") && !regexp.MustCompile(`^\.(TH|SH|SS|PP|B|nf|fi)\b`).MatchString(line) {
			t.Errorf("a text is taken for a request: %s", line)
		}
	}
}
