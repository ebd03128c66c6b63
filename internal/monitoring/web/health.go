package web

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"rhid/internal/monitoring/report"
)

// loopTimeout bounds the wait for the event loop, which normally iterates several times a second.
const loopTimeout = 2 * time.Second

// notReadyReason returns why the daemon is not ready, or "". Unauthenticated clients see it, so it names no node or router.
func notReadyReason(s *report.Snapshot) string {
	up := 0
	for i := range s.Neighbours {
		if s.Neighbours[i].State == report.Established {
			up++
		}
	}
	switch need := min(s.Model.MinNeighbours, len(s.Neighbours)); {
	case s.Shadow != nil:
		return "shadow mode"
	case s.Phase != "running":
		return s.Phase
	case up < need:
		return fmt.Sprintf("%d BGP sessions of the %d that are needed", up, need)
	default:
		return ""
	}
}

// health serves the liveness probe: the event loop responds. As the readiness probe, it also
// requires that the daemon has made its first decisions and can advertise routes.
func (s *server) health(readiness bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), loopTimeout)
		defer cancel()
		snap, err := s.src.Snapshot(ctx)
		switch {
		case err != nil:
			http.Error(w, "the event loop does not answer", http.StatusServiceUnavailable)
		case readiness && notReadyReason(snap) != "":
			http.Error(w, notReadyReason(snap), http.StatusServiceUnavailable)
		default:
			fmt.Fprintln(w, "ok")
		}
	}
}
