package web

import (
	"testing"

	"rhid/cluster"
	"rhid/internal/api/control"
)

func TestPageNamesDifferingKeysWithoutGrace(t *testing.T) {
	s := busy(t, 1)
	s.View.Problems = []cluster.Problem{{Code: cluster.ProblemDigest, Node: "lb-2", Evidence: "differs in services"}}
	s.Alarms = []control.Alarm{{Code: control.AlarmUnreachable, What: "s0"}}
	v := newView(s, "")
	v.groupAlarms()
	for _, lang := range []string{"en", "zh"} {
		wantOnPage(t, lang, v, `id="differences"`, "lb-2", "differs in services", `id="alarms"`, `href="#differences"`)
	}
}
