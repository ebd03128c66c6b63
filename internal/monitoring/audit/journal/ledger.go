package journal

import (
	"maps"
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/services"
)

// ledger merges the nodes' records of outages and moves, and every report reads it. To the history of the routes it adds when
// each daemon ran, which states it found, when its path or service probes were lost, and why routes were withdrawn.
type ledger struct {
	*routeHistory
	latest   time.Time // of the last record
	reloaded time.Time // when a node last loaded a new configuration
	runs     []*run
	running  map[string]*run // the latest run of each node
	services map[string]*serviceLedger
}

// serviceLedger is the part of the ledger that concerns one service.
type serviceLedger struct {
	// The records fill these.
	records     []outageRecord
	losses      []*probeLoss
	possible    []Period // brief times in which clients may have failed
	withdrawals []cause  // every end of a route that has a reason
	faults      []cause  // the faults of active nodes
	handovers   handovers
	retiredAt   time.Time // when a node removed the service from its configuration; zero if any node has recorded a state since

	// ledger.close fills these.
	held             []*control.Held // by their start
	failed           []Period        // by the records of routes, nodes and health checks
	certainLosses    []Period
	unverifiedLosses []Period
	unconfigured     []Period
	found            foundStates
}

// probeLoss is a time in which the probes of one node were lost, or in which it saw another outage.
type probeLoss struct {
	sighting
	unverified bool // it may not have affected clients
}

func newLedger(since time.Time) *ledger {
	return &ledger{routeHistory: newRouteHistory(since), running: map[string]*run{}, services: map[string]*serviceLedger{}}
}

func (l *ledger) service(name string) *serviceLedger {
	if l.services[name] == nil {
		l.services[name] = &serviceLedger{}
	}
	return l.services[name]
}

// take applies the next record. The history of the routes gets it last, so the ledger sees the routes as they were before it.
func (l *ledger) take(r *Record) {
	if r.Kind == "journal" || r.Node == "" {
		return
	}
	l.latest = r.Time
	own := l.trackRuns(r)
	switch {
	case r.Kind == "daemon" && r.What == "reloaded":
		l.reloaded = r.Time
	case r.Kind == "daemon" && r.What == control.Started:
		l.noteAbsence(cause{at: r.Time, node: r.Node, text: "rhid restarted on " + r.Node})
	case r.Kind == "daemon" && r.What == control.StoodStill:
		own.trackStall(r)
	case r.Kind == "node" && r.What == "dead":
		l.noteAbsence(cause{at: r.Time, node: r.Subject, text: r.Subject + " stopped responding", unheard: l.running[r.Subject]})
	case r.Kind == "node" && r.What == "left":
		l.noteAbsence(cause{at: r.Time, node: r.Subject, text: r.Subject + " left gracefully"})
	case r.Kind == control.EventDrill && (r.What == control.DrillCompleted || r.What == control.DrillAborted):
		for _, s := range l.services {
			s.handovers.endDrill(r.Time)
		}
	case r.Kind == "service" && r.What == "attempt failed": // the node has stepped down; only Subject names the service
		l.noteFault(r.Subject, faultOf(services.CodeSteppedDown, r.Node, r.Time))
	case r.Service != "":
		l.takeServiceRecord(r, own)
	}
	l.routeHistory.take(r)
}

// takeServiceRecord applies a record about one service. own is the state of the node that has written it.
func (l *ledger) takeServiceRecord(r *Record, own *run) {
	switch {
	case r.Kind == control.EventFailover:
		l.trackFailover(r)
	case r.Kind == "intent" && l.services[r.Service] != nil:
		l.services[r.Service].handovers.trackShift(r)
	case r.IsStateEvent():
		l.service(r.Service).trackRetirement(r)
		own.trackState(r, l.outOfContact(r.Node))
		if !r.RecordsOutages {
			own.endOpenOutage(r.Service, l.service(r.Service), r.Time)
		}
	case r.Kind == "service" && isVerdict(r.What):
		l.trackVerdict(r)
	case r.Kind == "service":
		own.trackOutages(r, l.service(r.Service))
		own.trackProbes(r, l.service(r.Service))
	case r.Kind == "route":
		l.service(r.Service)
	}
}

// trackRetirement applies a state event to retiredAt.
func (s *serviceLedger) trackRetirement(r *Record) {
	s.retiredAt = time.Time{}
	if r.What == control.FoundRemoved {
		s.retiredAt = r.Time
	}
}

// noteAbsence notes the loss of a node as a fault of each service that it announces.
func (l *ledger) noteAbsence(c cause) {
	for _, name := range l.servicesAt(c.node) {
		s := l.service(name)
		s.withdrawals = append(s.withdrawals, c)
		s.faults = append(s.faults, c)
	}
}

// noteFault notes a fault, if it is one and its node announces the service.
func (l *ledger) noteFault(service string, c cause) {
	if c.text != "" && l.open[service][c.node] != nil {
		s := l.service(service)
		s.faults = append(s.faults, c)
	}
}

// trackFailover applies the record of a successor. It has the code of the fault, which the failed node's own verdict
// lacks while that node waits for the successor's route.
func (l *ledger) trackFailover(r *Record) {
	if others := otherNodes(l.open[r.Service], r.Node); len(others) == 1 {
		c := faultOf(services.Code(r.Code), others[0], r.Time)
		if slices.Contains(l.outOfContact(r.Node), c.node) {
			c.unheard = l.running[c.node]
		}
		l.noteFault(r.Service, c)
	}
}

// otherNodes returns the nodes that have a route, except one, sorted.
func otherNodes(routes map[string]*control.Held, except string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(routes)), func(node string) bool { return node == except })
}

func (l *ledger) trackVerdict(r *Record) {
	s := l.service(r.Service)
	announces := l.open[r.Service][r.Node] != nil
	if announces {
		c, isFault := causeOf(r)
		if isFault {
			s.faults = append(s.faults, c)
		}
		if r.What == "withdraw" {
			s.withdrawals = append(s.withdrawals, c)
		}
		if c.code == services.CodeDrill {
			s.handovers.beginDrill(r.Node)
		}
	}
	if r.What != "withdraw" {
		s.handovers.trackVerdict(r)
	} else if announces {
		l.completeHandover(r)
	}
}

// close ends what is still open after the last record, and gives each service its periods. end is the end of the
// report.
func (l *ledger) close(end, knownUntil time.Time) coverage {
	l.finish(nil)
	covered := l.closeRuns(knownUntil)
	for _, held := range l.all {
		s := l.service(held.Service)
		s.held = append(s.held, held)
	}
	l.closeInference(end)
	return covered
}
