package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// unitScript defines which tests `make unit` runs.
const unitScript = "scripts/run-unit.sh"

// runWaits removes the limit of each wait that matches a pattern, one at a time, and expects a fast test to fail.
func runWaits(dir, pattern string) error {
	wanted, err := regexp.Compile(pattern)
	if err != nil {
		return fmt.Errorf("-match: %w", err)
	}
	files := overlay{dir: dir, replace: map[string]string{}}
	waits, err := findWaits(files.add)
	if err := errors.Join(err, files.save()); err != nil {
		return err
	}
	waits = slices.DeleteFunc(waits, func(w wait) bool { return !wanted.MatchString(w.String()) })
	if len(waits) == 0 {
		return fmt.Errorf("-match: no wait matches %q", pattern)
	}
	tests, err := buildFastTests(dir)
	if err != nil {
		return err
	}
	var survivors atomic.Int32
	var group errgroup.Group
	group.SetLimit(runtime.GOMAXPROCS(0))
	for _, w := range waits {
		group.Go(func() error {
			if reaching := w.selectTests(tests); !slices.ContainsFunc(reaching, w.isCaughtBy) {
				survivors.Add(1)
				fmt.Printf("%s (%d tests reach the limit)\n", w, len(reaching))
			}
			return nil
		})
	}
	_ = group.Wait() // no function fails
	fmt.Printf("waits: %d of %d caught by a fast test\n", len(waits)-int(survivors.Load()), len(waits))
	if survivors.Load() > 0 {
		return errors.New("add a script or a table test that fails if the waits above never end")
	}
	return nil
}

// findWaits returns the waits of the engine and the election. It passes each file that has any to replace, with their switches.
func findWaits(replace func(path, source string) error) (waits []wait, err error) {
	err = forEachSource(func(path, source string) (err error) {
		if filepath.Dir(path) == engineDir+"/timing" { // This package implements the waits of all others.
			return nil
		}
		edited := ""
		if edited, waits, err = instrumentWaits(path, source, waits); err != nil || edited == source {
			return err
		}
		return replace(path, edited)
	})
	return waits, err
}

// buildFastTests returns the tests that `make unit` runs of the engine, the election and the simulator. Each script is a test of its own.
func buildFastTests(dir string) ([]*test, error) {
	slow, err := readSlowTests()
	if err != nil {
		return nil, err
	}
	all, err := listTests(dir, "./"+engineDir+"/...", "./services", "./"+simulatorDir)
	if err != nil {
		return nil, err
	}
	var fast []*test
	for _, t := range all {
		names := []string{t.name}
		if slow.MatchString(t.name) {
			continue
		}
		if t.name == scripts {
			if names, err = listScripts(t.dir); err != nil {
				return nil, err
			}
		}
		for _, name := range names {
			fast = append(fast, &test{binary: t.binary, dir: t.dir, name: name, isShort: true})
		}
	}
	return fast, measureAll(fast)
}

// readSlowTests returns the pattern of the tests that `make unit` skips.
func readSlowTests() (*regexp.Regexp, error) {
	text, err := os.ReadFile(unitScript)
	if err != nil {
		return nil, err
	}
	found := regexp.MustCompile(`(?m)^generated='(.+)'$`).FindSubmatch(text)
	if found == nil {
		return nil, fmt.Errorf("%s does not set the variable generated", unitScript)
	}
	return regexp.Compile("^(" + string(found[1]) + ")$")
}

// listScripts returns the name of each script's subtest.
func listScripts(pkg string) (names []string, err error) {
	paths, err := filepath.Glob(filepath.Join(pkg, "testdata", "*.txt"))
	for _, path := range paths {
		names = append(names, scripts+"/"+strings.TrimSuffix(filepath.Base(path), ".txt"))
	}
	return names, err
}

// selectTests returns the tests in which the wait reaches its limit. The quickest come first, but a script that the
// wait's file names is so likely to fail that it goes before the other scripts.
func (w wait) selectTests(all []*test) []*test {
	tests := slices.DeleteFunc(slices.Clone(all), func(t *test) bool { return t.reaches[w.id] == 0 })
	cost := func(t *test) time.Duration {
		if strings.Contains(w.source, filepath.Base(t.name)) {
			return t.took / 50
		}
		return t.took
	}
	slices.SortStableFunc(tests, func(a, b *test) int { return cmp.Compare(cost(a), cost(b)) })
	return tests
}

// isCaughtBy reports whether a test fails or hangs if the wait has no limit.
func (w wait) isCaughtBy(t *test) bool {
	return t.run(3*t.took+time.Minute, "RHID_MUTANT="+strconv.Itoa(w.id)) != nil
}
