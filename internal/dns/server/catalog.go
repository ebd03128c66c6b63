package server

import (
	"cmp"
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
	zones    map[string]*dns.SOA
	domains  map[string]*domain
}

// domain is a name that exists, possibly without records (an empty non-terminal).
type domain struct {
	records  []dns.RR // the same for all clients
	glue     []dns.RR // addresses of its NS records
	health   bool     // is a zone's feed.HealthLabel
	answered []*siteCounter
}

// newCatalog continues the counters of previous, which may be nil.
func newCatalog(snapshot feed.Snapshot, previous *catalog) (*catalog, error) {
	compiled, err := policy.Compile(snapshot.Table)
	if err != nil {
		return nil, err
	}
	c := &catalog{
		settings: snapshot.Settings, policy: compiled, clients: snapshot.Clients,
		zones: map[string]*dns.SOA{}, domains: map[string]*domain{},
	}
	for _, zone := range snapshot.Table.Zones {
		soa := newSOA(zone)
		c.zones[soa.Hdr.Name] = soa
	}
	for _, zone := range snapshot.Table.Zones {
		c.addStaticRecords(zone)
	}
	c.addSteeredNames(snapshot.Table.Zones, cmp.Or(previous, &catalog{}))
	return c, nil
}

// newSOA uses a constant serial and timers: only secondaries read them, and transfers are refused.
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

func (c *catalog) addStaticRecords(zone policy.Zone) {
	apexName := policy.FQDN("@", zone.Zone)
	apex := c.addDomain(apexName)
	apex.records = append(apex.records, c.zones[apexName])
	for _, nameserver := range zone.Nameservers {
		name := policy.FQDN(nameserver.Name, zone.Zone)
		apex.records = append(apex.records, &dns.NS{Hdr: recordHeader(apexName, dns.TypeNS, nameserverTTL), Ns: name})
		if c.zoneOf(name) == nil {
			continue
		}
		host := c.addDomain(name)
		for _, address := range nameserver.Addresses {
			record := addressRecord(name, address, nameserverTTL)
			apex.glue = append(apex.glue, record)
			if !slices.ContainsFunc(host.records, func(r dns.RR) bool { return dns.IsDuplicate(r, record) }) { // zones may share it
				host.records = append(host.records, record)
			}
		}
	}
	healthName := policy.FQDN(feed.HealthLabel, zone.Zone)
	health := c.addDomain(healthName)
	health.health = true
	health.records = append(health.records, &dns.TXT{Hdr: recordHeader(healthName, dns.TypeTXT, 0), Txt: []string{"ok"}})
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
			for _, answer := range answers[policy.FQDN(cmp.Or(name.BackupOf, name.Name), zone.Zone)] {
				if d.counter(answer.Site) == nil {
					d.answered = append(d.answered, cmp.Or(previous.domains[fqdn].counter(answer.Site), &siteCounter{site: answer.Site}))
				}
			}
		}
	}
}

// addDomain also adds the name's ancestors: NXDOMAIN for one would deny all names below it (RFC 8020).
func (c *catalog) addDomain(name string) *domain {
	if c.domains[name] == nil {
		c.domains[name] = &domain{}
		if _, parent, _ := strings.Cut(name, "."); c.zoneOf(parent) != nil {
			c.addDomain(parent)
		}
	}
	return c.domains[name]
}

// zoneOf returns the SOA of the closest enclosing zone, or nil.
func (c *catalog) zoneOf(name string) *dns.SOA {
	for offset, end := 0, false; !end; offset, end = dns.NextLabel(name, offset) {
		if soa := c.zones[name[offset:]]; soa != nil {
			return soa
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
