package sim

import (
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"rhid/internal/failover"
	"rhid/internal/test/sim/seeds"
)

// meanEvaluationPause is the mean time between two extra evaluations of a node.
const meanEvaluationPause = 300 * time.Millisecond

// TestRandomEvaluations runs each script while the nodes also evaluate their services at random moments, and expects the recorded output.
// The rules schedule their own evaluations, so a difference shows a rule that has not asked for one which it needs.
func TestRandomEvaluations(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	seed, _ := seeds.Requested(t)
	for _, path := range paths {
		name := strings.TrimSuffix(filepath.Base(path), ".txt")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var script Script
			defer logTraceIfVerbose(t, &script)
			datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
				output := script.Run(t, d)
				if d.Cmd == "world" {
					evaluateAtRandom(script.World, rand.New(rand.NewPCG(seed, hash(name))))
				}
				if withoutCounts(output) == withoutCounts(d.Expected) {
					return d.Expected
				}
				return output
			})
		})
	}
}

// withoutCounts removes the numbers of attempts that an alarm quotes. They are those of the moment of an evaluation.
func withoutCounts(output string) string {
	return regexp.MustCompile(`\d+ of \d+ new`).ReplaceAllString(output, "new")
}

// evaluateAtRandom has the nodes evaluate their services for as long as the world runs. It repeats the last read-back
// of their routes, which tells an engine nothing new.
func evaluateAtRandom(w *World, random *rand.Rand) {
	pause := time.Duration(random.ExpFloat64() * float64(meanEvaluationPause) / float64(len(w.Hosts)))
	w.after(pause, func() {
		commandIsOnItsWay := w.Now().Sub(w.lastEvent) < sampleInterval // Any event would bring it to the node early.
		if n := w.driver.(*engines).nodes[oneOf(random, w.Hosts...)]; n.running() && !commandIsOnItsWay {
			unchanged := failover.ExportsChanged{}
			for vip, state := range n.vips {
				unchanged[vip.Prefix] = state.status
			}
			n.deliver(unchanged)
		}
		evaluateAtRandom(w, random)
	})
}
