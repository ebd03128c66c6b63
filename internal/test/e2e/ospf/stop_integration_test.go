//go:build integration

package ospf

import (
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	ospfStopPort    = 9100
	ospfObserverLag = 20 * time.Millisecond // maximum delay in observing a route change
)

// TestOSPFStop takes the active node out of service under continuous connections, with a standby available: by a
// drain, by stopping its daemon, and then by removing its host. No connection may be lost. All run OSPF with FRR;
// RHID_FULL repeats the test with BIRD, with 10,000 connections each.
func TestOSPFStop(t *testing.T) {
	t.Parallel()
	t.Run("FRR", func(t *testing.T) { startOSPFStop(t, "frr").measure() })
	if os.Getenv("RHID_FULL") != "" {
		t.Run("BIRD", func(t *testing.T) { startOSPFStop(t, "bird").measure() })
	}
}

// ospfStop has lb1 as the active node of atm and lb2 as its standby.
type ospfStop struct {
	*ospfLab
	connects int
	probes   map[ospfVIP]*lab.Prober
	from     time.Time // since when clients have been served
}

func startOSPFStop(t *testing.T, daemon string) *ospfStop {
	t.Helper()
	l := newOSPFLab(t)
	s := &ospfStop{ospfLab: l, connects: 2000, probes: map[ospfVIP]*lab.Prober{}}
	if os.Getenv("RHID_FULL") != "" {
		s.connects = 10_000
	}
	l.vips = slices.DeleteFunc(l.vips, func(v ospfVIP) bool { return v.service != "atm" })
	if daemon == "bird" {
		s.speakBIRD(nil)
	}
	for _, host := range []string{"lb1", "lb2"} {
		l.Node(host).Serve(fmt.Sprintf(":%d", ospfStopPort))
	}
	text, _, _ := strings.Cut(l.config(), "  - name: pos\n")
	text += "    damping: {penalty: 0}\n" // a repeated measurement is no flap
	l.startAll("/tmp/stop.yaml", strings.Replace(text, "kernel: {", "kernel: {readback: {from: ["+daemon+"]}, ", 1), "lb1", "lb2")
	l.settled()
	return s
}

// speakBIRD replaces FRR with BIRD on both hosts and on core. Edits change the named nodes' files before BIRD starts,
// because an OSPF instance that restarts within its first seconds can leave a Full adjacency without routes.
func (s *ospfStop) speakBIRD(edits map[string]*strings.Replacer) {
	s.t.Helper()
	host, err := s.Node("bird").ReadFile("/etc/bird/bird.conf")
	if err != nil {
		s.t.Fatal(err)
	}
	core, err := s.Node("branch").ReadFile("/etc/bird/bird.conf")
	if err != nil {
		s.t.Fatal(err)
	}
	core = strings.ReplaceAll(core, `interface "eth1"`, `interface "eth*"`)
	for name, text := range map[string]string{
		"lb1":  strings.Replace(host, "10.1.3.1", "10.1.1.1", 1),
		"lb2":  strings.Replace(host, "10.1.3.1", "10.1.2.1", 1),
		"core": strings.Replace(core, "router id 10.3.0.1", "router id 10.1.1.2", 1),
	} {
		if edit := edits[name]; edit != nil {
			text = edit.Replace(text)
		}
		n := s.Node(name)
		n.Must("/usr/lib/frr/frrinit.sh", "stop")
		n.WriteFile("/tmp/bird.conf", text)
		n.Must("bird", "-c", "/tmp/bird.conf", "-s", "/run/bird/bird.ctl")
	}
	// A host whose neighbour was still core's FRR would lose it in the middle of the test.
	s.WaitFor("core's BIRD having both hosts as neighbours", ospfUp, func() bool {
		full := 0
		for _, protocol := range []string{"ospf1", "ospf2"} {
			for line := range strings.Lines(s.Node("core").Must("birdc", "show", "ospf", "neighbors", protocol)) {
				if strings.Contains(line, "Full") && (strings.HasPrefix(line, "10.1.1.1") || strings.HasPrefix(line, "10.1.2.1")) {
					full++
				}
			}
		}
		return full == 4
	})
}

// measure runs the scenario and checks its bounds.
func (s *ospfStop) measure() {
	s.t.Helper()
	lab.Measure(s.t, s.run)
}

// serve starts continuous connections to the VIPs, and returns once they succeed.
func (s *ospfStop) serve() {
	s.t.Helper()
	for _, v := range s.vips {
		addr := netip.AddrPortFrom(netip.MustParsePrefix(v.prefix).Addr(), ospfStopPort)
		s.probes[v] = s.Node("branch").Probe(addr.String(), 5*time.Millisecond)
	}
	for _, v := range s.vips {
		s.WaitFor("lb1 answering on "+v.prefix, ospfUp, func() bool { return s.probes[v].Result().Who["lb1"] > 0 })
	}
	for _, v := range s.vips {
		s.via[v].Reset()
	}
	s.from = time.Now()
}

// run returns the clients' losses.
func (s *ospfStop) run() []string {
	s.t.Helper()
	s.serve()
	began := time.Now()
	s.Node("lb2").Rhid("drain", "node:lb1", "--wait", "30s", "--why", "maintenance")
	s.t.Logf("drain: safe to stop after %s", labcluster.Milliseconds(time.Since(began)))
	s.leadsOnly("lb2", "drain", began)
	began = time.Now()
	s.Node("lb2").Rhid("undrain", "node:lb1")
	s.leadsOnly("lb1", "undrain", began)
	time.Sleep(1500 * time.Millisecond) // until kernel.spacing lets the cost change at once

	began = time.Now()
	s.procs["lb1"].Signal(syscall.SIGTERM)
	if err := s.procs["lb1"].Wait(30 * time.Second); err != nil {
		s.t.Errorf("SIGTERM: rhid ended with %v", err)
	}
	s.t.Logf("SIGTERM: rhid ended after %s", labcluster.Milliseconds(time.Since(began)))
	s.leadsOnly("lb2", "SIGTERM", began)
	s.Cut("lb1:eth1")
	s.WaitFor(fmt.Sprintf("%d connections", s.connects), 2*time.Minute, func() bool { return s.count() >= s.connects })
	return s.lost()
}

// leadsOnly waits until core routes to one host only, and logs when it switched.
func (s *ospfStop) leadsOnly(host, what string, began time.Time) {
	s.t.Helper()
	for _, v := range s.vips {
		s.WaitFor(what+": "+v.prefix+" at core by "+host, ospfUp, func() bool { return s.leads(v, host) })
		for _, e := range s.via[v].Events() {
			if e.At.After(began) {
				s.t.Logf("%s: %s at core after %s: %s", what, v.prefix, labcluster.Milliseconds(e.At.Sub(began)), hopsOf(e))
			}
		}
	}
}

// hopsOf returns a route's next hops after an event.
func hopsOf(e lab.FIBEvent) string {
	if e.Kind == lab.FIBDelete {
		return "gone"
	}
	var out []string
	for _, h := range e.Hops {
		for host, dev := range ospfHosts() {
			if dev == h.Dev {
				out = append(out, host)
			}
		}
	}
	return strings.Join(out, " and ")
}

// attempts returns the connections to a VIP since clients were first served. Earlier ones may have preceded the branch's route.
func (s *ospfStop) attempts(v ospfVIP) []lab.Attempt {
	return slices.DeleteFunc(s.probes[v].Attempts(), func(a lab.Attempt) bool { return a.Start.Before(s.from) })
}

func (s *ospfStop) count() int {
	n := 0
	for v := range s.probes {
		n += len(s.attempts(v))
	}
	return n
}

// lost stops the clients and returns their losses. A connection in progress while core switched hosts is excused,
// because its packets went to both.
func (s *ospfStop) lost() (wrong []string) {
	s.t.Helper()
	for v, p := range s.probes {
		p.Stop()
		lost := 0
		between := 0
		all := s.attempts(v)
		turns := s.via[v].Events()
		for _, a := range all {
			switch {
			case a.Error == "" && a.Took < labcluster.LostSYN:
			case slices.ContainsFunc(turns, func(e lab.FIBEvent) bool {
				return a.ResetByMove(e.At) || (a.Start.After(e.At.Add(-ospfObserverLag-a.Took)) && a.Start.Before(e.At))
			}):
				between++
			default:
				if lost++; lost < 6 {
					s.t.Logf("%s: lost: %+v", v.prefix, a)
				}
			}
		}
		if lost > 0 || between > len(turns) {
			wrong = append(wrong, fmt.Sprintf("%s: %d of %d connections were lost, and %d more that were under way when core turned, %d times",
				v.prefix, lost, len(all), between, len(turns)))
			continue
		}
		s.t.Logf("%s: 0 of %d connections lost; %d were under way when core turned; answered %v", v.prefix, len(all), between, p.Result().Who)
	}
	return wrong
}
