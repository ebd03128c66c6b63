package latency

import (
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/dns/policy"
)

var silent = Measurement{Silent: true}

func between(lowMS, highMS Microseconds) Measurement {
	return Measurement{Min: lowMS * 1000, Median: (lowMS + highMS) * 500, Max: highMS * 1000}
}

func steady(ms Microseconds) Measurement { return between(ms, ms) }

// reportsOf has one node for each of bj, sh and gz, as far as there are measurements.
func reportsOf(measurements ...Measurement) (reports []*Report) {
	for i, m := range measurements {
		reports = append(reports, &Report{
			Resolvers: []Resolver{{resolver, 10}},
			Paths:     []PathResults{{defaults().Paths[i], map[netip.Addr]Measurement{resolver: m}}},
		})
	}
	return reports
}

// order describes the resolver's choice, such as "bj<sh" if bj is faster.
func order(paths []policy.Path, target Target) string {
	var pairs []string
	for i, set := range target.Faster {
		for j, path := range paths {
			if set&(1<<j) != 0 {
				pairs = append(pairs, path.Site+"<"+paths[i].Site)
			}
		}
	}
	return strings.Join(pairs, " ")
}

func TestChoice(t *testing.T) {
	type round = []Measurement
	bjFaster := round{steady(20), steady(60)}
	for name, c := range map[string]struct {
		rounds []round
		want   string
	}{
		"clear margin":           {[]round{bjFaster}, "bj<sh"},
		"below the margin":       {[]round{{steady(76), steady(100)}}, ""},
		"below the least margin": {[]round{{steady(1), steady(5)}}, ""},
		"one slow round":         {[]round{{between(20, 50), steady(60)}}, ""},
		"kept while close":       {[]round{bjFaster, {steady(60), steady(50)}}, "bj<sh"},
		"kept in a spike":        {[]round{bjFaster, {between(20, 900), steady(60)}}, "bj<sh"},
		"lasting change":         {[]round{bjFaster, {steady(90), steady(60)}}, "sh<bj"},
		"silent":                 {[]round{bjFaster, {silent, silent}}, ""},
		"silent for one site":    {[]round{bjFaster, {steady(20), silent}}, ""},
		"site restarts":          {[]round{bjFaster, {steady(20)}}, "bj<sh"},
		"second best":            {[]round{{steady(90), steady(50), steady(20)}}, "sh<bj gz<bj gz<sh"},
		"tie":                    {[]round{{steady(20), steady(22), steady(90)}}, "bj<gz sh<gz"},
		"no cycle":               {[]round{{steady(20), steady(40), steady(80)}, {steady(60), steady(50), steady(42)}}, "gz<bj"},
	} {
		table := &Table{}
		for _, r := range c.rounds {
			table = Choose(table, reportsOf(r...), defaults())
		}
		if got := order(table.Paths, table.Entries[0].Target); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestJitterChangesNoChoice(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	s := defaults()
	table := &Table{}
	var windows [2]window
	for round := range 24 * time.Hour / s.Interval {
		for i := range windows {
			windows[i].add(80*time.Millisecond+time.Duration(random.Int64N(int64(40*time.Millisecond))), true, s.Rounds)
		}
		table = Choose(table, reportsOf(windows[0].measurement(s.Rounds), windows[1].measurement(s.Rounds)), s)
		if e := table.Entries[0]; e.Faster != nil {
			t.Fatalf("round %d: %+v", round, e)
		}
	}
}

func TestSiteIsAsFastAsItsBestNode(t *testing.T) {
	var reports []*Report
	for _, m := range []Measurement{silent, steady(90), steady(20), {}, silent} {
		reports = append(reports, reportsOf(m)...)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		random.Shuffle(len(reports), func(i, j int) { reports[i], reports[j] = reports[j], reports[i] })
		if got := Choose(&Table{}, reports, defaults()).Entries[0].Paths[0].Measurement; got != steady(20) {
			t.Fatalf("measurement %+v, want 20 ms", got)
		}
	}
}

func TestUnreportedDataExpires(t *testing.T) {
	s := defaults()
	withoutSite := Choose(&Table{}, reportsOf(steady(20), steady(60)), s)
	withoutProof := withoutSite
	for i := range graceExchanges + 1 {
		if withoutSite.Entries[0].Faster == nil || len(withoutProof.Entries) == 0 {
			t.Fatalf("expired after %d exchanges", i)
		}
		withoutSite = Choose(withoutSite, reportsOf(steady(20)), s)
		withoutProof = Choose(withoutProof, nil, s)
	}
	if withoutSite.Entries[0].Faster != nil || len(withoutProof.Entries) > 0 {
		t.Errorf("still in use: %+v and %+v", withoutSite.Entries, withoutProof.Entries)
	}
}

func TestTableHoldsTheBusiestNetworks(t *testing.T) {
	s := defaults()
	table := &Table{}
	s.MaxResolvers = 2
	a := nthNetwork(1)
	b := nthNetwork(2)
	c := nthNetwork(3)
	for _, step := range []struct {
		name       string
		one, other []Resolver
		want       []netip.Addr
	}{
		{"counts add up", []Resolver{{a, 6}, {b, 10}, {c, 9}}, []Resolver{{a.Next(), 5}, {addr("224.0.0.1"), 99}}, []netip.Addr{a, b}},
		{"no churn", []Resolver{{a, 6}, {b, 10}, {c, 19}}, []Resolver{{a.Next(), 50}}, []netip.Addr{a, b}},
		{"much busier", []Resolver{{a, 30}, {b, 10}, {c, 21}}, nil, []netip.Addr{a, c}},
	} {
		table = Choose(table, []*Report{{Resolvers: step.one}, {Resolvers: step.other}}, s)
		var got []netip.Addr
		for _, e := range table.Entries {
			got = append(got, e.Address)
		}
		if !cmp.Equal(got, step.want, addresses) {
			t.Errorf("%s: %v, want %v", step.name, got, step.want)
		}
	}
}

func TestChoiceSurvivesAChangeOfPaths(t *testing.T) {
	s := defaults()
	table := Choose(&Table{}, reportsOf(steady(20), steady(60), steady(5)), s)
	s.Paths = []policy.Path{{Site: "new"}, sh, bj}
	if got := order(s.Paths, Choose(table, nil, s).Entries[0].Target); got != "bj<sh" {
		t.Errorf("%q, want bj<sh", got)
	}
}
