package notify

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/gosnmp/gosnmp"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

func TestDrillAlarmIsMarkedAndHidesNoRealOne(t *testing.T) {
	labels := map[string]string{}
	n := newWebhook(t, "alertmanager", func(_ http.ResponseWriter, r *http.Request) {
		var alerts []struct{ Labels, Annotations map[string]string }
		if err := json.NewDecoder(r.Body).Decode(&alerts); err != nil {
			t.Error(err)
		}
		for _, a := range alerts {
			labels[a.Annotations["summary"]] = a.Labels["drill"]
		}
	})
	n.addDrillAndRealAlarm()
	n.step(t)
	text := "warning: no-standby pos begins: a2" + adviceOf(control.AlarmNoStandby, "")
	want := map[string]string{"[DRILL] " + text: "true", text: ""}
	if diff := cmp.Diff(want, labels); diff != "" {
		t.Errorf("drill labels by summary (-want +got):\n%s", diff)
	}
}

func (n *Notifier) addDrillAndRealAlarm() {
	for _, drill := range []bool{true, false} {
		n.Journal.Add(control.Event{
			Time: time.Now(), Kind: "alarm", Code: control.AlarmNoStandby, Subject: "pos", What: stateFiring, Detail: "a2", Drill: drill,
		})
	}
}

func TestCommandGetsTheDrillMark(t *testing.T) {
	hook, wantOutput := shellHook(t, `echo "${RHID_DRILL-unset}: $RHID_TEXT"`)
	n := newNotifier(config.Notify{Exec: hook})
	n.addDrillAndRealAlarm()
	n.step(t)
	text := "warning: no-standby pos begins: a2" + adviceOf(control.AlarmNoStandby, "")
	wantOutput("true: [DRILL] " + text + "\nunset: " + text + "\n")
}

func TestTrapHasTheDrillMark(t *testing.T) {
	receiver, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer receiver.Close()
	community := filepath.Join(t.TempDir(), "community")
	if err := errors.Join(os.WriteFile(community, []byte("test"), 0o600), receiver.SetDeadline(time.Now().Add(time.Minute))); err != nil {
		t.Fatal(err)
	}
	n := newNotifier(config.Notify{SNMP: &config.SNMP{Server: receiver.LocalAddr().String(), CommunityFile: community}})
	n.addDrillAndRealAlarm()
	n.step(t)

	var details []string
	for range 2 {
		packet := make([]byte, 4096)
		size, _, err := receiver.ReadFrom(packet)
		if err != nil {
			t.Fatal(err)
		}
		trap, err := new(gosnmp.GoSNMP).UnmarshalTrap(packet[:size], false)
		if err != nil {
			t.Fatal(err)
		}
		for _, v := range trap.Variables {
			if v.Name == mib+".1.7.0" {
				details = append(details, fmt.Sprintf("%s", v.Value))
			}
		}
	}
	slices.Sort(details)
	if diff := cmp.Diff([]string{"[DRILL] a2", "a2"}, details); diff != "" {
		t.Errorf("details of the traps (-want +got):\n%s", diff)
	}
}
