package report

import (
	"net/netip"
	"slices"

	"rhid/internal/api/control"
	"rhid/internal/dns/latency"
	"rhid/internal/dns/policy"
)

// listedResolvers limits the resolvers in the status, to keep it small. `rhid explain` can show any resolver.
const listedResolvers = 20

func (s *Snapshot) latencyStatus() *control.DNSLatency {
	if s.Latency == nil {
		return nil
	}
	table := s.Latency.Table
	status := &control.DNSLatency{
		Chooser: table.Chooser, Resolvers: len(table.Entries), Limit: s.Model.Config.DNS.Latency.MaxResolvers,
		Error: s.Latency.Report.Counters.Error, Busiest: []control.DNSResolver{},
	}
	for i := range table.Entries {
		if table.Entries[i].Faster != nil {
			status.Steered++
		}
		if i < listedResolvers {
			status.Busiest = append(status.Busiest, describeResolver(table, &table.Entries[i]))
		}
	}
	for i := range table.Paths {
		status.Paths = append(status.Paths, summarisePath(table, i))
	}
	return status
}

func summarisePath(table *latency.Table, path int) control.DNSPath {
	summary := control.DNSPath{Path: table.Paths[path]}
	var medians []latency.Microseconds
	for _, e := range table.Entries {
		if e.Paths[path].Answered() {
			medians = append(medians, e.Paths[path].Median)
		}
		if e.Preferred(path) {
			summary.Preferred++
		}
	}
	summary.Answering = len(medians)
	if summary.Answering > 0 {
		slices.Sort(medians)
		summary.MedianMS = roundTripMS(medians[len(medians)/2])
	}
	return summary
}

// measuredResolver returns nil for an address whose network is not in the table.
func (s *Snapshot) measuredResolver(address netip.Addr) (*control.DNSResolver, *policy.Ranking) {
	if s.Latency == nil {
		return nil, nil
	}
	table := s.Latency.Table
	e := table.Find(address)
	if e == nil {
		return nil, nil
	}
	return new(describeResolver(table, e)), policy.NewRanking(table.Paths, e.Faster)
}

func describeResolver(table *latency.Table, e *latency.Entry) control.DNSResolver {
	resolver := control.DNSResolver{Network: latency.Network(e.Address), Target: e.Address, Queries: e.Queries}
	for i, m := range e.Paths {
		resolver.Paths = append(resolver.Paths, control.DNSRoundTrip{
			Path: table.Paths[i], Silent: m.Silent, Preferred: e.Preferred(i),
			MinMS: roundTripMS(m.Min), MedianMS: roundTripMS(m.Median), MaxMS: roundTripMS(m.Max),
		})
	}
	return resolver
}

func roundTripMS(m latency.Microseconds) float64 { return float64(m) / 1000 }
