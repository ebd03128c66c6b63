//go:build integration

package ospf

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
	"rhid/services"
)

// startOSPFPair runs atm with both families on lb1 and lb2, without path probes. prepare changes the network first.
func startOSPFPair(t *testing.T, daemon string, prepare func(*ospfStop)) *ospfStop {
	t.Helper()
	s := &ospfStop{ospfLab: newOSPFLab(t)}
	s.vips = []ospfVIP{{"10.255.0.10/32", "atm", "lb2", "IPv4"}, {"fd00:255::10/128", "atm", "lb2", "IPv6"}}
	if daemon == "bird" {
		s.speakBIRD(nil)
	}
	prepare(s)
	s.Node("lb1").Serve(":9100")
	s.Node("lb2").Serve(":9100")
	text, _, _ := strings.Cut(s.config(), "  - name: pos\n")
	edits := strings.NewReplacer("kernel: {", "kernel: {readback: {from: ["+daemon+"]}, ", "cluster: {", "cluster: {path_probes: false, ")
	s.startAll("/tmp/pair.yaml", edits.Replace(text)+"    damping: {penalty: 0}\n", "lb1", "lb2")
	s.settled()
	s.WaitFor("a ready standby", ospfUp, func() bool { return s.MustStatus(s.Node("lb2")).Services[0].Fitness == services.Ready })
	return s
}

func TestStoppedRoutingDaemon(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, daemon, process string
		signal                syscall.Signal
	}{
		{"ospfd stops", "frr", "ospfd", syscall.SIGTERM},
		{"BIRD crashes", "bird", "bird", syscall.SIGKILL}, // its LSAs stay for the dead interval
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			lab.Measure(t, func() []string {
				s := startOSPFPair(t, tt.daemon, func(*ospfStop) {})
				outage := labcluster.OutageDuring(s.Lab, "branch", "lb1", "lb2", func() { s.stopProcess("lb1", tt.process, tt.signal) })
				s.awaitNotRunning("lb1")
				return labcluster.CheckOutage(t, tt.name, outage, labcluster.FailureOutage)
			})
		})
	}
}

func TestStandbyWithoutRoutingDaemonIsNotReady(t *testing.T) {
	t.Parallel()
	s := startOSPFPair(t, "frr", func(*ospfStop) {})
	s.Node("lb2").Must("/usr/lib/frr/frrinit.sh", "stop")
	s.awaitNotRunning("lb2")
	s.Node("lb2").Must("/usr/lib/frr/frrinit.sh", "start")
	s.WaitFor("a ready standby", ospfUp, func() bool { return s.MustStatus(s.Node("lb2")).Services[0].Fitness == services.Ready })
}

func (s *ospfStop) stopProcess(host, process string, signal syscall.Signal) {
	s.t.Helper()
	n := s.Node(host)
	if len(n.Pids("watchfrr")) > 0 {
		n.Freeze("watchfrr") // it would restart the process
	}
	n.SignalAll(process, signal)
}

func (s *ospfStop) awaitNotRunning(host string) {
	s.t.Helper()
	s.WaitFor(host+" stuck, with an alarm for its routing daemon", ospfUp, func() bool {
		st := s.MustStatus(s.Node(host))
		return st.Services[0].Fitness == services.Stuck && slices.ContainsFunc(st.Alarms, func(a control.Alarm) bool {
			return a.Code == control.AlarmNeighbourDown && strings.Contains(a.Detail, "is not running")
		})
	})
}
