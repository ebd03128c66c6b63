package control

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/alarm"
)

func TestReleasedAlarmRecordsGetTheirFields(t *testing.T) {
	for record, want := range map[string]AlarmFields{
		`{"code":"cannot-serve","subject":"web@lb-2","service":"web"}`:              {AffectedNode: "lb-2"},
		`{"code":"node-dead","subject":"lb-2"}`:                                     {AffectedNode: "lb-2"},
		`{"code":"bfd-down","subject":"tor"}`:                                       {Router: "tor"},
		`{"code":"route-refused","subject":"10.0.0.1/32 at tor","service":"web"}`:   {Router: "tor"},
		`{"code":"route-refused","subject":"web@lb-1","service":"web"}`:             {AffectedNode: "lb-1"},
		`{"code":"forwarding","subject":"lb-1 (notice)"}`:                           {AffectedNode: "lb-1", Cause: alarm.CauseNotice},
		`{"code":"forwarding","subject":"lb-1","detail":"in the output chain"}`:     {AffectedNode: "lb-1"},
		`{"code":"blind","subject":"http@10.0.0.5:80"}`:                             {},
		`{"code":"no-standby","subject":"web","service":"web","detail":"web@lb-2"}`: {},
	} {
		var e Event
		if err := json.Unmarshal([]byte(record), &e); err != nil {
			t.Fatal(err)
		}
		got := e.AsAlarm()
		if diff := cmp.Diff(&want, &got.AlarmFields); diff != "" || got.Advice == "" {
			t.Errorf("%s: the advice is %q (-want +got):\n%s", record, got.Advice, diff)
		}
	}
}
