package journal

import (
	"slices"
	"sort"
	"time"

	"rhid/internal/sys/times"
)

// Several nodes see the same failure, and one that is short of CPU time records its end late. This file ends a failure
// when clients were served again, which is when the first node knew so.

// sighting is a failure as one node has recorded it: a state in which clients fail, or a loss of its probes.
type sighting struct {
	Period
	by       *run
	recorded time.Time // when the node recorded its beginning
}

// servedPeriod is a period for which a node has found the clients served.
type servedPeriod struct {
	from, to     time.Time
	by           *run
	sawFailure   time.Time // when the node last recorded a failure before; zero if it has not just seen one
	outOfContact []string
}

// newServedPeriod describes the last of a run's findings.
func newServedPeriod(by *run, served Period, findings []finding) servedPeriod {
	last := len(findings) - 1
	r := servedPeriod{from: served.From, to: served.To, by: by, outOfContact: findings[last].outOfContact}
	if last > 0 && findings[last-1].fails() {
		r.sawFailure = findings[last-1].recorded
	}
	return r
}

// ends reports whether the period shows that a failure was over, although its node had not recorded that yet.
//
// A node's state rests on the probes and clients of every node that it hears, so it speaks for those, and not for the
// other side of a partition. It must also be news about this failure, and not a late record about an earlier one.
func (r *servedPeriod) ends(failure *sighting) bool {
	speaksForNode := r.by != failure.by && !slices.Contains(r.outOfContact, failure.by.node)
	isNews := r.from.After(failure.recorded) || r.sawFailure.After(failure.From)
	lasts := !r.to.Before(failure.To)
	return speaksForNode && isNews && lasts
}

// endAtFirstRecovery adds the failures that have ended to failing, each with its true end. It must precede firstRecovery.
func (f *foundStates) endAtFirstRecovery() {
	slices.SortFunc(f.recoveries, func(a, b servedPeriod) int { return a.from.Compare(b.from) })
	for i := range f.ended {
		p := f.ended[i].Period
		p.To = f.firstRecovery(&f.ended[i])
		f.failing = append(f.failing, p)
	}
}

// firstRecovery returns when a failure ended, which may be before its node recorded that.
func (f *foundStates) firstRecovery(failure *sighting) time.Time {
	end := failure.endBeforeStall()
	first := sort.Search(len(f.recoveries), func(i int) bool { return f.recoveries[i].from.After(failure.From) })
	for i := first; i < len(f.recoveries) && f.recoveries[i].from.Before(end); i++ {
		if f.recoveries[i].ends(failure) {
			return f.recoveries[i].from
		}
	}
	return end
}

// endBeforeStall returns until when the node has really seen the failure. If it stood still, and found the failure over
// when it ran again, then it knows nothing about the time in between.
func (s *sighting) endBeforeStall() time.Time {
	stalls := s.by.stalls.overlapping(Period{From: times.Max(s.From, s.To.Add(-stateLag)), To: s.To})
	if len(stalls) == 0 {
		return s.To
	}
	return times.Max(s.From, stalls[len(stalls)-1].From)
}

// trackStall applies the record that a daemon writes when it runs again.
func (n *run) trackStall(r *Record) {
	if start, known := r.stallStart(); known {
		last := max(0, len(n.stalls)-1)
		n.stalls = append(n.stalls[:last], union(n.stalls[last:], []Period{{From: start, To: r.Time}})...)
	}
}

// trackContact notes which peers the node has declared dead.
func (n *run) trackContact(r *Record) {
	if r.Kind != "node" || (r.What != "dead" && r.What != "alive") {
		return
	}
	n.misses = slices.DeleteFunc(n.misses, func(peer string) bool { return peer == r.Subject })
	if r.What == "dead" {
		n.misses = append(n.misses, r.Subject)
	}
}

// outOfContact returns the peers that a node has declared dead, and those that have declared it dead.
func (l *ledger) outOfContact(node string) []string {
	peers := slices.Clone(l.running[node].misses)
	for name, peer := range l.running {
		if slices.Contains(peer.misses, node) {
			peers = append(peers, name)
		}
	}
	return peers
}
