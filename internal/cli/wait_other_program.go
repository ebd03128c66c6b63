package cli

import (
	"context"
	"slices"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/services"
)

// This file finds out whether keepalived or the like obstructs a command. The routes do not show that: they are settled while a fail-back
// waits for that program, and a host that has the VIP as an address gets clients without any route.

// otherPrograms returns an alarm for each affected service whose VIP another program has.
func (w *waiter) otherPrograms() (alarms []*control.Alarm) {
	for i := range w.affected {
		found := slices.IndexFunc(w.status.Alarms, func(a control.Alarm) bool {
			return a.Cause == alarm.CauseOtherProgram && a.Service == w.affected[i].Name
		})
		if found >= 0 {
			alarms = append(alarms, &w.status.Alarms[found])
		}
	}
	return alarms
}

func describeOtherPrograms(alarms []*control.Alarm) (sentences []string) {
	for _, a := range alarms {
		sentences = append(sentences, a.Service+": "+a.Detail)
	}
	return sentences
}

// obstructions describes the other programs that keep the command from having its effect. That is so for a drain of such a program's host
// or of the whole service, and for the return of a node whose fail-back waits.
func (w *waiter) obstructions(ctx context.Context) ([]string, error) {
	subject := newScope(&w.status, w.subject)
	var alarms []*control.Alarm
	for _, a := range w.otherPrograms() {
		obstructs := w.drain && subject.hasService(a.Service) && subject.hasNode(a.AffectedNode)
		if w.undrain || w.failback {
			explanation, err := w.client.Explain(ctx, a.Service)
			if err != nil {
				return nil, err
			}
			owner := explanation.Decision.Candidate(a.AffectedNode)
			obstructs = owner.Chosen && slices.ContainsFunc(explanation.Decision.Candidates, func(c services.Candidate) bool {
				return subject.hasNode(c.Node) && !c.Chosen && c.Place < owner.Place && c.Reason.Code == services.CodeFailback
			})
		}
		if obstructs {
			alarms = append(alarms, a)
		}
	}
	return describeOtherPrograms(alarms), nil
}
