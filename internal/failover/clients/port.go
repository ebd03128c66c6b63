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
	verdict cluster.ClientVerdict
	latest  clientwatch.PortReport
	recent  []attempts // of the last loss_time

	arrivals    arrivals
	completedAt time.Time
	fullAt      time.Time // when its accept queue was last full
	// Since the last completed attempt:
	newFailures, oldFailures failures
}

type attempts struct {
	at             time.Time
	all, completed int
}

// arrivals tells a router that drops a port from one that drops only its probes. Neither lets a probe arrive, so
// it takes the silence of the clients. Scripts: router-drops-port, router-drops-probes.
type arrivals struct {
	lastAt   time.Time // of any packet; zero if there has been none in this watch
	probedAt time.Time
	busy     bool // just before that, or before the watch
	used     bool // it had connections before the watch. Silence is normal otherwise
	filtered bool // clients' packets have arrived while probes did not
}

// busyClients is how many connections or attempts within seconds make a silence of loss_time significant.
const busyClients = 3

func (a *arrivals) observe(senders clientwatch.Senders, busy bool, now time.Time) {
	if senders&clientwatch.Probes != 0 {
		a.probedAt = now
		a.filtered = false
	} else if senders != 0 && now.Sub(a.probedAt) >= timing.RecoveryNoticed {
		a.filtered = true
	}
	if senders != 0 {
		a.lastAt = now
		a.busy = busy
	}
	a.busy = a.busy || busy
}

func (a *arrivals) isCutOff(began, now time.Time, lossTime time.Duration) bool {
	if a.busy {
		return !a.filtered && now.Sub(a.lastAt) >= lossTime
	}
	return a.used && !a.filtered && now.Sub(timing.Latest(began, a.lastAt)) >= timing.ClientSilence
}

// failures is a run of failures without a success. A single one may be a scan or a lost packet, unless it is conclusive.
type failures struct {
	first, last time.Time
	proven      bool
}

func (f *failures) add(now time.Time, conclusive bool) {
	if f.first.IsZero() || (!f.proven && now.Sub(f.last) > timing.ClientRetry) {
		f.first = now
	}
	f.last = now
	f.proven = f.proven || conclusive || now.Sub(f.first) >= timing.ClientFailure
}

func (p *port) observe(r clientwatch.PortReport, now time.Time, lossTime time.Duration) {
	if p.latest.Listener == clientwatch.NoListener && r.Listener == clientwatch.Listens { // the refusals are over
		p.newFailures = failures{}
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
		p.completedAt = now
		p.newFailures = failures{}
		p.oldFailures = failures{}
	case r.Refused > 0:
		p.newFailures.proven = true
	case r.Failed > 0:
		p.newFailures.add(now, r.Ignored)
	}
	// A server may leave some messages unanswered, so waiting counts only beside a full queue: the process hangs.
	full := now.Sub(p.fullAt) < lossTime
	if r.Working > 0 {
		p.oldFailures = failures{}
	} else if r.Stalled > 0 || (full && r.Waiting > 0) {
		p.oldFailures.add(now, r.Ignored && r.Stalled > 0)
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

// observeArrivals follows observe, for a listed TCP port.
func (p *port) observeArrivals(senders clientwatch.Senders, before clientwatch.Established, began, now time.Time, lossTime time.Duration) {
	if p.latest.Sampled { // its packets may all be outside the sample
		senders |= clientwatch.Clients
	}
	p.arrivals.used = p.arrivals.used || before.All > 0
	p.arrivals.observe(senders, max(before.Active, p.latest.Working, len(p.recent)) >= busyClients, now)
	if p.arrivals.isCutOff(began, now, lossTime) {
		p.verdict = cluster.ClientsCutOff
	}
}

func (p *port) describe(e *cluster.ClientEvidence) {
	e.Verdict = p.verdict
	e.Working = p.latest.Working
	e.Stalled = p.latest.Stalled
	if !p.oldFailures.first.IsZero() {
		e.Stalled += p.latest.Waiting
	}
	for _, a := range p.recent {
		e.Attempts = e.Attempts + a.all
		e.Completed = e.Completed + a.completed
	}
}
