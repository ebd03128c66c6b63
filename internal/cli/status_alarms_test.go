package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

func TestAlarmsPointToDifferentConfigurations(t *testing.T) {
	var out strings.Builder
	printAlarms(page{Writer: &out}, []control.Alarm{
		{Code: control.AlarmNoHolder, What: "atm", Detail: "no route", Advice: "Repair."},
		{Code: control.AlarmJournal, What: "disk", Detail: "full", Advice: "Delete."},
		{Code: control.AlarmDigestDiffers, What: "bank", Detail: "b: services", Advice: "Roll out."},
	}, "a", time.Now())
	const want = `ALARM no-holder atm [critical]: no route (the configurations differ: see digest-differs)
  Advice: Repair.
ALARM digest-differs bank [warning]: b: services
  Advice: Roll out.
ALARM journal disk [warning]: full
  Advice: Delete.
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestStatusNamesDifferingKeysWithoutAnAlarm(t *testing.T) {
	var out strings.Builder
	nodes := []control.Node{{Name: "a"}, {Name: "b", ConfigDiffers: "differs in services"}}
	printNotices(page{Writer: &out}, control.Status{Cluster: &control.Cluster{Nodes: nodes}}, time.Now())
	if !strings.Contains(out.String(), "NOTE b: differs in services\n") {
		t.Errorf("the keys are not named:\n%s", &out)
	}
}

// sameFaultEverywhere returns the alarms of a service that has failed on four nodes, and of two other faults.
func sameFaultEverywhere() []control.Alarm {
	alarms := []control.Alarm{
		{
			Code: control.AlarmNoStandby, What: "pos", Service: "pos", Detail: "e: failed",
			InvolvedNodes: []string{"e"},
		},
		{Code: control.AlarmNodeDead, What: "e", Detail: "no heartbeat"},
		{Code: control.AlarmClientsFailing, What: "atm@d", Service: "atm", Detail: "0 of 9 completed"},
		{Code: control.AlarmNeighbourDown, What: "r1", Detail: "refused"},
		{Code: control.AlarmNeighbourDown, What: "r1", Node: "f", Detail: "refused"},
		{Code: control.AlarmNeighbourDown, What: "r2", Node: "f", Detail: "refused"},
	}
	for _, node := range []string{"b", "c", "d", "g"} {
		alarms = append(alarms, control.Alarm{Code: control.AlarmSteppedDown, What: "atm@" + node, Service: "atm", Detail: node + " failed"})
	}
	for i := range alarms {
		alarms[i].Upgrade()
	}
	control.LinkAlarms(alarms, "a")
	for i := range alarms {
		alarms[i].Advice = "See " + alarms[i].Code + "."
	}
	return alarms
}

func TestEachFaultIsListedOnceWithItsEffectsAndAdvice(t *testing.T) {
	var out strings.Builder
	printAlarms(page{Writer: &out, columns: columns}, sameFaultEverywhere(), "a", time.Now())
	const want = `ALARM clients-failing atm@d [critical]: 0 of 9 completed
  - stepped-down atm on b, c, d, g: b failed (likewise c, d, g)
  Advice: The service has failed on b, c, d, g, so look for a fault that these
    nodes share. See clients-failing.
ALARM node-dead e [warning]: no heartbeat
  - no-standby pos: e: failed
  Advice: See node-dead.
ALARM neighbour-down r1 on a, f [warning]: refused
  Advice: See neighbour-down.
ALARM neighbour-down r2 on f [warning]: refused
  Advice: as for neighbour-down r1 on a, f.
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
