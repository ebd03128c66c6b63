package programs

import (
	"context"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"rhid/internal/sys/owned"
)

// tables has the text of each table of a rule set, by its family and name, as in "inet filter". It lacks rhid's own tables.
type tables map[string]string

// parseTables splits the output of "nft list ruleset".
func parseTables(listing string) tables {
	all := tables{}
	name := ""
	for line := range strings.Lines(listing) {
		if words := strings.Fields(line); strings.HasPrefix(line, "table ") && len(words) > 2 {
			name = words[1] + " " + words[2]
			if owned.IsTable(words[2]) {
				name = ""
			}
		}
		if name != "" && !strings.HasPrefix(line, "#") {
			all[name] += line
		}
	}
	return all
}

func runningTables(ctx context.Context) (tables, error) {
	listing, err := run(ctx, nil, "nft", "-s", "list", "ruleset")
	return parseTables(listing), err
}

// commandsToRestore returns the commands that turn the tables `after` into the tables `before`. They leave every other table alone.
func commandsToRestore(before, after tables) string {
	both := maps.Clone(before)
	maps.Copy(both, after)
	var commands strings.Builder
	for _, name := range slices.Sorted(maps.Keys(both)) {
		if before[name] != after[name] {
			fmt.Fprintf(&commands, "table %s\ndelete table %[1]s\n%s", name, before[name])
		}
	}
	return commands.String()
}

// CheckFirewall reports whether this host's nft accepts a file.
func CheckFirewall(ctx context.Context, path string) error {
	_, err := run(ctx, nil, "nft", "-c", "-f", path)
	return err
}

var flushesRuleset = regexp.MustCompile(`(?m)^\s*flush ruleset`)

// FirewallRunsItsFile reports whether the kernel has the tables that FirewallFile creates in an empty network namespace. Rules that
// cannot be loaded there, such as "iif eth1", count as different.
func FirewallRunsItsFile(ctx context.Context) bool {
	content, err := os.ReadFile(FirewallFile)
	if err != nil || !isActive(ctx, "nftables") {
		return false
	}
	listing, err := run(ctx, nil, "unshare", "--net", "sh", "-ec", "nft -f "+FirewallFile+"; nft -s list ruleset")
	if err != nil {
		return false
	}
	wanted := parseTables(listing)
	running, err := runningTables(ctx)
	if !flushesRuleset.Match(content) { // Only a file that flushes the rule set asks for the end of every other table.
		maps.DeleteFunc(running, func(name, _ string) bool { return wanted[name] == "" })
	}
	return err == nil && maps.Equal(running, wanted)
}

// Firewall is one reload of nftables.
type Firewall struct {
	undo string // commands for nft
}

// Load makes nftables load FirewallFile.
func (f *Firewall) Load(ctx context.Context) error {
	before, err := runningTables(ctx)
	if err != nil {
		return err
	}
	if err := systemctl(ctx, "reload-or-restart", "nftables"); err != nil {
		return err // A rule set is loaded whole or not at all.
	}
	after, err := runningTables(ctx)
	f.undo = commandsToRestore(before, after)
	return err
}

// Undo returns to the rules that ran before Load. The previous file would not do: the rules may have differed from it, and it would not
// delete a table that the new file has added. That file is only the last resort, for rules that nft can list but not read.
func (f *Firewall) Undo(ctx context.Context) error {
	if f.undo == "" {
		return nil
	}
	if _, err := run(ctx, []byte(f.undo), "nft", "-f", "-"); err == nil {
		return nil
	}
	return systemctl(ctx, "reload-or-restart", "nftables")
}
