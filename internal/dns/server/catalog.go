package server

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"rhid/internal/dns/clients"
	"rhid/internal/dns/feed"
	"rhid/internal/dns/policy"
)

// TTLs in seconds.
const (
	nameserverTTL = 3600
	negativeTTL   = 60
)

// catalog is a snapshot prepared for lookups. Only its counters change.
// Names are in lower case, with a final dot.
type catalog struct {
	settings feed.Settings
	policy   *policy.Policy
	clients  *clients.Map
	zones    map[string]*zone
	domains  map[string]*domain

	byChallengeSuffix map[string]*domain // the steered names, by domain.challengeSuffix
	byLatency         bool               // some name prefers latency
}

type zone struct {
	soa         *dns.SOA
	nameservers []netip.Addr
	onlyGuesses bool // see policy.Policy.OnlyGuesses
	otherServer *otherServer
}

// domain is a name that exists, possibly without records (an empty non-terminal).
type domain struct {
	name      string
	zone      *zone
	wildcard  *domain             // its child "*"
	records   map[uint16][]dns.RR // by type; the same for all clients
	glue      []dns.RR            // addresses of its NS records
	health    bool                // is a zone's feed.HealthLabel
	answered  []*siteCounter      // nil unless it is steered
	byLatency [2]bool             // by policy.Family

	challengeSuffix string // what follows the nonce in its aliases; empty if it can have none
}

// add ignores a duplicate, because zones may share a name server.
func (d *domain) add(record dns.RR) {
	recordType := record.Header().Rrtype
	if !slices.ContainsFunc(d.records[recordType], func(r dns.RR) bool { return dns.IsDuplicate(r, record) }) {
		d.records[recordType] = append(d.records[recordType], record)
	}
}

// newCatalog prepares a snapshot for lookups. It continues the counters of previous, which may be nil.
func newCatalog(snapshot feed.Snapshot, previous *catalog) (*catalog, error) {
	compiled, err := policy.Compile(snapshot.Table)
	if err != nil {
		return nil, err
	}
	c := &catalog{
		settings: snapshot.Settings, policy: compiled, clients: snapshot.Clients,
		zones: map[string]*zone{}, domains: map[string]*domain{}, byChallengeSuffix: map[string]*domain{},
	}
	previous = cmp.Or(previous, &catalog{})
	for i := range snapshot.Table.Zones {
		c.addZone(&snapshot.Table.Zones[i], previous)
	}
	for _, conf := range snapshot.Table.Zones {
		c.addApexRecords(conf)
	}
	c.addSteeredNames(snapshot.Table.Zones, previous)
	for _, conf := range snapshot.Records {
		record, err := conf.Parse()
		if err != nil {
			return nil, fmt.Errorf("record of %s: %w", policy.FQDN(conf.Name, conf.Zone), err)
		}
		c.addDomain(record.Header().Name).add(record)
	}
	return c, nil
}

func (c *catalog) addZone(conf *policy.Zone, previous *catalog) {
	z := &zone{soa: newSOA(*conf), onlyGuesses: c.policy.OnlyGuesses(conf), otherServer: new(otherServer)}
	if old := previous.zones[z.soa.Hdr.Name]; old != nil {
		z.otherServer = old.otherServer
	}
	for _, nameserver := range conf.Nameservers {
		z.nameservers = append(z.nameservers, nameserver.Addresses...)
	}
	c.zones[z.soa.Hdr.Name] = z
}

// newSOA returns the SOA record of a zone. Its serial and timers are constant, because only secondaries read them,
// and transfers are refused.
func newSOA(zone policy.Zone) *dns.SOA {
	apex := policy.FQDN("@", zone.Zone)
	soa := &dns.SOA{
		Hdr: recordHeader(apex, dns.TypeSOA, negativeTTL), Ns: apex, Mbox: "hostmaster." + apex,
		Serial: 1, Refresh: 7200, Retry: 1800, Expire: 1209600, Minttl: negativeTTL,
	}
	if len(zone.Nameservers) > 0 {
		soa.Ns = policy.FQDN(zone.Nameservers[0].Name, zone.Zone)
	}
	return soa
}

// addApexRecords adds the SOA, the name servers and the health name.
func (c *catalog) addApexRecords(zone policy.Zone) {
	apexName := policy.FQDN("@", zone.Zone)
	apex := c.addDomain(apexName)
	apex.add(apex.zone.soa)
	for _, nameserver := range zone.Nameservers {
		name := policy.FQDN(nameserver.Name, zone.Zone)
		apex.add(&dns.NS{Hdr: recordHeader(apexName, dns.TypeNS, nameserverTTL), Ns: name})
		if c.zoneOf(name) == nil {
			continue
		}
		host := c.addDomain(name)
		for _, address := range nameserver.Addresses {
			record := addressRecord(name, address, nameserverTTL)
			apex.glue = append(apex.glue, record)
			host.add(record)
		}
	}
	healthName := policy.FQDN(feed.HealthLabel, zone.Zone)
	health := c.addDomain(healthName)
	health.health = true
	health.add(&dns.TXT{Hdr: recordHeader(healthName, dns.TypeTXT, 0), Txt: []string{"ok"}})
}

func (c *catalog) addSteeredNames(zones []policy.Zone, previous *catalog) {
	answers := map[string][]policy.Answer{}
	for _, zone := range zones {
		for _, name := range zone.Names {
			answers[policy.FQDN(name.Name, zone.Zone)] = name.Answers
		}
	}
	for _, zone := range zones {
		for _, name := range zone.Names {
			fqdn := policy.FQDN(name.Name, zone.Zone)
			d := c.addDomain(fqdn)
			c.addChallengeName(d)
			d.byLatency = [2]bool{c.policy.PrefersLatency(fqdn, policy.IPv4), c.policy.PrefersLatency(fqdn, policy.IPv6)}
			if d.byLatency[policy.IPv4] || d.byLatency[policy.IPv6] {
				c.byLatency = true
			}
			for _, answer := range answers[policy.FQDN(cmp.Or(name.BackupOf, name.Name), zone.Zone)] {
				if d.counter(answer.Site) == nil {
					d.answered = append(d.answered, cmp.Or(previous.domains[fqdn].counter(answer.Site), &siteCounter{site: answer.Site}))
				}
			}
		}
	}
}

// addDomain returns the domain of a name, and creates it if necessary. It also creates the name's ancestors,
// because NXDOMAIN for an ancestor would deny all names below it (RFC 8020).
func (c *catalog) addDomain(name string) *domain {
	if c.domains[name] == nil {
		d := &domain{name: name, zone: c.zoneOf(name), records: map[uint16][]dns.RR{}}
		c.domains[name] = d
		if label, rest, _ := strings.Cut(name, "."); c.zoneOf(rest) != nil {
			parent := c.addDomain(rest)
			if label == "*" {
				parent.wildcard = d
			}
		}
	}
	return c.domains[name]
}

// find returns the domain that answers for a name: the name's own, or the wildcard below its closest existing
// ancestor (RFC 4592). The domain is nil if there is neither. The zone is nil if the name lies outside all zones.
func (c *catalog) find(name []byte) (*domain, *zone) {
	if d := c.domains[string(name)]; d != nil {
		return d, d.zone
	}
	for i := 0; i < len(name); i++ {
		if name[i] == '\\' {
			i++
		} else if name[i] == '.' {
			if ancestor := c.domains[string(name[i+1:])]; ancestor != nil {
				return ancestor.wildcard, ancestor.zone
			}
		}
	}
	return nil, nil
}

// zoneOf returns the closest enclosing zone, or nil.
func (c *catalog) zoneOf(name string) *zone {
	for offset, end := 0, false; !end; offset, end = dns.NextLabel(name, offset) {
		if z := c.zones[name[offset:]]; z != nil {
			return z
		}
	}
	return nil
}

func recordHeader(name string, recordType uint16, ttl uint32) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: recordType, Class: dns.ClassINET, Ttl: ttl}
}

func addressRecord(name string, address netip.Addr, ttl uint32) dns.RR {
	if address.Unmap().Is4() {
		return &dns.A{Hdr: recordHeader(name, dns.TypeA, ttl), A: address.AsSlice()}
	}
	return &dns.AAAA{Hdr: recordHeader(name, dns.TypeAAAA, ttl), AAAA: address.AsSlice()}
}
