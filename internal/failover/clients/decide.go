package clients

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// Situation is what the probes of all nodes show, for a node that announces.
type Situation struct {
	Losses      []Loss
	Suspected   []netip.Prefix // the VIPs whose loss the probes lay at this node's door
	Settled     bool           // its route is old enough for the losses to be about it
	WasFiltered bool           // the probes were known to be filtered moments ago, as before a failover
	// SharesFlows means that the routers spread the traffic over this node and others, so a loss is not known to be here.
	SharesFlows bool
	// ClosedEverywhere has the ports that no other node listens on either.
	ClosedEverywhere []uint16
}

// mayBeElsewhere reports that the loss has a likely cause other than this node.
func (in *Situation) mayBeElsewhere() bool { return in.SharesFlows || in.WasFiltered }

// Decision is what the clients make of a situation.
type Decision struct {
	Failed      []netip.Prefix // the VIPs for which this node must step down, whatever the probes suggest
	Seen        string         // the worst evidence, if there is any
	Stays       bool           // a suspicion must not move the service
	Serves      bool           // and other nodes can take the lost probes for a filter
	Arrived     bool           // packets get to the port of that evidence
	Connections bool           // established ones work there
	Proven      bool           // clients have connected in spite of the suspicion
}

// Decide applies the table in the manual's page on failures.
func (w *Watch) Decide(clock *timing.Clock, in *Situation) (d Decision) {
	var all []cluster.ClientEvidence
	fails := func(e cluster.ClientEvidence) bool { return e.Verdict == cluster.ClientsFailing && !w.isFutile(e, in) }
	for _, loss := range in.Losses {
		evidence := w.evidence(loss, clock.Now)
		all = append(all, evidence...)
		// Scripts: new-connections-fail, ecmp-member-fails.
		failed := slices.ContainsFunc(evidence, func(e cluster.ClientEvidence) bool {
			return fails(e) || (e.Verdict == cluster.ClientsCutOff && in.SharesFlows)
		})
		if failed && loss.Confirmed && in.Settled {
			d.Failed = append(d.Failed, loss.VIP)
		}
	}
	if len(d.Failed) == 0 && !in.SharesFlows && len(in.Suspected) > 0 { // Script: clients-answer-every-loss.
		all = slices.DeleteFunc(all, func(e cluster.ClientEvidence) bool { return !slices.Contains(in.Suspected, e.VIP) })
	}
	if len(all) == 0 {
		return d
	}
	sortWorstFirst(all)
	d.Seen = all[0].String()
	d.Arrived = all[0].Verdict != cluster.ClientsCutOff
	d.Connections = all[0].Working > 0
	if len(d.Failed) > 0 {
		return d
	}
	switch all[0].Verdict {
	case cluster.ClientsFailing:
		d.Stays = !slices.ContainsFunc(all, fails)
	case cluster.ClientsCutOff:
	case cluster.ClientsServed: // Script: clients-outrank-probes.
		d.Stays = true
		d.Serves = true
		d.Proven = true
	case cluster.ClientsOverloaded: // the load would follow the service. Script: full-proxy.
		d.Stays = true
		d.Serves = true
	case cluster.ClientsUnknown: // the first client that fails decides. Script: quiet-terminals.
		d.Stays = w.hasClients() || in.mayBeElsewhere()
		d.Serves = d.Stays && clock.Elapsed(w.began, w.lossTime/2) // a busy client would have failed by now
	}
	return d
}

// isFutile reports a move that would reset the other ports' connections, and find this port closed again. Script: closed-everywhere.
func (w *Watch) isFutile(e cluster.ClientEvidence, in *Situation) bool {
	return !e.UDP && slices.Contains(in.ClosedEverywhere, e.Port) && w.hasClients()
}

// maxPublished bounds a service's gossip.
const maxPublished = 8

// Published is the evidence that the other nodes, the alarms and the journal have. Its counts change
// all the time, so it is renewed with each verdict and otherwise rarely.
type Published struct {
	Evidence []cluster.ClientEvidence

	renewedAt time.Time
}

// Update covers the confirmed losses, and returns the entries whose verdict is new.
func (p *Published) Update(clock *timing.Clock, w *Watch, losses []Loss) (news []cluster.ClientEvidence) {
	var current []cluster.ClientEvidence
	for _, loss := range losses {
		if loss.Confirmed {
			current = append(current, w.evidence(loss, clock.Now)...)
		}
	}
	if len(current) > 0 && !clock.Elapsed(w.began, w.lossTime/2) { // too early to say that nothing happens
		current = slices.DeleteFunc(current, func(e cluster.ClientEvidence) bool { return e.Attempts+e.Stalled == 0 })
	}
	sortWorstFirst(current)
	current = current[:min(len(current), maxPublished)]
	for _, e := range current {
		if !slices.ContainsFunc(p.Evidence, func(old cluster.ClientEvidence) bool { return sameVerdict(old, e) }) {
			news = append(news, e)
		}
	}
	if len(news) > 0 || len(current) != len(p.Evidence) || (len(current) > 0 && clock.Elapsed(p.renewedAt, timing.ClientCounts)) {
		p.Evidence = current
		p.renewedAt = clock.Now
	}
	if len(current) > 0 {
		clock.WakeAt(p.renewedAt.Add(timing.ClientCounts))
	}
	return news
}

// Outages returns the failures that must stay under watch, because no probe would report their end.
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

// Reason is why a node steps down.
func (d *Decision) Reason() string { return fmt.Sprintf("%s failed here (%s)", d.Failed[0], d.Seen) }
