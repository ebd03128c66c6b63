package cli

import (
	"slices"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/services"
)

// This file finds out whether the nodes that an undrain or a fail-back is about could take over. The routes do not show
// that, because they are settled too if such a node is passed over.

// obstacleGrace lets a fail-back end an obstacle, for example by the standby probe that it triggers.
const obstacleGrace = 3 * time.Second

// obstacles returns why the nodes in question could not take over, as of the last poll.
func (w *waiter) obstacles() []control.Obstacle {
	subject := newScope(&w.status, w.subject)
	return slices.DeleteFunc(slices.Clone(w.status.Obstacles), func(o control.Obstacle) bool {
		isUndrained := w.undrain && subject.nodes != nil && subject.hasNode(o.Node)
		wouldGetItBack := w.failback && o.Preferred
		return !subject.hasService(o.Service) || (!isUndrained && !wouldGetItBack)
	})
}

// failsOn reports whether an obstacle fails the command. A fail-back of all services asks only for the returns that are
// possible, and any other has had its effect if the service has moved.
func (w *waiter) failsOn(o control.Obstacle) bool {
	hasStayed := func(s control.Service) bool { return s.Name == o.Service && !w.hasMoved(&s) }
	return w.undrain || (w.subject != "cluster" && slices.ContainsFunc(w.affected, hasStayed))
}

// warnOfObstacles is for an undrain without --wait. It leaves out what may end by itself, and the blocked standbys, which
// have had their warning. A fail-back gets none, because it stays in force for a node whose health checks are about to rise.
func (w *waiter) warnOfObstacles(cmd *cobra.Command) []control.Obstacle {
	if !w.undrain {
		return nil
	}
	status, err := w.client.Status(cmd.Context())
	if err != nil {
		return nil // The override has been applied all the same.
	}
	w.status = status
	w.selectAffected()
	others := describeOtherPrograms(w.otherPrograms())
	lasting := slices.DeleteFunc(w.obstacles(), func(o control.Obstacle) bool {
		return o.Starting || o.Reason.Code == services.CodeBlocked
	})
	for _, sentence := range append(control.DescribeObstacles(lasting), others...) {
		cmd.PrintErrln("warning:", sentence)
	}
	return lasting
}
