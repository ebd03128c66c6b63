package journal

import (
	"cmp"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/times"
)

const notConfigured = "not configured"

// run is the time for which one daemon is known to have been running, and what it has found. A daemon cannot record
// the end of a state or of a probe loss after its own end, so both end with the run.
type run struct {
	Period
	ended  bool
	states map[string][]finding  // by service; empty for a release that records none
	lost   map[string]*probeLoss // the ongoing losses, by service

	open map[string]outageRecord // the outages whose end it has not recorded, by service

	node   string
	misses []string // the peers that it has declared dead
	stalls periods  // when its process did not run
}

// finding is what a node has found about a service, from a time until its next one.
type finding struct {
	from   time.Time
	found  string // one of control.FoundServed, …
	detail string
	node   string // at which clients fail, if that is known

	isAccounted bool // The node records the service's outages.

	recorded     time.Time
	outOfContact []string // the nodes whose evidence the finding lacks
}

func (f *finding) fails() bool {
	return f.found == control.FoundFailing || f.found == control.FoundPartlyFailing
}

// foundStates are the periods of the states that all nodes have recorded for one service.
type foundStates struct {
	served, failing, unknown []Period

	accounted []Period // A node that records the outages has run.
	unstable  []Period // Such a node has found the clients served, and then too many changes to record them.

	ended      []sighting // the failures whose end is recorded; endAtFirstRecovery moves them to failing
	recoveries []servedPeriod
}

// coverage is when daemons ran.
type coverage struct {
	observed  periods // some daemon ran
	stateless periods // daemons ran, but none that records states
}

// trackRuns returns the run that has written a record.
func (l *ledger) trackRuns(r *Record) *run {
	started := r.Kind == "daemon" && r.What == control.Started
	if started {
		l.running[r.Node].end(time.Time{})
		// The others may have lost power with this node. One that runs writes a record, or is seen to be alive.
		for _, other := range l.running {
			other.ended = true
		}
	}
	own := l.running[r.Node]
	if own == nil || started {
		own = &run{Period: Period{From: r.Time}, node: r.Node, states: map[string][]finding{}, lost: map[string]*probeLoss{}}
		own.open = map[string]outageRecord{}
		l.runs = append(l.runs, own)
		l.running[r.Node] = own
	}
	own.To = r.Time
	own.ended = false
	own.trackContact(r)
	switch {
	case r.Kind == "daemon" && r.What == "stopping":
		own.end(r.Time)
	case r.Kind == "node" && r.What == "alive" && l.running[r.Subject] != nil:
		l.running[r.Subject].ended = false
	case r.Kind == "node" && (r.What == "dead" || r.What == "left"):
		l.running[r.Subject].end(r.LastGood)
	}
	return own
}

// end records that the daemon has ended at the given time, or with its last record if that is later. The run may be nil.
func (n *run) end(at time.Time) {
	if n == nil {
		return
	}
	n.ended = true
	n.To = times.Max(n.To, at)
	for _, loss := range n.lost {
		loss.To = n.To
	}
	clear(n.lost)
}

func (n *run) trackState(r *Record, outOfContact []string) {
	earliest := n.From
	onset := cmp.Or(r.Onset, r.Time)
	if previous := n.states[r.Service]; len(previous) > 0 {
		last := &previous[len(previous)-1]
		isSame := last.found == r.What && last.detail == r.Detail && last.isAccounted == r.RecordsOutages
		if isSame && !onset.After(last.from) { // the node repeats its state
			return
		}
		earliest = last.from
	}
	next := finding{from: times.Max(earliest, onset), found: r.What, detail: r.Detail, recorded: r.Time, outOfContact: outOfContact}
	next.isAccounted = r.RecordsOutages
	if node, named := strings.CutPrefix(r.Subject, r.Service+"@"); named {
		next.node = node
	}
	n.states[r.Service] = append(n.states[r.Service], next)
}

func (n *run) trackProbes(r *Record, s *serviceLedger) {
	ongoing := n.lost[r.Service]
	switch {
	case r.What == control.ProbesLost:
		if ongoing != nil { // an unverified loss has become a certain one
			ongoing.To = r.LastGood
		}
		loss := &probeLoss{sighting: sighting{Period: Period{From: r.LastGood, Cause: r.Detail}, by: n, recorded: r.Time}}
		n.lost[r.Service] = loss
		s.losses = append(s.losses, loss)
	case r.What == control.Outage, r.What == control.ProbesAnswered && !r.LastGood.IsZero():
		seen := sighting{Period: Period{From: cmp.Or(r.Onset, r.LastGood), To: r.Time, Cause: r.Detail}, by: n, recorded: r.Time}
		s.losses = append(s.losses, &probeLoss{sighting: seen})
	case r.What == control.PossibleOutage:
		s.possible = append(s.possible, Period{From: r.Onset, To: r.Time, Cause: withDetail(control.FoundUnverified, r.Detail)})
	case ongoing == nil:
	case r.What == control.ProbesUnverified:
		ongoing.unverified = true
		ongoing.Cause = "only the probes of " + r.Node + " were lost: " + ongoing.Cause
	case r.What == control.ProbesAnswered:
		ongoing.To = r.Time
		delete(n.lost, r.Service)
	case r.What == control.ProbesFiltered:
		ongoing.To = ongoing.From
		delete(n.lost, r.Service)
	}
}

// closeRuns extends the runs that have not ended to knownUntil, and gives each service the periods of its states.
func (l *ledger) closeRuns(knownUntil time.Time) coverage {
	var all, withStates []Period
	for _, n := range l.runs {
		if n.ended {
			n.end(time.Time{})
		} else {
			n.To = times.Max(n.To, knownUntil)
		}
		all = append(all, n.Period)
		if len(n.states) > 0 {
			withStates = append(withStates, n.Period)
		}
		for name := range n.open {
			n.endOpenOutage(name, l.service(name), n.To)
		}
		for name, states := range n.states {
			l.service(name).found.add(n, states)
			l.service(name).found.addAccounted(n, states)
		}
	}
	observed := union(all)
	return coverage{observed: observed, stateless: observed.without(union(withStates))}
}

// add adds the states that one run has found. The last one lasts until the end of the run.
func (f *foundStates) add(n *run, states []finding) {
	for i, s := range states {
		p := Period{From: s.from, To: n.To, Cause: s.detail, Node: s.node}
		if i+1 < len(states) {
			p.To = states[i+1].from
		}
		switch {
		case s.found == control.FoundServed:
			f.served = append(f.served, p)
			f.recoveries = append(f.recoveries, newServedPeriod(n, p, states[:i+1]))
		case s.fails() && i+1 < len(states):
			f.ended = append(f.ended, sighting{Period: p, by: n, recorded: s.recorded})
		case s.fails():
			f.failing = append(f.failing, p)
		case s.found == control.FoundRemoved:
			p.Cause = notConfigured
			f.unknown = append(f.unknown, p)
		default:
			p.Cause = withDetail(s.found, s.detail)
			f.unknown = append(f.unknown, p)
		}
	}
}
