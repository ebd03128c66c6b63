package clients

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/clientwatch"
	"rhid/internal/failover/timing"
)

// port is what the watch has seen of one port of a VIP.
type port struct {
	verdict cluster.ClientVerdict // never cut off: that is said of a VIP
	latest  clientwatch.PortReport
	recent  []attempts // of the last loss_time

	completedAt time.Time
	fullAt      time.Time // when its accept queue was last full
	// Since the last completed attempt:
	newFailures, oldFailures failures
}

type attempts struct {
	at             time.Time
	all, completed int
}

// failures is a run of failures without a success. A single one proves nothing: it may be a scan, or one lost packet.
type failures struct {
	first, last time.Time
	proven      bool
}

func (f *failures) add(now time.Time) {
	if f.first.IsZero() || !f.proven && now.Sub(f.last) > timing.ClientRetry {
		f.first = now
	}
	f.last = now
	f.proven = f.proven || now.Sub(f.first) >= timing.ClientFailure
}

// observe takes a report. An unlisted port may be closed, so a reset from there is no failure.
func (p *port) observe(r clientwatch.PortReport, listed bool, now time.Time, lossTime time.Duration) {
	if !listed {
		r.Refused = 0
	}
	p.latest = r
	p.recent = slices.DeleteFunc(p.recent, func(a attempts) bool { return now.Sub(a.at) >= lossTime })
	if all := r.Completed + r.Failed + r.Refused; all > 0 {
		p.recent = append(p.recent, attempts{now, all, r.Completed})
	}
	if r.QueueFull {
		p.fullAt = now
	}
	switch {
	case r.Completed > 0:
		p.completedAt, p.newFailures, p.oldFailures = now, failures{}, failures{}
	case r.Refused > 0:
		p.newFailures.proven = true
	case r.Failed > 0:
		p.newFailures.add(now)
	}
	// A server may leave some messages unanswered, so waiting counts only beside a full queue: the process hangs.
	full := now.Sub(p.fullAt) < lossTime
	if r.Working > 0 {
		p.oldFailures = failures{}
	} else if r.Stalled > 0 || full && r.Waiting > 0 {
		p.oldFailures.add(now)
	}
	p.verdict = p.judge(now.Sub(p.completedAt) < lossTime, full)
}

// judge lets a verdict stand until a client contradicts it, however long that takes.
func (p *port) judge(justCompleted, full bool) cluster.ClientVerdict {
	switch {
	case justCompleted:
		return cluster.ClientsServed
	case p.oldFailures.proven:
		return cluster.ClientsFailing
	case p.newFailures.proven && full:
		return cluster.ClientsOverloaded
	case p.newFailures.proven && p.verdict == cluster.ClientsOverloaded: // the overload is over, and its failures prove nothing
		p.newFailures = failures{}
		return cluster.ClientsUnknown
	case p.newFailures.proven:
		return cluster.ClientsFailing
	case !p.completedAt.IsZero():
		return cluster.ClientsServed
	default:
		return cluster.ClientsUnknown
	}
}

func (p *port) describe(e *cluster.ClientEvidence) {
	e.Verdict, e.Working, e.Stalled = p.verdict, p.latest.Working, p.latest.Stalled
	if !p.oldFailures.first.IsZero() {
		e.Stalled += p.latest.Waiting
	}
	for _, a := range p.recent {
		e.Attempts, e.Completed = e.Attempts+a.all, e.Completed+a.completed
	}
}
