//go:build integration

package notify

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

func snmptrapdInforms(version int) func(*receiver) (config.Notify, func()) {
	return func(r *receiver) (config.Notify, func()) {
		conf, received := snmptrapd(version)(r)
		conf.SNMP.Inform = true
		return conf, received
	}
}

// The burst takes longer than the timeout, and must not wait for every.
func TestBurstOfAlarmsArrivesOnce(t *testing.T) {
	for name, tt := range map[string]struct {
		start  func(*receiver) (config.Notify, func())
		alarms int
	}{
		"v2c traps": {snmptrapd(2), 1000}, "v3 traps": {snmptrapd(3), 250}, "UDP syslog": {rsyslog("udp"), 250},
		"v2c INFORMs": {snmptrapdInforms(2), 1000}, "v3 INFORMs": {snmptrapdInforms(3), 1000},
	} {
		t.Run(name, func(t *testing.T) {
			r := &receiver{t, t.TempDir()}
			conf, _ := tt.start(r)
			n := newNotifier(conf)
			n.conf.Every = time.Hour
			n.conf.Timeout = 2 * time.Second
			var want []string
			for i := range tt.alarms {
				want = append(want, fmt.Sprintf("service-%04d", i))
				n.Journal.Add(control.Event{Time: time.Now(), Kind: "alarm", Code: control.AlarmNoHolder, Subject: want[i], What: stateFiring})
			}
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan struct{})
			go func() { n.Run(ctx); close(done) }()
			defer func() { cancel(); <-done }()
			r.has("got", want[len(want)-1])
			got := regexp.MustCompile(`service-\d+`).FindAllString(r.read("got"), -1)
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("%d messages about %d of %d alarms", len(got), len(slices.Compact(got)), len(want))
			}
			n.wantAlarm(t, "")
		})
	}
}

// snmptrapd discards a message with wrong credentials, which goes unnoticed for a trap.
func TestInformIsRepeatedUntilAcknowledged(t *testing.T) {
	for version, file := range map[int]string{2: "community", 3: "auth"} {
		t.Run(file, func(t *testing.T) {
			r := &receiver{t, t.TempDir()}
			conf, _ := snmptrapdInforms(version)(r)
			n := newNotifier(conf)
			n.conf.Timeout = 2 * time.Second
			secret := r.read(file)
			r.write(file, "mistyped-secret\n")
			n.addOutage(stateFiring)
			n.step(t)
			n.wantAlarm(t, "did not acknowledge")
			r.write(file, secret)
			n.step(t)
			n.wantAlarm(t, "")
			r.has("got", "RHID-MIB::rhidAlarmBegins")
		})
	}
}
