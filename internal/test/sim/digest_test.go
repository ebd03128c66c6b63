package sim

import (
	"encoding/binary"
	"flag"
	"fmt"
	"hash/fnv"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"rhid/internal/failover"
)

var (
	digestFile = flag.String("digest", "", "write the digest of each script and of each run of the scorecard to this `file`")
	digestOnly = flag.String("digest-only", "", "with -digest, only the runs whose name matches this `regexp`")
)

// TestDigest writes the file that `make digest` compares between two commits. It does not judge the runs. Without -digest, it checks that a
// few runs give the same digest twice.
func TestDigest(t *testing.T) {
	if *digestFile == "" {
		few := regexp.MustCompile(`^script/drain-onto-`)
		if first, second := digestRuns(t, few), digestRuns(t, few); first != second {
			t.Errorf("the same runs have different digests:\n%s\n%s", first, second)
		}
		return
	}
	only, err := regexp.Compile(*digestOnly)
	if err != nil {
		t.Fatalf("-digest-only: %v", err)
	}
	if err := os.WriteFile(*digestFile, []byte(digestRuns(t, only)), 0o600); err != nil {
		t.Fatal(err)
	}
}

// digestRuns returns a line for each run whose name matches: its name, its number of steps and its digest, with tabs between them.
func digestRuns(t *testing.T, only *regexp.Regexp) string {
	var (
		mu    sync.Mutex
		lines []string
	)
	t.Run("runs", func(t *testing.T) {
		start := func(name string, run func(*testing.T, *digest)) {
			if !only.MatchString(name) {
				return
			}
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				var d digest
				run(t, &d)
				mu.Lock()
				defer mu.Unlock()
				lines = append(lines, fmt.Sprintf("%s\t%d steps\t%016x\n", name, d.steps, d.sum))
			})
		}
		for _, path := range scriptPaths(t) {
			start("script/"+scriptName(path), func(t *testing.T, d *digest) { d.runScript(t, path) })
		}
		for _, c := range allCases() {
			if c.sampled {
				start("matrix/"+c.scoreName(), func(t *testing.T, d *digest) { d.runCase(t, c) })
			}
		}
	})
	if len(lines) == 0 {
		t.Fatalf("no run's name matches %q; the names begin with script/ or matrix/", only)
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// digest is a hash of everything that the engines of one world have returned from Step, with the node and the time of each step.
type digest struct {
	steps  int
	sum    uint64
	buffer []byte
}

func (d *digest) runScript(t *testing.T, path string) {
	script := Script{onCreate: d.watch}
	datadriven.RunTest(t, path, func(t *testing.T, directive *datadriven.TestData) string {
		script.Run(t, directive)
		return directive.Expected // TestScripts compares the output.
	})
}

func (d *digest) runCase(t *testing.T, c *matrixCase) {
	result := c.run(func(w *World) Driver {
		d.watch(w)
		return newEngines(w)
	})
	if result.err != nil {
		t.Error(result.err)
	}
}

func (d *digest) watch(w *World) {
	w.onStep = func(h *Host, effects failover.Effects) {
		d.buffer = binary.AppendUvarint(d.buffer[:0], d.sum)
		d.buffer = appendValue(d.buffer, reflect.ValueOf([]any{h.Name, w.now, effects}))
		d.sum = hashBytes(d.buffer)
		d.steps++
	}
}

func hashBytes(data []byte) uint64 {
	h := fnv.New64a()
	h.Write(data)
	return h.Sum64()
}

// appendValue encodes a value with all that it points to, unexported fields included. It leaves out the names of types and fields, and the
// boundaries of structs, so renaming, moving or embedding them keeps the encoding. Adding or reordering fields changes it.
func appendValue(b []byte, v reflect.Value) []byte {
	switch kind := v.Kind(); {
	case v.CanInt():
		return binary.AppendVarint(b, v.Int())
	case v.CanUint():
		return binary.AppendUvarint(b, v.Uint())
	case v.CanFloat():
		return fmt.Append(b, v.Float(), ";")
	case kind == reflect.Bool:
		return appendBool(b, v.Bool())
	case kind == reflect.String:
		return append(binary.AppendVarint(b, int64(v.Len())), v.String()...)
	case kind == reflect.Struct:
		for i := range v.NumField() {
			b = appendValue(b, v.Field(i))
		}
		return b
	case kind == reflect.Array:
		return appendElements(b, v)
	case v.Type() == reflect.TypeFor[*time.Location](): // It depends on the machine.
		return b
	case v.IsNil(): // In Effects, nil means unchanged, which is not the same as empty.
		return appendBool(b, false)
	case kind == reflect.Pointer || kind == reflect.Interface:
		return appendValue(appendBool(b, true), v.Elem())
	case kind == reflect.Slice:
		return appendElements(appendBool(b, true), v)
	case kind == reflect.Map:
		return appendEntries(appendBool(b, true), v)
	default:
		panic(fmt.Sprintf("the digest cannot encode a %s", v.Type()))
	}
}

func appendBool(b []byte, value bool) []byte {
	if value {
		return append(b, 1)
	}
	return append(b, 0)
}

func appendElements(b []byte, list reflect.Value) []byte {
	b = binary.AppendVarint(b, int64(list.Len()))
	for i := range list.Len() {
		b = appendValue(b, list.Index(i))
	}
	return b
}

// appendEntries encodes a map as the sum of its entries' hashes, which does not depend on their order.
func appendEntries(b []byte, m reflect.Value) []byte {
	var sum uint64
	start := len(b)
	for key, value := range m.Seq2() {
		b = appendValue(appendValue(b[:start], key), value)
		sum += hashBytes(b[start:])
	}
	return binary.AppendUvarint(b[:start], sum)
}
