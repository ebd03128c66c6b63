package daemons

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/cluster/memnet"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/test/sim"
)

// twoSites is the nodes a1, a2, b1 and b2 behind a routed WAN, with journals and default timers. a1 is active.
type twoSites struct {
	*sim.World

	t      *testing.T
	driver *driver
	began  time.Time
	failed time.Duration // for how long the clients of some branch have failed
}

func playTwoSites(t *testing.T, options string, scene func(*twoSites)) {
	t.Helper()
	playTwoSitesWith(t, options, "failback: {delay: 5s}", scene)
}

// playTwoSitesWith takes the service's keys too.
func playTwoSitesWith(t *testing.T, options, service string, scene func(*twoSites)) {
	t.Helper()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		s := &twoSites{t: t}
		script := sim.Script{Driver: func(w *sim.World) sim.Driver {
			unitOf := func(checks.Spec) string { return "s0" }
			s.driver = newDriver(t, w, driverOptions{seed: 1, gossip: memnet.Path{Delay: 5 * time.Millisecond}, unitOf: unitOf})
			return s.driver
		}}
		world := &datadriven.TestData{Cmd: "world", Input: "service: " + service + "\n"}
		for option := range strings.FieldsSeq("off ports=1 in-band-gossip " + options) {
			key, value, _ := strings.Cut(option, "=")
			world.CmdArgs = append(world.CmdArgs, datadriven.CmdArg{Key: key, Vals: []string{value}})
		}
		script.Run(t, world)
		s.World = script.World
		for _, h := range s.Hosts {
			s.driver.must(os.MkdirAll(filepath.Join(s.driver.dir, h.Name, "journal"), 0o750))
			s.Start(h)
			time.Sleep(37 * time.Millisecond) // puts the nodes' timers out of phase
		}
		time.Sleep(15 * time.Second)
		s.began = time.Now()
		defer s.driver.close()
		scene(s)
		if t.Failed() {
			s.Locked(func() { t.Log("\n" + s.Trace()) })
		}
	})
}

// watch lets time pass, and counts that in which clients fail.
func (s *twoSites) watch(d time.Duration) {
	const step = 50 * time.Millisecond
	for range d / step {
		time.Sleep(step)
		s.Locked(func() {
			if !s.VIPs[0].Served() {
				s.failed += step
			}
		})
	}
}

func (s *twoSites) command(o sim.Override) {
	s.driver.must(s.Override(o))
	s.watch(15 * time.Second)
}

func (s *twoSites) read(q journal.Query) *journal.Reader {
	reader, err := journal.NewReader(filepath.Join(s.driver.dir, "b2", "journal"), q)
	s.driver.must(err)
	return reader
}

// report returns the availability at b2. It must agree with the clients and with the history, whichever node is slow.
func (s *twoSites) report() journal.Availability {
	s.t.Helper()
	reader := s.read(journal.Query{History: true, From: s.began})
	defer reader.Close()
	history, err := reader.History(time.Now())
	s.driver.must(err)
	a := s.availability("")
	s.t.Logf("clients failed for %s; %+v", s.failed, a)
	isSame := func(p journal.Period, o journal.Outage) bool {
		return p.From.Equal(o.LastGood) && p.Seconds == o.Seconds
	}
	if !slices.EqualFunc(a.Outages, history.Outages, isSame) {
		s.t.Errorf("the history has the outages %+v", history.Outages)
	}
	for _, slow := range []string{"", "a1", "a2", "b1", "b2"} {
		got := s.availability(slow)
		if reported := time.Duration(got.OutageSeconds * float64(time.Second)); (reported - s.failed).Abs() > 2*time.Second {
			s.t.Errorf("with the slow node %q, the report has %s, and clients failed for %s: %+v", slow, reported, s.failed, got.Outages)
		}
	}
	return a
}

// availability computes the report as if one node, unless it is "", had noticed each recovery 13 s late.
func (s *twoSites) availability(slow string) journal.Availability {
	const lag = 13 * time.Second
	reader := s.read(journal.Query{})
	defer reader.Close()
	var records []journal.Record
	s.driver.must(reader.Each(func(r *journal.Record) error {
		if r.Node == slow && r.IsStateEvent() && r.What == control.FoundServed && r.Time.After(s.began) {
			r.Time = r.Time.Add(lag)
			r.Onset = r.Onset.Add(lag)
		}
		records = append(records, *r)
		return nil
	}))
	return journal.AvailabilityOf(records, s.began, time.Now())[0]
}

func reasonsOf(moves []journal.Move) (reasons []string) {
	for _, move := range moves {
		reasons = append(reasons, move.Reason)
	}
	return reasons
}

// fault begins or ends a fault.
type fault func(s *twoSites, fails bool)

func onHosts(change func(s *twoSites, h *sim.Host, fails bool), nodes ...string) fault {
	return func(s *twoSites, fails bool) {
		for _, node := range nodes {
			change(s, s.Host(node), fails)
		}
	}
}

func TestReportAgreesWithTheClients(t *testing.T) {
	link := func(s *twoSites, h *sim.Host, fails bool) { s.SilenceLink(h, fails) }
	power := func(s *twoSites, h *sim.Host, fails bool) {
		if fails {
			s.Kill(h)
		} else {
			s.Start(h)
		}
	}
	for name, c := range map[string]struct {
		fault      fault
		options    string
		everywhere bool // The outage lasts until the repair, so every node records it as a state.
	}{
		"dead proxy":            {onHosts(failProxy, "a1"), "reflect bfd", false},
		"dead host":             {onHosts(power, "a1"), "reflect bfd", false},
		"lost site":             {onHosts(power, "a1", "a2"), "reflect bfd", false},
		"cut-off site":          {func(s *twoSites, fails bool) { s.CutUplink("a", fails) }, "reflect bfd", false},
		"lost link":             {onHosts(link, "a1"), "reflect bfd", false},
		"lost link without BFD": {onHosts(link, "a1"), "", false},
		"every proxy is dead":   {onHosts(failProxy, "a1", "a2", "b1", "b2"), "reflect bfd", true},
		"every port is closed":  {onHosts(dropPort, "a1", "a2", "b1", "b2"), "reflect bfd", true},
	} {
		t.Run(name, func(t *testing.T) {
			playTwoSites(t, c.options, func(s *twoSites) {
				s.watch(time.Second)
				c.fault(s, true)
				s.watch(12 * time.Second)
				repaired := time.Now()
				c.fault(s, false)
				s.watch(18 * time.Second)
				a := s.report()
				if len(a.Outages) > 1 || (len(a.Outages) == 0 && s.failed >= timing.LossNoticed) { // no probe notices a shorter loss
					t.Errorf("want one outage, got %+v", a.Outages)
				}
				for _, o := range a.Outages {
					if o.Node != "a1" || (strings.Contains(o.Cause, "also failed") && !c.everywhere) {
						t.Errorf("the outage blames the wrong node: %+v", o)
					}
				}
				for _, move := range a.Moves {
					if move.From == "a1" || move.Time.Before(repaired) {
						t.Errorf("the fault is listed as the planned move %+v", move)
					}
				}
			})
		})
	}
}

func TestReportHasNoOutageForPlannedSteps(t *testing.T) {
	playTwoSites(t, "reflect bfd", func(s *twoSites) {
		for _, subject := range []string{"node:a1", "site:a"} {
			s.command(sim.Override{Kind: "drain", Subject: subject})
			s.command(sim.Override{Kind: "drain", Subject: subject, Clear: true})
		}
		s.Stop(s.Host("a1"))
		s.watch(15 * time.Second)
		s.Start(s.Host("a1"))
		s.watch(20 * time.Second)
		if a := s.report(); len(a.Outages) > 0 || len(a.UnplannedMoves) > 0 || len(a.Moves) != 6 || s.failed > 0 {
			t.Errorf("want six planned moves and nothing else, got %+v", a)
		}
	})
}

func TestDrillAndReportAgree(t *testing.T) {
	playAudited(t, 2, withPort(), func(s audited) {
		s.must(s.startDrill("n0", "service:s0", 10*time.Second, 8*time.Second))
		time.Sleep(30 * time.Second)
		s.do(drain("n0"))
		time.Sleep(10 * time.Second)
		s.do(clearOverride("drain", "node:n0"))
		time.Sleep(20 * time.Second)
		a := s.report()
		reasons := reasonsOf(a.Moves)
		if len(reasons) != 3 || reasons[0] != "return at the end of a drill" || !strings.HasPrefix(reasons[2], "fail-back") {
			t.Errorf("the moves are %q", reasons)
		}
		drill, err := s.nodes["n1"].daemon.DrillReport(s.t.Context(), "")
		s.must(err)
		want := checks.Millis(time.Duration(a.OutageSeconds * float64(time.Second)).Round(time.Millisecond))
		if diff := cmp.Diff(&want, drill.Services[0].Outage); diff != "" {
			t.Errorf("the drill's outage differs from the report's:\n%s", diff)
		}
	})
}

// The node can still serve without its tracked link, so it hands over and no client fails.
func TestLostUplinkIsAnUnplannedMove(t *testing.T) {
	playAudited(t, 2, withPort(), func(s audited) {
		s.failCheck(uplink, true, "n0")
		time.Sleep(20 * time.Second)
		a := s.report()
		if len(a.Moves)+len(a.Outages) > 0 || len(a.UnplannedMoves) != 1 || !strings.Contains(a.UnplannedMoves[0].Reason, "link of n0") {
			t.Errorf("want only an unplanned move, got %+v", a)
		}
	})
}

func TestReportOfALineThatKeepsGoingSilent(t *testing.T) {
	const gaps, gap = 10, 800 * time.Millisecond
	for _, pause := range []time.Duration{2 * time.Second, 5200 * time.Millisecond} {
		playTwoSites(t, "", func(s *twoSites) {
			for range gaps {
				s.SilenceLine(true)
				s.watch(gap)
				s.SilenceLine(false)
				s.watch(pause + 13*time.Millisecond)
			}
			s.watch(10 * time.Second)
			if got := s.availability(""); len(got.Outages)+len(got.Moves)+len(got.UnplannedMoves) > 0 {
				t.Errorf("with pauses of %s, the report is %+v", pause, got)
			}
		})
	}
}

// The line is silent for so long that b1 takes over. It hands the service back when it hears that a1 has never withdrawn.
func TestEndOfANeedlessTakeoverIsNoPlannedMove(t *testing.T) {
	playTwoSites(t, "", func(s *twoSites) {
		s.SilenceLine(true)
		s.watch(4 * time.Second)
		s.SilenceLine(false)
		s.watch(time.Minute)
		if got := s.availability(""); len(got.Moves) > 0 || len(got.Outages) == 0 {
			t.Errorf("the report is %+v", got)
		}
	})
}

// Each site has its own active node, so no route changes when the sites do not hear each other.
func TestLostGossipBetweenSitesIsNoFailover(t *testing.T) {
	playTwoSitesWith(t, "", "scope: site", func(s *twoSites) {
		for _, gap := range []time.Duration{time.Second, 5 * time.Second} {
			s.SilenceLine(true)
			s.watch(gap)
			s.SilenceLine(false)
			s.watch(15 * time.Second)
		}
		reader := s.read(journal.Query{From: s.began})
		defer reader.Close()
		s.driver.must(reader.Each(func(r *journal.Record) error {
			if r.Kind == control.EventFailover {
				t.Errorf("%s has recorded a failover %s", r.Node, r.Detail)
			}
			return nil
		}))
	})
}
