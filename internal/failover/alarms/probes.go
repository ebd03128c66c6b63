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
)

// Probes is what this node's probes show of a service.
type Probes struct {
	Paths       iter.Seq[cluster.Path]
	Unexplained bool // some probes are lost, and so far nothing shows that the loss is harmless
	// OwnFault is true if the loss concerns only this node's probes: this node is out of contact, it sees that its clients are served, or
	// the line between the sites has had a gap.
	OwnFault bool
	// Returning is true if this node has only just regained contact, so that the loss may still be a result of the lost contact.
	Returning bool
}

// probeLoss is a period in which this node's probes of a service are lost. The zero value means that there is no loss.
type probeLoss struct {
	since     time.Time // when the loss began; zero until Probes.Unexplained has been true
	detail    string
	explained bool   // Probes.OwnFault or Probes.Returning has been true at some time during the loss
	logged    string // the last event that was journaled for the loss
}

// RecordProbes journals when this node's probes stop and start reaching the service. `rhid audit` calculates the outages from these events.
// A loss that ends before it is confirmed gets one event, at its end.
func (s *Service) RecordProbes(v *view.Service, in Probes) {
	loss := &s.loss
	lossTime := v.Node.Config().Cluster.LossTime
	probes := summarise(in)
	if probes.lost && loss.logged == "" && (probes.worst.Confirmed || in.Unexplained) {
		loss.detail = describeLoss(&probes.worst)
	}
	loss.explained = loss.explained || in.OwnFault || in.Returning
	if in.Returning && probes.lost && loss.logged == "" {
		return
	}
	if in.Unexplained && loss.since.IsZero() {
		loss.since = v.Now.Add(-min(lossTime, timing.LossNoticed))
	}
	for event := loss.nextEvent(&probes, v.Now, lossTime); event.What != ""; event = loss.nextEvent(&probes, v.Now, lossTime) {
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
func (loss *probeLoss) nextEvent(probes *probeSummary, now time.Time, lossTime time.Duration) control.Event {
	logged := loss.logged != ""
	worst := &probes.worst
	switch {
	case !logged && worst.Confirmed:
		return control.Event{What: control.ProbesLost, LastGood: now.Add(-lossTime), Detail: loss.detail}
	case loss.logged == control.ProbesUnverified && worst.Confirmed && !worst.SoleObserver:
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
	case !loss.since.IsZero() && !loss.explained && !probes.filtered:
		// The loss has ended before it was confirmed, so this one event also gives its beginning.
		return control.Event{What: control.ProbesAnswered, LastGood: loss.since, Detail: loss.detail}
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
		if !path.Filtered && (path.Lost() || path.Suspect) && !s.worst.Confirmed {
			s.lost = true
			s.worst = path
		}
	}
	return s
}

func describeLoss(path *cluster.Path) string {
	if path.Port != 0 {
		return fmt.Sprintf("no answer from %s on port %d", path.VIP, path.Port)
	}
	return "no answer from " + path.VIP.String()
}
