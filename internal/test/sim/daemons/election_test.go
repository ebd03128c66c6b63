package daemons

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/services"
)

// These tests check the election rules on the layout of the two-dc lab. Nodes n0 and n1 are in
// site A, n2 and n3 in site B. The takeover orders are:
//
//	s0: n0 n1 n2 n3    s1: n1 n0 n3 n2    s2: n2 n3 n0 n1    s3: n3 n2 n1 n0
const (
	twoDCFailback = 10 * time.Second
	plannedMove   = 5 * time.Second                         // bounds a handover with the default drain_time
	failbackDone  = detection + twoDCFailback + plannedMove // bounds the time from a recovery to the end of its fail-back
	maxOutage     = 2 * time.Second                         // after the active node has lost its sessions
)

func twoDC(mode string) Shape {
	return Shape{Nodes: 4, Sites: 2, Services: 4, Announcers: 1, Failback: mode, Damped: true, TwoDC: true}
}

// observer is a stage that records every change of the routers' tables.
type observer struct {
	*stage
	// Guarded by the world's lock, by service:
	history map[string][]string // the sets of announcers
	best    map[string][]string // the nodes with the best route
}

// observe runs a scene with and without path probes, since a handover ends differently in each case.
func observe(t *testing.T, shape Shape, scene func(*observer)) {
	t.Helper()
	for _, shape.Probes = range []bool{true, false} {
		t.Run(fmt.Sprint("path_probes=", shape.Probes), func(t *testing.T) {
			play(t, shape, func(s *stage) {
				o := &observer{s, map[string][]string{}, map[string][]string{}}
				o.wantPreferredNodes(0)
				s.Locked(func() {
					o.record()
					s.OnTables = o.record
				})
				scene(o)
			})
		})
	}
}

func (o *observer) record() {
	for _, service := range o.shape.units() {
		all := "-"
		best := "-"
		if ranked := o.ranked(service); len(ranked) > 0 {
			all = strings.Join(o.announcers(service), "+")
			best = ranked[0]
		}
		o.history[service] = slices.Compact(append(o.history[service], all))
		o.best[service] = slices.Compact(append(o.best[service], best))
	}
}

// wantBestRoutes compares the nodes that the routers have preferred. It suits session loss: a node
// may keep its demoted route while it has no session, and then exports it briefly when one returns.
func (o *observer) wantBestRoutes(service, want string) {
	o.t.Helper()
	var got string
	if o.Locked(func() { got = strings.Join(o.best[service], " ") }); got != want {
		o.t.Errorf("the best route of %s led to %q, want %q", service, got, want)
	}
}

func (o *observer) historyOf(service string) (history string) {
	o.Locked(func() { history = strings.Join(o.history[service], " ") })
	return history
}

// wantHistory compares all announcers that a service has had: "n0+n1" is two at once, "-" is none.
func (o *observer) wantHistory(service, want string) {
	o.t.Helper()
	if got := o.historyOf(service); got != want {
		o.t.Errorf("%s was announced by %q, want %q", service, got, want)
	}
}

// wantPreferredNodes waits, and expects each service on the first node of its order only.
func (s *stage) wantPreferredNodes(wait time.Duration) {
	s.t.Helper()
	time.Sleep(wait)
	for _, service := range s.shape.units() {
		s.after(0, service, s.file.orders[service][0])
	}
}

// wantAllOn waits, and expects every service on this node only.
func (s *stage) wantAllOn(wait time.Duration, node string) {
	s.t.Helper()
	time.Sleep(wait)
	for _, service := range s.shape.units() {
		s.after(0, service, node)
	}
}

func (s *stage) wantFitness(node string, want services.Fitness, names ...string) {
	s.t.Helper()
	got := map[string]services.Fitness{}
	for _, service := range s.status(node).Services {
		got[service.Name] = service.Fitness
	}
	for _, name := range names {
		if got[name] != want {
			s.t.Errorf("at %s %s is %s for %s, want %s", time.Since(s.began), node, got[name], name, want)
		}
	}
}

// failAllChecks makes the health checks of all services fail on some nodes, or pass again.
func (s *stage) failAllChecks(failing bool, nodes ...string) {
	for _, service := range s.shape.units() {
		s.failCheck(service, failing, nodes...)
	}
}

// longestOutage runs a client of s0 during scene, and returns the longest time that it was not served.
func (s *stage) longestOutage(scene func()) time.Duration {
	const interval = 10 * time.Millisecond
	stop := make(chan struct{})
	result := make(chan time.Duration, 1)
	go func() {
		var outage, longest time.Duration
		for {
			select {
			case <-stop:
				result <- longest
				return
			case <-time.After(interval):
			}
			if outage += interval; s.served("s0") {
				outage = 0
			}
			longest = max(longest, outage)
		}
	}()
	func() {
		defer close(stop) // also if the scene calls Fatal
		scene()
	}()
	return <-result
}

// served reports that the best route leads to a healthy node that has the VIP bound.
func (s *stage) served(service string) (served bool) {
	s.Locked(func() { served = s.vip(service).Served() })
	return served
}

func TestAutoFailbackFollowsOrderAfterDelay(t *testing.T) {
	observe(t, twoDC("auto"), func(o *observer) {
		o.kill("n0")
		o.after(detection, "s0", "n1")
		o.kill("n1")
		o.after(detection, "s0", "n2")
		o.after(0, "s1", "n3")

		outage := o.longestOutage(func() {
			o.start("n0", false)
			o.rests(twoDCFailback)
			o.after(plannedMove, "s0", "n0")
			o.after(0, "s1", "n0")
			o.start("n1", false)
			o.wantPreferredNodes(failbackDone)
		})
		if outage > 0 {
			o.t.Errorf("the fail-back caused an outage of %s", outage)
		}
		o.wantHistory("s0", "n0 - n1 - n2 n0+n2 n0")
		o.wantHistory("s1", "n1 - n3 n0+n3 n0 n0+n1 n1")
	})
}

func TestManualFailbackWaitsForOperator(t *testing.T) {
	observe(t, twoDC("manual"), func(o *observer) {
		o.kill("n0")
		o.after(detection, "s0", "n1")
		o.start("n0", false)
		o.rests(failbackDone)
		o.wantFitness("n0", services.Trial, "s0")
		for _, service := range o.status("n0").Services { // so soon after a cold start, the others may skip the hold-down
			if service.Fitness < services.Trial {
				o.t.Errorf("n0 is %s for %s, want it able to serve", service.Fitness, service.Name)
			}
		}

		o.intend("n3", control.Intent{Kind: "failback", Subject: "service:s0"}) // any node accepts the command
		o.after(plannedMove, "s0", "n0")
		o.wantHistory("s0", "n0 - n1 n0+n1 n0")
	})
}

func TestFailbackNeverMovesOnlyOnFailure(t *testing.T) {
	observe(t, twoDC("never"), func(o *observer) {
		o.kill("n0")
		o.after(detection, "s0", "n1")
		o.start("n0", false)
		o.rests(failbackDone)
		o.wantFitness("n0", services.Ready, o.shape.units()...)

		o.do(fails("n1"))
		o.after(detection, "s0", "n0")
		o.do(works("n1"))
		o.rests(failbackDone)
		o.wantFitness("n1", services.Ready, o.shape.units()...)
		o.wantHistory("s0", "n0 - n1 - n0")
	})
}

// With the default damping, a node gets its service back after one failure, but not after two.
func TestFlappingNodeIsDamped(t *testing.T) {
	observe(t, twoDC("auto"), func(o *observer) {
		for _, active := range []string{"n0", "n1", "n1"} {
			o.do(fails("n0"))
			o.after(detection, "s0", "n1")
			o.wantFitness("n0", services.Out, "s0")
			o.do(works("n0"))
			o.after(failbackDone, "s0", active)
		}
		o.wantHistory("s0", "n0 - n1 n0+n1 n0 - n1")
		o.wantFitness("n0", services.Trial, "s0")

		explained, err := o.nodes["n1"].daemon.Explain(o.t.Context(), "s0")
		o.must(err)
		candidates := explained.Decision.Candidates
		if !slices.ContainsFunc(candidates, func(c services.Candidate) bool {
			return c.Node == "n0" && c.Reason.Code == services.CodeDamped && strings.Contains(c.Reason.Evidence, "damped")
		}) {
			o.t.Errorf("n1 does not explain that n0 is damped: %+v", candidates)
		}
	})
}

// failAllServers fails every health check. The nodes notice it one after another, as real ones do,
// so that some services fail first on the active node and others on a standby.
func (s *stage) failAllServers() {
	s.t.Helper()
	for _, node := range s.names {
		s.failAllChecks(true, node)
		time.Sleep(100 * time.Millisecond)
	}
	time.Sleep(plannedMove)
	for _, node := range s.names {
		s.wantFitness(node, services.Out, s.shape.units()...)
	}
}

func TestAllDownWithdrawsEverywhere(t *testing.T) {
	observe(t, twoDC("auto"), func(o *observer) {
		o.failAllServers()
		o.rests(plannedMove)
		for _, service := range o.shape.units() {
			o.after(0, service)
		}
		o.failAllChecks(false, o.names...)
		o.wantPreferredNodes(failbackDone)
	})
}

func TestAllDownKeepLeavesOneAnnouncer(t *testing.T) {
	shape := twoDC("auto")
	shape.Keep = true
	observe(t, shape, func(o *observer) {
		o.failAllServers()
		o.rests(plannedMove)
		for _, service := range o.shape.units() {
			history := strings.Fields(o.historyOf(service))
			if slices.Contains(history, "-") || strings.Contains(history[len(history)-1], "+") {
				o.t.Errorf("%s was announced by %v, want no gap and one node in the end", service, history)
			}
		}
		o.failAllChecks(false, o.names...)
		o.wantPreferredNodes(failbackDone)
	})
}

// One node has all four services when their servers fail. It may withdraw two, and reports why it
// keeps the others. Failures that leave a healthy node are not limited.
func TestMaxWithdrawalsLimitsOnlyClusterWideFailures(t *testing.T) {
	shape := twoDC("auto")
	shape.Brake, shape.Damped = 2, false // each node fails twice, and must get its services back
	observe(t, shape, func(o *observer) {
		o.failAllChecks(true, "n1", "n2", "n3")
		o.wantAllOn(plannedMove, "n0")

		o.failAllChecks(true, "n0")
		time.Sleep(detection)
		o.rests(plannedMove)
		var kept, braked []string
		for _, service := range o.shape.units() {
			if !strings.HasSuffix(o.historyOf(service), "-") {
				kept = append(kept, service)
			}
			if o.reasonCode("n0", service) == services.CodeBrake {
				braked = append(braked, service)
			}
		}
		if len(kept) != 2 || !slices.Equal(kept, braked) {
			o.t.Errorf("%v are announced and n0 reports the brake for %v, want the same two", kept, braked)
		}
		o.wantFitness("n0", services.Out, o.shape.units()...)

		o.failAllChecks(false, "n0")
		o.wantAllOn(detection, "n0")
		o.failAllChecks(false, "n1", "n2", "n3")
		o.wantPreferredNodes(failbackDone)

		o.failAllChecks(true, "n0", "n1", "n2") // n0 has used up its withdrawals for this minute
		o.wantAllOn(plannedMove, "n3")
		o.failAllChecks(false, "n0", "n1", "n2")
		o.wantPreferredNodes(failbackDone)
	})
}

// The active node gets the new order first and its successor last, so for a while each elects the other.
func TestRollingOrderChangeCausesNoOutage(t *testing.T) {
	observe(t, twoDC("auto"), func(o *observer) {
		o.file = o.file.clone()
		o.file.orders["s0"] = []string{"n1", "n0", "n2", "n3"}
		outage := o.longestOutage(func() {
			for _, node := range []string{"n0", "n2", "n3", "n1"} {
				o.reload(node)
				time.Sleep(6 * time.Second)
			}
			o.after(failbackDone, "s0", "n1")
		})
		if history := o.historyOf("s0"); outage > 0 || strings.Contains(history, "-") {
			o.t.Errorf("outage of %s; s0 was announced by %q", outage, history)
		}
	})
}

func TestFreezeAllowsFailoverOnSessionLoss(t *testing.T) {
	observe(t, twoDC("auto"), func(o *observer) {
		if !o.intend("n2", control.Intent{Kind: "freeze", Subject: "cluster"}) {
			o.t.Error("n2 refuses the freeze")
		}
		time.Sleep(time.Second)
		outage := o.longestOutage(func() {
			o.do(lose("n0"))
			o.after(detection, "s0", "n1")
		})
		if outage > maxOutage {
			o.t.Errorf("outage of %s, want at most %s", outage, maxOutage)
		}
		o.do(regain("n0"))
		o.after(failbackDone, "s0", "n1")
		o.wantBestRoutes("s0", "n0 - n1")
	})
}

func TestFlappingSessionsMoveServiceOnce(t *testing.T) {
	observe(t, twoDC("auto"), func(o *observer) {
		outage := o.longestOutage(func() {
			for range 15 {
				o.do(lose("n0"))
				time.Sleep(4 * time.Second)
				o.do(regain("n0"))
				time.Sleep(4 * time.Second)
			}
		})
		if outage > maxOutage {
			o.t.Errorf("outage of %s, want at most %s", outage, maxOutage)
		}
		o.wantBestRoutes("s0", "n0 - n1")
	})
}
