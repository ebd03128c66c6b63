package downtime

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
)

// This file keeps a site that is cut off from counting the time in which another site serves.
//
// Capability: reporting.

// isolation is a time in which this node reaches no candidate of another site.
type isolation struct {
	hadContact  bool      // at the previous evaluation
	since       time.Time // zero while there is contact, or if there never was any
	hadRoute    bool      // This site announced when the contact ended.
	lostGateway bool      // Its routers still bring clients in, so the other sites wait as long as for a gateway's failover.
	isBlind     bool      // This site has failed together with the contact, and fails still.
}

// track decides when this node cannot tell whether clients fail, and keeps that time out of the account.
//
// That is so if its site has failed at the moment at which it lost the other sites, as when its routers stall. Another site has then
// probably taken over, and records the outage with its true length. This node counts only the time that a takeover needs: loss_time,
// or a little more than twice that after the loss of a gateway. If no other site runs, the report has the rest as unknown time. The budget
// still counts all of it.
//
// Without this rule, a failover of two seconds would be reported as an outage that lasts until the routers are repaired.
//
// Scripts: isolated-site-counts-only-the-failover, lost-gateway-is-no-lost-site.
func (i *isolation) track(v *view.Service, in *Facts, fails bool, a *account) (isBlind bool) {
	before := *i
	i.update(v, in, fails)
	if !i.isBlind && !before.isBlind {
		return false
	}
	since := cmp.Or(i.since, before.since)
	takeover := lossTime(v)
	if i.lostGateway || before.lostGateway {
		takeover = briefLimit(v) + 2*timing.LossNoticed
	}
	if !v.Elapsed(since, takeover) {
		return false
	}
	a.unseen = period{since.Add(takeover), v.Now}
	if !i.isBlind && v.Now.Sub(since) < briefLimit(v) { // The routers have returned before a takeover was due.
		a.unseen = period{}
	}
	return i.isBlind
}

func (i *isolation) update(v *view.Service, in *Facts, fails bool) {
	hasContact := reachesOtherSite(v, in)
	if i.hadContact && !hasContact && !i.isBlind {
		i.since = v.Now.Add(-timing.LossNoticed)
		i.hadRoute = hasRouteInSite(v, in)
		i.lostGateway = false
	}
	i.hadContact = hasContact
	lacksRouters := in.Disconnected || !in.Network.LinkFailedAt.IsZero() || hasLostGateway(v, in)
	i.lostGateway = i.lostGateway || i.isBehindLostGateway(v, in)
	switch {
	case hasContact && !in.IsReturning:
		*i = isolation{hadContact: true}
	case i.isBlind:
		i.isBlind = fails || lacksRouters || in.IsReturning
	case !hasContact:
		i.isBlind = v.Now.Sub(i.since) < longestDetection(v) && (lacksRouters || (i.hadRoute && fails))
	}
}

// isBehindLostGateway reports whether this announcer has lost its gateway and the other sites together. To them its whole site seems lost,
// so only its own record can name the routers. The loss of the gateway's probes alone may be a filter.
func (i *isolation) isBehindLostGateway(v *view.Service, in *Facts) bool {
	return i.isBlind && !i.hadContact && in.Network.LinkFailedAt.IsZero() && hasLostGateway(v, in)
}

func hasLostGateway(v *view.Service, in *Facts) bool {
	return slices.ContainsFunc(v.VIPs(), func(vip netip.Prefix) bool { return lacksGateway(in, vip) })
}

// reachesOtherSite reports whether a candidate of another site is heard, and has not stopped answering through the routers.
func reachesOtherSite(v *view.Service, in *Facts) bool {
	for peer := range v.Node.LivePeers {
		isCandidate := v.Node.IsRemote(peer.Name) && slices.Contains(v.Model.Conf.Order, peer.Name)
		if isCandidate && in.Network.ProbesOf(peer.Name).UplinkLostAt.IsZero() {
			return true
		}
	}
	return false
}
