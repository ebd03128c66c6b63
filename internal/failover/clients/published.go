package clients

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// maxPublished is the highest number of per-port results that a node gossips for one service. It limits the size of the gossip.
const maxPublished = 8

// Published holds the per-port results about the clients as they were last given to the other nodes, the alarms and the journal. The packet
// counts change all the time, so this copy is renewed only when a result (such as served or failing) changes, and otherwise every
// timing.ClientCounts.
type Published struct {
	// Evidence has the results for the ports of the confirmed losses, the worst first.
	Evidence []cluster.ClientEvidence

	renewedAt time.Time
}

// Update renews the evidence if that is due, and returns the entries whose result is new.
func (p *Published) Update(clock *timing.Clock, w *Watch, losses []Loss) (news []cluster.ClientEvidence) {
	current := w.publishable(clock, losses)
	for _, e := range current {
		if !slices.ContainsFunc(p.Evidence, func(old cluster.ClientEvidence) bool { return sameVerdict(old, e) }) {
			news = append(news, e)
		}
	}
	verdictsChanged := len(news) > 0 || len(current) != len(p.Evidence)
	if verdictsChanged || (len(current) > 0 && clock.Elapsed(p.renewedAt, timing.ClientCounts)) {
		p.Evidence = current
		p.renewedAt = clock.Now
	}
	if len(current) > 0 {
		clock.WakeAt(p.renewedAt.Add(timing.ClientCounts))
	}
	return news
}

// publishable returns the worst results for the confirmed losses. Early in a watch it leaves out the ports at which nothing has happened,
// because their clients have had no time to show anything. A full queue counts only after loss_time, because a burst of clients fills it
// for a moment.
func (w *Watch) publishable(clock *timing.Clock, losses []Loss) (all []cluster.ClientEvidence) {
	for _, loss := range losses {
		mayBeBurst := func(e cluster.ClientEvidence) bool { return loss.IsEarly && e.Verdict == cluster.ClientsOverloaded }
		if loss.Confirmed {
			all = append(all, slices.DeleteFunc(w.evidence(loss, clock.Now), mayBeBurst)...)
		}
	}
	if len(all) > 0 && !w.hasWatchedLongEnough(clock) {
		all = slices.DeleteFunc(all, func(e cluster.ClientEvidence) bool { return e.Attempts+e.Stalled == 0 })
	}
	sortWorstFirst(all)
	return all[:min(len(all), maxPublished)]
}

// Outages returns a Loss for each VIP that has a published outage, and that no other node probes (the argument unobserved says so). This
// node must go on watching the clients of such a VIP, because no probe would report the end of the outage.
func (p *Published) Outages(unobserved func(netip.Prefix) bool) (losses []Loss) {
	for _, e := range p.Evidence {
		known := slices.ContainsFunc(losses, func(loss Loss) bool { return loss.VIP == e.VIP })
		if e.IsOutage() && !known && unobserved(e.VIP) {
			losses = append(losses, Loss{VIP: e.VIP, Confirmed: true})
		}
	}
	return losses
}

func sameVerdict(a, b cluster.ClientEvidence) bool {
	return a.VIP == b.VIP && a.Port == b.Port && a.UDP == b.UDP && a.Verdict == b.Verdict
}
