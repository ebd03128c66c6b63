package steering

import (
	"cmp"
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/dns/policy"
)

// TestPort combines the reports on a port of a site's address from the nodes of the other sites. The best report counts: if some
// node connects, the others' fault is on their own way.
func (r Reports) TestPort(cfg *config.Config, site string, to netip.AddrPort) policy.AddressTest {
	test := policy.AddressTest{Address: to.Addr(), Site: site, Port: to.Port(), Finding: policy.NeverAnswered}
	for _, rank := range []struct {
		state   cluster.AddressState
		finding policy.Finding
	}{
		{cluster.AddressUp, policy.Connects},
		{cluster.AddressHoldDown, policy.ConnectsAgain},
		{cluster.AddressDown, policy.Unreachable},
		{cluster.AddressNoWayOut, policy.NoWayOut},
		{cluster.AddressSilent, policy.Silent},
	} {
		for i := range cfg.Nodes {
			n := &cfg.Nodes[i]
			if n.Site != site && r[n.Name].Addresses[to] == rank.state && !slices.Contains(test.From, n.Site) {
				test.From = append(test.From, n.Site)
			}
		}
		if test.From != nil {
			test.Finding = rank.finding
			break
		}
	}
	return test
}

// sitePort is a port of an address in a site.
type sitePort struct {
	site string
	to   netip.AddrPort
}

// testAnswer returns the finding of an answer's worst port. A port that was only taken from a server or a health check may not be
// meant for clients, so it does not count until it has answered.
func (b *builder) testAnswer(name *config.DNSName, answer *config.DNSAnswer) policy.AddressTest {
	address := answer.Address.Unmap()
	found := b.ports.Find(name, answer)
	var worst, untested policy.AddressTest
	for _, port := range found.Ports {
		key := sitePort{site: answer.Site, to: netip.AddrPortFrom(address, port)}
		test, isKnown := b.tested[key]
		if !isKnown {
			test = b.reports.TestPort(b.cfg, key.site, key.to)
			b.tested[key] = test
		}
		switch {
		case test.Finding == policy.NeverAnswered && (!found.Listed || worst.Finding == policy.ConnectsAgain):
			if untested.Finding == 0 {
				untested = test
			}
		case test.Finding > worst.Finding, test.Finding == policy.ConnectsAgain && worst.Finding == policy.NeverAnswered:
			worst = test // A hold-down changes answers, so a port that is never tested must not hide it.
		}
	}
	switch {
	case worst.Finding != 0:
		return worst
	case untested.Finding != 0:
		return untested
	default:
		return policy.AddressTest{Address: address, Site: answer.Site, Finding: policy.NoPort}
	}
}

// applyAddressTests adds the tests of a name's addresses. A site is down if none of its addresses is left.
func (b *builder) applyAddressTests(name *policy.Name, conf *config.DNSName) {
	name.Tests = make([]policy.AddressTest, len(conf.Answers))
	hasAddress := map[string]bool{}
	for i := range conf.Answers {
		answer := &conf.Answers[i]
		test := b.testAnswer(conf, answer)
		isLinkDown := b.links[answer.Link].State == policy.Down
		test.Explained = isLinkDown || !isInUse(name.Sites[answer.Site])
		name.Tests[i] = test
		hasAddress[answer.Site] = hasAddress[answer.Site] || (!isLinkDown && test.Finding != policy.Unreachable)
		if state := test.State(); state == policy.AddressDown || state == policy.AddressHoldDown {
			if name.Impaired == nil {
				name.Impaired = map[netip.Addr]policy.AddressState{}
			}
			name.Impaired[test.Address] = state
		}
	}
	for i := range name.Tests {
		test := &name.Tests[i]
		h := name.Sites[test.Site]
		if test.Finding == policy.Unreachable && !hasAddress[test.Site] && (h.State != policy.Down || h.OutOfContact) {
			name.Sites[test.Site] = policy.Health{State: policy.Down, Score: h.Score, Reason: test.Describe()}
		}
	}
}

// rankStartingSites ranks a site whose daemons have no health checks' results yet like one that is out of contact, if another site's
// address is unreachable. The starting site probably serves, so a restart there must not send its clients to the dead address.
func rankStartingSites(name *policy.Name, required []Summary) {
	isUnreachable := func(test policy.AddressTest) bool { return test.Finding == policy.Unreachable }
	if !slices.ContainsFunc(name.Tests, isUnreachable) {
		return
	}
	for site, h := range name.Sites {
		isAccused := slices.ContainsFunc(name.Tests, func(test policy.AddressTest) bool { return test.Site == site && isUnreachable(test) })
		if worst := slices.Max(append(damage(site, required), healthy)); worst == unchecked && !isAccused {
			h.OutOfContact = true
			name.Sites[site] = h
		}
	}
}

// serviceAddress identifies an entry of policy.Table.Services.
type serviceAddress struct {
	service string
	port    sitePort
	isInUse bool
}

// addServiceAddresses adds a name's addresses to those of its services that have no VIP.
func (b *builder) addServiceAddresses(table *policy.Table, name *policy.Name, conf *config.DNSName) {
	isUsable := func(test *policy.AddressTest) bool { return !test.Explained && test.Finding != policy.Unreachable }
	for i := range name.Tests {
		test := &name.Tests[i]
		isInUse := isUsable(test) || isLastResort(name, test, isUsable)
		if !isInUse && test.Explained {
			continue
		}
		for _, service := range slices.Concat(conf.Services, conf.Optional) {
			key := serviceAddress{service, sitePort{test.Site, netip.AddrPortFrom(test.Address, test.Port)}, isInUse}
			if !b.dnsOnly[service] || b.listed[key] {
				continue
			}
			b.listed[key] = true
			addresses := table.Services[service]
			if isInUse {
				addresses.InUse = append(addresses.InUse, *test)
			} else {
				addresses.LeftOut = append(addresses.LeftOut, *test)
			}
			table.Services[service] = addresses
		}
	}
}

// isLastResort reports whether an address that is not usable is still given out, because its family has no better one.
func isLastResort(name *policy.Name, test *policy.AddressTest, isUsable func(*policy.AddressTest) bool) bool {
	isDrained := func(t *policy.AddressTest) bool {
		return name.Sites[t.Site].State == policy.Drained && t.Finding != policy.Unreachable
	}
	for i := range name.Tests {
		other := &name.Tests[i]
		if other.Address.Is4() == test.Address.Is4() && (isUsable(other) || (isDrained(other) && !isDrained(test))) {
			return false
		}
	}
	return isDrained(test) || cmp.Or(name.Active, test.Site) == test.Site || !hasFamilyIn(name, name.Active, test.Address)
}

func hasFamilyIn(name *policy.Name, site string, like netip.Addr) bool {
	return slices.ContainsFunc(name.Tests, func(t policy.AddressTest) bool { return t.Site == site && t.Address.Is4() == like.Is4() })
}
