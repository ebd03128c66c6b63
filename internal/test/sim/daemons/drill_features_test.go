package daemons

import (
	"errors"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
)

func TestDrillKeepsConnections(t *testing.T) {
	shape := drillShape(2, "auto")
	shape.KeepConnections = true
	play(t, shape, func(s *stage) {
		wantForwarding := func(from, to string) {
			if vip := vipOf("s0"); !s.hasVIP(s.nodes[to], vip) || !s.nodes[from].forwarder.forwardsTo(vip, to) {
				t.Errorf("the connections of %s are not reachable through %s", to, from)
			}
		}
		s.do(connectClients)
		s.must(s.startDrill("n1", "node:n0", calm, 5*time.Second))
		for range 100 {
			time.Sleep(calm / 100)
			wantForwarding("n1", "n0")
		}
		s.after(0, "s0", "n1")
		s.do(connectClients)
		s.after(calm, "s0", "n0")
		wantForwarding("n0", "n1")
		s.wantDrillReport("n1", control.DrillCompleted, control.DrillRTOMet, "")
		s.do(checkChainsAndDisconnect)
		if time.Sleep(calm); s.hasVIP(s.nodes["n1"], vipOf("s0")) {
			t.Error("n1 keeps the VIP without connections")
		}
	})
}

func TestDrillReturnsWithoutARamp(t *testing.T) {
	for _, keep := range []bool{false, true} {
		shape := drillShape(2, "auto")
		shape.Ramp = 9 * time.Minute
		shape.KeepConnections = keep
		play(t, shape, func(s *stage) {
			s.must(s.startDrill("n1", "service:s0", 5*time.Second, 5*time.Second))
			s.wantShares(detection, shares{"n1": 100})
			s.wantShares(2*detection, shares{"n0": 100})
			s.after(calm, "s0", "n0")
			if r := s.wantDrillReport("n1", control.DrillCompleted, control.DrillRTOMet, ""); r.Services[0].Return == nil {
				t.Errorf("no return in the report: %+v", r)
			}

			s.do(fails("n0")) // a real failure still gets its ramp
			time.Sleep(detection)
			s.do(works("n0"))
			s.wantShares(calm, shares{"n0": 10, "n1": 90})
			s.wantDrillRefused("node:n0", "s0 is being shifted")
		})
	}
}

func (s *stage) wantDrillRefused(subject, want string) {
	s.t.Helper()
	if err := s.startDrill("n0", subject, calm, calm); !errors.Is(err, control.ErrRefused) || !strings.Contains(err.Error(), want) {
		s.t.Errorf("drill %s: %v, want a refusal with %q", subject, err, want)
	}
	s.rests(detection)
}

func TestDrillIsRefusedDuringAShift(t *testing.T) {
	play(t, shiftShape(), func(s *stage) {
		s.do(shiftTo("n1", 30, 0))
		time.Sleep(detection)
		for _, subject := range []string{"service:s0", "node:n0", "node:n1"} {
			s.wantDrillRefused(subject, "s0 is being shifted")
		}
		s.wantShares(0, shares{"n0": 70, "n1": 30})
		s.do(clearOverride("pin", "service:s0"))
		s.after(detection, "s0", "n0")
		s.must(s.startDrill("n0", "service:s0", calm, calm))
		s.after(detection, "s0", "n1")
	})
}

func TestDrillIsRefusedUntilADeadNodeIsDrained(t *testing.T) {
	play(t, drillShape(3, "auto"), func(s *stage) {
		s.kill("n2")
		time.Sleep(calm)
		s.wantDrillRefused("node:n0", "node n2 is down")
		s.do(drain("n2"))
		time.Sleep(time.Second)
		s.must(s.startDrill("n0", "node:n0", calm, calm))
		s.after(detection, "s0", "n1")
	})
}

// The failover takes 0.1 s, but a real fault would take longer to be noticed.
func TestDrillMissesRTOThatDetectionExceeds(t *testing.T) {
	play(t, drillShape(2, "auto"), func(s *stage) {
		s.must(s.startDrill("n1", "node:n0", 5*time.Second, time.Second))
		s.after(calm, "s0", "n0")
		s.wantDrillReport("n1", control.DrillCompleted, control.DrillRTOMissed, "")
	})
}
