package checks

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"
)

// Op is the operator with which a Term combines its operands.
type Op uint8

// The operators.
const (
	OpCheck   Op = iota // no operator: one check of this node
	OpAll               // up when all are
	OpAny               // up when one is
	OpAtLeast           // up when enough are
	OpScore             // weighted score with two thresholds
	OpPool              // Of[0] is evaluated for each server, then the Pool's quorum applies
)

// Term is an expression over checks: one named check, or a combination of terms. Operands that abstain are
// ignored; if all abstain, so does the term.
type Term struct {
	Op         Op
	Check      string     // OpCheck: its name
	Silent     bool       // OpCheck: abstains unless Down, so it can only lower the result
	Dependency Dependency // OpCheck
	Withdraw   bool       // OpCheck: maintenance counts as a failure instead of making the node a last resort
	Of         []Term
	Need       Quorum // OpAtLeast
	Up, Down   int    // OpScore: up from Up percent of the weight, down below Down percent
	Weight     int    // within an OpScore; 0 means 1
}

// Outcome is the result of evaluating a Composition.
type Outcome struct {
	State       State
	Maintenance bool       // the service is Down only because of maintenance, and could still serve
	Degraded    bool       // Up, but needs attention
	OnlyFull    bool       // Degraded only because a server has no room for further clients
	Blame       Dependency // the kind of dependency that failed, when Down
	Detail      string     // one sentence
	Next        time.Time  // when the outcome changes without a new result; zero for never
}

// Composition combines the checks of one service, and keeps the state that hysteresis needs.
type Composition struct {
	term   *Term
	pool   Pool
	memory memory
}

// memory is the state that is kept between evaluations.
type memory struct {
	last       State
	fell       bool                 // the pool fell below Low and has not reached High since
	countsFrom map[string]time.Time // when a recovered server counts again; zero while it is down
	scores     map[scoreKey]State
}

// scoreKey identifies an OpScore term for one server, or for noServer.
type scoreKey struct {
	*Term
	server int
}

// noServer is the server index of terms outside the pool.
const noServer = -1

// NewComposition returns a Composition without history. pool applies to the OpPool terms in t.
func NewComposition(t Term, pool Pool) *Composition {
	return &Composition{term: &t, pool: pool, memory: memory{countsFrom: map[string]time.Time{}, scores: map[scoreKey]State{}}}
}

// Inherit takes over the hysteresis state of the previous Composition at a reload.
func (c *Composition) Inherit(old *Composition) {
	c.memory = old.memory
	if reflect.DeepEqual(c.term, old.term) && reflect.DeepEqual(c.pool, old.pool) {
		c.term = old.term // scores are keyed by term pointer
	} else {
		c.memory.scores = map[scoreKey]State{}
	}
}

// Look returns the state of a check: for the pool's server with that index, or for the node itself if
// server is negative.
type Look func(check string, server int) Member

// Judge evaluates the service's health at time now.
func (c *Composition) Judge(look Look, now time.Time) Outcome {
	v := &view{pool: &c.pool, memory: &c.memory, look: look, now: now, maintenance: true}
	root := v.evaluateTerm(c.term, noServer)
	out := Outcome{State: root.State, Degraded: root.State == Up && root.Degraded, Detail: root.Why, Next: v.next}
	out.OnlyFull = out.Degraded && root.OnlyFull
	if c.term.Op == OpCheck {
		out.Detail = "check " + root.ID + " is " + root.State.String() + ": " + root.reason()
	}
	if out.State == Down {
		out.Maintenance = c.stateExcusing(look, now, false) == Up
		out.Blame = c.blame(look, now)
	}
	c.memory.last = out.State
	return out
}

// PoolDown reports whether too few servers were up at the last Judge.
func (c *Composition) PoolDown() bool { return c.memory.fell }

// stateExcusing returns the state that the service would have if failures of the excused dependencies were
// ignored. It leaves the hysteresis state unchanged.
func (c *Composition) stateExcusing(look Look, now time.Time, maintenance bool, excused ...Dependency) State {
	scratch := c.memory
	scratch.countsFrom = maps.Clone(scratch.countsFrom)
	scratch.scores = maps.Clone(scratch.scores)
	v := &view{pool: &c.pool, memory: &scratch, look: look, now: now, maintenance: maintenance, excused: excused}
	return v.evaluateTerm(c.term, noServer).State
}

// blame classifies why the service is Down: DependsLocal if local checks alone take it down, DependsShared
// if it would not be Down without the shared ones.
func (c *Composition) blame(look Look, now time.Time) Dependency {
	switch {
	case c.stateExcusing(look, now, true, DependsAuto, DependsShared) == Down:
		return DependsLocal
	case c.stateExcusing(look, now, true, DependsShared) != Down:
		return DependsShared
	default:
		return DependsAuto
	}
}

// view is one evaluation of a Composition.
type view struct {
	*memory
	pool        *Pool
	look        Look
	now         time.Time
	maintenance bool         // maintenance counts as down
	excused     []Dependency // failures of these dependencies do not count
	next        time.Time    // when the result changes without a new probe
}

func (v *view) evaluateTerm(t *Term, server int) Member {
	switch t.Op {
	case OpCheck:
		return v.check(t, server)
	case OpPool:
		return v.servers(&t.Of[0])
	}
	members := make([]Member, len(t.Of))
	var all sum
	for i := range t.Of {
		members[i] = v.evaluateTerm(&t.Of[i], server)
		weight := 1
		if t.Op == OpScore {
			weight = max(t.Of[i].Weight, 1)
		}
		all.add(&members[i], weight)
	}
	if t.Op == OpScore {
		return v.score(t, server, &all, members)
	}
	return t.count(&all, members)
}

func (v *view) check(t *Term, server int) Member {
	m := v.look(t.Check, server)
	if t.Silent && m.State != Down {
		m.State = Abstains
	}
	if (v.maintenance || t.Withdraw) && m.Maintenance && m.State != Abstains {
		m.Why = "under maintenance; " + m.reason() // first, because the reason may name the previous state
		m.State = Down
	}
	if m.State == Down && slices.Contains(v.excused, t.Dependency) {
		m.State = Up
	}
	return m
}

// sum is the weight of members by their state.
type sum struct {
	up, down, unknown int
	abstain           int // number of members that abstain
	degraded          degradation
}

// degradation says why some of the members that are up are degraded.
type degradation struct{ byLoad, byFault bool }

func (d *degradation) add(m *Member) {
	switch {
	case m.State != Up || !m.Degraded:
	case m.OnlyFull:
		d.byLoad = true
	default:
		d.byFault = true
	}
}

func (d *degradation) exists() bool     { return d.byLoad || d.byFault }
func (d *degradation) isOnlyFull() bool { return d.byLoad && !d.byFault }

func (s *sum) add(m *Member, weight int) {
	switch m.State {
	case Up:
		s.up += weight
		s.degraded.add(m)
	case Down:
		s.down += weight
	case Unknown:
		s.unknown += weight
	case Abstains:
		s.abstain++
	}
}

// member returns the result of a term whose operands are summed up in s.
func (s *sum) member(id string, state State, why string) Member {
	return Member{ID: id, State: state, Degraded: s.degraded.exists(), OnlyFull: s.degraded.isOnlyFull(), Why: why}
}

func (s *sum) total() int { return s.up + s.down + s.unknown }

// reaches returns Up if the weight that is up meets need, and Down if it cannot even with the unknown
// members.
func (s *sum) reaches(need int) State {
	switch {
	case s.up >= need:
		return Up
	case s.up+s.unknown < need:
		return Down
	default:
		return Unknown
	}
}

// count evaluates OpAll, OpAny and OpAtLeast.
func (t *Term) count(all *sum, members []Member) Member {
	need := 1
	switch t.Op {
	case OpAll:
		need = all.total()
	case OpAtLeast:
		need = t.Need.Need(all.total())
		if all.abstain > 0 {
			need = min(need, all.total())
		}
	}
	state := all.reaches(need)
	if all.total() == 0 {
		state = Abstains
	}
	text := fmt.Sprintf("%d of %d checks up, %d needed", all.up, all.total(), need)
	return all.member(t.label(), state, withReasons(text, members))
}

// score combines terms by weight. Between its thresholds it keeps its previous state, which is up at the start.
func (v *view) score(t *Term, server int, all *sum, members []Member) Member {
	state := Abstains
	total := all.total()
	if total > 0 {
		state = v.applyThresholds(t, server, 100*all.up, 100*(all.up+all.unknown), total)
	}
	v.scores[scoreKey{t, server}] = state
	text := fmt.Sprintf("score %d of 100, down below %d and up from %d on", 100*all.up/max(total, 1), t.Down, t.Up)
	return all.member(t.label(), state, withReasons(text, members))
}

// applyThresholds returns the state of an OpScore term. The score lies between low/total, if all unknown members
// turn out to be down, and high/total, if they all turn out to be up.
func (v *view) applyThresholds(t *Term, server, low, high, total int) State {
	was := v.scores[scoreKey{t, server}]
	switch {
	case low >= t.Up*total:
		return Up
	case high < t.Down*total:
		return Down
	case was == Up || was == Down:
		return was
	case low < high: // the unknown members decide
		return Unknown
	case v.last == Down:
		return Down
	default:
		return Up
	}
}

// withReasons appends to text the first members that are down or unknown, with their reasons.
func withReasons(text string, members []Member) string {
	named := 0
	more := 0
	for _, m := range members {
		if m.State != Down && m.State != Unknown {
			continue
		}
		if named == maxNamedMembers {
			more++
			continue
		}
		named++
		text += "; " + m.ID + ": " + m.reason()
	}
	if more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	return text
}

func (t *Term) label() string {
	names := make([]string, len(t.Of))
	for i := range t.Of {
		names[i] = t.Of[i].Check
		if t.Of[i].Op != OpCheck {
			names[i] = t.Of[i].label()
		}
	}
	return [...]string{OpAll: "all", OpAny: "any", OpAtLeast: "enough", OpScore: "score", OpPool: "servers"}[t.Op] +
		" of (" + strings.Join(names, ", ") + ")"
}
