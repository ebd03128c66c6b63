package pathprobe

// A node tests its own link with two probes: a path probe of its uplink address, and with BGP an echo request to its router. A dead link
// loses them, and so does a router's access list. This file tells the two apart: only the list lets the service probes pass.

// filterThreshold is how many unanswered probes of this node's own link show a filter, if a service probe has had a reply beside each.
const filterThreshold = 3

// bypasses counts the unanswered probes of a path beside which a service probe has had a reply.
type bypasses struct {
	count  int
	latest uint64 // the sequence number of the probe that was counted last
}

// isFiltered reports whether the router drops the probes of a path, although it forwards service probes. That holds until the path is
// answered again, because its probes can show no later fault.
func (p *path) isFiltered() bool { return p.bypasses.count >= filterThreshold }

// noteRouterForwards takes any reply to a service probe of a VIP, and counts it against the unanswered probes of this node's own link.
// It compares only probes that were sent in the same tick, so a link that comes and goes does not look like a filter.
func (p *Prober) noteRouterForwards(vip *target, replied *path) {
	for _, key := range []Target{{Kind: ToUplink, Node: p.opts.Self}, {Kind: ToRouter, Node: p.opts.Self}, p.ipv6SelfTest()} {
		t := p.targets[key]
		if t == nil || t.address.Is4() != vip.address.Is4() {
			continue
		}
		for _, own := range t.paths {
			isDoubted := own.sent-own.answered >= doubtThreshold
			isBeside := own.gateway.sameRouter(replied.gateway) && own.sentAt.Equal(replied.sentAt)
			if isDoubted && isBeside && own.bypasses.latest != own.sent && !own.isFiltered() {
				own.bypasses = bypasses{count: own.bypasses.count + 1, latest: own.sent}
				p.updateResult(t)
			}
		}
	}
}
