package web

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/operate/doctor"
)

// everyAlarm returns an alarm for each code and cause, about each of two nodes.
func everyAlarm() (all []control.Alarm) {
	for _, row := range alarm.Rows() {
		for _, variant := range append([]alarm.Variant{{}}, row.Variants...) {
			for _, node := range []string{"lb-1", "lb-2"} {
				all = append(all, control.Alarm{
					Code: row.Code, What: "s0@" + node + string(variant.Cause), Service: "s0", Detail: row.English.Meaning,
					Cause: variant.Cause, AffectedNode: node, Router: "tor",
				})
			}
		}
	}
	return all
}

// decisions lists everything that status, the page and doctor conclude from a set of alarms.
func decisions(alarms []control.Alarm) (all []string) {
	v := &view{}
	v.Node = "lb-1"
	v.Status = control.Status{Node: "lb-1", Alarms: slices.Clone(alarms)}
	control.LinkAlarms(v.Status.Alarms, "lb-1")
	for _, a := range v.Status.Alarms {
		all = append(all, fmt.Sprintf("%s is %s, follows %q: %s", a.ID(), a.Severity, a.Follows, a.Advice))
	}
	v.assessServices()
	v.groupAlarms()
	all = append(all, fmt.Sprintf("headline: %v of %v in %s, %d leading alarms", v.Worst, v.Affected, v.Colour(), v.Raised))
	for _, f := range doctor.Cluster(&v.Status, &config.Config{}, nil) {
		all = append(all, fmt.Sprintf("doctor: %s %s at %s: %s", f.Severity, f.Code, f.Node, f.Correction))
	}
	return all
}

func TestRewordingChangesNoDecision(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // a test
	rewordings := map[string]func(string) string{
		"removed": func(string) string { return "" },
		"scrambled": func(detail string) string {
			letters := []rune(detail)
			random.Shuffle(len(letters), func(i, j int) { letters[i], letters[j] = letters[j], letters[i] })
			return string(letters)
		},
		"misleading": func(string) string {
			return "lb-1, lb-2: s1@lb-2 at tor (notice); cluster.detection, output chain, reverse-path filter, through the tunnel"
		},
	}
	all := everyAlarm()
	sets := slices.Collect(slices.Chunk(everyAlarm(), 1))
	for range 500 { // small sets, because in a large one an outage explains nearly everything
		random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		sets = append(sets, slices.Clone(all[:12]))
	}
	for _, alarms := range sets {
		want := decisions(alarms)
		for name, reword := range rewordings {
			reworded := slices.Clone(alarms)
			for i := range reworded {
				reworded[i].Detail = reword(reworded[i].Detail)
			}
			if got := decisions(reworded); !slices.Equal(want, got) {
				t.Fatalf("with the details %s (-before +after):\n%s", name, cmp.Diff(want, got))
			}
		}
	}
}
