package clientwatch

import (
	"cmp"
	"maps"
	"math"
	"net/netip"
	"slices"
	"time"
)

const (
	packetBudget = 4000 // see effort
	pacePeriod   = time.Second
	maxLevel     = 24
	// maxRelief is by how many levels the sample may grow in one period, because an empty sample says little about the load.
	maxRelief = 3
	// maxStrangers is how many addresses are counted one by one that the filter covers although they are no VIPs.
	maxStrangers = 256
	// maxRuleSize limits the instructions of one rule, because a conditional jump skips at most 255.
	maxRuleSize = 250
)

// phase divides a port's packets into two kinds that are sampled separately. A SYN flood then hides no established
// connection, bulk transfers hide no failing SYN, and a flood of datagrams does not hide that no answer leaves.
type phase uint8

const (
	opening     phase = iota // segments with SYN or RST, and datagrams to the server
	established              // everything else
)

// levels say for each phase that one flow in 2^level is sampled. A higher level samples a subset of a lower one's flows.
type levels [2]uint8

func (l levels) limit(p phase) uint32 { return math.MaxUint32 >> l[p] }

// visible reports for each phase whether a flow is sampled.
func (l levels) visible(hash uint32) [2]bool {
	return [2]bool{hash <= l.limit(opening), hash <= l.limit(established)}
}

// rule has the levels of a busy VIP, for each listed port and Port{}.
type rule struct {
	prefix netip.Prefix
	ports  map[Port]levels
}

// sampling says which flows the filter accepts. Its zero value accepts all.
type sampling struct {
	rules []rule // the most specific first
	rest  levels // zero unless more VIPs are busy than the filter has room for
}

func (s sampling) levels(address netip.Addr, port Port) levels {
	for _, r := range s.rules {
		if !r.prefix.Contains(address) {
			continue
		}
		if l, listed := r.ports[port]; listed {
			return l
		}
		return r.ports[Port{}]
	}
	return s.rest
}

func (s sampling) equal(other sampling) bool {
	return s.rest == other.rest &&
		slices.EqualFunc(s.rules, other.rules, func(a, b rule) bool { return a.prefix == b.prefix && maps.Equal(a.ports, b.ports) })
}

// class is a kind of packets whose load is counted separately. Its prefix is zero for packets that no rule can select.
type class struct {
	prefix netip.Prefix
	port   Port
	phase  phase
}

// pacer divides the packet budget fairly, so that only busy ports are sampled.
type pacer struct {
	effort    effort
	since     time.Time
	counts    map[class]int
	total     int
	strangers int
	overrun   bool // packets were missed in this period
	holdUntil time.Time
}

func newPacer(e effort, now time.Time) *pacer {
	return &pacer{effort: e, since: now, counts: map[class]int{}}
}

func (p *pacer) restart(now time.Time) {
	*p = pacer{effort: p.effort, since: now, counts: map[class]int{}, holdUntil: p.holdUntil}
}

func (p *pacer) add(c class) {
	p.counts[c]++
	p.total++
}

// addStranger counts a packet of an address that is covered, but not watched.
func (p *pacer) addStranger(address netip.Addr, ph phase) {
	c := class{prefix: netip.PrefixFrom(address, address.BitLen()), phase: ph}
	if p.counts[c] == 0 {
		if p.strangers < maxStrangers {
			p.strangers++
		} else {
			c.prefix = netip.Prefix{}
		}
	}
	p.add(c)
}

func (p *pacer) due(now time.Time) bool {
	return p.overrun || p.total > p.effort.packetBudget || now.Sub(p.since) >= pacePeriod
}

// demand is the estimated load of a class without sampling.
type demand struct {
	rate  float64 // packets a second
	floor uint8   // the lowest level that it may get now
}

// level returns the lowest level at which the demand stays within a rate.
func (d demand) level(limit float64) uint8 {
	level := d.floor
	for level < maxLevel && math.Ldexp(d.rate, -int(level)) > limit {
		level++
	}
	return level
}

// next ends the period, and returns the sampling for the following one.
func (p *pacer) next(current sampling, vips vipTable, now time.Time) sampling {
	seconds := max(now.Sub(p.since), p.effort.poll).Seconds()
	budget := float64(p.effort.packetBudget)
	if p.overrun { // large packets fill the socket's buffer at a lower rate
		budget = min(budget, max(float64(p.total)/seconds/2, budget/16))
		p.holdUntil = now.Add(p.effort.overrunHold)
	}
	relief := uint8(maxRelief)
	if now.Before(p.holdUntil) || now.Sub(p.since) < pacePeriod {
		relief = 0
	}
	demands := map[class]demand{}
	for _, r := range current.rules {
		for port, l := range r.ports {
			for ph, level := range l {
				c := class{prefix: r.prefix, port: port, phase: phase(ph)} //nolint:gosec // 0 or 1
				demands[c] = demand{floor: level - min(level, relief)}
			}
		}
	}
	for c, count := range p.counts {
		d := demands[c]
		d.rate = math.Ldexp(float64(count)/seconds, int(current.levels(c.prefix.Addr(), c.port)[c.phase]))
		demands[c] = d
	}
	p.restart(now)
	next := allot(demands, vips, budget)
	for ph, level := range current.rest {
		next.rest[ph] = max(next.rest[ph], level-min(level, relief))
	}
	return next
}

// allot gives rules to the busiest prefixes. If not all fit, the others share one pair of levels.
func allot(demands map[class]demand, vips vipTable, budget float64) (s sampling) {
	share := fairShare(demands, budget)
	busy := map[netip.Prefix]rule{}
	load := map[netip.Prefix]float64{}
	for c, d := range demands {
		load[c.prefix] += d.rate
		if level := d.level(share); level > 0 {
			if busy[c.prefix].ports == nil {
				busy[c.prefix] = newRule(c.prefix, vips.byPrefix[c.prefix])
			}
			l := busy[c.prefix].ports[c.port]
			l[c.phase] = level
			busy[c.prefix].ports[c.port] = l
		}
	}
	room := maxRuleInstructions
	byLoad := func(a, b netip.Prefix) int { return cmp.Or(cmp.Compare(load[b], load[a]), a.Compare(b)) }
	for _, prefix := range slices.SortedFunc(maps.Keys(busy), byLoad) {
		if !prefix.IsValid() {
			continue
		}
		size := len(busy[prefix].program())
		if size > min(room, maxRuleSize) {
			busy[prefix].coarsen()
			size = len(busy[prefix].program())
		}
		if size > min(room, maxRuleSize) {
			break
		}
		room -= size
		s.rules = append(s.rules, busy[prefix])
		delete(load, prefix)
	}
	if len(s.rules) < len(busy) {
		s.rest = sharedLevels(demands, load, budget/2)
	}
	slices.SortFunc(s.rules, func(a, b rule) int { return cmp.Or(b.prefix.Bits()-a.prefix.Bits(), a.prefix.Compare(b.prefix)) })
	return s
}

func newRule(prefix netip.Prefix, v *vip) rule {
	r := rule{prefix: prefix, ports: map[Port]levels{{}: {}}}
	if v != nil {
		for port := range v.ports {
			r.ports[port] = levels{}
		}
	}
	return r
}

// coarsen shortens a rule by giving all its busy ports the same levels. Its quiet ports still lose no flow.
func (r rule) coarsen() {
	var highest levels
	for _, l := range r.ports {
		highest = levels{max(highest[opening], l[opening]), max(highest[established], l[established])}
	}
	for port, l := range r.ports {
		if l != (levels{}) {
			r.ports[port] = highest
		}
	}
}

// sharedLevels returns the levels at which the summed load of some prefixes stays within a rate, for each phase.
func sharedLevels(demands map[class]demand, prefixes map[netip.Prefix]float64, limit float64) levels {
	var sums [2]demand
	for c, d := range demands {
		if _, included := prefixes[c.prefix]; included {
			sums[c.phase].rate += d.rate
		}
	}
	return levels{sums[opening].level(limit), sums[established].level(limit)}
}

// fairShare returns the highest rate for one class at which all stay within the budget (max-min fairness).
func fairShare(demands map[class]demand, budget float64) float64 {
	rates := make([]float64, 0, len(demands))
	for _, d := range demands {
		rates = append(rates, d.rate)
	}
	slices.Sort(rates)
	for i, rate := range rates {
		share := budget / float64(len(rates)-i)
		if rate > share {
			return share
		}
		budget -= rate
	}
	return math.Inf(1)
}
