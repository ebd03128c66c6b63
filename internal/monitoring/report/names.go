package report

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"rhid/internal/api/control"
	"rhid/internal/dns/feed"
	"rhid/internal/dns/policy"
	"rhid/internal/dns/steering"
)

func (s *Snapshot) steersDNS() bool { return s.Model.Config != nil && s.Model.Config.DNS != nil }

// dnsStatus returns nil without a dns section.
func (s *Snapshot) dnsStatus() *control.DNS {
	if !s.steersDNS() {
		return nil
	}
	server := cmp.Or(s.DNS.Server, &feed.Status{})
	status := &control.DNS{
		Connected: server.Connected, Since: server.Since, Listening: server.Listening, Error: server.Error,
		Current:        server.Connected && server.Generation != 0 && server.Generation == server.Published,
		ClientPrefixes: s.DNS.Clients.Len(), Names: []control.DNSName{}, Latency: s.latencyStatus(),
	}
	if s.DNS.Table == nil {
		return status
	}
	compiled, err := policy.Compile(*s.DNS.Table)
	if err != nil {
		status.Error = err.Error()
		return status
	}
	status.Names = describeNames(*s.DNS.Table, compiled)
	return status
}

func describeNames(table policy.Table, compiled *policy.Policy) []control.DNSName {
	names := []control.DNSName{}
	for _, zone := range table.Zones {
		for i := range zone.Names {
			n := &zone.Names[i]
			fqdn := policy.FQDN(n.Name, zone.Zone)
			offer := compiled.Offer(fqdn)
			name := control.DNSName{
				Name: strings.TrimSuffix(fqdn, "."), TTL: n.TTL, AllDown: offer.AllDown,
				Active: n.Active, Pin: n.Pin, Shift: n.Shift, Sites: describeSites(n, table.Links, offer),
			}
			if n.BackupOf != "" {
				name.BackupOf = strings.TrimSuffix(policy.FQDN(n.BackupOf, zone.Zone), ".")
			}
			names = append(names, name)
		}
	}
	return names
}

// describeSites groups a name's answers by site, in configured order.
func describeSites(name *policy.Name, links map[string]policy.Health, offer policy.Offer) []control.DNSSite {
	var sites []control.DNSSite
	for index, a := range name.Answers {
		i := slices.IndexFunc(sites, func(s control.DNSSite) bool { return s.Site == a.Site })
		if i < 0 {
			health, known := name.Sites[a.Site]
			if !known {
				health.Score = 100
			}
			i = len(sites)
			sites = append(sites, control.DNSSite{
				Site: a.Site, State: cmp.Or(health.State, policy.Normal), Reason: health.Reason, Shed: health.Shed, Score: health.Score,
				OutOfContact: health.OutOfContact, DrainedServices: append([]string{}, health.DrainedServices...),
			})
		}
		a.Address = a.Address.Unmap()
		answer := control.DNSAnswer{Address: a.Address, ISP: a.ISP, Link: a.Link, Weight: a.Weight, Eligible: slices.Contains(offer.Answers, a)}
		if index < len(name.Tests) {
			answer.State = name.Tests[index].State()
			answer.Detail = name.Tests[index].Describe()
		}
		if a.Link != "" {
			answer.LinkState = cmp.Or(links[a.Link].State, policy.Normal)
			answer.LinkLoad = name.LinkLoads[a.Link].Load
			answer.LinkShed = name.LinkLoads[a.Link].Shed
		}
		sites[i].Answers = append(sites[i].Answers, answer)
	}
	return sites
}

// ExplainName returns the report for `rhid explain name:NAME`. The client may be the zero address.
func ExplainName(s *Snapshot, name string, client netip.Addr) (control.NameExplanation, error) {
	var out control.NameExplanation
	if !s.steersDNS() {
		return out, fmt.Errorf("name %q: %w; the configuration has no dns section", name, control.ErrNotFound)
	}
	if s.DNS.Table == nil {
		return out, fmt.Errorf("%w: this node is starting and has no answer table yet; try again", control.ErrRefused)
	}
	compiled, err := policy.Compile(*s.DNS.Table)
	if err != nil {
		return out, fmt.Errorf("compiling the answer table: %w", err)
	}
	names := describeNames(*s.DNS.Table, compiled)
	if out.Name, err = findName(names, name); err != nil {
		return out, err
	}
	if i := slices.IndexFunc(names, func(n control.DNSName) bool { return n.Name == out.Name.BackupOf }); i >= 0 {
		out.Main = &names[i]
	}
	if client.IsValid() {
		out.Client = s.explainClient(compiled, out.Name.Name+".", client)
	}
	return out, nil
}

func (s *Snapshot) explainClient(compiled *policy.Policy, fqdn string, client netip.Addr) *control.DNSClient {
	location, _ := s.DNS.Clients.Lookup(client)
	out := &control.DNSClient{Address: client, Region: location.Region, ISP: location.ISP}
	resolver, ranking := s.measuredResolver(client)
	for _, family := range []policy.Family{policy.IPv4, policy.IPv6} {
		r, ok := compiled.Resolve(fqdn, family, client, s.DNS.Clients)
		if !ok {
			continue
		}
		if resolver != nil && compiled.PrefersLatency(fqdn, family) {
			scope := max(r.Scope, resolver.Network.Bits())
			r, _ = compiled.ResolveRanked(fqdn, family, client, s.DNS.Clients, ranking)
			out.Resolver = resolver
			r.Scope = scope
		}
		var others []netip.Addr
		for _, other := range r.Others {
			if other != nil {
				others = append(others, other.Address)
			}
		}
		out.Results = append(out.Results, control.DNSResult{
			Type: steering.RecordType(r.Address), Address: r.Address, Site: r.Site, Scope: netip.PrefixFrom(client, r.Scope).Masked(),
			Reason: r.Reason.String(), Detail: r.Reason.Describe(), Others: others,
		})
	}
	return out
}

// findName looks up a DNS name by its full name, or by its first labels if only one name starts with them.
func findName(names []control.DNSName, text string) (control.DNSName, error) {
	wanted := strings.ToLower(strings.TrimSuffix(text, "."))
	var found control.DNSName
	var matches []string
	for _, n := range names {
		if n.Name == wanted {
			return n, nil
		}
		if strings.HasPrefix(n.Name, wanted+".") {
			found = n
			matches = append(matches, n.Name)
		}
	}
	switch len(matches) {
	case 0:
		return found, fmt.Errorf("name %q: %w; see rhid status names", text, control.ErrNotFound)
	case 1:
		return found, nil
	default:
		return control.DNSName{}, fmt.Errorf("%w: name %q is ambiguous; write %s", control.ErrRefused, text, strings.Join(matches, " or "))
	}
}
