package daemons

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
)

// oneNodePerSite has n0 in site A and n1 in site B.
func oneNodePerSite() Shape {
	shape := dnsShape()
	shape.Nodes = 2
	return shape
}

// wantInAOn is wantInA for the nodes of one side of a partition, and for all clients or none.
func (s *stage) wantInAOn(nodes []string, want float64, names ...string) {
	s.t.Helper()
	if names == nil {
		names = dnsNames
	}
	for _, node := range nodes {
		for _, name := range names {
			if got := s.dnsShares(s.dnsTable(node), name)["A"]; got < want-0.01 || got > want+0.01 {
				s.t.Errorf("%s sends %.1f%% of %s to site A, want %v%%", node, got, name, want)
			}
		}
	}
}

// restart stops a daemon gracefully, and starts it after it has been away for some time.
func (s *stage) restart(node string, away time.Duration) {
	s.stop(node)
	for on := true; on; on, _ = s.power(node) {
		time.Sleep(gossipTime)
	}
	time.Sleep(away)
	s.start(node, false)
}

// startUp is how long a daemon takes to join, check its services and connect to its routers.
const startUp = 3 * time.Second

func TestDNSPrefersSilentSiteToFailedOne(t *testing.T) {
	for _, quorum := range []bool{false, true} {
		shape := dnsShape()
		shape.Quorum = quorum
		play(t, shape, func(s *stage) {
			a, b := s.nodesIn("A"), s.nodesIn("B")
			s.cut(a, b, true, true)
			time.Sleep(calm)
			s.wantInAOn(a, 100)
			s.wantInAOn(b, 0)
			s.do(fails(b...))
			time.Sleep(detection)
			s.wantInAOn(s.names, 100)
		})
	}
}

func TestDNSUsesLastReportOfSilentSite(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(*stage)
		inA    map[string]float64 // once site B has failed too
	}{
		"healthy":         {func(*stage) {}, map[string]float64{"vip": 100, "web": 100, "local": 100}},
		"one node failed": {func(s *stage) { s.do(fails("n0")) }, map[string]float64{"web": 100}},
		"failed":          {func(s *stage) { s.do(fails("n0", "n1")) }, map[string]float64{"vip": 0, "web": 0, "local": 0}},
		"link down":       {func(s *stage) { s.failCheck(uplink, true, "n0", "n1") }, map[string]float64{"web": 100, "local": 0}},
		"stopped":         {func(s *stage) { s.stop("n0"); s.stop("n1") }, map[string]float64{"vip": 0, "web": 100}},
		"failed after a healthy node crashed": {func(s *stage) {
			s.kill("n0")
			time.Sleep(calm)
			s.do(fails("n1"))
		}, map[string]float64{"web": 0}},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, dnsShape(), func(s *stage) {
				tt.before(s)
				time.Sleep(calm)
				s.kill("n0")
				s.kill("n1")
				s.wantInA(calm, 0)
				s.do(intent("drain", "site:B", "", 0))
				s.wantInA(detection, 0)
				s.do(fails("n2", "n3"))
				for name, want := range tt.inA {
					s.wantInA(gossipTime, want, name)
				}
			})
		})
	}
}

func TestDNSMinorityDoesNotBecomeActive(t *testing.T) {
	shape := dnsShape()
	shape.Nodes = 5
	shape.Services = 2
	shape.Group = colocated
	shape.Quorum = true
	play(t, shape, func(s *stage) {
		s.do(intent("pin", "service:web", "site:A", 0))
		time.Sleep(detection)
		s.cut(s.nodesIn("A"), s.nodesIn("B"), true, true)
		for range 40 {
			time.Sleep(calm / 40)
			s.wantInAOn(s.names, 100, "vip", "web")
		}
	})
}

func TestDNSRestartHasNoHoldDown(t *testing.T) {
	for name, change := range map[string]func(*Shape){
		"auto":     func(*Shape) {},
		"manual":   func(s *Shape) { s.Failback = "manual" },
		"ramp":     func(s *Shape) { s.Ramp = 18 * time.Second },
		"per site": func(s *Shape) { s.PerSite = true },
	} {
		t.Run(name, func(t *testing.T) {
			shape := oneNodePerSite()
			change(&shape)
			play(t, shape, func(s *stage) {
				for _, node := range []string{"n0", "n0", "n1"} {
					s.restart(node, time.Second)
					s.wantInA(startUp, 50)
				}
				for range 15 {
					s.wantInA(2*time.Second, 50)
				}
			})
		})
	}
}

func TestDNSRollingRestartMovesNoClient(t *testing.T) {
	play(t, dnsShape(), func(s *stage) {
		s.restart("n0", time.Second)
		s.wantInA(startUp, 50)
		s.stop("n1")
		for range 20 {
			time.Sleep(calm / 20)
			for _, name := range dnsNames {
				if got := s.dnsShares(s.dnsTable("n2"), name)["A"]; got < 47 {
					t.Errorf("%.1f%% of %s go to site A", got, name)
				}
			}
		}
	})
}

func TestDNSHoldDownFollowsAllButARestart(t *testing.T) {
	for name, scene := range map[string]func(*stage){
		"a long absence": func(s *stage) {
			s.stop("n0")
			time.Sleep(gossipTime)
			s.wantInAOn([]string{"n1"}, 0)
			s.restart("n0", time.Minute)
		},
		"a crash": func(s *stage) {
			s.kill("n0")
			s.wantInA(5*time.Second, 0) // Until then, the site's silence may be a gap in the line.
			time.Sleep(witnessHold)
			s.start("n0", false)
		},
		"a crash after a restart": func(s *stage) {
			s.restart("n0", time.Second)
			s.wantInA(startUp, 50)
			s.kill("n0")
			time.Sleep(calm)
			s.start("n0", false)
		},
		"a restart in hold-down": func(s *stage) {
			s.do(fails("n0"))
			time.Sleep(detection)
			s.do(works("n0"))
			time.Sleep(time.Second)
			s.restart("n0", time.Second)
		},
		"a failure found at the start": func(s *stage) {
			s.stop("n0")
			time.Sleep(calm)
			s.do(fails("n0"))
			s.start("n0", false)
			s.wantInA(startUp, 0)
			s.do(works("n0"))
		},
		"a failure after a restart": func(s *stage) {
			s.restart("n0", time.Second)
			s.wantInA(startUp, 50)
			s.do(fails("n0"))
			s.wantInA(gossipTime, 0)
			time.Sleep(detection)
			s.do(works("n0"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, oneNodePerSite(), func(s *stage) {
				scene(s)
				s.wantInA(failback-time.Second, 0)
				s.wantInA(calm, 50)
			})
		})
	}
}

func TestDNSAlarmForDifferentClientData(t *testing.T) {
	play(t, oneNodePerSite(), func(s *stage) {
		load := func(node, content string) {
			path := filepath.Join(s.t.TempDir(), "clients.csv")
			s.must(os.WriteFile(path, []byte(content), 0o600))
			section := "\ndns:\n  regions: {north: [A, B]}\n  clients: {file: " + path + "}\n"
			s.must(s.Reload(s.Host(node), strings.Replace(s.file.text(), "\ndns:\n", section, 1)))
		}
		wantAlarm := func(after time.Duration, want bool) {
			s.t.Helper()
			time.Sleep(after)
			for _, node := range s.names {
				if s.alarmed(node, control.AlarmDNSClientsDiffer) != want {
					s.t.Errorf("%s: want the alarm: %t; has %+v", node, want, s.status(node).Alarms)
				}
			}
		}
		const first, second = "10.8.0.0/16,north,telecom\n", "10.9.0.0/16,north,telecom\n"
		load("n0", first)
		load("n1", first)
		wantAlarm(2*time.Minute, false)
		load("n0", second)
		wantAlarm(50*time.Second, false)
		wantAlarm(20*time.Second, true)
		load("n1", second)
		wantAlarm(time.Second, false)
	})
}

func TestGapsBetweenSitesChangeNoDNSAnswer(t *testing.T) {
	quorum := dnsShape()
	quorum.Quorum = true
	for _, shape := range []Shape{oneNodePerSite(), dnsShape(), quorum} {
		play(t, shape, func(s *stage) {
			watch := func(period time.Duration) {
				for end := time.Now().Add(period); time.Now().Before(end) && !t.Failed(); {
					s.wantInA(gossipTime, 50)
				}
			}
			a, b := s.nodesIn("A"), s.nodesIn("B")
			for _, gap := range []time.Duration{900 * time.Millisecond, 900 * time.Millisecond, 3 * time.Second} {
				s.cut(a, b, true, true)
				watch(gap)
				s.cut(a, b, true, false)
				watch(5 * time.Second)
			}
			for _, node := range s.names {
				if s.alarmed(node, control.AlarmRouteGone) {
					t.Errorf("%s has raised %s", node, control.AlarmRouteGone)
				}
			}
		})
	}
}
