package sim

import (
	"regexp"
	"testing"
	"time"

	"rhid/internal/test/testfile"
)

// promisedTimeToPage returns the first figure in the row of the manual's table for a kind of fault.
func promisedTimeToPage(t *testing.T, row string) time.Duration {
	t.Helper()
	page := testfile.Read(t, ".", "../../../docs/reference/failure-cases.md")
	match := regexp.MustCompile(`(?m)^\| ` + row + ` \| [a-z ]+ (\d+) s `).FindStringSubmatch(page)
	if match == nil {
		t.Fatalf("the manual has no time to a page for a fault that %s", row)
	}
	limit, err := time.ParseDuration(match[1] + "s")
	if err != nil {
		t.Fatal(err)
	}
	return limit
}

func TestFaultsPageWithinTheManualsTime(t *testing.T) {
	const (
		lasting = "lasts"
		brief   = "comes and goes"
		short   = "comes and goes, for less than a second each time"
	)
	alone := []string{"a1"}
	pair := []string{"a1", "a2"}
	for name, tt := range map[string]struct {
		row            string
		nodes, actions []string
	}{
		"every host drops the VIP":     {lasting, nil, []string{"black-hole host all"}},
		"every proxy exits":            {lasting, nil, []string{"exit-proxy all"}},
		"a lone node has no session":   {lasting, alone, []string{"drop-session all"}},
		"a lone node's sessions flap":  {brief, alone, []string{"flap 3s 10s drop-session all"}},
		"a lone node's link flaps":     {brief, alone, []string{"flap 3s 10s silence-link a1"}},
		"the last healthy node's flap": {brief, pair, []string{"exit-proxy a2", "flap 3s 10s drop-session a1"}},
		"every host has gaps":          {short, nil, []string{"flap 800ms 4s black-hole host all"}},
		"every node's sessions flap":   {short, nil, []string{"flap 800ms 4s drop-session all"}},
		"both hosts have gaps":         {short, pair, []string{"flap 800ms 4s black-hole host all"}},
	} {
		t.Run(name, func(t *testing.T) {
			limit := promisedTimeToPage(t, tt.row)
			w := bootDeployment(t, func(s *setup) {
				s.InBandGossip = true
				s.Nodes = tt.nodes
			})
			w.extraSteps = 500 * maxSteps
			scorer := startScorer(w.World)
			w.visits(tt.actions...)
			for deadline := w.Now().Add(2 * time.Minute); !scorer.Paged && w.Now().Before(deadline); {
				w.Advance(time.Second)
			}
			t.Logf("clients have failed for %v", scorer.Unpaged)
			if !scorer.Paged || scorer.Unpaged > limit {
				t.Errorf("paged is %t, and the manual allows %v", scorer.Paged, limit)
			}
		})
	}
}
