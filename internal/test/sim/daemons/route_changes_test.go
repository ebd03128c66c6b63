package daemons

import (
	"slices"
	"strings"
	"time"

	"rhid/internal/test/sim"
)

// routeLog counts the route changes of the hosts.
type routeLog struct {
	announcers map[string]string    // by service
	moved      map[string]time.Time // when those last changed
	moves      map[string]int       // how often
	changed    map[[2]string]int    // by host and service, since a test cleared it
	last       time.Time            // of any change
}

func newRouteLog() routeLog {
	return routeLog{announcers: map[string]string{}, moved: map[string]time.Time{}, moves: map[string]int{}, changed: map[[2]string]int{}}
}

// routeChanged is called with the lock.
func (w *harness) routeChanged(c sim.RouteChange) {
	log := &w.routes
	unit := c.VIP.Service
	verb := "withdraws"
	if log.last = time.Now(); c.Attrs != nil {
		log.changed[[2]string{c.Host.Name, unit}]++
		verb = "announces"
	}
	if c.Update {
		return
	}
	announcers := strings.Join(w.announcers(unit), " ")
	w.Tracef("%s %s %s; the routers have %s", c.Host, verb, unit, announcers)
	if announcers != log.announcers[unit] {
		log.announcers[unit] = announcers
		log.moved[unit] = time.Now()
		log.moves[unit]++
	}
	if c.Attrs == nil && announcers == "" {
		w.requireMakeBeforeBreak(w.nodes[c.Host.Name], unit)
	}
}

// requireMakeBeforeBreak judges a node that has withdrawn the last route of a service.
func (w *harness) requireMakeBeforeBreak(n *node, unit string) {
	successor := slices.ContainsFunc(w.Hosts, func(h *sim.Host) bool { return h != n.Host && w.able(h.Name, unit) && w.Connected(h, n.Host) })
	kept := w.shape.Keep && !n.Stopping
	switch {
	case !n.Exports(), !w.Healthy(n.Host, unit) && !kept:
	case w.Drained[unit], n.file.orders[serviceOf(unit)] == nil:
	case w.drills.excuse(n.Name, unit):
	case n.Stopping && !successor:
	case w.shape.Far && time.Since(w.lastLoss) < detection: // its successor is gone, which it learns later than drain_time
	default:
		w.Violatef("%s can serve %s, or keeps it, and withdraws, and no router has another node's route", n.Name, unit)
	}
}
