package alarms

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
)

// Each step takes a second, and the first is at second 10.
func TestRecordProbes(t *testing.T) {
	probes := func(path cluster.Path, in Probes) Probes {
		in.Paths = slices.Values([]cluster.Path{path})
		return in
	}
	answered := probes(cluster.Path{Nodes: []string{"a"}}, Probes{})
	unknown := probes(cluster.Path{}, Probes{})
	suspect := probes(cluster.Path{Suspect: true}, Probes{})
	confirmed := probes(cluster.Path{Suspect: true, Confirmed: true}, Probes{})
	filtered := probes(cluster.Path{Suspect: true, Confirmed: true, Filtered: true}, Probes{})
	returning := probes(cluster.Path{Suspect: true, Confirmed: true}, Probes{Returning: true})
	sole := cluster.Path{Suspect: true, Confirmed: true, SoleObserver: true}
	for name, c := range map[string]struct {
		steps []Probes
		want  []string
	}{
		"no evidence":      {[]Probes{unknown, answered}, nil},
		"short":            {[]Probes{suspect, unknown, answered, answered}, nil},
		"short, by filter": {[]Probes{suspect, filtered, answered}, nil},
		"confirmed":        {[]Probes{suspect, confirmed, confirmed, answered}, []string{"11 probes lost since 9", "13 probes answered"}},
		"filtered":         {[]Probes{confirmed, filtered, filtered, answered}, []string{"10 probes lost since 8", "11 probes filtered"}},
		"at a return":      {[]Probes{suspect, returning, answered}, nil},
		"beyond a return":  {[]Probes{returning, confirmed, answered}, []string{"11 probes lost since 9", "12 probes answered"}},
		"before a return":  {[]Probes{confirmed, returning, answered}, []string{"10 probes lost since 8", "12 probes answered"}},
		"sole observer": {
			[]Probes{probes(sole, Probes{}), probes(sole, Probes{}), answered},
			[]string{"10 probes lost since 8", "10 probes unverified", "12 probes answered"},
		},
		"… and then its router": {
			[]Probes{probes(sole, Probes{}), probes(sole, Probes{}), confirmed, answered},
			[]string{"10 probes lost since 8", "10 probes unverified", "12 probes lost since 10.75", "13 probes answered"},
		},
	} {
		f := newFixture()
		f.v.Node.Model.Config = &config.Config{Cluster: config.Cluster{LossTime: 2 * time.Second}}
		zero := f.v.Now.Add(-10 * time.Second)
		for _, in := range c.steps {
			f.RecordProbes(f.v, in)
			f.advance(time.Second)
		}
		var got []string
		for _, e := range f.journal() {
			text := fmt.Sprint(e.Event.Time.Sub(zero).Seconds(), " ", e.Event.What)
			if !e.Event.LastGood.IsZero() {
				text += fmt.Sprint(" since ", e.Event.LastGood.Sub(zero).Seconds())
			}
			got = append(got, text)
		}
		expect(t, name, got, c.want)
	}
}
