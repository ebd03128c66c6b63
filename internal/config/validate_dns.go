package config

import (
	"maps"
	"math"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"rhid/checks"
	"rhid/internal/config/strict"
	"rhid/internal/dns/clients"
	"rhid/internal/dns/policy"
)

// maxDomainName is the length limit of a domain name, including the final dot (RFC 1035, 2.3.4).
const maxDomainName = 254

var domainName = regexp.MustCompile(`^([a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9])?\.)+$`)

// dnsValidator holds what the names of all zones are checked against.
type dnsValidator struct {
	*validator

	zones, owners map[string]strict.Path // by FQDN
	mainNames     []string               // FQDNs of the names that have answers
	linkSites     map[string]string      // the site of the first answer on each link
}

func (v *validator) dns() {
	v.dnsOnlyServices()
	conf := v.cfg.DNS
	p := strict.Path{"dns"}
	if conf == nil {
		return
	}
	d := dnsValidator{validator: v, zones: map[string]strict.Path{}, owners: map[string]strict.Path{}, linkSites: map[string]string{}}
	d.server(p, conf)
	d.shed(p.With("shed"), conf.Shed)
	d.locations(p, conf)
	d.latency(p.With("latency"), conf)
	for i, zone := range conf.Zones {
		at := p.With("zones", i, "zone")
		apex := policy.FQDN("@", zone.Zone)
		d.domain(at, zone.Zone, apex)
		unique(v, d.zones, at, apex, "there is a zone %q already", zone.Zone)
		for j := range zone.Names {
			if name := &zone.Names[j]; name.BackupOf == "" {
				d.mainNames = append(d.mainNames, policy.FQDN(name.Name, zone.Zone))
			}
		}
	}
	for i := range conf.Zones {
		if at := p.With("zones", i); !v.doc.Failed(at.With("zone")) {
			d.zone(at, &conf.Zones[i])
		}
	}
}

// dnsOnlyServices lets a service omit its VIPs only if a name lists it, so that forgetting them remains an error.
func (v *validator) dnsOnlyServices() {
	used := v.cfg.DNS.Services()
	for i := range v.cfg.Services {
		s := &v.cfg.Services[i]
		p := strict.Path{"services", i}
		if !s.DNSOnly() {
			continue
		}
		v.refuse(v.doc.Has(p.With("vips")), p.With("vips"), "must not be empty")
		v.refuse(v.cfg.DNS == nil, p.With("vips"), "is required")
		v.refuse(!used[s.Name], p.With("vips"), "is required, unless a name in dns lists the service")
		if !v.doc.Failed(p.With("vips")) {
			v.refuse(s.AsksToKeepConnections(), p.With("keep_connections"), "needs vips; a changed DNS answer breaks no connection")
			v.refuse(s.checksVIPs(), p.With("servers"), "vip:PORT needs vips; write the address, or self:PORT")
		}
	}
}

func (d *dnsValidator) server(p strict.Path, conf *DNS) {
	d.refuse(len(conf.Listen) == 0, p.With("listen"), "must not be empty")
	refuseDuplicates(d.validator, p.With("listen"), conf.Listen)
	for i, text := range conf.Listen {
		_, err := parseListenAddress(text, netip.Addr{})
		d.refuse(err != nil, p.With("listen", i), "%q is not an IP address and port, such as 192.0.2.53:53 or self:53", text)
	}
	at := p.With("socket")
	socket := filepath.Clean(conf.Socket)
	d.socketPath(at, conf.Socket)
	d.refuse(socket == filepath.Clean(d.cfg.Control.Socket) || socket == filepath.Clean(d.cfg.Control.MonitorSocket),
		at, "is also a socket in control; choose another path")
	for i, prefix := range conf.RateLimit.Exempt {
		d.refuse(prefix != prefix.Masked(), p.With("rate_limit", "exempt", i), "%s is not a network; write %s", prefix, prefix.Masked())
	}
}

func (d *dnsValidator) shed(p strict.Path, shed DNSShed) {
	for key, percent := range map[string]checks.Percent{"step": shed.Step, "max": shed.Max} {
		d.refuse(math.Mod(float64(percent), 1) != 0, p.With(key), "%v%% must be a whole percentage", percent)
	}
}

func (d *dnsValidator) domain(p strict.Path, written, fqdn string) {
	d.refuse(!domainName.MatchString(fqdn), p,
		"%q is not a domain name: labels have 1 to 63 letters, digits and inner hyphens; write other scripts in Punycode (xn--)", written)
	d.refuse(len(fqdn) > maxDomainName, p, "has %d characters with its zone; the limit is %d", len(fqdn)-1, maxDomainName-1)
}

func inZone(fqdn, apex string) bool { return fqdn == apex || strings.HasSuffix(fqdn, "."+apex) }

// owner validates a name that has address records in a zone.
func (d *dnsValidator) owner(p strict.Path, name, apex string) {
	fqdn := d.nameInZone(p, name, apex)
	unique(d.validator, d.owners, p, fqdn, "there is a name %s already", fqdn)
}

// nameInZone validates a name, which may be a wildcard, and returns it in full.
func (d *dnsValidator) nameInZone(p strict.Path, name, apex string) string {
	fqdn := policy.FQDN(name, apex)
	d.refuse(strings.Contains(strings.TrimPrefix(fqdn, "*."), "*"), p, "a wildcard must be the whole first label, as in *.app")
	d.domain(p, name, strings.Replace(fqdn, "*", "x", 1))
	d.refuse(fqdn == policy.FQDN("_health", apex), p, "the server answers this name itself; choose another")
	d.refuse(inZone(strings.ToLower(name)+".", apex), p, "would be %s; leave the zone out, or add a final dot", fqdn)
	d.refuse(!inZone(fqdn, apex), p, "%s is outside the zone %s", fqdn, apex)
	for _, other := range slices.Sorted(maps.Keys(d.zones)) {
		d.refuse(len(other) > len(apex) && inZone(fqdn, other), p, "%s belongs in the zone %s", fqdn, other)
	}
	return fqdn
}

func (d *dnsValidator) zone(p strict.Path, zone *DNSZone) {
	apex := policy.FQDN("@", zone.Zone)
	d.refuse(len(zone.Nameservers) == 0, p.With("nameservers"), "must not be empty")
	for _, name := range slices.Sorted(maps.Keys(zone.Nameservers)) {
		at := p.With("nameservers", name)
		fqdn := policy.FQDN(name, apex)
		addresses := zone.Nameservers[name]
		d.domain(at, name, fqdn)
		if inZone(fqdn, apex) {
			d.owner(at, name, apex)
			d.refuse(len(addresses) == 0, at, "needs an address; a nameserver outside the zone is written with a final dot")
		}
		refuseDuplicates(d.validator, at, addresses)
		for i, address := range addresses {
			d.recordAddress(at.With(i), address)
		}
	}
	for i := range zone.Names {
		name := &zone.Names[i]
		at := p.With("names", i)
		d.owner(at.With("name"), name.Name, apex)
		d.wholeSeconds(at.With("ttl"), name.TTL)
		if name.BackupOf == "" {
			d.mainName(at, name)
		} else {
			d.backupName(at, name, apex)
		}
	}
	d.records(p.With("records"), zone, apex)
}

func (d *dnsValidator) recordAddress(p strict.Path, a netip.Addr) {
	d.refuse(a.Is4In6(), p, "%s must be written as %s", a, a.Unmap())
	d.refuse(unusableVIP(a) != "" && !a.IsLoopback(), p, "clients cannot connect to %s: it is %s", a, unusableVIP(a))
	d.refuse(a.Zone() != "", p, "%s must not name an interface", a)
}

func (d *dnsValidator) backupName(p strict.Path, name *DNSName, apex string) {
	const inherited = "cannot be combined with backup_of, which takes it from the other name"
	d.known(p.With("backup_of"), "name with answers", policy.FQDN(name.BackupOf, apex), d.mainNames)
	for _, key := range []string{"services", "optional_services", "trickle", "answers", "shed"} {
		d.refuse(d.doc.Has(p.With(key)), p.With(key), inherited)
	}
	d.refuse(!slices.Equal(name.Prefer, []string{"region", "isp"}), p.With("prefer"), inherited)
	d.refuse(name.MaxAddresses > 1, p.With("max_addresses"), "cannot be combined with backup_of, which gives one address")
}

func (d *dnsValidator) mainName(p strict.Path, name *DNSName) {
	d.refuse(len(name.Services) == 0, p.With("services"), "is required without backup_of: their health decides which sites are used")
	d.refuse(len(name.Answers) == 0, p.With("answers"), "is required without backup_of")
	ipv4 := len(slices.DeleteFunc(slices.Clone(name.Answers), func(a DNSAnswer) bool { return !a.Address.Is4() }))
	most := max(ipv4, len(name.Answers)-ipv4)
	d.refuse(most > policy.MaxAnswers, p.With("answers"), "there are %d of one address family; the limit is %d", most, policy.MaxAnswers)
	d.refuse(len(name.Prefer) == 0, p.With("prefer"), "must not be empty")
	refuseDuplicates(d.validator, p.With("prefer"), name.Prefer)
	d.nameShed(p.With("shed"), name)
	listed := map[string]strict.Path{}
	checkedSites := d.nameServices(p.With("services"), name.Services, listed)
	d.nameServices(p.With("optional_services"), name.Optional, listed)
	seen := map[DNSAnswer]strict.Path{}
	for i, answer := range name.Answers {
		at := p.With("answers", i)
		d.recordAddress(at.With("address"), answer.Address)
		key := DNSAnswer{Address: answer.Address, Site: answer.Site, ISP: clients.Normalise(answer.ISP)}
		unique(d.validator, seen, at.With("address"), key, "%s is listed twice", answer.Address)
		if !d.known(at.With("site"), "site", answer.Site, d.siteNames) {
			continue
		}
		d.refuse(checkedSites != nil && !slices.Contains(checkedSites, answer.Site), at.With("site"),
			"none of the name's services has a node in %s, so its health would be unknown; add a service, or extend an order", answer.Site)
		if answer.Link != "" {
			d.answerLink(at.With("link"), answer)
		}
	}
}

// nameServices validates a list of services, and returns their sites, or nil if one is unknown.
func (d *dnsValidator) nameServices(p strict.Path, list []string, listed map[string]strict.Path) []string {
	var sites []string
	allKnown := true
	for i, name := range list {
		allKnown = d.known(p.With(i), "service", name, d.serviceNames) && allKnown
		unique(d.validator, listed, p.With(i), name, "%s is listed twice", name)
		s, _ := d.cfg.Service(name)
		sites = append(sites, d.cfg.SitesOf(s)...)
	}
	if !allKnown {
		return nil
	}
	return sites
}

func (d *dnsValidator) answerLink(p strict.Path, answer DNSAnswer) {
	if first, used := d.linkSites[answer.Link]; used {
		d.refuse(first != answer.Site, p, "%q is a link of site %s in another answer; give each site's link its own name", answer.Link, first)
		return
	}
	var links []string
	for i := range d.cfg.Nodes {
		if n := &d.cfg.Nodes[i]; n.Site == answer.Site {
			links = append(links, names(d.cfg.LinksOf(n.Name), func(l *Link) string { return l.Name })...)
		}
	}
	if !slices.Contains(links, answer.Link) {
		d.fail(p, "there is no link %q in site %s or its nodes%s", answer.Link, answer.Site, strict.DidYouMean(answer.Link, links))
		return
	}
	d.linkSites[answer.Link] = answer.Site
}
