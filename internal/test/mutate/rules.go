package main

import (
	"errors"
	"fmt"
	"go/ast"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

const simulatorDir = "internal/test/sim"

// scriptsParagraph ends the comment of a rule. Package rulepage checks its form.
var scriptsParagraph = regexp.MustCompile(`(?s)\nScripts?: (.+)\.\n$`)

// rule is a function whose comment names the scripts that show it.
type rule struct {
	file, function string
	scripts        []string
	mutants        []mutant // inside the function
}

func (r rule) String() string {
	return fmt.Sprintf("%s %s (%s)", r.file, r.function, strings.Join(r.scripts, ", "))
}

// scriptsOf returns the scripts that a function's comment names, or nil if the function is no rule.
func scriptsOf(function *ast.FuncDecl) []string {
	match := scriptsParagraph.FindStringSubmatch(function.Doc.Text())
	if match == nil {
		return nil
	}
	return strings.Fields(strings.ReplaceAll(match[1], ",", " "))
}

// runRules tries every mutant of the rules that match a pattern, and lists those that survive.
func runRules(dir string, o options) error {
	wanted, err := regexp.Compile(o.rules)
	if err != nil {
		return fmt.Errorf("-rules: %w", err)
	}
	all, err := writeOverlay(dir, "")
	if err != nil {
		return err
	}
	rules := slices.DeleteFunc(all.rules, func(r rule) bool { return !wanted.MatchString(r.String()) })
	if len(rules) == 0 {
		return fmt.Errorf("-rules: no rule's file, function or script matches %q", o.rules)
	}
	tests, err := buildRuleTests(dir, rules)
	if err != nil {
		return err
	}
	return checkRules(rules, 1, func(r rule) bool {
		caught := try(r.mutants, r.selectTests(tests), o.budget)
		fmt.Printf("%s: %d of %d mutants caught\n", r, caught, len(r.mutants))
		return caught > 0
	})
}

// checkAllRules is the quick form of runRules, which leaves each rule at its first caught mutant.
func checkAllRules(dir string, rules []rule, budget time.Duration) error {
	tests, err := buildRuleTests(dir, rules)
	if err != nil {
		return err
	}
	return checkRules(rules, runtime.GOMAXPROCS(0), func(r rule) bool {
		own := r.selectTests(tests)
		return slices.ContainsFunc(r.mutants, func(m mutant) bool { return m.try(own, budget) == "" })
	})
}

// checkRules lists the rules for which isTested is false, and returns an error if there is one.
func checkRules(rules []rule, workers int, isTested func(rule) bool) error {
	var untested atomic.Int32
	var group errgroup.Group
	group.SetLimit(workers)
	for _, r := range rules {
		group.Go(func() error {
			if len(r.mutants) == 0 { // It only calculates or assigns values.
				fmt.Printf("%s: has no mutant\n", r)
			} else if !isTested(r) {
				untested.Add(1)
				fmt.Printf("%s: no mutant was caught\n", r)
			}
			return nil
		})
	}
	_ = group.Wait() // no function fails
	fmt.Printf("rules: %d of %d have mutants that all survive their scripts and the table tests\n", untested.Load(), len(rules))
	if untested.Load() > 0 {
		return errors.New("name a script that fails without the rules above, or add a table test")
	}
	return nil
}

// buildRuleTests compiles the tests that some rules need, and runs each once. Each script is a test of its own.
func buildRuleTests(dir string, rules []rule) ([]*test, error) {
	var packages, names []string
	for _, r := range rules {
		packages = append(packages, "./"+filepath.Dir(r.file))
		names = append(names, r.scripts...)
	}
	packages = append(packages, "./"+engineDir, "./"+simulatorDir)
	all, err := listTests(dir, slices.Compact(slices.Sorted(slices.Values(packages)))...)
	if err != nil {
		return nil, err
	}
	var tests []*test
	for _, t := range all {
		switch {
		case t.name == scripts:
			for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
				tests = append(tests, &test{binary: t.binary, dir: t.dir, name: scripts + "/" + name})
			}
		case !strings.HasSuffix(t.dir, simulatorDir):
			t.isShort = true
			tests = append(tests, t)
		}
	}
	return tests, measureAll(tests)
}

// selectTests returns the rule's scripts, and the table tests of its package and of the engine's root.
func (r rule) selectTests(all []*test) []*test {
	return slices.DeleteFunc(slices.Clone(all), func(t *test) bool {
		if script, isScript := strings.CutPrefix(t.name, scripts+"/"); isScript {
			return !slices.Contains(r.scripts, script)
		}
		return !strings.HasSuffix(t.dir, filepath.Dir(r.file)) && !strings.HasSuffix(t.dir, engineDir)
	})
}
