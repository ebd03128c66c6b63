package sim

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/test/testfile"
)

// This file compares the scores of the matrix's runs with those of the last release.

const (
	scorecardFile = "testdata/matrix/scorecard.txt"
	worseFile     = "testdata/matrix/worse-runs.txt"

	scorecardHeader = "# What each run of the matrix's sample cost with the last release. maintainers/simulator.md explains the columns.\n"
	// scoreFormat follows the name of a run and a tab.
	scoreFormat = "waited=%s resets=%d lasting=%t failed=%s unpaged=%s paged=%t reported=%s"

	// waitTolerance is one probe interval at rest. Any change of the engine can shift the probes by that much against a later fault.
	waitTolerance = 250 * time.Millisecond
	// exitTolerance replaces it after a proxy's exit, which a node notices without a probe. It is one sample of the clients.
	exitTolerance = sampleInterval
	// reportTolerance is how much later a page may come, and how much further the report may be from the truth.
	reportTolerance = 5 * time.Second
	// pageDue is the failed time after which somebody must have been paged.
	pageDue = 15 * time.Second
)

var (
	recordFlag    = flag.String("record", "", "write the scores of the runs to this file, and do not compare them")
	scorecardFlag = flag.String("scorecard", scorecardFile, "compare the runs with the scores in this file, which -record has written")
)

// scorecard has the score of each run, by its name.
type scorecard map[string]score

// scoreName returns the name of a case's run in a scorecard.
func (c *matrixCase) scoreName() string {
	if c.family == "triples" { // Two seeds may draw the same triple, with different gaps.
		return fmt.Sprint(c.id(false), " ", c.gaps)
	}
	return c.id(false).String()
}

func (s score) String() string {
	return fmt.Sprintf(scoreFormat, s.Waited, s.Resets, s.Lasting, s.Failed, s.Unpaged, s.Paged, s.Reported)
}

func (card scorecard) String() string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(card)) {
		fmt.Fprintf(&text, "%s\t%s\n", name, card[name])
	}
	return text.String()
}

// parseScorecard reads the lines that have a score, and skips the comments.
func parseScorecard(text string) (scorecard, error) {
	card := scorecard{}
	for line := range strings.Lines(text) {
		if strings.TrimSpace(line) == "" || line[0] == '#' {
			continue
		}
		var s score
		var times [4]string
		name, columns, _ := strings.Cut(line, "\t")
		_, err := fmt.Sscanf(columns, scoreFormat, &times[0], &s.Resets, &s.Lasting, &times[1], &times[2], &s.Paged, &times[3])
		for i, d := range []*time.Duration{&s.Waited, &s.Failed, &s.Unpaged, &s.Reported} {
			if err == nil {
				*d, err = time.ParseDuration(times[i])
			}
		}
		if err != nil {
			return nil, fmt.Errorf("%q is not a run's name, a tab and its score: %w", line, err)
		}
		card[name] = s
	}
	return card, nil
}

// parseWorseRuns reads paragraphs, each of which has a reason as a comment, and then the scores of the runs that it explains.
func parseWorseRuns(text string) (scorecard, error) {
	for paragraph := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		if !strings.HasPrefix(paragraph, "# ") {
			return nil, fmt.Errorf("%q has no reason: begin the paragraph with a comment that gives it", paragraph)
		}
	}
	return parseScorecard(text)
}

func readScores(t *testing.T, path string, parse func(string) (scorecard, error)) scorecard {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	card, err := parse(string(text))
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return card
}

// harmSince names what has got worse and can never be accepted, or returns "".
func (s score) harmSince(before score) string {
	switch {
	case s.Lasting && !before.Lasting:
		return "a new lasting outage"
	case before.Paged && !s.Paged && s.Failed > max(pageDue, before.Unpaged):
		return "a lost page"
	default:
		return ""
	}
}

// endsWithProxyExit matches the name of a run whose last fault is one exit of a proxy.
var endsWithProxyExit = regexp.MustCompile(`(^| )proxy-(exits|restarts)@\w+: `)

// toleranceOf returns how much longer a client may wait in the run with a name.
func toleranceOf(name string) time.Duration {
	if endsWithProxyExit.MatchString(name) {
		return exitTolerance
	}
	return waitTolerance
}

// costsSince names what has got worse and may be accepted for a reason.
func (s score) costsSince(before score, tolerance time.Duration) (costs []string) {
	if s.Waited > before.Waited+tolerance {
		costs = append(costs, "a longer wait")
	}
	if s.Resets > before.Resets {
		costs = append(costs, "more resets")
	}
	if s.Paged && s.Unpaged > before.Unpaged+reportTolerance {
		costs = append(costs, "a later page")
	}
	if s.Paged && !before.Paged && s.Failed < alarmBound {
		costs = append(costs, "a needless page")
	}
	if (s.Reported - s.Failed).Abs() > (before.Reported-before.Failed).Abs()+reportTolerance {
		costs = append(costs, "a less true report")
	}
	return costs
}

// compare describes each run that is worse than with the release, unless the list has it and it is no worse than there.
// A run that the release's scorecard lacks is new, and only the known failures judge it.
func (card scorecard) compare(released, listed scorecard) (problems []string, summary string) {
	var worse, better, added int
	for _, name := range slices.Sorted(maps.Keys(card)) {
		now := card[name]
		before, isReleased := released[name]
		if !isReleased {
			added++
			continue
		}
		accepted, isListed := listed[name]
		harm := now.harmSince(before)
		tolerance := toleranceOf(name)
		costs := now.costsSince(before, tolerance)
		if harm != "" || costs != nil {
			worse++
		} else if before.harmSince(now) != "" || before.costsSince(now, tolerance) != nil {
			better++
		}
		switch {
		case harm != "":
			problems = append(problems, fmt.Sprintf("%s, which cannot be listed; it had %s\n%s\t%s", harm, before, name, now))
		case costs != nil && !isListed:
			problems = append(problems, fmt.Sprintf("%s; it had %s\n%s\t%s", strings.Join(costs, " and "), before, name, now))
		case costs != nil && now.costsSince(accepted, tolerance) != nil:
			problems = append(problems, fmt.Sprintf("worse than listed; the list has %s\n%s\t%s", accepted, name, now))
		case costs == nil && isListed:
			problems = append(problems, "no longer worse, so remove it from the list\n"+name)
		}
	}
	return problems, fmt.Sprintf("of %d runs, %d are worse, %d are better, and %d are new", len(card), worse, better, added)
}

// judge records the scores, or compares them with those of the release.
func (card scorecard) judge(t *testing.T) {
	t.Helper()
	if *recordFlag != "" {
		if err := os.WriteFile(*recordFlag, []byte(scorecardHeader+card.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		return
	}
	problems, summary := card.compare(readScores(t, *scorecardFlag, parseScorecard), readScores(t, worseFile, parseWorseRuns))
	t.Log("scorecard: " + summary)
	if problems != nil {
		t.Errorf("correct the engine, or copy a run's line into %s with its reason:\n\n%s", worseFile, strings.Join(problems, "\n\n"))
	}
}

// A run that has left the sample would no longer be compared, so that is no way around the scorecard.
func TestScoredRunsAreInTheSample(t *testing.T) {
	isSampled := map[string]bool{}
	for _, c := range allCases() {
		isSampled[c.scoreName()] = isSampled[c.scoreName()] || c.sampled
	}
	for path, parse := range map[string]func(string) (scorecard, error){scorecardFile: parseScorecard, worseFile: parseWorseRuns} {
		for name := range readScores(t, path, parse) {
			if !isSampled[name] {
				t.Errorf("%s has %q, which is no run of the sample", path, name)
			}
		}
	}
}

func TestScorecardFindsWhatGotWorse(t *testing.T) {
	const s = time.Second
	released := score{Waited: 2 * s, Resets: 4, Failed: 30 * s, Unpaged: 12 * s, Paged: true, Reported: 28 * s}
	with := func(change func(*score)) *score {
		changed := released
		change(&changed)
		return &changed
	}
	slower := with(func(r *score) { r.Waited = 3 * s })
	lasting := with(func(r *score) { r.Lasting = true })
	silent := with(func(r *score) { r.Paged, r.Unpaged = false, r.Failed })
	for name, tt := range map[string]struct {
		now, listed *score
		want        string
	}{
		"same":             {now: with(func(r *score) { r.Waited += 200 * time.Millisecond })},
		"cured":            {now: &score{Waited: s, Failed: 14 * s, Unpaged: 14 * s, Reported: 14 * s}},
		"slower":           {now: slower, want: "a longer wait"},
		"traded":           {now: with(func(r *score) { r.Waited, r.Resets = s, 8 }), want: "more resets"},
		"late page":        {now: with(func(r *score) { r.Unpaged = 18 * s }), want: "a later page"},
		"short report":     {now: with(func(r *score) { r.Reported = 20 * s }), want: "a less true report"},
		"listed":           {now: slower, listed: slower},
		"beyond the list":  {now: with(func(r *score) { r.Waited = 4 * s }), listed: slower, want: "worse than listed"},
		"stale list":       {now: &released, listed: slower, want: "no longer worse"},
		"listed lasting":   {now: lasting, listed: lasting, want: "a new lasting outage, which cannot be listed"},
		"listed lost page": {now: silent, listed: silent, want: "a lost page, which cannot be listed"},
	} {
		listed := scorecard{}
		if tt.listed != nil {
			listed[name] = *tt.listed
		}
		problems, _ := scorecard{name: *tt.now}.compare(scorecard{name: released}, listed)
		if got := strings.Join(problems, ""); !strings.HasPrefix(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestProxyExitHasANarrowerTolerance(t *testing.T) {
	for name, isWorse := range map[string]bool{
		"proxy-exits@a1: reference/ebgp":                       true,
		"crash@a2 + proxy-restarts@a1: reference/ebgp":         true,
		"proxy-exits@a2 + crash@a1: reference/ebgp":            false,
		"proxy-exits-flaps@a1~1s,1s: reference/host-ospf/busy": false,
	} {
		problems, _ := scorecard{name: {Waited: 200 * time.Millisecond}}.compare(scorecard{name: {}}, nil)
		if (problems != nil) != isWorse {
			t.Errorf("%s: a wait of 200 ms more gives %q", name, problems)
		}
	}
}

func TestNewPageForABriefOutageIsWorse(t *testing.T) {
	quiet := score{Failed: 3 * time.Second, Unpaged: 3 * time.Second}
	paged := quiet
	paged.Paged = true
	if diff := cmp.Diff([]string{"a needless page"}, paged.costsSince(quiet, waitTolerance)); diff != "" {
		t.Error(diff)
	}
}

func TestScorecardIsWrittenAsItIsRead(t *testing.T) {
	want := testfile.Read(t, ".", scorecardFile)
	if diff := cmp.Diff(want, scorecardHeader+readScores(t, scorecardFile, parseScorecard).String()); diff != "" {
		t.Error(diff)
	}
}

func TestWorseRunNeedsAReason(t *testing.T) {
	line := scorecard{"crash@a1: pair/ebgp": {}}.String()
	if _, err := parseWorseRuns("# The reason.\n" + line + "\n" + line); err == nil {
		t.Error("a paragraph without a reason is accepted")
	}
}
