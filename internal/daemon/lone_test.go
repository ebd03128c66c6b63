package daemon

import (
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
)

// A single node can be drained for maintenance without stopping the daemon.
func TestSingleNodeCanBeDrained(t *testing.T) {
	r := newRig(t)
	a, b := listen(t, "").Addr().String(), listen(t, "").Addr().String()
	r.write(svc("a", vipA, a), svc("b", vipB, b))
	r.edit("drain_time: 4s", "drain_time: 200ms")
	r.start()
	r.routes(vipA, vipB)
	session := r.status().Neighbours[0].Since
	ask := func(i control.Intent) {
		t.Helper()
		i.Kind = "drain"
		if err := r.client.Intend(t.Context(), i); err != nil {
			t.Fatal(err)
		}
	}
	ask(control.Intent{Subject: "service:a"})
	r.routes(vipB)
	ask(control.Intent{Subject: "service:a", Clear: true})
	r.routes(vipA, vipB)

	ask(control.Intent{Subject: "node:lb", Why: "CHG1"})
	r.routes()
	s := r.status()
	if n := s.Neighbours[0]; !n.Established || !n.Since.Equal(session) {
		t.Errorf("the session did not stay: %+v", n)
	}
	if s.Cluster == nil || len(s.Cluster.Intents) != 1 || s.Cluster.Intents[0].Why != "CHG1" || len(s.Cluster.Nodes[0].Announcing) > 0 {
		t.Errorf("the status does not show the drain: %+v", s.Cluster)
	}
	r.daemon.kill() // the drain survives a restart
	r.start()
	r.event("daemon", "ready")
	r.until("it stays drained", func(s control.Status) bool { return strings.Contains(s.Services[0].Reason.Evidence, "drained") })
	r.routes()
	ask(control.Intent{Subject: "node:lb", Clear: true})
	r.routes(vipA, vipB)
	ask(control.Intent{Subject: "node:lb", For: checks.Millis(5 * time.Second)})
	r.routes()
	r.routes(vipA, vipB)
	if err := r.client.Intend(t.Context(), control.Intent{Kind: "freeze", Subject: "cluster"}); err == nil {
		t.Error("a host without others is frozen")
	}
}
