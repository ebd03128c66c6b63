// Command mutate is the mutation test of the failover engine and the election. Run it with `make mutate`.
//
// It compiles all mutants into one set of test binaries, where an environment variable selects one
// (mutant schemata). Tools that rebuild for each mutant take hours, because the simulators that catch
// most of them are other packages. Each mutant runs only against the tests that reach it.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	engineDir = "internal/failover"
	minCaught = 90 // percent
)

type options struct {
	count  int
	seed   uint64
	only   string
	pkg    string
	rules  string
	waits  bool
	match  string
	budget time.Duration
}

func main() {
	var o options
	flag.IntVar(&o.count, "n", 200, "how many generated mutants to try")
	flag.Uint64Var(&o.seed, "seed", 1, "selects them")
	flag.StringVar(&o.only, "only", "", "try these IDs instead, separated by commas")
	flag.StringVar(&o.pkg, "package", "", "try every mutant of this directory instead, against its own tests only")
	flag.StringVar(&o.rules, "rules", "", "try every mutant of the rules whose file, function or script matches this regular expression")
	flag.BoolVar(&o.waits, "waits", false, "remove the limit of each wait instead, and expect a fast test to fail")
	flag.StringVar(&o.match, "match", "", "with -waits, try only the waits whose file, function or code matches this regular expression")
	flag.DurationVar(&o.budget, "budget", time.Hour, "the test time after which a mutant counts as a survivor")
	flag.Parse()
	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(1)
	}
}

func run(o options) error {
	dir, err := os.MkdirTemp("", "mutate")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // temporary
	if o.pkg != "" {
		return runPackage(dir, filepath.Clean(o.pkg), o)
	}
	if o.rules != "" {
		return runRules(dir, o)
	}
	if o.waits {
		return runWaits(dir, o.match)
	}
	all, err := writeOverlay(dir, "")
	if err != nil {
		return err
	}
	var rulesErr error
	if o.only == "" {
		rulesErr = checkAllRules(dir, all.rules, o.budget)
	}
	tests, err := buildTests(dir, "./"+engineDir+"/...", "./services", "./internal/dns/steering", "./internal/test/sim/...")
	if err != nil {
		return err
	}
	generated := choose(all.mutants, o)
	caught := try(generated, tests, o.budget)
	fmt.Printf("generated: %d of %d caught (%d possible)\n", caught, len(generated), len(all.mutants))
	if 100*caught < minCaught*len(generated) {
		return errors.Join(rulesErr, fmt.Errorf("want %d %% of the generated mutants caught", minCaught))
	}
	return rulesErr
}

// runPackage tries the mutants of one package against its own tests. It takes only seconds, because it leaves out the
// simulators.
func runPackage(dir, pkg string, o options) error {
	all, err := writeOverlay(dir, pkg)
	if err != nil {
		return err
	}
	tests, err := buildTests(dir, "./"+pkg)
	if err != nil {
		return err
	}
	generated := all.mutants
	if o.only != "" {
		generated = choose(generated, o)
	}
	fmt.Printf("%s: %d of %d caught by its own tests\n", pkg, try(generated, tests, o.budget), len(generated))
	return nil
}

func choose(all []mutant, o options) []mutant {
	if o.only != "" {
		return slices.DeleteFunc(all, func(m mutant) bool { return !slices.Contains(strings.Split(o.only, ","), strconv.Itoa(m.id)) })
	}
	rand.New(rand.NewPCG(o.seed, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(o.count, len(all))]
}

// try runs the tests against each mutant. It prints the mutants that survive, and returns how many were caught.
func try(mutants []mutant, tests []*test, budget time.Duration) (caught int) {
	killed := make([]bool, len(mutants))
	var group errgroup.Group
	group.SetLimit(runtime.GOMAXPROCS(0))
	for i, m := range mutants {
		group.Go(func() error {
			outcome := m.try(tests, budget)
			killed[i] = outcome == ""
			if !killed[i] {
				fmt.Printf("%d %s: %s (%s)\n", m.id, m.position, m.change, outcome)
			}
			return nil
		})
	}
	_ = group.Wait() // no function fails
	return len(slices.DeleteFunc(killed, func(k bool) bool { return !k }))
}

// writeOverlay writes the mutated sources and overlay.json into dir. If pkg is set, only that package is mutated.
func writeOverlay(dir, pkg string) (*mutations, error) {
	var all mutations
	files := overlay{dir: dir, replace: map[string]string{}}
	err := forEachSource(func(path, source string) (err error) {
		if pkg != "" && filepath.Dir(path) != pkg {
			return nil
		}
		if source, err = all.instrument(path, source); err != nil {
			return err
		}
		return files.add(path, source)
	})
	if err != nil {
		return nil, err
	}
	return &all, files.save()
}

// forEachSource calls use for each Go file of the engine and the election that is not a test.
func forEachSource(use func(path, source string) error) error {
	visit := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return use(path, string(text))
	}
	return errors.Join(filepath.WalkDir(engineDir, visit), filepath.WalkDir("services", visit))
}

// overlay is the set of files that the compiler reads in place of the real ones.
type overlay struct {
	dir     string
	replace map[string]string
}

// add replaces a file, and gives its package the switches of the mutants.
func (o overlay) add(path, source string) error {
	pkg := filepath.Dir(path)
	switches := fmt.Sprintf(switchSource, filepath.Base(pkg), maxMutants)
	return errors.Join(o.write(path, source), o.write(filepath.Join(pkg, "mutant_switch.go"), switches))
}

func (o overlay) write(path, source string) error {
	o.replace[path] = filepath.Join(o.dir, strings.ReplaceAll(path, "/", "-"))
	return os.WriteFile(o.replace[path], []byte(source), 0o600)
}

func (o overlay) save() error {
	text, err := json.Marshal(map[string]map[string]string{"Replace": o.replace})
	return errors.Join(err, os.WriteFile(filepath.Join(o.dir, "overlay.json"), text, 0o600))
}
