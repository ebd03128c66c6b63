package policy

import (
	"cmp"
	"net/netip"
	"slices"

	"rhid/internal/dns/clients"
)

// Result is the answer for one client.
type Result struct {
	Answer
	TTL    uint32 // seconds
	Reason Reason
	// Scope is the ECS scope prefix length (RFC 7871): all clients that share these leading bits
	// get this answer. It may be longer than the query's source prefix.
	Scope int
	// Others are the further addresses of the response, best first, up to the first nil. They belong to the Policy.
	Others [MaxAddresses - 1]*Answer
}

// Resolve chooses the answer for name, as FQDN returns it, without allocating. The client is the ECS address;
// locations may be nil. It reports false only if no answer of that name and family is configured.
func (p *Policy) Resolve(name string, family Family, client netip.Addr, locations *clients.Map) (Result, bool) {
	return p.resolve(name, family, client, locations, true, nil)
}

// ResolveRanked is Resolve for a query without a usable client subnet. The resolver's ranking may be nil.
// The result has no meaningful Scope.
func (p *Policy) ResolveRanked(name string, family Family, resolver netip.Addr, locations *clients.Map, r *Ranking) (Result, bool) {
	return p.resolve(name, family, resolver, locations, false, r)
}

// PrefersLatency reports whether a ranking can change the answers of name, as FQDN returns it.
func (p *Policy) PrefersLatency(name string, family Family) bool {
	n, exists := p.names[name]
	return exists && n.pools[family].all != 0 && slices.Contains(n.pools[family].prefer, PreferLatency)
}

func (p *Policy) resolve(name string, family Family, client netip.Addr, locations *clients.Map, scoped bool, r *Ranking) (Result, bool) {
	n, exists := p.names[name]
	if !exists || n.pools[family].all == 0 {
		return Result{}, false
	}
	location, locationBits := locations.Lookup(client)
	q := query{pool: &n.pools[family], sites: p.regions[location.Region], isp: location.ISP, locationBits: locationBits}
	q.network = networkOf(client.Unmap())
	q.scoped = scoped
	q.ranking = r
	chosen, reason := q.resolveMain()
	var others [MaxAddresses - 1]*Answer
	if n.backup {
		chosen, reason = q.resolveBackup(chosen)
	} else if q.addresses > 1 {
		others = q.resolveOthers(chosen, reason)
	}
	if chosen.tier == tierOutOfContact {
		reason = ReasonOutOfContact
	} else if chosen.tier > tierOutOfContact {
		reason = ReasonAllDown
	}
	if client.Is4In6() && q.scope > 0 {
		q.scope += 128 - 32
	}
	return Result{Answer: chosen.Answer, TTL: n.ttl, Reason: reason, Scope: q.scope, Others: others}, true
}

// query is one evaluation. A rule that reads the client's location or hash must lengthen scope to match.
type query struct {
	*pool
	sites   []string // nearest first
	isp     string
	network clientNetwork
	ranking *Ranking // nil unless the client is a measured resolver

	scoped              bool // the caller needs the scope
	locationBits, scope int
}

func (q *query) resolveMain() (*candidate, Reason) {
	switch {
	case q.shiftTo != 0 && q.inShare(saltShift, q.shift):
		return q.choose(q.shiftTo), ReasonShift
	case q.shiftFrom != 0:
		return q.choose(q.shiftFrom), ReasonShift
	case q.pinned != 0:
		return q.choose(q.pinned), ReasonPinned
	}
	chosen, reason := q.chooseWithReason(q.eligible.preferring(q.active))
	if chosen.sameSite == q.active && q.active != 0 {
		reason = ReasonActive
	}
	if q.inShare(saltShed, chosen.shed) {
		others := q.accepting(q.eligible.preferring(q.active))
		if others != 0 && q.shedsWithinISP {
			return q.chooseOnSameISP(others.preferring(q.weighted), chosen), ReasonShed
		}
		if others != 0 {
			return q.choose(others), ReasonShed
		}
	}
	if others := q.eligible &^ chosen.sameSite; others != 0 && q.inShare(saltTrickle, q.trickle) {
		others = q.accepting(others)
		if others != 0 {
			return q.choose(others), ReasonTrickle
		}
	}
	if q.eligible != q.all {
		scratch := *q // the explanation must not lengthen the scope
		scratch.scoped = false
		if usual := scratch.choose(q.all.preferring(q.active)); usual.tier > chosen.tier {
			reason = failoverReasons[usual.tier]
		}
	}
	return chosen, reason
}

var failoverReasons = [...]Reason{
	tierHoldDown:     ReasonHoldDown,
	tierDrained:      ReasonDrained,
	tierOutOfContact: ReasonSiteDown,
	tierUnreachable:  ReasonUnreachable,
	tierSiteDown:     ReasonSiteDown,
	tierLinkDown:     ReasonLinkDown,
	tierBothDown:     ReasonSiteDown,
}

// resolveBackup answers a client that could not reach main: with another site, or else another address.
func (q *query) resolveBackup(main *candidate) (*candidate, Reason) {
	// If main itself is a last resort, an equally bad alternative still gives the retry a chance.
	worst := max(tierHoldDown, main.tier)
	different := q.filter(q.all, func(c *candidate) bool { return c.Address != main.Address })
	others := q.healthiest(different&^main.sameSite, worst)
	reason := ReasonBackup
	if others == 0 {
		others = q.healthiest(different, worst)
		reason = ReasonNoBackup
	}
	if others == 0 {
		return main, reason
	}
	return q.chooseOnSameISP(others, main), reason
}

// chooseOnSameISP prefers the client's ISP, and then that of its usual answer.
func (q *query) chooseOnSameISP(set answerSet, usual *candidate) *candidate {
	q.scope = max(q.scope, q.locationBits)
	return q.choose(cmp.Or(q.onISP(set, q.isp), q.onISP(set, usual.isp), set))
}

// accepting returns the members that do not shed this client. All sites shed
// clients in the same order, so equally busy sites do not swap clients.
func (q *query) accepting(set answerSet) answerSet {
	return q.filter(set, func(c *candidate) bool { return !q.inShare(saltShed, c.shed) })
}

// inShare reports whether the client is in s. A larger share contains every smaller one.
func (q *query) inShare(salt uint64, s share) bool {
	if s == 0 || s == allClients {
		return s == allClients
	}
	salted := mix(salt)
	contains := func(hash uint64) bool { return share(mix(hash^salted)%uint64(allClients)) < s }
	member := contains(mix(q.network.number))
	q.narrowScope(maxShareWidening, func(hash uint64) bool { return contains(hash) == member })
	return member
}

func (q *query) choose(set answerSet) *candidate {
	chosen, _ := q.chooseWithReason(set)
	return chosen
}

// chooseWithReason applies region, ISP, latency and weights to a set that is not empty.
func (q *query) chooseWithReason(set answerSet) (*candidate, Reason) {
	set = set.preferring(q.weighted)
	if !set.hasSeveral() {
		return &q.candidates[set.first()], ReasonOnly
	}
	q.scope = max(q.scope, q.locationBits)
	var byRegion, byISP answerSet
	byLatency := false
	for _, criterion := range q.prefer {
		switch criterion {
		case PreferRegion:
			byRegion = q.nearest(set, q.sites)
			set = set.preferring(byRegion)
		case PreferISP:
			byISP = q.onISP(set, q.isp)
			set = set.preferring(byISP)
		case PreferLatency:
			fastest := q.fastest(set, q.ranking)
			byLatency = fastest != set
			set = fastest
			if !set.hasSeveral() && byLatency {
				return &q.candidates[set.first()], ReasonLatency
			}
		}
	}
	reason := ReasonRegionISP
	switch {
	case byLatency:
		return q.pickByWeight(set, mix(q.network.number)), ReasonLatency
	case set.hasSeveral():
		chosen := q.pickByWeight(set, mix(q.network.number))
		q.narrowScope(maxWeightWidening, func(hash uint64) bool { return q.pickByWeight(set, hash) == chosen })
		return chosen, ReasonWeight
	case byISP == 0:
		reason = ReasonRegion
	case byRegion == 0:
		reason = ReasonISP
	}
	return &q.candidates[set.first()], reason
}
