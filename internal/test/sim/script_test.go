package sim

import (
	"flag"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(1000)
	flag.Parse()
	if err := known.load(); err != nil {
		panic(err)
	}
	code := m.Run()
	if *updateKnown {
		if err := known.save(); err != nil {
			panic(err)
		}
	}
	os.Exit(code)
}

func TestScripts(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			t.Parallel()
			var script Script
			defer logTraceIfVerbose(t, &script)
			datadriven.RunTest(t, path, script.Run)
			known.checkAtEnd(t, script.World)
		})
	}
}

func logTraceIfVerbose(t *testing.T, script *Script) {
	if script.World != nil && datadriven.Verbose() {
		t.Log("\n" + script.World.Trace())
	}
}
