package daemons

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/test/sim"
)

// audited is a stage whose daemons keep journals.
type audited struct{ *stage }

func playAudited(t *testing.T, nodes int, edit *strings.Replacer, scene func(audited)) {
	t.Helper()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		shape := Shape{Nodes: nodes, Sites: 1, Services: 1, Announcers: 1, Failback: "auto", Probes: true, edit: edit}
		s := audited{&stage{newHarness(t, shape, 1), t}}
		for _, n := range s.names {
			s.boot(n)
		}
		time.Sleep(5 * settle)
		scene(s)
		s.driver.close()
		if t.Failed() {
			t.Logf("\n%s", s.Trace())
		}
	})
}

func withPort() *strings.Replacer { return strings.NewReplacer("vips: [", "ports: [80], vips: [") }

func (s audited) journalDir(node string) string { return filepath.Join(s.driver.dir, node, "journal") }

func (s audited) boot(node string) {
	s.must(os.MkdirAll(s.journalDir(node), 0o750))
	s.start(node, false)
}

func (s audited) reportAt(node string) journal.Availability {
	s.t.Helper()
	reader, err := journal.NewReader(s.journalDir(node), journal.Query{History: true, From: s.began, To: time.Now()})
	s.must(err)
	defer reader.Close()
	all, err := reader.Availability(time.Now())
	s.must(err)
	if len(all) != 1 {
		s.t.Fatalf("%s lists %+v, want one service", node, all)
	}
	return all[0]
}

// report returns the availability, which must be the same on every node that runs.
func (s audited) report() journal.Availability {
	s.t.Helper()
	running := filter(s.names, func(n string) bool { on, _ := s.power(n); return on })
	first := s.reportAt(running[0])
	for _, n := range running {
		if diff := cmp.Diff(first, s.reportAt(n)); diff != "" {
			s.t.Errorf("the reports differ (-%s +%s):\n%s", running[0], n, diff)
		}
		if c, err := journal.Verify(s.journalDir(n)); err != nil || len(c.Problems) > 0 {
			s.t.Errorf("the journal of %s: %+v, %v", n, c, err)
		}
	}
	s.t.Logf("outages: %+v\nunknown: %+v\nmoves: %+v", first.Outages, first.Unknown, first.Moves)
	return first
}

// oneOutage expects one outage, with its node, a part of its cause and the bounds of its length in seconds.
func (s audited) oneOutage(node, cause string, shortest, longest float64) journal.Availability {
	s.t.Helper()
	a := s.report()
	if len(a.Outages) != 1 {
		s.t.Errorf("%d outages, want one", len(a.Outages))
	} else if o := a.Outages[0]; o.Node != node || !strings.Contains(o.Cause, cause) || o.Seconds < shortest || o.Seconds > longest {
		s.t.Errorf("the outage is %+v, want %s, %q and %v to %v s", o, node, cause, shortest, longest)
	}
	return a
}

func (s audited) blackHole(kind sim.BlackHole, on bool, nodes ...string) {
	for _, n := range nodes {
		s.SetBlackHole(s.Host(n), kind, on)
	}
}

func TestReportOfARestoredNode(t *testing.T) {
	playAudited(t, 3, withPort(), func(s audited) {
		for round := range 2 { // the second time, the peers' own history is partly recovered
			s.kill("n0")
			time.Sleep(20 * time.Second)
			s.kill("n2")
			s.must(os.RemoveAll(s.journalDir("n0")))
			s.boot("n0")
			time.Sleep(30 * time.Second)
			s.report() // n0 has the records of n2, which is down
			s.boot("n2")
			time.Sleep(20 * time.Second)
			a := s.report()
			if len(a.Outages) != round+1 || len(a.Moves) != round+1 {
				t.Errorf("want %d outages and moves", round+1)
				return
			}
			if o := a.Outages[round]; o.Node != "n0" || o.Cause != "n0 stopped responding" {
				t.Errorf("the outage is %+v", o)
			}
			if m := a.Moves[round]; !strings.HasPrefix(m.Reason, "fail-back") {
				t.Errorf("the move is %+v", m)
			}
		}
	})
}

func TestReportListsAnOutageOnce(t *testing.T) {
	for name, kind := range map[string]sim.BlackHole{"port": sim.HostDropsPort, "VIP": sim.HostDropsVIPs, "router": sim.RouterDropsVIPs} {
		t.Run(name, func(t *testing.T) {
			playAudited(t, 4, withPort(), func(s audited) {
				s.blackHole(kind, true, s.names...)
				time.Sleep(26 * time.Second)
				s.blackHole(kind, false, s.names...)
				time.Sleep(20 * time.Second)
				s.oneOutage("n0", "n0", 25, 27)
			})
		})
	}
}

func TestReportNamesTheFaultyNode(t *testing.T) {
	for cause, tt := range map[string]struct {
		fault    func(audited)
		shortest float64
	}{
		"the service did not answer on n0": {func(s audited) { s.blackHole(sim.HostDropsPort, true, "n0") }, 0.1},
		// The router drops the route at once, so the takeover needs milliseconds. The report adds the time since the last heartbeat, if any.
		"n0 stopped responding": {func(s audited) { s.kill("n0") }, 0.001},
	} {
		t.Run(cause, func(t *testing.T) {
			playAudited(t, 3, withPort(), func(s audited) {
				tt.fault(s)
				time.Sleep(20 * time.Second)
				if a := s.oneOutage("n0", cause, tt.shortest, 4); len(a.Moves) > 0 || len(a.Unknown) > 1 {
					t.Error("a failover has left a planned move, or unknown time after the start")
				}
			})
		})
	}
}

func TestReportSaysWhyAServiceMoved(t *testing.T) {
	playAudited(t, 2, withPort(), func(s audited) {
		reorder := s.file.clone()
		reorder.orders["s0"] = []string{"n1", "n0"}
		for _, step := range []func(){
			func() { s.intend("n0", control.Intent{Kind: "pin", Subject: "service:s0", Arg: "n1"}) },
			func() { s.intend("n0", control.Intent{Kind: "pin", Subject: "service:s0", Clear: true}) },
			func() { s.rollingReload(reorder, time.Second) },
		} {
			step()
			time.Sleep(20 * time.Second)
		}
		a := s.report()
		var got []string
		for _, m := range a.Moves {
			got = append(got, m.Reason)
		}
		want := []string{"an operator pinned it to n1", "fail-back to the preferred node", "the configuration was changed"}
		if diff := cmp.Diff(want, got); diff != "" || len(a.Outages) > 0 {
			t.Errorf("want no outage, and the moves (-want +got):\n%s", diff)
		}
	})
}

// The node that stays off cannot say that its run has ended, and no peer saw it die.
func TestReportKnowsNothingOfAPowerFailure(t *testing.T) {
	playAudited(t, 2, withPort(), func(s audited) {
		s.kill("n0")
		s.kill("n1")
		time.Sleep(time.Minute)
		s.boot("n1")
		time.Sleep(20 * time.Second)
		if a := s.report(); a.UnknownSeconds < 60 {
			t.Errorf("%v s are unknown, want the whole minute", a.UnknownSeconds)
		}
	})
}

// The hosts' firewalls were never opened for the port. Path probes pass, and no service probe ever has.
func TestReportCountsNoTimeWithoutEvidence(t *testing.T) {
	playAudited(t, 2, nil, func(s audited) {
		s.blackHole(sim.HostDropsPort, true, s.names...)
		s.file.shape.edit = withPort()
		s.rollingReload(s.file, 0)
		time.Sleep(time.Minute)
		if a := s.report(); a.OutageSeconds+a.UnknownSeconds < 58 {
			t.Error("time in which no client could connect counts as available")
		}
	})
}

func TestReportOfAFailedHealthCheck(t *testing.T) {
	playAudited(t, 2, withPort(), func(s audited) {
		s.failCheck("s0", true, s.names...)
		time.Sleep(20 * time.Second)
		s.failCheck("s0", false, s.names...)
		time.Sleep(20 * time.Second)
		s.oneOutage("n0", "the health check failed on n0", 19.5, 21)
	})
}
