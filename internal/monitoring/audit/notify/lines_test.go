package notify

import (
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

func linkAlarm(node, link, state string) *control.Event {
	return &control.Event{Time: time.Now(), Node: node, Kind: "alarm", Code: control.AlarmLinkDown, Subject: link, What: state, Detail: "lost"}
}

// The nodes' reports arrive a second apart.
func TestSameAlarmOnSeveralNodesIsOneLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNotifier(config.Notify{Every: 5 * time.Second, Webhook: &config.Webhook{Format: "slack"}})
		n.Sites = map[string]string{"a1": "a", "a2": "a", "b1": "b"}
		var got []string
		n.send = func(_ context.Context, m Message) (int, error) {
			got = append(got, m.Text())
			return len(m.Alerts), nil
		}
		for _, state := range []string{stateFiring, stateResolved} {
			events := []*control.Event{linkAlarm("a2", "wan", state), linkAlarm("a1", "lan", state), linkAlarm("b1", "wan", state)}
			for second := range 10 {
				if second < len(events) {
					n.trackAlarms(events[second])
				}
				n.step(t)
				<-time.After(time.Second)
			}
		}
		advice := adviceOf(control.AlarmLinkDown, "")
		want := []string{
			"warning: link-down lan begins at a1: lost" + advice + "\nwarning: link-down wan begins at a2, b1: lost" + advice,
			"RESOLVED: lan, after 10 s; was link-down at a1\nRESOLVED: wan, after 10 s; was link-down at a2, b1",
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
}

func TestSyslogGetsOneDatagramForSeveralNodes(t *testing.T) {
	receiver, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer receiver.Close()
	if err := receiver.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	n := newNotifier(config.Notify{Syslog: &config.Syslog{Server: "udp://" + receiver.LocalAddr().String()}})
	n.trackAlarms(linkAlarm("a1", "wan", stateFiring))
	n.trackAlarms(linkAlarm("a2", "wan", stateFiring))
	n.addEvents("last")
	n.step(t)
	for _, want := range []string{"link-down wan begins at a1, a2: lost", "drain set"} {
		packet := make([]byte, maxDatagramBytes)
		size, _, err := receiver.ReadFrom(packet)
		if err != nil || !strings.Contains(string(packet[:size]), want) {
			t.Fatalf("got %q and %v, want %q", packet[:size], err, want)
		}
	}
	if pending := n.pendingAlarms(time.Now()); len(pending) > 0 {
		t.Errorf("still pending: %+v", pending)
	}
}
