package rollout

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"rhid/internal/api/control"
)

// This file tells the operator what a rollout has not achieved, and what it has cost the clients.

// shortcomings returns what is wrong after a commit, or nil.
func (r *Rollout) shortcomings() error {
	var errs []error
	if r.unreached != nil {
		errs = append(errs, fmt.Errorf("%s is in force, but clients do not reach all that it adds:\n  %s", r.File, firstLines(r.unreached)))
	}
	if sentences := r.unverifiedStarts(); sentences != nil {
		errs = append(errs, fmt.Errorf("%s is in force, but not every node is verified:\n  %s\n"+
			"the change stays; after the repair, check with rhid doctor", r.File, firstLines(sentences)))
	}
	return errors.Join(errs...)
}

// failedStep describes the unmet conditions of a node. They are its own view, which is wrong about the clients if the
// node is cut off, so the view of another node follows.
func (r *Rollout) failedStep(n *node, unmet []string) error {
	return fmt.Errorf("%s\nthat is the view of %s%s\nrun rhid doctor on %[2]s and read journalctl -u rhid there; "+
		"then correct the host or %[4]s, and roll out again", firstLines(unmet), n.Node, r.secondView(n), r.File)
}

// secondView says what the first other running node knows of the clients, or returns "".
func (r *Rollout) secondView(n *node) string {
	for _, other := range r.nodes {
		if other == n || other.Role != roleUpdate {
			continue
		}
		answer, err := other.agent.call(request{Op: opStatus})
		if err != nil {
			continue
		}
		failing := slices.DeleteFunc(answer.Status.Services, func(s control.Service) bool { return findOutage(&s) == "" })
		if len(failing) == 0 {
			return "; " + other.Node + " sees no outage"
		}
		return "; " + other.Node + " sees an outage of " + findOutage(&failing[0])
	}
	return ""
}

// Outages returns what the clients have suffered since a time. It returns nil for a new cluster, and if no node can say.
func (r *Rollout) Outages(since time.Time) []control.ServiceOutage {
	if r.before == nil {
		return nil
	}
	for _, n := range r.nodes {
		if n.host == nil {
			continue
		}
		if answer, err := n.agent.call(request{Op: opOutages, Last: time.Since(since)}); err == nil {
			return r.before.OwnOutages(answer.Outages)
		}
	}
	return nil
}
