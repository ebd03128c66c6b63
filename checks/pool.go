package checks

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"rhid/internal/sys/times"
)

// maxNamedMembers is the maximum number of servers or checks named in a message.
const maxNamedMembers = 5

// Server is one server of a pool.
type Server struct {
	ID     string // display name: "10.9.1.1:9100"
	Weight int    // 0 means 1
	Backup bool   // counts only while too few other servers are up
}

func (s Server) weight() int { return max(s.Weight, 1) }

// Pool is a set of servers and the quorum that must be up. Servers count by weight, 1 by default;
// percentages exclude backup servers.
type Pool struct {
	Servers   []Server
	Low       Quorum        // Down below this
	High      Quorum        // once Down, Up again from this; zero means Low
	SlowStart time.Duration // a server that was down counts when it has been up this long
}

// Member is the state of one server or one check.
type Member struct {
	ID          string // display name
	State       State
	Why         string // one sentence
	Degraded    bool
	OnlyFull    bool // It is Degraded only because it has no room for further clients.
	Maintenance bool
}

// servers evaluates t for each server of the pool. The result is Up if enough servers are, Down if the
// quorum cannot be reached even with the unknown ones, and Unknown otherwise. Servers that abstain are
// ignored; if all abstain, so does the pool.
func (v *view) servers(t *Term) Member {
	members := make([]Member, len(v.pool.Servers))
	var main, backup sum
	var degraded degradation
	for i, s := range v.pool.Servers {
		m := v.evaluateTerm(t, i)
		m.ID = s.ID
		degraded.add(&m)
		if from := v.slowStart(s.ID, m.State); !from.IsZero() {
			m.State = Down
			m.Why = "up again, counts from " + from.Format("15:04:05 -0700") + " on"
			v.next = times.MinNonZero(v.next, from)
		}
		if s.Backup {
			backup.add(&m, s.weight())
		} else {
			main.add(&m, s.weight())
		}
		members[i] = m
	}
	low := v.pool.Low
	if v.fell {
		low = cmp.Or(v.pool.High, low)
	}
	need := low.Need(main.total())
	abstain := main.abstain + backup.abstain
	note := ""
	if abstain > 0 {
		need = min(need, max(1, main.total()+backup.total()))
		note = fmt.Sprintf(", %d abstain", abstain)
	}
	if main.up < need {
		main.up += backup.up
		main.down += backup.down
		main.unknown += backup.unknown
		if backup.up > 0 {
			degraded.byFault = true
			note = " (with backup servers)" + note
		}
	}
	state := main.reaches(need)
	switch {
	case abstain > 0 && abstain == len(members):
		state = Abstains
	case state != Unknown:
		v.fell = state == Down
	}
	if v.fell && state != Up && v.pool.High != (Quorum{}) {
		note = " to come back" + note
	}
	text := fmt.Sprintf("%d of %d %s up, %d needed%s", main.up, main.total(), v.pool.noun(), need, note)
	return Member{ID: "servers", State: state, Why: withReasons(text, members), Degraded: degraded.exists(), OnlyFull: degraded.isOnlyFull()}
}

// slowStart returns when a recovered server starts to count, or zero if it is not in slow start.
func (v *view) slowStart(id string, state State) time.Time {
	from, fell := v.countsFrom[id]
	switch {
	case state == Down:
		v.countsFrom[id] = time.Time{}
		return time.Time{}
	case state == Up && fell && from.IsZero():
		from = v.now.Add(v.pool.SlowStart)
		v.countsFrom[id] = from
	}
	if state == Up && !v.now.Before(from) {
		delete(v.countsFrom, id)
		return time.Time{}
	}
	return from
}

// noun names the unit of the pool's counts in messages.
func (p *Pool) noun() string {
	switch {
	case slices.ContainsFunc(p.Servers, func(s Server) bool { return s.weight() > 1 }):
		return "of the servers' weight"
	case len(p.Servers) == 1:
		return "server"
	default:
		return "servers"
	}
}

func (m Member) reason() string {
	switch {
	case m.Why != "":
		return m.Why
	case m.State == Unknown:
		return "not known yet"
	default:
		return m.State.String()
	}
}

// Pooled groups the per-server checks named in over into a pool. Sibling checks are combined for each server
// before the servers are counted: if each half of a pool fails a different check, no server is up.
func Pooled(t Term, over map[string]bool) Term {
	if isPerServer(t, over) {
		inner := t
		inner.Weight = 0
		return Term{Op: OpPool, Weight: t.Weight, Of: []Term{inner}}
	}
	if t.Op == OpCheck {
		return t
	}
	var of, pool []Term
	for _, m := range t.Of {
		if t.Op == OpAll && isPerServer(m, over) {
			pool = append(pool, m)
			continue
		}
		of = append(of, Pooled(m, over))
	}
	switch len(pool) {
	case 0:
	case 1:
		of = append(of, Term{Op: OpPool, Of: pool})
	default:
		of = append(of, Term{Op: OpPool, Of: []Term{{Op: OpAll, Of: pool}}})
	}
	t.Of = of
	return t
}

// isPerServer reports whether every check in t is one of the per-server checks named in over.
func isPerServer(t Term, over map[string]bool) bool {
	if t.Op == OpCheck {
		return over[t.Check]
	}
	return !slices.ContainsFunc(t.Of, func(m Term) bool { return !isPerServer(m, over) })
}
