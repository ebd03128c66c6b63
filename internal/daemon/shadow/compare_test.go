package shadow

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

// sample is the state of a pair for some seconds. A node whose sign is absent does not answer.
type sample struct {
	seconds int
	would   string
	a, b    Sign
}

const absent Sign = "absent"

func replay(samples ...sample) (status *control.Shadow, events []string) {
	var c Comparison
	now := at(0)
	for _, s := range samples {
		hosts := map[string]Signs{}
		for node, sign := range map[string]Sign{"a": s.a, "b": s.b} {
			if sign != absent {
				hosts[node] = Signs{"web": sign}
			}
		}
		for range s.seconds {
			for _, e := range c.Update([]Election{{Service: "web", Nodes: []string{"a", "b"}, Would: strings.Fields(s.would)}}, hosts, now) {
				events = append(events, e.What)
			}
			now = now.Add(time.Second)
		}
	}
	return c.Status(), events
}

func at(second int) time.Time { return time.Unix(int64(1000+second), 0) }

func TestAgreement(t *testing.T) {
	master := sample{1, "a", OnInterface, ""}
	for name, tt := range map[string]struct {
		samples []sample
		want    control.Agreement
		moves   int
	}{
		"same master":              {[]sample{master}, control.Agrees, 0},
		"within the grace":         {[]sample{master, {10, "b", OnInterface, ""}}, control.Differs, 0},
		"beyond the grace":         {[]sample{master, {11, "b", OnInterface, ""}}, control.Disagrees, 0},
		"failover":                 {[]sample{master, {2, "a", "", ""}, {2, "b", "", ""}, {1, "b", "", OnInterface}}, control.Agrees, 1},
		"master's host is down":    {[]sample{master, {1, "b", absent, OnInterface}}, control.Agrees, 1},
		"master's shadow is down":  {[]sample{master, {20, "b", absent, ""}}, control.Unseen, 0},
		"split brain":              {[]sample{{11, "a", OnInterface, OnInterface}}, control.Disagrees, 0},
		"nobody has it any more":   {[]sample{master, {11, "a", "", ""}}, control.Disagrees, 0},
		"all down in both":         {[]sample{master, {1, "", "", ""}}, control.Agrees, 0},
		"a VIP that is not in use": {[]sample{{20, "a", "", ""}}, control.Unseen, 0},
		"loopback without clients": {[]sample{{20, "a", OnLoopback, OnLoopback}}, control.Unseen, 0},
		"loopback with clients":    {[]sample{{1, "a", Receiving, OnLoopback}}, control.Agrees, 0},
		"clients at the other":     {[]sample{{11, "a", OnLoopback, Receiving}}, control.Disagrees, 0},
		"ECMP":                     {[]sample{{1, "a b", Receiving, Receiving}}, control.Agrees, 0},
		"ECMP with few clients":    {[]sample{{20, "a b", Receiving, OnLoopback}}, control.Unseen, 0},
		"rare clients at the other": {
			[]sample{{3, "a", OnLoopback, Receiving}, {8, "a", OnLoopback, OnLoopback}, {1, "a", OnLoopback, Receiving}}, control.Disagrees, 0,
		},
		"two differences far apart": {
			[]sample{{3, "a", OnLoopback, Receiving}, {60, "a", OnLoopback, OnLoopback}, {1, "a", OnLoopback, Receiving}}, control.Differs, 0,
		},
	} {
		t.Run(name, func(t *testing.T) {
			status, _ := replay(tt.samples...)
			got := status.Services[0]
			if got.Agreement != tt.want || got.Moves != tt.moves || (len(status.Disagreements) > 0) != (tt.want == control.Disagrees) {
				t.Errorf("want %s after %d moves, got %+v", tt.want, tt.moves, status)
			}
			if (got.Detail != "") != (tt.want == control.Unseen) {
				t.Errorf("%s has the detail %q", got.Agreement, got.Detail)
			}
		})
	}
}

func TestDisagreementsHaveTheirTimes(t *testing.T) {
	status, events := replay(
		sample{5, "a", OnInterface, ""}, sample{20, "b", OnInterface, ""}, sample{5, "b", "", OnInterface},
		sample{15, "a", "", OnInterface}, sample{15, "a", "", absent}, sample{15, "a", "", OnInterface},
	)
	a := []string{"a"}
	b := []string{"b"}
	want := []control.Disagreement{
		{Service: "web", From: at(5), To: at(25), Would: b, Actual: a},
		{Service: "web", From: at(30), To: at(44), Would: a, Actual: b}, // until it was last seen
		{Service: "web", From: at(60), Would: a, Actual: b},
	}
	if diff := cmp.Diff(want, status.Disagreements); diff != "" {
		t.Error(diff)
	}
	const begins, ends = "disagreement begins", "disagreement ends"
	if diff := cmp.Diff([]string{begins, ends, begins, ends, begins}, events); diff != "" {
		t.Error(diff)
	}
}

func TestDisagreementsAreBounded(t *testing.T) {
	var samples []sample
	for range maxDisagreements + 3 {
		samples = append(samples, sample{11, "b", OnInterface, ""}, sample{1, "a", OnInterface, ""})
	}
	status, _ := replay(samples...)
	if len(status.Disagreements) != maxDisagreements || status.Omitted != 3 || !status.Disagreements[0].From.Equal(at(3*12)) {
		t.Errorf("%d disagreements from %s on, and %d omitted", len(status.Disagreements), status.Disagreements[0].From, status.Omitted)
	}
}
