package cli

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

func TestDrainCountsOnlyItsSubjectsRetainedConnections(t *testing.T) {
	status := &control.Status{Services: []control.Service{
		{Name: "atm", Connections: []control.Connections{{Node: "a1", Count: 7, Retained: true}, {Node: "a2", Count: 9}}},
		{Name: "pos", Connections: []control.Connections{{Node: "a1", Retained: true}, {Node: "b1", Retained: true, Stale: true}}},
		{Name: "web", Connections: []control.Connections{{Node: "a3", Retained: true, Incomplete: true}}},
	}}
	for _, tt := range []struct {
		subject     string
		unconfirmed bool
		want        []string
	}{
		{"node:a1", false, []string{"atm: 7 connections remain on a1"}},
		{"node:a2", true, nil},
		{"service:pos@a1", true, []string{"pos: 0 connections remain on a1"}},
		{"node:a3", false, []string{"web: 0 or more connections remain on a3, which could not count all"}},
		{"node:b1", false, []string{"pos: connections may remain on b1, where rhid is down and cannot count them"}},
	} {
		if diff := cmp.Diff(tt.want, remainingConnections(status, tt.subject, tt.unconfirmed)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.subject, diff)
		}
	}
}
