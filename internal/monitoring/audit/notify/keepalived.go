package notify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"rhid/internal/api/control"
	"rhid/services"
)

func (n *Notifier) isKeepalived() bool { return n.conf.Exec != nil && n.conf.Exec.Keepalived }

// vrrpState maps an event to keepalived's state, or to "" if it implies none.
func vrrpState(e *control.Event) string {
	switch {
	case e.Kind != "service":
		return ""
	case e.What == "announce" && e.Rank == 0:
		return "MASTER"
	case !slices.Contains([]string{"announce", "withdraw", control.StandbyFailed, control.StandbyRecovered}, e.What):
		return ""
	case control.IsFault(services.Code(e.Code)):
		return "FAULT"
	default:
		return "BACKUP"
	}
}

// trackTransition reports whether an event of this node changes the state of a service.
func (n *Notifier) trackTransition(e *control.Event) bool {
	if e.Kind == "daemon" && e.What == control.Started {
		clear(n.transitions)
	}
	state := vrrpState(e)
	if last := n.transitions[e.Service]; state == "" || state == vrrpState(&last) {
		return false
	}
	n.transitions[e.Service] = *e
	return true
}

// deliverTransitions calls the script once for each transition. Like keepalived, it does not repeat a failed call.
func (n *Notifier) deliverTransitions(ctx context.Context) {
	for len(n.queue) > 0 && ctx.Err() == nil {
		a := &n.queue[0]
		state := vrrpState(&a.event)
		err := n.runCommand(ctx, a, "INSTANCE", a.Service, state, strconv.Itoa(100-a.event.Rank))
		if _, ok := errors.AsType[rejectedError](err); ok {
			n.health.recordLoss(fmt.Sprintf("%s %s: %v", a.Service, state, err))
			err = nil
		}
		n.health.setResult(err)
		if err != nil {
			return
		}
		n.queue = n.queue[1:]
	}
}
