package delivery

import (
	"slices"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/failover/flowloss"
)

// partialLossAt returns the share of a site's new connections to a VIP that fail.
func (r Reports) partialLossAt(path *control.Path) flowloss.Loss {
	if !slices.ContainsFunc(r.Live, func(w Witness) bool { return flowloss.IsReported(&w.State) }) {
		return flowloss.Loss{}
	}
	reports := flowloss.Reports{SpreadsFlows: r.service.SpreadsFlows()}
	for w := range r.liveNodes {
		reports.Witnesses = append(reports.Witnesses, flowloss.NewWitness(w.Name, w.Site, &w.State, path.VIP))
	}
	return reports.In(path.Site)
}

func evidenceOfLoss(loss flowloss.Loss) control.Evidence {
	e := control.Evidence{
		State: DownIf(loss.Percent == 100), Basis: control.BasisPartialLoss, Cause: CauseOf(loss.Place), LostPercent: loss.Percent,
	}
	if loss.Node != "" {
		e.Nodes = []string{loss.Node}
	}
	return e
}

// CauseOf returns the alarm's cause for a loss of some flows. The argument `place` says where the flows are lost.
func CauseOf(place flowloss.Place) alarm.Cause {
	switch place { //nolint:exhaustive // The other places are not in one host.
	case flowloss.Conntrack:
		return alarm.CauseConntrackFull
	case flowloss.OnLink:
		return alarm.CauseLossyLink
	default:
		return alarm.CausePartialLoss
	}
}
