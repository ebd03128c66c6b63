package cli

import (
	"testing"

	"rhid/internal/api/control"
)

func TestWhatSkipsAScheduledDrill(t *testing.T) {
	override := func(kind, subject string) control.Status {
		return control.Status{Cluster: &control.Cluster{Intents: []control.Intent{{Kind: kind, Subject: subject}}}}
	}
	alarmed := func(severity string, drill bool) control.Status {
		return control.Status{Alarms: []control.Alarm{{Code: "web", What: "lb-1", Detail: "closed", Severity: severity, Drill: drill}}}
	}
	stopped := control.Status{Cluster: &control.Cluster{Nodes: []control.Node{{Name: "lb-2", Liveness: "left"}}}}
	for name, tt := range map[string]struct {
		status control.Status
		want   string
	}{
		"at rest":          {control.Status{}, ""},
		"freeze":           {override("freeze", "cluster"), "an operator override is in force: freeze cluster"},
		"drain":            {override("drain", "node:lb-1"), "an operator override is in force: drain node:lb-1"},
		"pin":              {override("pin", "service:atm"), ""},
		"warning":          {alarmed("warning", false), "there is an alarm: web lb-1: closed"},
		"information":      {alarmed("info", false), ""},
		"alarm of a drill": {alarmed("warning", true), ""},
		"failed drill":     {control.Status{Alarms: []control.Alarm{{Code: control.AlarmDrillFailed}, {Code: control.AlarmSteppedDown}}}, ""},
		"stopped node":     {stopped, "node lb-2 is not running"},
	} {
		if got := disturbance(&tt.status); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
