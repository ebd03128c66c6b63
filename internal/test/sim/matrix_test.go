package sim

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"rhid/internal/test/sim/seeds"
)

var (
	caseFlag   = flag.String("case", "", "run the cases of the matrix whose `FAULTS: WORLD` has this text, and print their traces")
	faultsFlag = flag.Int("faults", 0, "run only the cases of the matrix with this many faults")
)

const (
	// wholeMatrixVariable, if set, runs every case instead of a sample.
	wholeMatrixVariable = "RHID_WHOLE_MATRIX"

	fixedTriples = 2000

	// notRestored is the matrix's own failure: an alarm or a surplus route outlasts all repairs and `rhid failback`.
	notRestored Failure = "not-restored"
)

func allCases() []*matrixCase {
	return slices.Concat(singleCases(), pairCases(), tripleCases(1, fixedTriples), chosenCases())
}

// inSample has every single fault of every cluster under one policy, every kind of client at the pair and for a stall
// between two announcers, and a few of the other cases.
func (c *matrixCase) inSample() bool {
	if len(c.faults) > 1 {
		return c.seed%200 == 0 || strings.HasSuffix(c.world, chosenSuffix)
	}
	cluster, _, _ := strings.Cut(c.world, "/")
	if strings.Count(c.world, "/") > 1 { // it names its clients
		return cluster == "pair" || (cluster == "two-announcers" && strings.HasPrefix(c.faults[0].name, "router-stalls"))
	}
	return c.setup.Policy == policies[hash(cluster, c.faults[0].name)%uint64(len(policies))]
}

func TestMatrix(t *testing.T) {
	cases := slices.DeleteFunc(allCases(), func(c *matrixCase) bool {
		if *faultsFlag != 0 && len(c.faults) != *faultsFlag {
			return true
		}
		if *caseFlag != "" {
			return !strings.Contains(c.id(true).String(), *caseFlag)
		}
		return os.Getenv(wholeMatrixVariable) == "" && !c.inSample()
	})
	if len(cases) == 0 {
		t.Fatalf("no case matches %q", *caseFlag)
	}
	runCases(t, cases, func(id caseID, findings []Finding) bool { return known.check(t, id, findings) })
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

func TestKnownFailuresAreCases(t *testing.T) {
	exists := map[caseID]bool{}
	for _, c := range allCases() {
		exists[c.id(false)], exists[c.id(true)] = true, true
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
func runCases(t *testing.T, cases []*matrixCase, check func(caseID, []Finding) bool) {
	const maxTraces = 3
	var (
		mu      sync.Mutex
		workers sync.WaitGroup
		totals  matrixTotals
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
				totals.add(len(c.faults), result.before)
				if c.isRepaired() {
					agrees = check(c.id(true), result.after) && agrees
					totals.add(len(c.faults), result.after)
				}
				totals.row(len(c.faults))["terminal resets"] += result.resets
				if *caseFlag != "" || len(cases) == 1 || (!agrees && traces < maxTraces) {
					traces++
					t.Logf("%s\n%+v\n%s", c.id(false), c.setup, result.trace)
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
	t.Logf("%d runs\n%s", len(cases), &totals)
}

type caseResult struct {
	before, after []Finding // the repair
	resets        int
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
	w.independentFaults = len(c.faults)
	for _, h := range w.Hosts {
		w.after(w.jitter(), func() { w.Start(h) })
	}
	w.Advance(25*time.Second + w.slowness() + w.jitter())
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

	for i, f := range c.faults {
		if i > 0 {
			w.Advance(c.gaps[i-1])
		}
		act(f.begin)
	}
	w.watch()
	if c.isRepaired() {
		result.before = w.TakeFindings()
	}
	for i := range c.faults {
		if repair := c.faults[(uint64(i)+c.seed>>8)%uint64(len(c.faults))].repair; repair != "" {
			act(repair)
			w.Advance(doubleFaultBound + 5*time.Second)
		}
	}
	w.watchHoldDown()
	act("failback cluster\nwait 1s\nundo failback cluster") // the end of a fault may leave no trace
	w.awaitRestored()
	result.after = w.TakeFindings()
	if !c.isRepaired() {
		result.before = result.after
	}
	if len(w.Violations) > 0 {
		result.err = errors.Join(result.err, errors.New(w.Violations[0]))
	}
	for _, service := range c.setup.services() {
		result.resets += w.takeResets(service)
	}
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

// watch lets the faults last for longer than any bound of the oracle, and than a hold-down.
func (w *World) watch() {
	w.Advance(lastingBound + 10*time.Second + w.slowness())
}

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

// matrixTotals counts the cases with each kind of failure, by the number of faults.
type matrixTotals [3]map[string]int

var totalColumns = []string{"cases", "failing", "lasting outages", "late recoveries", "needless moves", "untrue reports", "not restored",
	"unobservable", "lasting, alarmed", "terminal resets"}

func (m *matrixTotals) add(faults int, findings []Finding) {
	columns := map[string]bool{"cases": true}
	for _, failure := range failuresOf(findings) {
		columns["failing"], columns[columnOf(failure)] = true, true
	}
	for _, f := range findings {
		columns["unobservable"] = columns["unobservable"] || f.Exception == Unobservable
		columns["lasting, alarmed"] = columns["lasting, alarmed"] || (f.Exception == Alarmed && f.Failure == LastingOutage)
	}
	for column, counts := range columns {
		if counts {
			m.row(faults)[column]++
		}
	}
}

func (m *matrixTotals) row(faults int) map[string]int {
	if m[faults-1] == nil {
		m[faults-1] = map[string]int{}
	}
	return m[faults-1]
}

func columnOf(failure Failure) string {
	switch failure {
	case LastingOutage:
		return "lasting outages"
	case LateRecovery:
		return "late recoveries"
	case NeedlessMove, RestlessRoutes, IgnoredDrain:
		return "needless moves"
	case notRestored:
		return "not restored"
	default:
		return "untrue reports"
	}
}

func (m *matrixTotals) String() string {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(table, "faults\t%s\t\n", strings.Join(totalColumns, "\t"))
	for row, counts := range m {
		fmt.Fprint(table, row+1, "\t")
		for _, column := range totalColumns {
			fmt.Fprint(table, counts[column], "\t")
		}
		fmt.Fprintln(table)
	}
	table.Flush() //nolint:errcheck // into a strings.Builder
	return b.String()
}
