package compat

import (
	"regexp"
	"strings"
	"testing"
)

var (
	flagLine    = regexp.MustCompile(`(?m)^ +(?:(-\w), )?(--[\w-]+)( \S+)?  .*?(\(default .*\))?$`)
	commandLine = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*) +[A-Z]`)
)

func TestCommandsAndFlags(t *testing.T) {
	t.Parallel()
	f := facts{}
	// During an upgrade, the release's daemon and its rhid rollout call the hidden commands.
	for _, command := range []string{"", " exec-checks", " lease-guard", " rollout-agent"} {
		addCommand(t, f, command)
	}
	withLatestRelease(t, "flags.txt", f.verify)
}

// TestSetupCommands runs the commands that need no daemon, and lists the files that they write.
func TestSetupCommands(t *testing.T) {
	t.Parallel()
	n := &node{t: t, Dir: t.TempDir()}
	f := n.observeCommands(readLines(t, "testdata/setup.in")...)
	for name := range readTree(t, n.Dir) {
		f.addf("init writes %s", name)
	}
	withLatestRelease(t, "setup.txt", f.verify)
}

// addCommand adds the flags in the help of a command and of its subcommands.
func addCommand(t *testing.T, f facts, command string) {
	_, usage, _ := strings.Cut(mustRun(t, command+" --help"), "Usage:")
	for _, match := range flagLine.FindAllStringSubmatch(usage, -1) {
		short := match[1]
		long := match[2]
		valueType := match[3]
		defaultValue := match[4]
		f.addf("rhid%s %s%s %s", command, long, valueType, defaultValue)
		if short != "" {
			f.addf("rhid%s %s is %s", command, short, long)
		}
	}
	for _, match := range commandLine.FindAllStringSubmatch(usage, -1) {
		if match[1] != "rhid" {
			addCommand(t, f, command+" "+match[1])
		}
	}
}
