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
	Unexplained bool // some are lost, and nothing contradicts them so far
	OwnFault    bool // this node's link has failed, or its own clients are served
}

// probeLoss is a time in which this node's probes of a service are lost. Its zero value is none.
type probeLoss struct {
	since     time.Time // zero until it is unexplained
	detail    string
	explained bool   // at any time
	logged    string // the last event
}

// RecordProbes journals when this node's probes stop and start reaching the service, from which the audit measures outages.
// A loss that ends before it is confirmed gets one event, at its end.
func (s *Service) RecordProbes(v *view.Service, in Probes) {
	loss := &s.loss
	lossTime := v.Node.Config().Cluster.LossTime
	now := summarise(in)
	if now.lost && loss.logged == "" && (now.worst.Confirmed || in.Unexplained) {
		loss.detail = describeLoss(&now.worst)
	}
	loss.explained = loss.explained || in.OwnFault
	if in.Unexplained && loss.since.IsZero() {
		loss.since = v.Now.Add(-min(lossTime, timing.LossNoticed))
	}
	for event := loss.nextEvent(&now, v.Now, lossTime); event.What != ""; event = loss.nextEvent(&now, v.Now, lossTime) {
		event.Kind = "service"
		event.Subject = v.Name
		event.Service = v.Name
		loss.logged = event.What
		v.Node.Record(slog.LevelInfo, event)
		if !now.lost {
			break
		}
	}
	if !now.lost {
		*loss = probeLoss{}
	}
}

func (loss *probeLoss) nextEvent(now *probeSummary, at time.Time, lossTime time.Duration) (event control.Event) {
	switch logged := loss.logged != ""; {
	case !logged && now.worst.Confirmed:
		event.What = control.ProbesLost
		event.LastGood = at.Add(-lossTime)
		event.Detail = loss.detail
	case loss.logged == control.ProbesUnverified && now.worst.Confirmed && !now.worst.SoleObserver: // its routers' replies are lost too
		event.What = control.ProbesLost
		event.LastGood = at.Add(-timing.LossNoticed - timing.RecoveryNoticed)
		event.Detail = loss.detail
	case loss.logged == control.ProbesLost && now.worst.SoleObserver:
		event.What = control.ProbesUnverified
	case now.lost:
	case logged && now.filtered:
		event.What = control.ProbesFiltered
	case logged:
		event.What = control.ProbesAnswered
	case !loss.since.IsZero() && !loss.explained && !now.filtered:
		event.What = control.ProbesAnswered
		event.LastGood = loss.since
		event.Detail = loss.detail
	}
	return event
}

type probeSummary struct {
	lost, filtered bool
	worst          cluster.Path // of those that are lost and not filtered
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
