package config

import (
	"net/netip"
	"slices"

	"rhid/checks"
	"rhid/internal/config/strict"
)

// maxDepth limits the nesting of compositions, to keep them readable.
const maxDepth = 4

func (v *validator) serviceCheck(p strict.Path, s *Service) {
	at := p.With("check")
	if s.Check.Inline != nil {
		v.check(at, s.Check.Inline)
		v.refuse(v.cfg.Checks[s.Name] != nil, at, "an inline check takes its service's name, and there is a named check %q", s.Name)
	}
	v.reference(at, s, &s.Check, 1)
	if v.doc.Failed(at) {
		return
	}
	v.requireRaisingCheck(at, s)
	v.ownVIP(at, s)
	if s.Servers != nil {
		v.servers(p.With("servers"), at, s)
	}
}

// reference validates a reference to a check, or a composition, at a nesting depth from 1.
func (v *validator) reference(p strict.Path, s *Service, r *CheckRef, depth int) {
	if r.Group != nil {
		v.group(p, s, r.Group, depth)
		return
	}
	v.refuse(r.Inline != nil && depth > 1, p, "a check within a composition is named: put it into checks, and its name here")
	if r.Inline == nil {
		v.refuse(r.Name == "", p, "must not be empty: name a check")
		v.known(p, "check", r.Name, v.checkNames)
	}
	_, c := v.cfg.CheckOf(s, r)
	v.refuse(lacksTarget(c) && !s.probesEachServer(c),
		p, "has no target: give the service servers, or the check an address")
}

func (v *validator) group(p strict.Path, s *Service, g *Group, depth int) {
	counts := g.AtLeast != checks.Quorum{}
	ways := countTrue(g.All != nil, g.Any != nil, counts, g.Score != nil)
	v.refuse(depth > maxDepth, p, "compositions are nested deeper than %d", maxDepth)
	v.refuse(ways > 1, p, "all, any, at_least and score exclude each other; nest them")
	if depth > maxDepth || ways > 1 {
		return
	}
	v.refuse(counts && len(g.Of) == 0, p.With("at_least"), "needs of, the checks to count")
	v.refuse(!counts && g.Of != nil && !v.doc.Has(p.With("at_least")), p.With("of"), "needs at_least, how many of them must be up")
	v.refuse(g.AtLeast.N > len(g.Of), p.With("at_least"), "%d is more than the %d in of", g.AtLeast.N, len(g.Of))
	if s := g.Score; s != nil {
		v.refuse(s.Down > s.Up, p.With("score", "down"), "%d must not be above up, %d", s.Down, s.Up)
	}
	v.members(p, s, g, depth)
	v.refuse(len(g.Members()) == 0, p, "must contain at least one check")
}

func (v *validator) members(p strict.Path, s *Service, g *Group, depth int) {
	seen := map[string]strict.Path{}
	validate := func(at strict.Path, r *CheckRef) {
		v.reference(at, s, r, depth+1)
		if r.Name != "" {
			unique(v, seen, at, r.Name, "check %q is listed twice", r.Name)
		}
	}
	for key, list := range map[string][]CheckRef{"all": g.All, "any": g.Any, "of": g.Of} {
		for i := range list {
			validate(p.With(key, i), &list[i])
		}
	}
	if g.Score != nil {
		for i := range g.Score.Of {
			validate(p.With("score", "of", i, "check"), &g.Score.Of[i].Check)
		}
	}
}

// requireRaisingCheck verifies that a service has a check that can bring it up.
func (v *validator) requireRaisingCheck(p strict.Path, s *Service) {
	for _, l := range v.cfg.Leaves(s) {
		if typ, known := TypeOf(l.Check.Type); !known || !typ.Passive || l.Check.MayRaise {
			return
		}
	}
	v.fail(p, "has only passive checks, which can take the service down but never bring it up: "+
		"combine it with an active check (all: [...]), or set may_raise")
}

// ownVIP refuses a check of the service's own VIP if that VIP is local only while the check is up. Once down, the
// check would probe whichever other node announces the VIP.
func (v *validator) ownVIP(p strict.Path, s *Service) {
	if s.VIP.Bind != bindAnnouncing {
		return
	}
	for _, l := range v.cfg.Leaves(s) {
		for _, text := range l.Targets {
			host, _, err := splitTarget(text)
			addr, aerr := netip.ParseAddr(host)
			owner, _ := v.ownerOf(addr.Unmap())
			if err == nil && aerr == nil && l.Check.AllowVIP && owner == s.Name {
				v.fail(p, "check %q goes to the service's own VIP %s, which is not on this host while the service is withdrawn: "+
					"it would test another node; set vip.bind: always, or aim it at self", l.Name, addr)
				return
			}
		}
	}
}

func (v *validator) servers(p, check strict.Path, s *Service) {
	over := slices.DeleteFunc(v.cfg.Leaves(s), func(l Leaf) bool { return !l.OverServers })
	if len(over) == 0 {
		// A check whose type could not be read is reported already.
		v.refuse(!slices.ContainsFunc(v.cfg.Leaves(s), func(l Leaf) bool { return l.Check.Options == nil }), check,
			"does not probe the servers: it has an address of its own, or needs no target; take the address out, or leave servers out")
		return
	}
	seen := map[string]strict.Path{}
	primaries := 0
	weight := 0
	for i, srv := range s.Servers.Addresses {
		at := p.With("addresses", i)
		if v.doc.Has(at.With("address")) {
			at = at.With("address")
		}
		for _, l := range over {
			t, ok := v.target(at, l.Check, srv.Address)
			if ok && l.Name == over[0].Name {
				unique(v, seen, at, canonicalTarget(t), "%s is listed twice", srv.Address)
			}
		}
		weight += srv.Weight
		if !srv.Backup {
			primaries++
		}
	}
	v.watermarks(p, s.Servers, primaries, weight)
	for _, l := range over {
		_, err := netip.ParseAddr(l.Check.Resolve)
		v.refuse(err == nil && len(s.Servers.Addresses) > 1,
			check, "check %q has resolve: %s, which would replace every server's address", l.Name, l.Check.Resolve)
	}
}

// watermarks validates min_healthy and recover_healthy against the number of primary servers and the total weight.
func (v *validator) watermarks(p strict.Path, s *Servers, primaries, weight int) {
	low := s.MinHealthy
	high := s.RecoverHealthy
	if len(s.Addresses) == 0 || v.doc.Failed(p.With("addresses")) { // reported already
		return
	}
	v.refuse(primaries == 0, p.With("addresses"), "all servers are backups; at least one must not be")
	v.refuse(low.N > weight, p.With("min_healthy"), "%d is more than the %d servers, by weight", low.N, weight)
	if at := p.With("recover_healthy"); high != (checks.Quorum{}) {
		v.refuse(high.N > weight, at, "%d is more than the %d servers, by weight", high.N, weight)
		v.refuse((high.Percent > 0) != (low.Percent > 0),
			at, "%s and min_healthy %s must be of the same kind: numbers, or percentages", high, low)
		v.refuse(high.N < low.N || high.Percent < low.Percent, at, "%s must not be below min_healthy %s", high, low)
	}
}
