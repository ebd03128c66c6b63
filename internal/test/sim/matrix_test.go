package sim

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/internal/test/sim/seeds"
)

var (
	caseFlag   = flag.String("case", "", "run the cases of the matrix whose `FAULTS: WORLD` has this text, and print their traces")
	faultsFlag = flag.Int("faults", 0, "run only the cases of the matrix with this many faults")
	familyFlag = flag.String("family", "", "run all cases of these families of the matrix, a list with commas")
	shardFlag  = flag.String("shard", "1/1", "run only one part of the selected cases, such as 2/8")
)

const (
	// wholeMatrixVariable, if set, runs every case instead of a sample.
	wholeMatrixVariable = "RHID_WHOLE_MATRIX"

	fixedTriples = 2000

	// matrixBootTime lets a cluster come to rest before its clients start.
	matrixBootTime = 25 * time.Second

	// longRunSteps is what a run of an hour adds to the engines' limit of steps.
	longRunSteps = 10 * maxSteps

	// notRestored is the matrix's own failure: an alarm or a surplus route outlasts all repairs and `rhid failback`.
	notRestored Failure = "not-restored"
)

// allCases returns the cases of some families, or of all.
func allCases(families ...string) (all []*matrixCase) {
	for _, family := range caseFamilies() {
		if len(families) > 0 && !slices.Contains(families, family.name) {
			continue
		}
		for _, c := range family.cases() {
			c.family = family.name
			all = append(all, c)
		}
	}
	return all
}

// isSelected applies the flags. Without -case, -family or the variable, only the sample runs.
func (c *matrixCase) isSelected(shard, shards uint64) bool {
	switch {
	case *faultsFlag != 0 && len(c.faults) != *faultsFlag:
		return false
	case hash("shard", c.id(false).String())%shards != shard-1:
		return false
	case *caseFlag != "":
		return strings.Contains(c.id(true).String(), *caseFlag)
	default:
		return c.sampled || *familyFlag != "" || os.Getenv(wholeMatrixVariable) != ""
	}
}

func TestMatrix(t *testing.T) {
	var shard, shards uint64
	if _, err := fmt.Sscanf(*shardFlag, "%d/%d", &shard, &shards); err != nil || shard < 1 || shard > shards {
		t.Fatalf("-shard is %q; write 2/8 for the second of eight parts", *shardFlag)
	}
	families := strings.FieldsFunc(*familyFlag, func(r rune) bool { return r == ',' })
	for _, name := range families {
		if !slices.ContainsFunc(caseFamilies(), func(f caseFamily) bool { return f.name == name }) {
			t.Fatalf("the matrix has no family %q; maintainers/simulator.md lists them", name)
		}
	}
	cases := slices.DeleteFunc(allCases(families...), func(c *matrixCase) bool { return !c.isSelected(shard, shards) })
	if len(cases) == 0 {
		t.Fatal("no case matches the flags")
	}
	runCases(t, cases, func(id caseID, findings []Finding) bool { return known.check(t, id, findings) }).judge(t)
}

// TestRandomTriples searches new seeds for failures that no known case with fewer faults explains.
func TestRandomTriples(t *testing.T) {
	first, count := seeds.Requested(t)
	if count == 0 {
		runCases(t, tripleCases(1, 20), func(id caseID, findings []Finding) bool { return known.check(t, id, findings) })
		return
	}
	runCases(t, tripleCases(first, count), func(id caseID, findings []Finding) bool {
		for _, failure := range failuresOf(findings) {
			if known.explanation(strings.Split(id.faults, faultSeparator), failure) == nil {
				t.Errorf("%s\n\ta new kind of %s: %v", id, failure, findings)
				return false
			}
		}
		return true
	})
}

// TestRandomFaults runs a single fault, a fault with a duration and a hidden fault for each seed. It reports every lasting
// outage, and any other failure that the same faults are not known to cause.
func TestRandomFaults(t *testing.T) {
	first, count := seeds.Requested(t)
	var cases []*matrixCase
	for i := range cmp.Or(count, 1) {
		cases = append(cases, freshCases(first+i)...)
	}
	cases = slices.DeleteFunc(cases, func(c *matrixCase) bool { return !strings.Contains(c.id(true).String(), *caseFlag) })
	runCases(t, cases, func(id caseID, findings []Finding) bool {
		for _, failure := range failuresOf(findings) {
			if failure == LastingOutage || !known.hasAtAnyDuration(id.faults, failure) {
				t.Errorf("%s\n\t%s: %v", id, failure, findings)
				return false
			}
		}
		return true
	})
}

func TestKnownFailuresAreCases(t *testing.T) {
	exists := map[caseID]bool{}
	for _, c := range allCases() {
		if exists[c.id(false)] && c.family != "triples" { // Two seeds may draw the same triple.
			t.Errorf("two cases have the name %q", c.id(false))
		}
		exists[c.id(false)] = true
		exists[c.id(true)] = true
	}
	for id := range known.cases {
		if id.world != noWorld && !exists[id] {
			if !*updateKnown {
				t.Errorf("%s has %q, which is no case of the matrix", knownFile, id)
			}
			delete(known.cases, id)
		}
	}
}

func TestCaseIsRepeatable(t *testing.T) {
	for _, c := range tripleCases(1, 5) {
		if first, second := c.run(newEngines), c.run(newEngines); first.err != nil || first.trace != second.trace {
			t.Errorf("%s: %v, or two runs differ:\n%s\n\n%s", c.id(false), first.err, first.trace, second.trace)
		}
	}
}

// runCases runs cases on all cores, passes their findings to check one at a time, and logs the totals.
// It returns the scores of the runs.
func runCases(t *testing.T, cases []*matrixCase, check func(caseID, []Finding) bool) scorecard {
	scores := scorecard{}
	const maxTraces = 3
	var (
		mu      sync.Mutex
		workers sync.WaitGroup
		totals  = newMatrixTotals()
		traces  int
	)
	queue := make(chan *matrixCase)
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for c := range queue {
				result := c.run(newEngines)
				mu.Lock()
				if result.err != nil {
					t.Errorf("%s: %v", c.id(false), result.err)
				}
				agrees := check(c.id(false), result.before)
				totals.addCase(c, result.before)
				if c.isRepaired() {
					agrees = check(c.id(true), result.after) && agrees
					totals.addCase(c, result.after)
				}
				totals.addRun(c, &result)
				scores[c.scoreName()] = result.score
				for _, wait := range result.excused {
					t.Logf("excused: %s: %s", c.id(false), wait)
				}
				if *caseFlag != "" || len(cases) == 1 || (!agrees && traces < maxTraces) {
					traces++
					t.Logf("%s\n%+v %+v\n%s", c.id(false), c.setup, c.variation, result.trace)
				}
				mu.Unlock()
			}
		})
	}
	for _, c := range cases {
		queue <- c
	}
	close(queue)
	workers.Wait()
	t.Logf("%d runs\n%s", len(cases), totals)
	return scores
}

type caseResult struct {
	before, after []Finding // before and after the repair
	excused       []ExcusedWait
	score         score
	trace         string
	err           error
}

func (c *matrixCase) isRepaired() bool {
	return slices.ContainsFunc(c.faults, func(f fault) bool { return f.repair != "" })
}

// start returns the case's world at rest, with clients.
func (c *matrixCase) start(driver func(*World) Driver) (*World, error) {
	w, err := c.setup.newWorld(c.seed, driver)
	if err != nil {
		return nil, err
	}
	w.independentFaults = cmp.Or(c.independentFaults, len(c.faults))
	if c.watchFor > 0 || slices.ContainsFunc(c.faults, fault.flaps) {
		w.extraSteps = longRunSteps
	}
	for _, h := range w.Hosts {
		w.after(w.jitter(), func() { w.Start(h) })
	}
	w.Advance(matrixBootTime + w.slowness() + w.jitter())
	w.StartClients()
	return w, nil
}

func (c *matrixCase) run(driver func(*World) Driver) (result caseResult) {
	w, err := c.start(driver)
	if err != nil {
		return caseResult{err: err}
	}
	script := Script{World: w, setup: c.setup}
	act := func(actions string) { result.err = errors.Join(result.err, script.runActions(actions)) }
	reloadWithin := c.reloader(w, act)
	scorer := startScorer(w)

	if c.ordinary != nil {
		c.ordinary.watch(w)
	}
	if c.firstClient > 0 {
		w.delayConnections(time.Hour) // The last fault sets the time.
	}
	for i, f := range c.faults {
		if i > 0 {
			w.Advance(c.gaps[i-1])
		}
		if c.firstClient > 0 && i == len(c.faults)-1 {
			w.delayConnections(c.firstClient)
		}
		reloadWithin(0, 3) // while the nodes notice the fault
		reloadWithin(4, 9) // when one may have stepped down
		act(f.begin)
		reloadWithin(10, 40) // during a lasting alarm, or the hold-down after a fault that has ended
	}
	w.disturbPeriodically(w.Now().Add(c.watchFor))
	w.Advance(cmp.Or(c.watchFor, max(w.watchTime(), c.firstClient+10*time.Second)))
	if w.ConnectionInterval != 0 {
		w.watchLateClients()
	}
	if c.isRepaired() {
		result.before = w.TakeFindings()
	}
	for i := range c.faults {
		if repair := c.faults[(uint64(i)+c.seed>>8)%uint64(len(c.faults))].repair; repair != "" {
			act(repair)
			reloadWithin(3, 14) // during the hold-down
			w.Advance(doubleFaultBound + 5*time.Second)
		}
	}
	w.watchHoldDown()
	act("failback cluster\nwait 1s\nundo failback cluster")  // the end of a fault may leave no trace
	if c.ordinary == nil || c.setup.Firewall == NoFirewall { // The access list of an ordinary day stays, and so does its warning.
		w.awaitRestored()
	}
	result.after = w.TakeFindings()
	if !c.isRepaired() {
		result.before = result.after
	}
	if len(w.Violations) > 0 {
		result.err = errors.Join(result.err, errors.New(w.Violations[0]))
	}
	result.score = scorer.finish(c.setup.services(), slices.Concat(result.before, result.after))
	result.excused = w.TakeExcusedWaits()
	result.trace = w.Trace()
	return result
}

// slowness is the time that a policy may add to a move.
func (w *World) slowness() time.Duration {
	if w.Policy == SlowWAN || w.Policy == SlowReflection {
		return advertisementInterval + 5*time.Second
	}
	return 0
}

// watchTime lets the faults last for longer than any bound of the oracle, and than a hold-down.
func (w *World) watchTime() time.Duration { return lastingBound + 10*time.Second + w.slowness() }

func (w *World) watchHoldDown() {
	for waited := time.Duration(0); waited < lastingBound && w.holdDownRuns(); waited += 5 * time.Second {
		w.Advance(5 * time.Second)
	}
}

// awaitRestored expects the cluster to return to its configured announcers, without an alarm.
func (w *World) awaitRestored() {
	var remains string
	for waited := time.Duration(0); waited < lastingBound+w.slowness(); waited += 3 * time.Second {
		w.Advance(3 * time.Second)
		remains = strings.Join(w.alarms(), ", ")
		for _, vip := range w.VIPs {
			want := vip.conf.announcers
			if vip.conf.perSite {
				want *= len(w.sites)
			}
			if len(vip.announced) != want || !vip.Served() {
				remains += fmt.Sprintf(" routes of %v for %s", vip.announcers(), vip.Prefix)
			}
		}
		if remains == "" {
			return
		}
	}
	w.record(notRestored, NoException, "after all repairs: %s", remains)
}
