package daemons

import (
	"fmt"
	"testing"
	"time"

	"rhid/services"
)

// A standby loses its probes of a VIP shortly before those of the failed node itself. If it reported being
// cut off in between, a later standby could take over first, and the service would move twice.
func TestSilentActiveNodeCutsNoStandbyOff(t *testing.T) {
	faults := map[string]func(*harness){
		"host failure":     func(w *harness) { w.kill("n0") },
		"gossip partition": func(w *harness) { w.cut([]string{"n0", "n1"}, []string{"n2", "n3"}, true, true) },
	}
	shape := Shape{Nodes: 4, Sites: 2, Services: 1, Announcers: 1, Failback: "auto", Probes: true, Blind: true, Far: true}
	for name, fault := range faults {
		for _, phase := range []time.Duration{0, 250 * time.Millisecond, 500 * time.Millisecond} { // of the probe rotation
			t.Run(fmt.Sprint(name, " after ", phase), func(t *testing.T) {
				play(t, shape, func(s *stage) {
					time.Sleep(phase)
					s.do(fault)
					if node := s.firstCutOff(detection, "n1", "n2", "n3"); node != "" {
						s.t.Errorf("at %s %s reports that it is cut off", time.Since(s.began), node)
					}
				})
			})
		}
	}
}

// firstCutOff watches for some time, and returns the first of the nodes that is seen to be cut off, or "".
func (s *stage) firstCutOff(watch time.Duration, nodes ...string) string {
	for end := time.Now().Add(watch); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		for _, node := range nodes {
			status, err := s.nodes[node].daemon.Status(s.t.Context())
			if s.must(err); status.Services[0].Reason.Code == services.CodeCutOff {
				return node
			}
		}
	}
	return ""
}
