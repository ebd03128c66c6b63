package cli

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/operate/doctor"
)

func TestDoctorCountsEachFaultOnce(t *testing.T) {
	status := control.Status{Node: "a", Alarms: sameFaultEverywhere()}
	d := control.Diagnosis{Running: true, Nodes: []string{"a"}, Findings: doctor.Cluster(&status, new(config.Config), nil)}
	for _, node := range []string{"a", "b"} {
		d.Findings = append(d.Findings, control.Finding{Severity: control.SeverityWarning, Code: "clock", Node: node, Evidence: "off"})
	}
	doctor.Conclude(&d)
	var out strings.Builder
	printDiagnosis(page{Writer: &out, columns: 200}, &d)
	var got []string
	for line := range strings.Lines(out.String()) {
		if line != "\n" && !strings.HasPrefix(line, "    ") { // the commands come from the catalogue
			got = append(got, strings.TrimSuffix(line, "\n"))
		}
	}
	want := []string{
		"PROBLEM clients-failing on d: atm: 0 of 9 completed", "  This also explains: stepped-down (atm)",
		"  Advice: The service has failed on b, c, d, g, so look for a fault that these nodes share. See clients-failing.", "  Run on d:",
		"PROBLEM neighbour-down on a, f: r1: refused", "  Advice: See neighbour-down.", "  Run on a, f:",
		"PROBLEM node-dead on e: no heartbeat", "  This also explains: no-standby (pos)", "  Advice: See node-dead.",
		"PROBLEM neighbour-down on f: r2: refused", "  Advice: See neighbour-down.", "  Run on f:",
		"WARNING clock on a, b: off", "4 problems, 1 warning; examined a",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestDoctorPrintsNotesOnlyOnRequest(t *testing.T) {
	note := control.Finding{Severity: control.SeverityInfo, Code: "recovery-time", Node: "a", Evidence: "2 s"}
	d := control.Diagnosis{Running: true, Nodes: []string{"a"}, Findings: []control.Finding{note}}
	for width, want := range map[int]string{
		columns: "0 problems, 0 warnings; examined a; -o wide adds 1 note\n",
		0:       "INFO recovery-time on a: 2 s\n\n0 problems, 0 warnings; examined a\n",
	} {
		var out strings.Builder
		printDiagnosis(page{Writer: &out, columns: width}, &d)
		if diff := cmp.Diff(want, out.String()); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
