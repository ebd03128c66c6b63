package cli

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rhid/internal/test/essentials"
)

const commandsPageFile = "../../docs/reference/commands.md"

const commandsPageHead = "# Commands\n\n" +
	"<!-- Generated from the commands' help: go test ./internal/cli -run TestCommandsPage -update -->\n\n" +
	"This page describes every command with its flags. On a host, `man rhid` and each command's `--help` do the same.\n" +
	"For the completion of commands in your shell, see the help of the subcommand `completion`.\n" +
	"The production deployment needs only the [essential commands](essentials.md), which are in **bold**. The others are optional.\n\n" +
	"The exit status is 0 for success, and 1 if the command has failed or its answer is no.\n" +
	"It is 2 for a wrong command line or configuration, and 3 if the daemon does not answer.\n"

// TestCommandsPage checks that the manual's page of commands agrees with their help.
func TestCommandsPage(t *testing.T) {
	essential := essentials.Read(t, "../../docs").Commands
	// The production page also needs the two commands that set up the hosts.
	essential["rhid push-files"] = true
	essential["rhid prepare-host"] = true
	want := renderCommandsPage(newRootCmd(testBuild), essential)
	if *update {
		if err := os.WriteFile(commandsPageFile, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(commandsPageFile)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Error("docs/reference/commands.md is not up to date: go test ./internal/cli -run TestCommandsPage -update")
	}
}

// renderCommandsPage lists the commands by task, as the help does, and then describes them in the same order.
func renderCommandsPage(root *cobra.Command, essential map[string]bool) string {
	var index, entries strings.Builder
	for _, group := range append(root.Groups(), &cobra.Group{Title: "Other commands:"}) {
		fmt.Fprintf(&index, "\n**%s**\n\n", group.Title)
		for _, top := range root.Commands() {
			if top.GroupID != group.ID {
				continue
			}
			for _, cmd := range visibleCommands(top) {
				path := cmd.CommandPath()
				link := fmt.Sprintf("[%s](#%s)", path, strings.ReplaceAll(path, " ", "-"))
				fmt.Fprintf(&entries, "\n## %s\n", path)
				if essential[path] {
					link = "**" + link + "**"
				} else {
					entries.WriteString("\n*Optional.*\n")
				}
				fmt.Fprintf(&index, "- %s: %s.\n", link, escapeMarkdown(cmd.Short))
				writeCommandEntry(&entries, cmd)
			}
		}
	}
	return commandsPageHead + index.String() + entries.String()
}

// visibleCommands returns cmd and all commands below it, except hidden ones and those that only group others.
func visibleCommands(cmd *cobra.Command) (all []*cobra.Command) {
	if !cmd.IsAvailableCommand() {
		return nil
	}
	if cmd.Runnable() {
		all = append(all, cmd)
	}
	for _, sub := range cmd.Commands() {
		all = append(all, visibleCommands(sub)...)
	}
	return all
}

func writeCommandEntry(page *strings.Builder, cmd *cobra.Command) {
	writeTextBlock(page, cmd.UseLine())
	// Help text is laid out for a terminal. Markdown would run indented lines and columns together.
	hasLayout := regexp.MustCompile(`\t|  `)
	for paragraph := range strings.SplitSeq(strings.TrimSpace(cmp.Or(cmd.Long, cmd.Short+".")), "\n\n") {
		if hasLayout.MatchString(paragraph) {
			writeTextBlock(page, paragraph)
		} else {
			fmt.Fprintf(page, "\n%s\n", escapeMarkdown(strings.TrimLeft(paragraph, "# ")))
		}
	}
	if cmd.HasAvailableFlags() {
		page.WriteString("\n| flag | meaning | default |\n|---|---|---|\n")
		cmd.Flags().VisitAll(func(flag *pflag.Flag) { writeFlagRow(page, flag) })
	}
	if cmd.HasExample() {
		page.WriteString("\nFor example:\n")
		writeTextBlock(page, strings.ReplaceAll(strings.TrimSpace(cmd.Example), "\n  ", "\n"))
	}
}

func writeFlagRow(page *strings.Builder, flag *pflag.Flag) {
	if flag.Hidden {
		return
	}
	argument, meaning := pflag.UnquoteUsage(flag)
	name := strings.TrimSpace("--" + flag.Name + " " + argument)
	if flag.Shorthand != "" {
		name = "-" + flag.Shorthand + ", " + name
	}
	defaultValue := ""
	if !slices.Contains([]string{"", "false", "0", "0s", "[]"}, flag.DefValue) {
		defaultValue = "`" + flag.DefValue + "`"
	}
	fmt.Fprintf(page, "| `%s` | %s | %s |\n", name, escapeMarkdown(strings.ReplaceAll(meaning, "\n", " ")), defaultValue)
}

func writeTextBlock(page *strings.Builder, text string) {
	fmt.Fprintf(page, "\n```text\n%s\n```\n", text)
}

func escapeMarkdown(text string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "<", `\<`, "|", `\|`).Replace(text)
}
