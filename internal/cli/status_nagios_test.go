package cli

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"rhid/internal/api/control"
)

var pluginFirstLine = regexp.MustCompile(`^RHID (OK|WARNING|CRITICAL|UNKNOWN): [^|]*( \|( [a-z_]+=\d+;;;0(;\d+)?)+)?$`)

// checkPluginOutput checks the form of a plugin's output, and returns its first line.
func checkPluginOutput(t *testing.T, out string) string {
	t.Helper()
	first, rest, _ := strings.Cut(out, "\n")
	if !pluginFirstLine.MatchString(first) || len(first) >= 1024 {
		t.Errorf("the first line is %q", first)
	}
	hasSpecials := strings.Contains(rest, "|") || strings.Contains(out, `\n`) || strings.ContainsFunc(out, isTerminalControl)
	if hasSpecials || len(out) > maxPluginBytes || !utf8.ValidString(out) {
		t.Errorf("the output has %d bytes: %q", len(out), out)
	}
	return first
}

func TestPluginIsCriticalOnlyForAPage(t *testing.T) {
	now := time.Now()
	failedMain := control.Alarm{Code: control.AlarmCannotServe, What: "atm@a2", Service: "atm", Detail: "refused", AffectedNode: "a2"}
	deadServer := control.Alarm{Code: control.AlarmServerDown, What: "atm/spare", Service: "atm", Detail: "HAProxy finds it down"}
	outage := func(age time.Duration, drill bool) control.Alarm {
		return control.Alarm{Code: control.AlarmAllDown, What: "atm", Service: "atm", Detail: "no node", Onset: now.Add(-age), Drill: drill}
	}
	stranger := control.Alarm{Code: "vip-stranger", What: "10.255.0.10/32", Detail: "another host"}
	standing := control.Alarm{Code: control.AlarmHost, What: "sysctl", Since: now.Add(-time.Hour)}
	recent := deadServer
	recent.Since = now.Add(-time.Minute)
	type alarms = []control.Alarm
	for name, tt := range map[string]struct {
		alarms alarms
		down   control.Basis // of the first service
		phase  string
		want   string
	}{
		"healthy":     {want: "OK: 4 of 4 services are up | up=4;;;0;4 unverified=0;;;0;4 degraded=0;;;0;4 down=0;;;0;4 drained=0;"},
		"information": {alarms: alarms{{Code: "vip-covered", What: "atm"}}, want: "OK: 4 of 4"},
		"a drain":     {down: control.BasisDrained, want: "OK: 3 of 3 services are up; 1 service drained |"},
		"a failover":  {alarms: alarms{failedMain}, want: "WARNING: cannot-serve atm@a2: refused; 4 of 4 services are up |"},
		"dead server": {alarms: alarms{deadServer}, want: "WARNING: server-down atm/spare: HAProxy finds it down"},
		"no alarm":    {down: control.BasisProbesLost, want: "WARNING: atm is down"},
		"new outage":  {alarms: alarms{outage(time.Second, false)}, down: control.BasisChecksFail, want: "WARNING: all-down atm"},
		"a drill":     {alarms: alarms{outage(time.Minute, true)}, down: control.BasisChecksFail, want: "WARNING: all-down atm (drill)"},
		"an outage":   {alarms: alarms{outage(time.Minute, false)}, down: control.BasisChecksFail, want: "CRITICAL: all-down atm: no node"},
		"a stranger":  {alarms: alarms{failedMain, outage(0, false), stranger}, want: "CRITICAL: vip-stranger"},
		"starting":    {phase: "starting", want: "UNKNOWN: the daemon is starting"},

		"an old and a new warning":  {alarms: alarms{standing, recent}, want: "WARNING: server-down"},
		"an outage under a warning": {alarms: alarms{deadServer, failedMain, outage(time.Minute, false)}, want: "CRITICAL: "},
	} {
		s := fourByFour(nil)
		s.State = "running"
		if tt.phase != "" {
			s.State = tt.phase
		}
		s.Alarms = tt.alarms
		if atm := &s.Services[0]; tt.down != "" {
			atm.State = control.StateDown
			atm.Delivery = control.DeliveryFailed
			atm.Evidence = []control.Evidence{{State: control.StateDown, Basis: tt.down}}
		}
		var out strings.Builder
		code := judgeStatus(s, now).write(&out)
		state, _, _ := strings.Cut(tt.want, ":")
		wantCode := map[string]int{"OK": 0, "WARNING": 1, "CRITICAL": 2, "UNKNOWN": 3}[state]
		if first := checkPluginOutput(t, out.String()); !strings.HasPrefix(first, "RHID "+tt.want) || code != wantCode {
			t.Errorf("%s: exit status %d and %q, want %q", name, code, first, tt.want)
		}
	}
}

// withFailedServices returns a status in which many services are down, and which has the text wherever a user's text can be.
func withFailedServices(n int, text string) *control.Status {
	s := &control.Status{State: "running", Cluster: &control.Cluster{Intents: []control.Intent{{Kind: "freeze", Why: text}}}}
	for i := range n {
		name := fmt.Sprintf("service-%d", i)
		s.Services = append(s.Services, control.Service{Name: name, State: control.StateDown, Summary: text})
		s.Alarms = append(s.Alarms, control.Alarm{Code: control.AlarmNoHolder, What: name, Service: name, Detail: text})
	}
	return s
}

func TestPluginOutputIsBounded(t *testing.T) {
	var out strings.Builder
	judgeStatus(withFailedServices(1000, strings.Repeat("故障|\x1b", 500)), time.Now()).write(&out)
	first := checkPluginOutput(t, out.String())
	for _, want := range []string{"RHID CRITICAL: no-holder service-0", "1000 of 1000 services are down", " down=1000;;;0;1000 "} {
		if !strings.Contains(first, want) {
			t.Errorf("%q lacks %q", first, want)
		}
	}
	if !strings.Contains(out.String(), "\n  Advice: ") || !strings.HasSuffix(out.String(), "There is more: see rhid status.\n") {
		t.Errorf("the advice or the last line is missing:\n%s", &out)
	}
}

func FuzzPluginOutput(f *testing.F) {
	for _, text := range []string{"a | b=1\nRHID OK: fine\r", `C:\new \\nn`, "\xff\u2028\u202e"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var out strings.Builder
		judgeStatus(withFailedServices(2, text), time.Now()).write(&out)
		checkPluginOutput(t, out.String())
		if strings.Contains(out.String(), "\nRHID ") {
			t.Errorf("the text has begun a line: %q", &out)
		}
	})
}

func TestPluginIsUnknownWithoutAnAnswer(t *testing.T) {
	socket := " --socket " + filepath.Join(t.TempDir(), "none")
	for line, want := range map[string]string{
		"status -o nagios" + socket:          "the daemon is stopped",
		"status --sockets x -o nagios":       "unknown flag: --sockets",
		"status --wait x --output=nagios":    "invalid argument",
		"status -onagios --socket":           "flag needs an argument",
		"status --socket -o nagios":          `invalid argument "nagios"`,
		"status -wo nagios" + socket:         "-o nagios judges",
		"status servers -o nagios" + socket:  "-o nagios judges",
		"status --json -o nagios" + socket:   "-o nagios judges",
		"stauts -o nagios":                   "unknown command",
		"doctor --output nagios" + socket:    "-o nagios: must be",
		"status a|b --output nagios --watch": "invalid argument",
	} {
		var out, errs strings.Builder
		code := run(strings.Fields(line), &out, &errs)
		if first := checkPluginOutput(t, out.String()); code != 3 || !strings.HasPrefix(first, "RHID UNKNOWN: "+want) || errs.Len() > 0 {
			t.Errorf("rhid %s: exit status %d, %q and %q, want %q", line, code, &out, &errs, want)
		}
	}
}
