package compat

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/test/lab"
)

// Set by scripts/record-release.sh.
var (
	recordCommit = flag.String("record", "", "write the fixtures of this released commit")
	recordBinary = flag.String("binary", "", "the binary of that commit")
	recordSource = flag.String("source", "", "the source tree of that commit")
)

func recording() bool { return *recordCommit != "" }

// sourceDir returns the root of the module under test: the release's when recording, else this one.
var sourceDir = sync.OnceValue(func() string {
	if recording() {
		return *recordSource
	}
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		panic(fmt.Errorf("finding the module root: %w", err))
	}
	return strings.TrimSpace(string(out))
})

// fixturePaths returns the path of a fixture in each release that has it. With -short, that is only the latest release.
func fixturePaths(t *testing.T, fixture string) []string {
	t.Helper()
	release := "*"
	if testing.Short() {
		release = lab.LatestRelease
	}
	return glob(t, filepath.Join(releaseDir(t, release), fixture))
}

// forEachRelease runs test with each of the fixturePaths.
func forEachRelease(t *testing.T, fixture string, test func(t *testing.T, path string)) {
	t.Helper()
	if recording() {
		path := filepath.Join("testdata", *recordCommit, fixture)
		check(t, os.RemoveAll(path))
		test(t, path)
		return
	}
	for _, path := range fixturePaths(t, fixture) {
		t.Run(strings.TrimPrefix(path, assembledDir+"/"), func(t *testing.T) { test(t, path) })
	}
}

// withLatestRelease runs test with a fixture that only the latest release has, because it describes an interface and not stored state.
func withLatestRelease(t *testing.T, fixture string, test func(t *testing.T, path string)) {
	t.Helper()
	if recording() {
		forEachRelease(t, fixture, test)
		return
	}
	test(t, filepath.Join(releaseDir(t, lab.LatestRelease), fixture))
}

// facts is a set of one-line statements about a version of rhid.
type facts map[string]bool

func (f facts) addf(format string, args ...any) {
	f[strings.TrimSpace(fmt.Sprintf(format, args...))] = true
}

// addTypes adds the path and type of every field in a stream of JSON values.
func (f facts) addTypes(path, text string) {
	for decoder := json.NewDecoder(strings.NewReader(text)); ; {
		var value any
		if err := decoder.Decode(&value); err != nil {
			if !errors.Is(err, io.EOF) {
				f.addf("%s not JSON", path)
			}
			return
		}
		walkScalars(path+" ", value, false, func(path string, scalar any) { f.addf("%s %T", path, scalar) })
	}
}

// addValues adds the path and value of every field in decoded JSON or YAML.
func (f facts) addValues(path string, value any) {
	walkScalars(path, value, true, func(path string, scalar any) { f.addf("%s = %#v", path, scalar) })
}

func jsonValues(t *testing.T, text string) facts {
	t.Helper()
	var value any
	check(t, json.Unmarshal([]byte(text), &value))
	f := facts{}
	f.addValues("", value)
	return f
}

func walkScalars(path string, value any, indexed bool, visit func(path string, scalar any)) {
	switch value := value.(type) {
	case nil:
	case map[string]any:
		for key, field := range value {
			walkScalars(path+"."+key, field, indexed, visit)
		}
	case []any:
		for i, item := range value {
			index := "[]"
			if indexed {
				index = fmt.Sprintf("[%d]", i)
			}
			walkScalars(path+index, item, indexed, visit)
		}
	default:
		visit(path, value)
	}
}

func (f facts) sorted() []string { return slices.Sorted(maps.Keys(f)) }

func (f facts) missing(want []string) []string {
	return slices.DeleteFunc(slices.Clone(want), func(fact string) bool { return f[fact] })
}

// save writes the facts, except those that match a line of testdata/unpromised.in.
func (f facts) save(t *testing.T, path string) {
	t.Helper()
	promised := f.sorted()
	for _, line := range readLines(t, "testdata/unpromised.in") {
		if !strings.HasPrefix(line, "#") {
			promised = slices.DeleteFunc(promised, regexp.MustCompile(line).MatchString)
		}
	}
	if len(promised) == 0 {
		t.Fatalf("%s: nothing was observed", path)
	}
	writeFile(t, path, strings.Join(promised, "\n")+"\n")
}

// verify fails for each fact in the file that is not in f. When recording, it writes the file.
func (f facts) verify(t *testing.T, path string) {
	t.Helper()
	if recording() {
		f.save(t, path)
	}
	for _, fact := range f.missing(readLines(t, path)) {
		t.Errorf("%s: no longer holds: %s", path, fact)
	}
}

// verifyEventually is verify for a running daemon, which needs time to converge.
func verifyEventually(t *testing.T, path string, observe func() facts) {
	t.Helper()
	if recording() {
		// Keep only the steady state: a transient fact would make the test flaky.
		var last facts
		var since time.Time
		waitFor(t, "a steady state", func() bool {
			if now := observe(); !maps.Equal(now, last) {
				last = now
				since = time.Now()
			}
			return time.Since(since) > 6*time.Second
		})
		last.save(t, path)
		return
	}
	want := readLines(t, path)
	var got facts
	poll(func() bool {
		got = observe()
		return len(got.missing(want)) == 0
	})
	got.verify(t, path)
}

func TestOnlyAdditionsAreCompatible(t *testing.T) {
	released := facts{}
	released.addTypes("status", `{"nodes": [{"name": "a", "load": 1}]}`)
	for _, test := range []struct {
		name, current string
		want          []string
	}{
		{"added", `{"nodes": [{"name": "b", "load": 2, "up": true}]}`, []string{}},
		{"removed", `{"nodes": [{"load": 1}]}`, []string{"status .nodes[].name string"}},
		{"retyped", `{"nodes": [{"name": "a", "load": "1"}]}`, []string{"status .nodes[].load float64"}},
	} {
		current := facts{}
		current.addTypes("status", test.current)
		if diff := cmp.Diff(test.want, current.missing(released.sorted())); diff != "" {
			t.Errorf("%s field (-want +got):\n%s", test.name, diff)
		}
	}
}
