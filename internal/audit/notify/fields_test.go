package notify

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
)

func TestAlertHasTheFieldsAndAdviceOfItsAlarm(t *testing.T) {
	hook, wantOutput := shellHook(t, `echo "$RHID_CAUSE, $RHID_AFFECTED_NODE, $RHID_ROUTER: $RHID_ADVICE"`)
	n := newNotifier(config.Notify{Exec: hook})
	n.Journal.Add(control.Event{
		Time: time.Now(), Kind: "alarm", Code: control.AlarmForwarding, Subject: "b", What: stateFiring,
		Alarm: &control.AlarmFields{Cause: alarm.CauseOldPeer, AffectedNode: "b", Router: "tor"},
	})
	n.step(t)
	wantOutput("old-peer, b, tor: The peer's version of rhid cannot forward connections. Upgrade it.\n")
}

func TestDeadNodeExplainsOnlyTheShortageThatInvolvesIt(t *testing.T) {
	involving := func(node string) *control.AlarmFields { return &control.AlarmFields{InvolvedNodes: []string{node}} }
	for name, tt := range map[string]struct {
		reports   []*control.AlarmFields // nil is the report of an older release
		explained bool
	}{
		"the standby is dead":                {[]*control.AlarmFields{involving("b")}, true},
		"another node is the standby":        {[]*control.AlarmFields{involving("c")}, false},
		"an older release does not say":      {[]*control.AlarmFields{nil}, true},
		"a newer release says so afterwards": {[]*control.AlarmFields{nil, involving("c")}, false},
	} {
		n := newHost(t, "a", config.Notify{})
		n.trackAlarms(&control.Event{Node: "a", Kind: "alarm", Code: control.AlarmNodeDead, Subject: "b", What: stateFiring})
		for _, fields := range tt.reports {
			n.trackAlarms(&control.Event{
				Node: "a", Kind: "alarm", Code: control.AlarmNoStandby, Subject: "web", Service: "web", What: stateFiring, Alarm: fields,
			})
		}
		want := map[string]string{}
		if tt.explained {
			want["no-standby web"] = "node-dead b"
		}
		if diff := cmp.Diff(want, n.leadingAlarms()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
