package programs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"rhid/internal/operate/rollout/rehearsal"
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

// loadRules gives nft a text. On a stage, that changes only the stage's rules.
func loadRules(ctx context.Context, rules []byte) error {
	_, err := run(ctx, rules, "nft", "-f", "-")
	return err
}

// tablesAtBoot returns the tables that a file creates in an empty rule set. It must be called on a stage.
func tablesAtBoot(ctx context.Context, rules []byte) (tables, error) {
	if err := loadRules(ctx, append([]byte("flush ruleset;"), rules...)); err != nil {
		return nil, err
	}
	return runningTables(ctx)
}

// readInstalled returns FirewallFile and its tables.
func readInstalled(ctx context.Context) (rules []byte, created tables, _ error) {
	rules, err := os.ReadFile(FirewallFile)
	if err != nil {
		return nil, nil, err
	}
	err = rehearsal.OnStage(func(*rehearsal.Stage) (err error) {
		created, err = tablesAtBoot(ctx, rules)
		return err
	})
	return rules, created, err
}

// learnedElements matches the elements of a set that the rules fill, or whose elements expire.
var learnedElements = regexp.MustCompile(`(\t\tflags .*(?:dynamic|timeout).*\n(?:\t\t.*\n)*?)\t\telements = \{[^}]*\}\n`)

// differingFrom returns the names of the wanted tables that are missing here, or have other rules.
func (t tables) differingFrom(wanted tables) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if learnedElements.ReplaceAllString(t[name], "$1") != learnedElements.ReplaceAllString(wanted[name], "$1") {
			names = append(names, name)
		}
	}
	return names
}

// FirewallRunsItsFile reports whether the kernel has the tables that FirewallFile creates.
func FirewallRunsItsFile(ctx context.Context) bool {
	rules, wanted, err := readInstalled(ctx)
	if err != nil || !isActive(ctx, "nftables") {
		return false
	}
	running, err := runningTables(ctx)
	// Only a file that flushes the rule set asks for the end of every other table.
	hasSurplus := flushesRuleset.Match(rules) && len(running) > len(wanted)
	return err == nil && !hasSurplus && running.differingFrom(wanted) == nil
}

// RehearseFirewall returns those of some flows that the running rules admit, but that would be dropped after a reload with new rules.
// It returns an error if that reload would leave old rules behind. It changes nothing on the host.
func RehearseFirewall(ctx context.Context, rules []byte, needs []rehearsal.Flow) (lost []rehearsal.Flow, _ error) {
	running, err := runningTables(ctx)
	if err != nil {
		return nil, err
	}
	_, previous, _ := readInstalled(ctx) //nolint:errcheck // a missing or broken file has created no table
	err = rehearsal.OnStage(func(stage *rehearsal.Stage) (err error) {
		lost, err = reload{running: running, previous: previous, rules: rules}.rehearse(ctx, stage, needs)
		return err
	})
	return lost, err
}

// reload is a change of the rules that is played on a stage.
type reload struct {
	running  tables // in the host's kernel
	previous tables // those that the installed file creates
	rules    []byte // the new file
	wanted   tables // those that it creates
}

func (r reload) rehearse(ctx context.Context, stage *rehearsal.Stage, needs []rehearsal.Flow) ([]rehearsal.Flow, error) {
	wanted, err := tablesAtBoot(ctx, r.rules)
	if err != nil {
		return nil, fmt.Errorf("the file could not be loaded at the next boot: %w", err)
	}
	r.wanted = wanted
	if err := r.checkLeftovers(ctx); err != nil {
		return nil, err
	}
	if err := stage.Prepare(needs); err != nil {
		return nil, err
	}
	after, err := stage.Admitted(needs, func() error { return r.loadAfter(ctx) })
	if err != nil {
		return nil, err
	}
	refused := slices.DeleteFunc(slices.Clone(needs), func(f rehearsal.Flow) bool { return after[f] })
	before, err := stage.Admitted(refused, func() error { return r.loadBefore(ctx) })
	return slices.DeleteFunc(refused, func(f rehearsal.Flow) bool { return !before[f] }), err
}

// loadBefore gives the stage the host's tables. It leaves out those that nft can list but not read, as some of iptables-nft are.
func (r reload) loadBefore(ctx context.Context) error {
	if err := loadRules(ctx, []byte("flush ruleset\n")); err != nil {
		return err
	}
	for _, text := range r.running {
		_ = loadRules(ctx, []byte(text)) //nolint:errcheck // see above
	}
	return nil
}

func (r reload) loadAfter(ctx context.Context) error {
	if err := r.loadBefore(ctx); err != nil {
		return err
	}
	if err := loadRules(ctx, r.rules); err != nil {
		return err
	}
	return deleteAbandoned(ctx, r.previous, r.wanted)
}

// deleteAbandoned deletes the tables of a previous file that the new one lacks, which a reload would keep until the next boot.
// It spares a table that another program has changed.
func deleteAbandoned(ctx context.Context, previous, wanted tables) error {
	running, err := runningTables(ctx)
	if err != nil {
		return err
	}
	changed := running.differingFrom(previous)
	for name := range previous {
		if wanted[name] == "" && !slices.Contains(changed, name) {
			err = errors.Join(err, loadRules(ctx, []byte("delete table "+name+"\n")))
		}
	}
	return err
}

// checkLeftovers demands that the reload gives the file's tables the same rules as the next boot does.
func (r reload) checkLeftovers(ctx context.Context) error {
	if err := r.loadAfter(ctx); err != nil {
		return err
	}
	reloaded, err := runningTables(ctx)
	if err != nil {
		return err
	}
	stale := reloaded.differingFrom(r.wanted)
	if stale == nil {
		return nil
	}
	return fmt.Errorf("a reload would keep the old rules of the table %s, because the file does not delete it; "+
		"begin the file with the lines \"table %[1]s\" and \"delete table %[1]s\"", stale[0])
}

// Firewall is one reload of nftables.
type Firewall struct {
	previous tables // those of the file that is replaced
	undo     string // commands for nft
}

// NotePreviousFile must be called before FirewallFile is replaced.
func (f *Firewall) NotePreviousFile(ctx context.Context) {
	_, f.previous, _ = readInstalled(ctx) //nolint:errcheck // a missing or broken file has created no table
}

// Load makes nftables load FirewallFile. It returns an error unless the kernel then has that file's rules.
func (f *Firewall) Load(ctx context.Context) error {
	_, wanted, err := readInstalled(ctx)
	if err != nil {
		return err
	}
	before, err := runningTables(ctx)
	if err != nil {
		return err
	}
	if err := systemctl(ctx, "reload-or-restart", "nftables"); err != nil {
		return err // A rule set is loaded whole or not at all.
	}
	deleteErr := deleteAbandoned(ctx, f.previous, wanted)
	after, err := runningTables(ctx)
	f.undo = commandsToRestore(before, after)
	if differing := after.differingFrom(wanted); err == nil && differing != nil {
		return fmt.Errorf("after the reload, the kernel's table %s is not that of %s; see whether the unit loads another file, "+
			"with systemctl cat nftables, and make that file include this one", differing[0], FirewallFile)
	}
	return errors.Join(deleteErr, err)
}

// Undo returns to the rules that ran before Load. The previous file would not do: the rules may have differed from it, and it would not
// delete a table that the new file has added. That file is only the last resort, for rules that nft can list but not read.
func (f *Firewall) Undo(ctx context.Context) error {
	if f.undo == "" {
		return nil
	}
	if loadRules(ctx, []byte(f.undo)) == nil {
		return nil
	}
	return systemctl(ctx, "reload-or-restart", "nftables")
}
