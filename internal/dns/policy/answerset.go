package policy

import "math/bits"

// answerSet has one bit for each of a pool's candidates, so that a query allocates nothing.
type answerSet uint64

func (s answerSet) first() int              { return bits.TrailingZeros64(uint64(s)) }
func (s answerSet) withoutFirst() answerSet { return s & (s - 1) }
func (s answerSet) hasSeveral() bool        { return s.withoutFirst() != 0 }

// preferring returns the members that are also in preferred, or all members if there are none.
func (s answerSet) preferring(preferred answerSet) answerSet {
	if s&preferred == 0 {
		return s
	}
	return s & preferred
}

func (p *pool) filter(set answerSet, keep func(*candidate) bool) (kept answerSet) {
	for ; set != 0; set = set.withoutFirst() {
		if i := set.first(); keep(&p.candidates[i]) {
			kept |= 1 << i
		}
	}
	return kept
}

func (p *pool) inSite(set answerSet, site string) answerSet {
	return p.filter(set, func(c *candidate) bool { return site != "" && c.Site == site })
}

func (p *pool) onISP(set answerSet, isp string) answerSet {
	return p.filter(set, func(c *candidate) bool { return isp != "" && c.isp == isp })
}

// nearest returns the members in the first of sites that has any.
func (p *pool) nearest(set answerSet, sites []string) answerSet {
	for _, site := range sites {
		if found := p.inSite(set, site); found != 0 {
			return found
		}
	}
	return 0
}

// healthiest returns the members of the best tier, or none if that is worse than worst.
func (p *pool) healthiest(set answerSet, worst tier) answerSet {
	for t := tierUp; t <= worst; t++ {
		if found := p.filter(set, func(c *candidate) bool { return c.tier == t }); found != 0 {
			return found
		}
	}
	return 0
}
