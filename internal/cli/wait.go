package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/services"
)

// waiter implements --wait: it follows the services that a command affects until their routes are in place, and finds
// out whether the command has had its effect.
type waiter struct {
	client   *controlhttp.Client
	before   *control.Status // the status before the command
	subject  string          // as in an intent
	target   string          // the node or site:NAME of a switch
	drain    bool            // wait only until the subject can be stopped
	undrain  bool            // wait until the nodes of the subject could take over
	shift    bool            // wait for the last step of a traffic shift
	failback bool            // wait until the nodes that were held back have returned

	beforeByName map[string]*control.Service // see earlier
	oldStepDowns map[string]*control.Alarm   // the step-downs that have lasted since before the command

	// As of the last poll:
	status   control.Status
	affected []control.Service
	undone   []string // the moves that have failed since the command
}

// wait reports progress on stderr, and returns what the evidence shows at the end.
func (w *waiter) wait(cmd *cobra.Command, limit time.Duration, failure string) (verification, error) {
	var result verification
	if w.before.Shadow != nil {
		if w.subject != "cluster" { // a script would go on to stop what the other program still uses
			return result, fmt.Errorf("%s: not safe to stop: in shadow mode the override changes the election, but moves no VIP", w.subject)
		}
		return verification{shadow: true}, nil
	}
	began := time.Now()
	reporter := progress{out: cmd.ErrOrStderr()}
	lastPending := began
	err := pollUntil(cmd, limit, failure, func() ([]string, error) {
		pending, err := w.poll(cmd.Context())
		if err != nil {
			return nil, err
		}
		now := time.Now()
		hasTime := limit-now.Sub(began) > pollInterval
		obstacles := w.obstacles()
		others := describeOtherPrograms(w.otherPrograms())
		mayEnd := len(obstacles)+len(others) > 0 && hasTime && now.Sub(began) < obstacleGrace
		awaitsNodes := mayEnd || slices.ContainsFunc(obstacles, w.failsOn)
		if len(pending) > 0 || (awaitsNodes && len(w.undone) == 0) {
			lastPending = now
			reporter.report(append(control.DescribeAwaitedObstacles(obstacles), pending...), w.describeServing, now)
			return slices.Concat(control.DescribeObstacles(obstacles), pending, others), nil
		}
		obstructed, err := w.obstructions(cmd.Context())
		if err != nil {
			return nil, err
		}
		// Waiting cannot help: a node is not tried again without another command, and another program does not go by itself.
		if lasting := slices.Concat(w.undone, obstructed); len(lasting) > 0 {
			cmd.PrintErrf("%s:\n  %s\n", failure, firstAndCount(lasting))
			return nil, &exitError{exitNo, nil}
		}
		// The evidence lags behind the routes. Wait briefly for it, but never fail the command for its absence.
		result = verify(w.affected)
		result.unverified = slices.Concat(others, control.DescribeObstacles(obstacles), result.unverified)
		const unconfirmed = "neither probes nor clients have confirmed the routes yet"
		graceEnd := lastPending.Add(w.grace())
		if hasTime && graceEnd.Sub(now) > progressInterval {
			reporter.report([]string{unconfirmed + "; rhid waits for them until " + control.ClockTime(graceEnd)}, w.describeServing, now)
		}
		mayChange := now.Before(graceEnd) || (w.failback && now.Sub(began) < failbackGrace)
		if mayChange && hasTime {
			return []string{unconfirmed}, nil
		}
		return nil, nil
	})
	return result, err
}

// describeServing says who serves the services of the command's subject, as of the last poll.
func (w *waiter) describeServing() string {
	subject := newScope(&w.status, w.subject).withColocated(w.status.Groups)
	isUnrelated := func(s control.Service) bool { return !subject.hasService(s.Name) }
	return control.DescribeServing(slices.DeleteFunc(slices.Clone(w.status.Services), isUnrelated))
}

// poll returns the conditions that are not met yet.
func (w *waiter) poll(ctx context.Context) (pending []string, err error) {
	if w.status, err = w.client.Status(ctx); err != nil {
		return nil, err
	}
	if w.drain {
		pending = append(stillAnswered(&w.status, w.subject), stillServes(w.status, w.subject)...)
		if len(pending) > 0 {
			return pending, nil
		}
	}
	w.selectAffected()
	if w.drain {
		return w.failingServices(), nil
	}
	for i := range w.affected {
		s := &w.affected[i]
		refusal, err := w.targetRefusal(ctx, s)
		if err != nil {
			return nil, err
		}
		pending = append(pending, slices.Concat(refusal, unsettled(s), w.pendingShift(s))...)
	}
	pending = append(pending, w.followStepDowns()...)
	return append(pending, w.failingServices()...), w.checkShiftInForce()
}

func (w *waiter) selectAffected() {
	subject := newScope(&w.status, w.subject).withColocated(w.status.Groups)
	w.affected = nil
	for _, s := range w.status.Services {
		unrelated := s.Remote && subject.nodes == nil && subject.services == nil // a reload here cannot move it
		if unrelated || !subject.hasService(s.Name) {
			continue
		}
		if s.Election == nil { // A reload has removed the service.
			continue
		}
		if slices.ContainsFunc(s.Election.Candidates, subject.hasNode) || subject.services != nil {
			w.affected = append(w.affected, s)
		}
	}
}

// targetRefusal explains why the target of a switch is not elected. It returns nil if the target is elected.
func (w *waiter) targetRefusal(ctx context.Context, s *control.Service) ([]string, error) {
	subject := newScope(&w.status, w.subject)
	target := scope{nodes: []string{w.target}}
	if services.ParseTarget(w.target).Kind == services.SubjectSite {
		target = newScope(&w.status, w.target)
	}
	inOtherSite := subject.nodes != nil && !slices.ContainsFunc(s.Election.Elected, subject.hasNode)
	switched := w.target != "" && !w.shift && subject.hasService(s.Name) && !inOtherSite
	if !switched || slices.ContainsFunc(s.Election.Elected, target.hasNode) {
		return nil, nil
	}
	explanation, err := w.client.Explain(ctx, s.Name)
	for _, c := range explanation.Decision.Candidates {
		if target.hasNode(c.Node) {
			return []string{fmt.Sprintf("%s: %s is not elected: %s", s.Name, c.Node, plainEvidence(c.Reason))}, nil
		}
	}
	return nil, err
}

// plainEvidence returns a reason's evidence, or its code if it has none.
func plainEvidence(r services.Reason) string { return cmp.Or(r.Evidence, string(r.Code)) }

// unsettled lists how the routes of a service still differ from its election.
func unsettled(s *control.Service) []string {
	var pending []string
	for _, node := range slices.Sorted(maps.Keys(s.Election.Returning)) {
		why := cmp.Or(s.Election.ReturningBrief[node], "see rhid explain "+s.Name)
		pending = append(pending, fmt.Sprintf("%s: %s takes it back after its hold-down: %s", s.Name, node, why))
	}
	for _, node := range s.Election.Elected {
		if !slices.ContainsFunc(s.Holders, func(h control.Holder) bool { return h.Node == node && h.Reached() }) {
			pending = append(pending, fmt.Sprintf("%s: no router has the route of %s yet", s.Name, node))
		}
	}
	for _, h := range s.Holders {
		if !slices.Contains(s.Election.Elected, h.Node) {
			pending = append(pending, fmt.Sprintf("%s: %s still announces it%s", s.Name, h.Node, handoverSuffix(s.Handovers, h.Node)))
		}
	}
	for _, h := range s.Handovers {
		if !announces(s, h.Node) { // a guarded withdrawal, which may be undone
			pending = append(pending, fmt.Sprintf("%s: %s has withdrawn it: %s", s.Name, h.Node, h.Obstacle()))
		}
	}
	return pending
}

// stillServes lists why it is not safe yet to stop the subject of a drain.
func stillServes(s control.Status, drained string) []string {
	if s.Cluster == nil {
		return []string{"the daemon is in no cluster"}
	}
	subject := newScope(&s, drained)
	handovers := map[string][]control.Handover{}
	for i := range s.Services {
		handovers[s.Services[i].Name] = s.Services[i].Handovers
	}
	var pending []string
	for _, n := range s.Cluster.Nodes {
		if !subject.hasNode(n.Name) {
			continue
		}
		for _, service := range n.Announcing {
			if subject.hasService(service) {
				pending = append(pending, fmt.Sprintf("%s still announces %s%s", n.Name, service, handoverSuffix(handovers[service], n.Name))+
					whyNoSuccessor(&s, service, n.Name))
			}
		}
		for _, service := range slices.Sorted(maps.Keys(n.Leaving)) { // includes guarded withdrawals
			if subject.hasService(service) {
				why := cmp.Or(handoverSuffix(handovers[service], n.Name), ": "+n.Leaving[service])
				pending = append(pending, fmt.Sprintf("%s has withdrawn %s%s", n.Name, service, why))
			}
		}
	}
	return pending
}

// whyNoSuccessor quotes an alarm about another node of the service, or returns "".
func whyNoSuccessor(s *control.Status, service, node string) string {
	for _, a := range s.Alarms {
		isAboutAnotherNode := a.Service == service && a.AffectedNode != node
		if isAboutAnotherNode && (a.Code == control.AlarmSteppedDown || a.Code == control.AlarmCannotServe) {
			return "; " + a.AffectedNode + " cannot take over: " + a.Detail
		}
	}
	return ""
}

func announces(s *control.Service, node string) bool {
	return slices.ContainsFunc(s.Holders, func(h control.Holder) bool { return h.Node == node })
}

func handoverSuffix(handovers []control.Handover, node string) string {
	for _, h := range handovers {
		if h.Node == node {
			return ": " + h.Obstacle()
		}
	}
	return ""
}

// scope is the nodes and services that an intent's subject names. A nil list means all.
type scope struct{ nodes, services []string }

func newScope(s *control.Status, text string) scope {
	var out scope
	subject := services.ParseSubject(text)
	switch {
	case subject.Kind == services.SubjectNode:
		out.nodes = []string{subject.Name}
	case subject.Kind == services.SubjectSite && s.Cluster != nil:
		out.nodes = []string{}
		for _, n := range s.Cluster.Nodes {
			if n.Site == subject.Name {
				out.nodes = append(out.nodes, n.Name)
			}
		}
	case subject.Kind == services.SubjectGroup:
		out.services = []string{}
		if i := slices.IndexFunc(s.Groups, func(g control.Group) bool { return g.Name == subject.Name }); i >= 0 {
			out.services = s.Groups[i].Services
		}
	case subject.Kind == services.SubjectService:
		out.services = append([]string{subject.Name}, s.Parts[subject.Name]...)
	}
	if subject.OnNode {
		out.nodes = []string{subject.Node}
	}
	return out
}

func (s scope) hasNode(name string) bool { return s.nodes == nil || slices.Contains(s.nodes, name) }

func (s scope) hasService(name string) bool {
	return s.services == nil || slices.Contains(s.services, name)
}
