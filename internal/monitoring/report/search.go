package report

import (
	"cmp"
	"slices"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/services"
)

// search lists the live candidates in takeover order, if any of them has a part in a search.
func (s *Snapshot) search(r *Service) (attempts []control.Attempt) {
	involved := false
	for n := range s.liveNodes {
		state := n.Service(r.Model.Name)
		if state.Attempt != nil || state.Code == services.CodeSteppedDown {
			involved = true
		}
	}
	if !involved {
		return nil
	}
	order := r.Model.Conf.Order
	for n := range s.liveNodes {
		if slices.Contains(order, n.Name) {
			attempts = append(attempts, describeAttempt(n.Name, new(n.Service(r.Model.Name))))
		}
	}
	slices.SortFunc(attempts, func(a, b control.Attempt) int { return slices.Index(order, a.Node) - slices.Index(order, b.Node) })
	return attempts
}

func describeAttempt(node string, state *cluster.ServiceState) control.Attempt {
	last := state.LastAttempt()
	out := control.Attempt{
		Node: node, Backup: last.Backup, Round: last.Round, Result: last.Result, FailedAt: last.FailedAt,
		Next: string(last.Next), NextAt: last.NextAt,
	}
	switch {
	case last.Tried:
		out.State = control.AttemptFailed
	case state.Code == services.CodeSteppedDown:
		out.State = control.AttemptSteppedDown
		out.Result = whySteppedDown(state)
	case state.Announcing:
		out.State = control.AttemptTrying
		out.Backup = state.Backup
	default:
		out.State = control.AttemptUntried
	}
	return out
}

// whySteppedDown returns the result of a node's failed attempt. If the node publishes no attempt, the result is
// at the beginning of its evidence.
func whySteppedDown(state *cluster.ServiceState) string {
	return cmp.Or(state.LastAttempt().Result, firstClause(state.Evidence))
}

// firstClause cuts a reason at its first semicolon outside parentheses.
func firstClause(text string) string {
	depth := 0
	for i, c := range text {
		switch {
		case c == '(':
			depth++
		case c == ')':
			depth--
		case c == ';' && depth == 0:
			return text[:i]
		}
	}
	return text
}
