package alarms

import (
	"log/slog"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
)

// GatewayLoss is a period in which an announcer's gateway forwards nothing. The zero value means that there is no such period.
//
// With `scope: site`, no other site's probes reach that announcer, and its site peers' probes need no gateway. Only the announcer itself
// can therefore record this outage in the journal, which `rhid audit` reads.
type GatewayLoss struct {
	since       time.Time
	servedSince time.Time // Since when clients have been served in spite of the loss.
}

// Record journals the loss when it ends, with the time at which it began. If clients have been served behind the gateway for `loss_time`,
// the gateway only filters the path probes, so the loss is not an outage.
func (l *GatewayLoss) Record(v *view.Service, isLost, servesClients bool) {
	lossTime := v.Node.Config().Cluster.LossTime
	if isLost {
		if l.since.IsZero() {
			l.since = v.Now.Add(-min(lossTime, timing.LossNoticed))
		}
		v.TrackSince(&l.servedSince, servesClients)
		return
	}
	isFilter := !l.servedSince.IsZero() && v.Now.Sub(l.servedSince) >= lossTime
	if !l.since.IsZero() && !isFilter {
		v.Node.Record(slog.LevelInfo, control.Event{
			Kind: "service", Subject: v.Name, Service: v.Name, What: control.ProbesAnswered, LastGood: l.since,
			Detail: "no answer through the gateway",
		})
	}
	*l = GatewayLoss{}
}
