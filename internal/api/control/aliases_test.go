package control

import (
	"encoding/json"
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/services"
)

// jsonLeaves maps each path in the JSON encoding of v to its value.
func jsonLeaves(t *testing.T, v any) map[string]any {
	t.Helper()
	var tree any
	transcode(t, v, &tree)
	leaves := map[string]any{}
	var walk func(path string, node any)
	walk = func(path string, node any) {
		switch node := node.(type) {
		case map[string]any:
			for key, child := range node {
				walk(path+"."+key, child)
			}
		case []any:
			for i, child := range node {
				walk(path+"."+strconv.Itoa(i), child)
			}
		default:
			leaves[path] = node
		}
	}
	walk("", tree)
	return leaves
}

func transcode(t *testing.T, from, into any) {
	t.Helper()
	data, err := json.Marshal(from)
	if err == nil {
		err = json.Unmarshal(data, into)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestAnswersHaveOldAndCurrentFields(t *testing.T) {
	recorded, err := os.ReadFile("testdata/answers-0b7fce8.json")
	if err != nil {
		t.Fatal(err)
	}
	answers := sampleAnswers()
	for name, answer := range answers {
		answers[name] = WithAliases(answer)
	}
	got := jsonLeaves(t, answers)
	// Three fields kept their name and changed their type.
	notRestored := regexp.MustCompile(`\.(communities|large_communities|origin)\b`)
	for path, want := range jsonLeaves(t, json.RawMessage(recorded)) {
		if got[path] != want && !notRestored.MatchString(path) {
			t.Errorf("%s = %v, at 0b7fce8 it was %v", path, got[path], want)
		}
	}
	for path, want := range jsonLeaves(t, sampleAnswers()) {
		if got[path] != want {
			t.Errorf("%s = %v, without aliases it is %v", path, got[path], want)
		}
	}
}

// encoding/json matches names in any case, so a client reads "Counts" over "counts".
func TestAliasesDoNotChangeWhatAClientDecodes(t *testing.T) {
	var want, got []CheckState
	transcode(t, sample[[]CheckState](), &want)
	transcode(t, WithAliases(want), &got)
	if diff := cmp.Diff(jsonLeaves(t, want), jsonLeaves(t, got)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestReadinessOfCandidates(t *testing.T) {
	for _, tt := range []struct {
		candidate services.Candidate
		want      string
	}{
		{services.Candidate{Fitness: services.Unknown}, "unknown"},
		{services.Candidate{Fitness: services.Out, Reason: services.Reason{Code: services.CodeNodeAbsent}}, "unknown"},
		{services.Candidate{Fitness: services.Out}, "down"},
		{services.Candidate{Fitness: services.Stuck}, "standby"},
		{services.Candidate{Fitness: services.Drained}, "standby"},
		{services.Candidate{Fitness: services.Trial}, "standby"},
		{services.Candidate{Fitness: services.Ready}, "ready"},
	} {
		if got := aliasCandidate(tt.candidate).Readiness; got != tt.want {
			t.Errorf("fitness %s: readiness %s, want %s", tt.candidate.Fitness, got, tt.want)
		}
	}
}
