package pathprobe

import (
	"slices"
	"time"
)

// This file saves probes at rest, without noticing an outage later.
//
// A VIP or an uplink is lost only when it is lost through every router, so a probe through any one of them notices that.
// The routers therefore take turns while they agree. Whatever cuts the clients off also loses the service probes,
// so the path probes then need not be frequent.

// pathProbeInterval is the time between two path probes of a VIP with ports, while its routers take turns.
const pathProbeInterval = time.Second

// turns is the state of a target whose routers take turns.
type turns struct {
	taken bool // the latest probes have left some paths out

	serviceTurn, pathTurn int
	router                Gateway // of the latest service probes
	path                  *path   // of the path probe that went with them, if any
	nextPathProbe         time.Time
}

// includes reports whether the latest probes take a path.
func (t *turns) includes(p *path) bool {
	return !t.taken || p == t.path || (!p.probes.IsEmpty() && p.gateway == t.router)
}

// choosePaths runs before each probe of a target. atRest is false for a retry, a sweep and the fast rate.
func (t *target) choosePaths(atRest bool, now time.Time) {
	turns := &t.turns
	if turns.taken && t.awaitsAnswer() {
		t.shareLosses()
	}
	turns.taken = atRest && t.routersAgree()
	if !turns.taken {
		return
	}
	turns.serviceTurn++
	turns.router = t.paths[turns.serviceTurn%len(t.paths)].gateway
	turns.path = nil
	if len(t.ports) == 0 || now.After(turns.nextPathProbe) {
		turns.pathTurn++
		turns.path = t.paths[turns.pathTurn%len(t.paths)]
		turns.nextPathProbe = now.Add(pathProbeInterval - fastInterval) // The tick that is due may come a little early.
	}
}

// routersAgree reports that the latest probes through all routers were answered, and by one node. That does not
// suffice for a shared VIP, whose other announcers each expect probes of their own.
func (t *target) routersAgree() bool {
	if (t.Kind != ToVIP && t.Kind != ToUplink) || t.shared || len(t.paths) < 2 {
		return false
	}
	differs := func(p *path) bool { return p.waiting || p.node == "" || p.node != t.paths[0].node }
	isUnproven := func(p *path) bool { return !p.probes.echo && (p.waiting || p.node == "" || p.node == anyProxy) }
	return !slices.ContainsFunc(t.paths, differs) && !slices.ContainsFunc(t.service, isUnproven)
}

// shareLosses counts an unanswered probe for the paths that it has stood in for. A loss on all of them is then
// confirmed as early as without turns. A path that works clears that with its next answer.
func (t *target) shareLosses() {
	all := slices.Concat(t.paths, t.service)
	for _, probed := range all {
		if !t.turns.includes(probed) || !probed.waiting || probed.probes.echo {
			continue
		}
		for _, skipped := range all {
			isAlike := skipped.probes == probed.probes || skipped.probes.IsEmpty()
			if isAlike && !t.turns.includes(skipped) && !skipped.waiting {
				skipped.recordProbe(probed.sentAt)
			}
		}
	}
}
