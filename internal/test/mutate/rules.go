package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// rule is a failover rule, broken by hand. In broken, OFF is true while the rule is broken, and $ stands for code.
// mutatedValue(OFF, WRONG, $) replaces a value that is no condition.
type rule struct{ script, file, code, broken string }

// rules are relative to internal/failover. Each must fail the script of its name, or the test if it names one.
// A rule that names a random test is so basic that random faults must find its absence too.
//
//nolint:gochecknoglobals // a constant table
var rules = slices.Concat(evidenceRules, searchRules, handoverRules, engineRules, tableRules)

// breakRules adds the switches of a file's rules, and describes each in mutants.
func breakRules(path, source string, mutants []mutant) (string, error) {
	for i, r := range rules {
		if filepath.Join(engineDir, r.file) != path {
			continue
		}
		if count := strings.Count(source, r.code); count != 1 {
			return "", fmt.Errorf("rule %s: %s has %q %d times, want once", r.script, path, r.code, count)
		}
		mutants[i] = mutant{id: i + 1, position: path, change: r.script, script: r.script}
		broken := strings.NewReplacer("$", r.code, "OFF", fmt.Sprintf("mutated(%d)", i+1)).Replace(r.broken)
		source = strings.Replace(source, r.code, broken, 1)
	}
	return source, nil
}
