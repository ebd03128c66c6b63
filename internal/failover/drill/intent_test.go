package drill

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
)

func TestPresentShowsOnlyARunningDrillUnderItsSubject(t *testing.T) {
	type intents = []cluster.Intent
	drain := cluster.Intent{Kind: "drain", For: time.Hour}
	running := drillOf("atm", "a1")
	shown := running
	endless := running
	malformed := running
	nameless := running
	shown.Subject = "service:atm"
	endless.For = 0
	malformed.Data = `{"id":"d1","rto":"soon"}`
	nameless.Data = "{}"
	for name, tt := range map[string]struct{ stored, want intents }{
		"running":       {intents{drain, running}, intents{drain, shown}},
		"ended":         {intents{drain, endOf("d1")}, intents{drain}},
		"without a TTL": {intents{endless}, intents{endless}},
		"malformed":     {intents{malformed}, intents{malformed}},
		"without an ID": {intents{nameless}, intents{nameless}},
	} {
		if diff := cmp.Diff(tt.want, Present(tt.stored)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestAbortAppliesOnlyToItsOwnDrill(t *testing.T) {
	for name, tt := range map[string]struct {
		end, stored cluster.Intent
		want        bool
	}{
		"it runs":       {endOf("d1"), drillOf("atm", "a1"), true},
		"another runs":  {endOf("d0"), drillOf("atm", "a1"), false},
		"it has ended":  {endOf("d1"), endOf("d1"), false},
		"there is none": {endOf("d1"), cluster.Intent{}, false},
	} {
		if got := EndsRunning(tt.end, []cluster.Intent{tt.stored}); got != tt.want {
			t.Errorf("%s: %t, want %t", name, got, tt.want)
		}
	}
}
