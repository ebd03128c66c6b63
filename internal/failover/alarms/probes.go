package alarms

import (
	"fmt"
	"iter"
	"log/slog"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/sys/times"
)

// Probes is what this node's probes show of a service.
type Probes struct {
	Paths iter.Seq[cluster.Path]
	// LossBegan is when the present loss began, if that is known. A loss that keeps recurring is confirmed before loss_time.
	LossBegan time.Time
	// Returning is true if this node has only just regained contact, so that the loss may still be a result of the lost contact.
	Returning bool
}

// probeLoss is a period in which this node's probes of a service are lost. The zero value means that there is no loss.
type probeLoss struct {
	detail string
	logged string // the last event that was journaled for the loss
}

// RecordProbes journals when this node's probes stop and start reaching the service. `rhid audit` calculates the outages from these events.
// Package downtime journals the losses that end before they are confirmed.
func (s *Recorder) RecordProbes(v *view.Service, in Probes) {
	loss := &s.loss
	began := times.Max(v.Now.Add(-v.Node.Config().Cluster.LossTime), in.LossBegan)
	probes := summarise(in)
	if probes.lost && loss.logged == "" && hasLasted(&probes.worst) {
		loss.detail = describeLoss(&probes.worst)
	}
	if in.Returning && probes.lost && loss.logged == "" {
		return
	}
	for event := loss.nextEvent(&probes, v.Now, began); event.What != ""; event = loss.nextEvent(&probes, v.Now, began) {
		event.Kind = "service"
		event.Subject = v.Name
		event.Service = v.Name
		loss.logged = event.What
		v.Node.Record(slog.LevelInfo, event)
		if !probes.lost {
			break
		}
	}
	if !probes.lost {
		*loss = probeLoss{}
	}
}

// nextEvent returns the next event that the journal lacks for this loss. Its What is empty if there is none.
func (loss *probeLoss) nextEvent(probes *probeSummary, now, began time.Time) control.Event {
	logged := loss.logged != ""
	worst := &probes.worst
	switch {
	case !logged && hasLasted(worst):
		return control.Event{What: control.ProbesLost, LastGood: began, Detail: loss.detail}
	case loss.logged == control.ProbesUnverified && hasLasted(worst) && !worst.SoleObserver:
		// Until now only this node's own probes were lost, while the VIP was reachable through its routers. That is no longer so.
		return control.Event{What: control.ProbesLost, LastGood: now.Add(-timing.LossNoticed - timing.RecoveryNoticed), Detail: loss.detail}
	case loss.logged == control.ProbesLost && worst.SoleObserver:
		return control.Event{What: control.ProbesUnverified}
	case probes.lost:
		return control.Event{}
	case logged && probes.filtered:
		return control.Event{What: control.ProbesFiltered}
	case logged:
		return control.Event{What: control.ProbesAnswered}
	default:
		return control.Event{}
	}
}

type probeSummary struct {
	lost, filtered bool
	worst          cluster.Path // a lost path that no filter against probes explains; a confirmed loss is preferred
}

func summarise(in Probes) (s probeSummary) {
	for path := range in.Paths {
		s.filtered = s.filtered || path.Filtered
		if !path.Filtered && (path.Lost() || path.Suspect) && !hasLasted(&s.worst) {
			s.lost = true
			s.worst = path
		}
	}
	return s
}

// hasLasted reports whether a loss is an outage. Behind a stalled router it is never confirmed, because it counts against no node.
func hasLasted(path *cluster.Path) bool { return path.Confirmed || path.Unreachable }

func describeLoss(path *cluster.Path) string {
	if path.Port != 0 {
		return fmt.Sprintf("no answer from %s on port %d", path.VIP, path.Port)
	}
	return "no answer from " + path.VIP.String()
}
