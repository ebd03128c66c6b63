package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// scripts is the test that runs the simulator's scripts.
const scripts = "TestScripts"

// test is a top-level test or one script, with its duration and the mutants that it reaches, measured while no mutant is in effect.
type test struct {
	binary, dir, name string
	isShort           bool // The test runs with -short, as in `make unit`.
	took              time.Duration
	reaches           []byte // indexed by mutant ID; 1 if the test runs the mutant's code
}

// buildTests compiles the packages with the overlay in dir, and runs each test once.
func buildTests(dir string, patterns ...string) ([]*test, error) {
	tests, err := listTests(dir, patterns...)
	if err != nil {
		return nil, err
	}
	return tests, measureAll(tests)
}

// listTests compiles the packages with the overlay in dir, and returns their top-level tests.
func listTests(dir string, patterns ...string) (tests []*test, err error) {
	dirs, err := output(".", "go", append([]string{"list", "-f", "{{if or .TestGoFiles .XTestGoFiles}}{{.Dir}}{{end}}"}, patterns...)...)
	if err != nil {
		return nil, err
	}
	if err := compile(dir, patterns); err != nil {
		return nil, err
	}
	for pkg := range strings.FieldsSeq(dirs) {
		binary := filepath.Join(dir, filepath.Base(pkg)+".test")
		names, err := output(pkg, binary, "-test.list", "^(Test|Fuzz)")
		if err != nil {
			return nil, err
		}
		for name := range strings.FieldsSeq(names) {
			tests = append(tests, &test{binary: binary, dir: pkg, name: name})
		}
	}
	return tests, nil
}

func measureAll(tests []*test) error {
	var group errgroup.Group
	group.SetLimit(runtime.GOMAXPROCS(0))
	for _, t := range tests {
		group.Go(t.measure)
	}
	return group.Wait()
}

// compile writes the test binaries of some packages into dir, with the overlay that it has.
func compile(dir string, patterns []string) error {
	_, err := output(".", "go", append([]string{"test", "-vet=off", "-overlay", dir + "/overlay.json", "-c", "-o", dir}, patterns...)...)
	return err
}

func output(dir, program string, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", cmd, err)
	}
	return string(out), nil
}

func (t *test) measure() error {
	hits := t.binary + "." + filepath.Base(t.name)
	began := time.Now()
	err := os.WriteFile(hits, make([]byte, maxMutants), 0o600)
	if err == nil {
		err = t.run(time.Hour, "RHID_MUTANT_HITS="+hits)
	}
	t.took = time.Since(began)
	if err != nil {
		return fmt.Errorf("%s fails without a mutant: %w", t.name, err)
	}
	t.reaches, err = os.ReadFile(hits)
	return err
}

func (t *test) run(limit time.Duration, variable string) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, t.binary, "-test.failfast", "-test.short="+strconv.FormatBool(t.isShort), "-test.run", t.pattern())
	cmd.Dir = t.dir
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", variable)
	if out, err := cmd.CombinedOutput(); err != nil {
		if ctx.Err() != nil { // on an overloaded machine, the mutant may not be the cause
			fmt.Printf("%s: %s timed out, which counts as caught\n", variable, t.name)
		}
		return fmt.Errorf("%w\n%.2000s", err, out)
	}
	return nil
}

// try returns "" if a test fails or hangs with the mutant. Otherwise it says how many tests the mutant has survived.
func (m mutant) try(all []*test, budget time.Duration) string {
	tests := slices.DeleteFunc(slices.Clone(all), func(t *test) bool { return t.reaches[m.id] == 0 })
	cost := func(t *test) time.Duration {
		if t.name == scripts { // this test is slow, but catches the most mutants, so it runs early
			return t.took / 50
		}
		return t.took
	}
	slices.SortStableFunc(tests, func(a, b *test) int { return cmp.Compare(cost(a), cost(b)) })
	for i, t := range tests {
		budget -= t.took
		if budget < 0 {
			return fmt.Sprintf("survived %d of the %d tests that reach it", i, len(tests))
		}
		if t.run(3*t.took+10*time.Second, "RHID_MUTANT="+strconv.Itoa(m.id)) != nil {
			return ""
		}
	}
	return fmt.Sprintf("survived the %d tests that reach it", len(tests))
}

// pattern selects exactly this test.
func (t *test) pattern() string { return "^" + strings.ReplaceAll(t.name, "/", "$/^") + "$" }
