package rollout

import (
	"context"
	"slices"

	"rhid/internal/api/control"
)

// verifyOwnHarm verifies a node. If that fails while a server has died for another reason, it verifies the node again, without the
// services of that server. Otherwise a fault of one service would undo the repair of another.
func (p *Push) verifyOwnHarm(ctx context.Context, n *pushNode, before observation) error {
	harm := p.verify(ctx, n, before)
	if harm == nil || before.status == nil || ctx.Err() != nil {
		return harm
	}
	answer, err := n.agent.call(request{Op: opPushServers})
	if err != nil || answer.PushResult == nil || answer.PushResult.Excused == nil {
		return harm
	}
	for _, warning := range answer.PushResult.Warnings {
		if !slices.Contains(n.result.Warnings, warning) {
			p.Warn(n.Node + ": " + warning)
		}
	}
	before.leaveOut(answer.PushResult.Excused)
	return p.verify(ctx, n, before)
}

// leaveOut removes services from what a node must keep.
func (o *observation) leaveOut(services []string) {
	if o.status == nil {
		return
	}
	status := *o.status
	status.Services = slices.DeleteFunc(slices.Clone(status.Services), func(s control.Service) bool {
		return slices.Contains(services, s.Name)
	})
	o.status = &status
}
