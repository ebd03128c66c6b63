package events

import (
	"log/slog"
	"slices"
	"time"
)

// ProblemCode identifies a kind of problem.
type ProblemCode string

// The problems that events raise. Package cluster describes them, and adds those that follow from state.
const (
	WrongKey     ProblemCode = "wrong-key"
	Identity     ProblemCode = "wrong-identity"
	Accused      ProblemCode = "said-dead"
	WrongCluster ProblemCode = "wrong-cluster"
	UnknownNode  ProblemCode = "unknown-node"
	NameConflict ProblemCode = "name-conflict"
	Protocol     ProblemCode = "protocol-version"
	BadMessage   ProblemCode = "bad-message"
	Flood        ProblemCode = "flood"
	Overflow     ProblemCode = "overflow"
	Disk         ProblemCode = "disk"
)

// Problem is a fault that needs an operator's attention.
type Problem struct {
	Code     ProblemCode
	Node     string // the affected node, if known
	Address  string // where it was seen
	Evidence string
	Since    time.Time // zero for problems derived from node state
	Cause    string    // a cluster.ProblemCause
}

// Forever is the duration of a problem that only an operator can end.
const Forever = 100 * 365 * 24 * time.Hour

const (
	problemLasts = time.Minute // retention after the last occurrence
	maxProblems  = 64
)

type seenProblem struct {
	Problem
	until time.Time // monotonic
}

// Raise raises or renews a problem. Beyond maxProblems, new problems are dropped, because the others already reveal the flood.
func (q *Queue) Raise(code ProblemCode, node, address, evidence string) {
	q.RaiseFor(problemLasts, code, node, address, evidence)
}

// RaiseFor is like Raise, but the problem lasts for d after its last occurrence.
func (q *Queue) RaiseFor(d time.Duration, code ProblemCode, node, address, evidence string) {
	q.raise(d, Problem{Code: code, Node: node, Address: address, Evidence: evidence})
}

// RaiseProblem is like Raise, for a problem that may have a Cause. It sets Since itself.
func (q *Queue) RaiseProblem(problem Problem) { q.raise(problemLasts, problem) }

func (q *Queue) raise(d time.Duration, problem Problem) {
	until := time.Now().Add(d)
	i := slices.IndexFunc(q.problems, func(p seenProblem) bool {
		return p.Code == problem.Code && p.Node == problem.Node && p.Address == problem.Address
	})
	switch {
	case i >= 0:
		p := &q.problems[i]
		p.Evidence = problem.Evidence
		p.Cause = problem.Cause
		if until.After(p.until) {
			p.until = until
		}
	case len(q.problems) < maxProblems:
		problem.Since = q.wall()
		q.problems = append(q.problems, seenProblem{Problem: problem, until: until})
		q.Log(slog.LevelWarn, "cluster problem",
			"code", problem.Code, "node", problem.Node, "address", problem.Address, "evidence", problem.Evidence)
		q.NotifyChange()
	}
}

// Clear ends a node's problems of one kind whose cause is known to be over.
func (q *Queue) Clear(code ProblemCode, node string) {
	q.end(func(p seenProblem) bool { return p.Code == code && p.Node == node })
}

// Expire ends the problems that have not recurred.
func (q *Queue) Expire(now time.Time) { q.end(func(p seenProblem) bool { return now.After(p.until) }) }

func (q *Queue) end(over func(seenProblem) bool) {
	n := len(q.problems)
	q.problems = slices.DeleteFunc(q.problems, over)
	if len(q.problems) != n {
		q.NotifyChange()
	}
}

// Problems yields each problem with the time at which Raise last saw it.
func (q *Queue) Problems(yield func(Problem, time.Time) bool) {
	for _, p := range q.problems {
		if !yield(p.Problem, p.until.Add(-problemLasts)) {
			return
		}
	}
}
