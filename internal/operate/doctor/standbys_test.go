package doctor

import (
	"slices"
	"strings"
	"testing"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/readiness"
)

func TestServiceWithoutATestedStandbyIsAWarning(t *testing.T) {
	untested := func(reason cluster.StandbyFinding) control.Readiness {
		return control.Readiness{State: control.StandbyUntested, Reason: string(reason), Detail: "because of " + string(reason)}
	}
	const warning, note = control.SeverityWarning, control.SeverityInfo
	for name, c := range map[string]struct {
		standbys []control.Readiness
		want     []control.FindingSeverity
	}{
		"no standby probes": {},
		"none is tested": {
			[]control.Readiness{untested(readiness.RoutingRule), untested(readiness.NoPeer)}, []control.FindingSeverity{warning, warning},
		},
		"one is ready": {[]control.Readiness{untested(readiness.NoPeer), {State: control.StandbyReady}}, []control.FindingSeverity{note}},
		"just started": {[]control.Readiness{untested(readiness.Pending)}, []control.FindingSeverity{note}},
	} {
		var r report
		reportUntestedStandbys(&r, &control.Status{Services: []control.Service{{Name: "atm", Readiness: c.standbys}}})
		var got []control.FindingSeverity
		for i, finding := range r.findings {
			got = append(got, finding.Severity)
			if !strings.Contains(finding.Evidence, c.standbys[i].Detail) {
				t.Errorf("%s: %q lacks the reason", name, finding.Evidence)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
