// Package seeds chooses and runs the seeds of the simulators' random tests.
//
// By default a test runs a fixed number of seeds from 1, so that every machine runs the same
// ones. Two environment variables choose others:
//
//	RHID_SEEDS       how many seeds each test runs
//	RHID_FIRST_SEED  the first seed; without RHID_SEEDS, the only one
//
// SIM_SEEDS and the test flag -seed are aliases for them.
package seeds

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
	"time"
)

const (
	countVariable  = "RHID_SEEDS"
	firstVariable  = "RHID_FIRST_SEED"
	workerVariable = "RHID_SEED_WORKER" // set in a child process, which must not start others

	// maxBatch limits the seeds of one child process, and with that the seeds that a panic skips.
	maxBatch = 25
)

//nolint:gochecknoglobals // a flag must be registered before the testing package parses them
var seedFlag = flag.Uint64("seed", 0, "run this seed and print its trace; with "+countVariable+", the first seed")

// Run calls test in a subtest for each seed: 1 to defaultCount, unless the environment chooses
// others, which then run on all cores. A failed seed logs the command that runs it again.
// t must be a top-level test.
func Run(t *testing.T, defaultCount uint64, test func(t *testing.T, seed uint64)) {
	t.Helper()
	first, count := Requested(t)
	if count > 1 && os.Getenv(workerVariable) == "" {
		runInProcesses(t, first, count)
		return
	}
	name := t.Name()
	for i := range cmp.Or(count, defaultCount) {
		seed := first + i
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Cleanup(func() {
				if t.Failed() {
					t.Log("to reproduce:", Command(name, seed, 1))
				}
			})
			test(t, seed)
		})
	}
}

// Single returns the seed if the user asked for exactly one. Tests then log their trace.
func Single(t *testing.T) (seed uint64, ok bool) {
	t.Helper()
	first, count := Requested(t)
	return first, count == 1
}

// Requested returns the seeds that the user asked for. A count of 0 means the test's default.
func Requested(t *testing.T) (first, count uint64) {
	t.Helper()
	first = cmp.Or(number(t, firstVariable), *seedFlag)
	count = cmp.Or(number(t, countVariable), number(t, "SIM_SEEDS"))
	if first > 0 {
		count = max(count, 1)
	}
	return max(first, 1), count
}

// number reads an environment variable, and returns 0 if it is not set. An invalid value fails the test, because a run
// of the default seeds could be mistaken for a long run.
func number(t *testing.T, variable string) uint64 {
	t.Helper()
	text := os.Getenv(variable)
	if text == "" {
		return 0
	}
	n, err := strconv.ParseUint(text, 10, 63)
	if err != nil || n == 0 {
		t.Fatalf("%s=%q: want a positive integer", variable, text)
	}
	return n
}

// runInProcesses runs batches of seeds in child processes, as many at once as -parallel allows.
// Goroutines would not do: a synctest bubble needs GOMAXPROCS=1 (golang/go#78156).
func runInProcesses(t *testing.T, first, count uint64) {
	t.Helper()
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	name := t.Name()
	batch := min(maxBatch, max(1, count/uint64(runtime.GOMAXPROCS(0))))
	for done := uint64(0); done < count; done += batch {
		from := first + done
		n := min(batch, count-done)
		t.Run(fmt.Sprintf("seeds=%d-%d", from, from+n-1), func(t *testing.T) {
			t.Parallel()
			child := exec.CommandContext(t.Context(), binary, "-test.run=^"+name+"$")
			if deadline, ok := t.Deadline(); ok { // a child that hangs must not outlive this process
				child.Args = append(child.Args, "-test.timeout="+time.Until(deadline).String())
			}
			child.Env = append(os.Environ(), "GOMAXPROCS=1", workerVariable+"=1",
				fmt.Sprint(firstVariable, "=", from), fmt.Sprint(countVariable, "=", n))
			if out, err := child.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s\nto run this batch again: %s", err, out, Command(name, from, n))
			}
		})
	}
}

// Command returns the shell command that runs some seeds of a test from anywhere in the module.
func Command(test string, first, count uint64) string {
	pkg := "."
	if info, ok := debug.ReadBuildInfo(); ok && info.Path != "" {
		pkg = strings.TrimSuffix(info.Path, ".test")
	}
	return fmt.Sprintf("%s=%d %s=%d go test -count=1 -v -run '^%s$' %s", firstVariable, first, countVariable, count, test, pkg)
}
