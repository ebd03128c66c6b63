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
	listed := regexp.MustCompile(`(?m)^  ([a-z-]+)  +[A-Z]`).FindAllStringSubmatch(help.String(), -1)
	if len(listed) < 30 {
		t.Fatalf("the help lists only %d commands:\n%s", len(listed), &help)
	}
	for _, match := range listed {
		name := match[1]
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

func TestHelpGroupsTheCommandsByTask(t *testing.T) {
	var help strings.Builder
	run([]string{"--help"}, &help, io.Discard)
	if !regexp.MustCompile(`(?s)\nMove services:\n  drain .*\nTest a failover:\n`).MatchString(help.String()) {
		t.Errorf("the help has no groups:\n%s", &help)
	}
	for _, cmd := range newRootCmd(testBuild).Commands() {
		if cmd.GroupID == "" && !cmd.Hidden && cmd.Name() != "version" {
			t.Errorf("rhid %s is in no group", cmd.Name())
		}
	}
}
