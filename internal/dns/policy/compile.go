package policy

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"rhid/internal/dns/clients"
)

// Policy is a compiled Table. It shares no memory with the table, and is safe for concurrent use.
type Policy struct {
	names   map[string]compiledName
	regions map[string][]string
}

type compiledName struct {
	pools  *[2]pool // by Family; a backup name shares its main name's
	ttl    uint32
	backup bool
}

// pool holds the answers of one name and family.
type pool struct {
	candidates []candidate // sorted by address, so that the configured order does not matter
	prefer     []Criterion

	all, weighted, active      answerSet
	eligible                   answerSet // the healthiest answers
	pinned, shiftTo, shiftFrom answerSet // empty unless the site can serve
	shift, trickle             share

	addresses      int // see Name
	shedsWithinISP bool
}

type candidate struct {
	Answer
	isp      string // normalised
	seed     uint64
	sameSite answerSet
	shed     share
	tier     tier

	linkPath, sitePath uint64 // see Path.key
}

// tier ranks answers by health, best first.
type tier uint8

const (
	tierUp tier = iota
	tierHoldDown
	tierDrained
	tierOutOfContact
	tierUnreachable // better than a failed site: a new filter may drop only the probes
	tierSiteDown    // better than a failed link: the load balancer can still show an error page
	tierLinkDown
	tierBothDown
)

var stateTiers = map[State]tier{"": tierUp, Normal: tierUp, Busy: tierUp, HoldDown: tierHoldDown, Drained: tierDrained, Down: tierSiteDown}

// FQDN returns name in lower case with a final dot. As in a zone file,
// "@" is the zone itself and a name without a final dot is relative to the zone.
func FQDN(name, zone string) string {
	zone = strings.TrimSuffix(zone, ".")
	switch {
	case name == "@" || name == "":
		name = zone + "."
	case !strings.HasSuffix(name, "."):
		name += "." + zone + "."
	}
	return strings.ToLower(name)
}

// Compile validates a table and prepares it for Resolve.
func Compile(t Table) (*Policy, error) {
	p := &Policy{names: map[string]compiledName{}, regions: map[string][]string{}}
	for region, sites := range t.Regions {
		key := clients.Normalise(region)
		if _, exists := p.regions[key]; exists {
			return nil, fmt.Errorf("region %q is defined twice; regions are case-insensitive", key)
		}
		p.regions[key] = slices.Clone(sites)
	}
	var backups []struct{ name, of string }
	for _, zone := range t.Zones {
		for i := range zone.Names {
			name := &zone.Names[i]
			fqdn := FQDN(name.Name, zone.Zone)
			if _, exists := p.names[fqdn]; exists {
				return nil, fmt.Errorf("name %s is defined twice", fqdn)
			}
			if name.BackupOf != "" {
				p.names[fqdn] = compiledName{ttl: name.TTL, backup: true}
				backups = append(backups, struct{ name, of string }{fqdn, FQDN(name.BackupOf, zone.Zone)})
				continue
			}
			pools, err := compilePools(name, t.Links)
			if err != nil {
				return nil, fmt.Errorf("name %s: %w", fqdn, err)
			}
			p.names[fqdn] = compiledName{ttl: name.TTL, pools: pools}
		}
	}
	for _, b := range backups {
		main, exists := p.names[b.of]
		if !exists || main.backup {
			return nil, fmt.Errorf("name %s: backup_of %s must be a name with its own answers", b.name, b.of)
		}
		p.names[b.name] = compiledName{pools: main.pools, ttl: p.names[b.name].ttl, backup: true}
	}
	return p, nil
}

func compilePools(name *Name, links map[string]Health) (*[2]pool, error) {
	if len(name.Answers) == 0 {
		return nil, errors.New("needs answers or backup_of")
	}
	prefer := slices.Clone(name.Prefer)
	if len(prefer) == 0 || slices.Equal(prefer, []Criterion{PreferLatency}) {
		prefer = append(prefer, PreferRegion, PreferISP)
	}
	for _, criterion := range prefer {
		if criterion != PreferRegion && criterion != PreferISP && criterion != PreferLatency {
			return nil, fmt.Errorf("cannot prefer %q; use region, isp or latency", criterion)
		}
	}
	candidates := make([]candidate, len(name.Answers))
	countIPv4 := 0
	for i, answer := range name.Answers {
		link := links[answer.Link]
		link.Shed = max(link.Shed, name.LinkLoads[answer.Link].Shed)
		var err error
		if candidates[i], err = newCandidate(answer, name.Sites[answer.Site], link); err != nil {
			return nil, fmt.Errorf("answer %d: %w", i+1, err)
		}
		candidates[i].tier = max(candidates[i].tier, addressTier(name.Impaired[candidates[i].Address]))
		if candidates[i].Address.Is4() {
			countIPv4++
		}
	}
	if max(countIPv4, len(candidates)-countIPv4) > MaxAnswers {
		return nil, fmt.Errorf("has more than %d answers of one address family", MaxAnswers)
	}
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Or(a.Address.Compare(b.Address), cmp.Compare(a.seed, b.seed)) })
	return &[2]pool{IPv4: newPool(name, prefer, candidates[:countIPv4]), IPv6: newPool(name, prefer, candidates[countIPv4:])}, nil
}

func addressTier(state AddressState) tier {
	switch state {
	case AddressDown:
		return tierUnreachable
	case AddressHoldDown:
		return tierHoldDown
	default:
		return tierUp
	}
}

func newCandidate(answer Answer, site, link Health) (candidate, error) {
	siteTier, siteKnown := stateTiers[site.State]
	linkTier, linkKnown := stateTiers[link.State]
	switch {
	case !answer.Address.IsValid():
		return candidate{}, errors.New("has no address")
	case answer.Weight < 0 || answer.Weight > MaxWeight:
		return candidate{}, fmt.Errorf("weight %d is outside 0 to %d", answer.Weight, MaxWeight)
	case !siteKnown:
		return candidate{}, fmt.Errorf("unknown site state %q", site.State)
	case !linkKnown:
		return candidate{}, fmt.Errorf("unknown link state %q", link.State)
	case link.State != Down && site.State == Down && site.OutOfContact:
		siteTier = tierOutOfContact
	case link.State == Down && site.State == Down:
		linkTier = tierBothDown
	case link.State == Down:
		linkTier = tierLinkDown
	}
	answer.Address = answer.Address.Unmap()
	c := candidate{Answer: answer, isp: clients.Normalise(answer.ISP), tier: max(siteTier, linkTier)}
	c.shed = percentShare(float64(max(site.Shed, link.Shed)))
	c.seed = hashAnswer(c.Address, c.Site, c.isp)
	c.linkPath = Path{c.Site, c.Link}.key()
	c.sitePath = Path{Site: c.Site}.key()
	return c, nil
}

func newPool(name *Name, prefer []Criterion, candidates []candidate) pool {
	p := pool{candidates: candidates, prefer: prefer, trickle: percentShare(name.Trickle)}
	p.addresses = min(name.Addresses, MaxAddresses)
	p.shedsWithinISP = name.ShedsWithinISP
	p.all = math.MaxUint64 >> (MaxAnswers - len(candidates))
	for i := range candidates {
		candidates[i].sameSite = p.inSite(p.all, candidates[i].Site)
	}
	p.weighted = p.filter(p.all, func(c *candidate) bool { return c.Weight > 0 })
	p.eligible = p.healthiest(p.all, tierBothDown)
	p.active = p.inSite(p.all, name.Active)
	serving := func(site string) answerSet { return p.healthiest(p.inSite(p.all, site), tierHoldDown) }
	p.pinned = serving(name.Pin)
	if s := name.Shift; s != nil {
		p.shift = percentShare(float64(s.Percent))
		p.shiftTo = serving(s.To)
		p.shiftFrom = serving(s.From)
	}
	return p
}
