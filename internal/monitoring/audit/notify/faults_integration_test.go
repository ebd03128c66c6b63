//go:build integration

package notify

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/sys/state"
)

func TestAlertmanagerGetsFiringAlertsAfterItsRestart(t *testing.T) {
	var n *Notifier
	for _, phase := range []string{"started", "restarted"} {
		t.Run(phase, func(t *testing.T) {
			r := &receiver{t, t.TempDir()}
			conf, _ := alertmanager(r)
			if n == nil {
				n = newNotifier(conf)
				n.addOutage(stateFiring)
			}
			r.until("alerts", func() string {
				n.step(t)
				out, err := exec.Command("amtool", "--alertmanager.url=http://127.0.0.1:19093", "alert").CombinedOutput()
				return fmt.Sprint(string(out), err)
			}, "no-holder pos begins")
			n.alarms["no-holder pos"].lastSent = time.Now().Add(-resendInterval)
		})
	}
	if records := n.Journal.Recent(); len(records) != 2 {
		t.Errorf("want the alarm and one notice, got %+v", records)
	}
}

func TestAlertmanagerResolvesDespiteAClockLead(t *testing.T) {
	r := &receiver{t, t.TempDir()}
	conf, _ := alertmanager(r)
	isFiring := func() bool {
		out, err := exec.Command("amtool", "--alertmanager.url=http://127.0.0.1:19093", "alert").CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return strings.Contains(string(out), "no-holder")
	}
	first := newNotifier(conf)
	first.addOutage(stateFiring)
	first.step(t)
	<-time.After(outageGap) // The end of an outage is not sent sooner.
	end := time.Now().Add(3 * time.Second)
	first.Journal.Add(control.Event{Time: end, Kind: "alarm", Code: control.AlarmNoHolder, Subject: "pos", What: stateResolved})
	first.step(t)
	<-time.After(time.Until(end))
	if !isFiring() {
		t.Fatal("Alertmanager accepted an end in its future, so this test shows nothing")
	}
	next := newNotifier(conf)
	next.Self = "b1"
	next.Journal = journal.Open("", "b1", journal.Keep{}, next.Log)
	next.Journal.Copy("a1", first.Journal.Recent())
	next.step(t)
	if isFiring() {
		t.Error("the alert still fires after the next sender's turn")
	}
}

// awaitAlarm sends events until the refusal is seen: a busy server may answer later than the sender listens.
func (r *receiver) awaitAlarm(n *Notifier, detail string) {
	r.t.Helper()
	r.until("the alarm", func() string {
		n.addEvents("queued")
		n.step(r.t)
		return fmt.Sprint(n.Alarms())
	}, detail)
}

func TestRsyslogGetsAwkwardEventsAfterAnOutage(t *testing.T) {
	for _, protocol := range []string{"udp", "tcp"} {
		t.Run(protocol, func(t *testing.T) {
			r := &receiver{t, t.TempDir()}
			n := newNotifier(config.Notify{Syslog: &config.Syslog{Server: protocol + "://127.0.0.1:15514"}})
			r.awaitAlarm(n, "refused")
			rsyslog(protocol)(r)
			n.addEvents(strings.Repeat("柜", 30_000), "a\x00\x1b[2J\rb", "last")
			n.step(t)
			r.has("got", "queued\n", "柜...\n", `a\x00\x1b[2J\rb`, "last\n")
			n.wantAlarm(t, "")
		})
	}
}

func TestRsyslogDemandsAClientCertificate(t *testing.T) {
	r := &receiver{t, t.TempDir()}
	cert := r.selfSignedCertificate()
	conf := r.write("rsyslog.conf", fmt.Sprintf(`
global(defaultNetstreamDriverCAFile="%[1]s" defaultNetstreamDriverCertFile="%[1]s" defaultNetstreamDriverKeyFile="%[1]s.key")
module(load="imtcp" streamDriver.name="gtls" streamDriver.mode="1" streamDriver.authMode="x509/certvalid")
input(type="imtcp" address="127.0.0.1" port="16515")
action(type="omfile" file="%[2]s/got")
`, cert, r.dir))
	r.run(r.unconfined("rsyslogd"), "-n", "-f", conf, "-i", filepath.Join(r.dir, "pid"))
	r.until("rsyslogd", func() string { return listening("tcp", 16515) }, "yes")
	syslog := &config.Syslog{Server: "tls://127.0.0.1:16515", CAFile: cert}
	n := newNotifier(config.Notify{Syslog: syslog})
	r.awaitAlarm(n, "noc")
	t.Log(n.Alarms())
	syslog.CertFile = cert
	syslog.KeyFile = cert + ".key"
	n.step(t)
	r.has("got", "queued")
	n.wantAlarm(t, "")
}

func TestSnmptrapdAcceptsNodesWhoseClocksDiffer(t *testing.T) {
	r := &receiver{t, t.TempDir()}
	conf, _ := snmptrapd(3)(r)
	deliver := func(n *Notifier, detail string) {
		t.Helper()
		n.addEvents(detail)
		n.step(t)
		r.has("got", detail)
	}
	future := time.Now().Truncate(time.Hour).Add(150 * time.Minute)
	ahead := newNotifier(conf)
	ahead.clock.observe(future)
	ahead.Started = time.Now().Add(-50 * time.Hour)
	deliver(ahead, "clock ahead")
	r.has("got", "2 days, 2:0") // sysUpTime

	behind := newNotifier(conf)
	behind.Journal.Copy("b1", []journal.Record{{ID: 1, Time: future, Node: "b1", Kind: "notice"}})
	deliver(behind, "clock behind")

	conf.SNMP.EnginePerNode = true
	stateDir := t.TempDir()
	for _, uptime := range []time.Duration{time.Hour, 0} { // the second is a restart
		n := newNotifier(conf)
		n.Started = time.Now().Add(-uptime)
		n.EngineBoots = func() uint32 { return NextEngineBoots(state.NewDir(stateDir)) }
		deliver(n, "own engine, up "+uptime.String())
	}
}
