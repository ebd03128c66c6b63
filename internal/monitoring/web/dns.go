package web

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
)

// nameList is the page's section of DNS names.
type nameList struct {
	Listed  []control.DNSName
	Omitted int
	Total   int
}

// listNames returns the names that match the search text, problems first.
func listNames(dns *control.DNS, find string) nameList {
	if dns == nil {
		return nameList{}
	}
	names := slices.DeleteFunc(slices.Clone(dns.Names), func(n control.DNSName) bool {
		text := n.Name
		for _, site := range n.Sites {
			for _, a := range site.Answers {
				text += " " + a.Address.String()
			}
		}
		return !matchesSearch(text, find)
	})
	urgency := func(n control.DNSName) int {
		switch {
		case n.AllDown:
			return 2
		case n.NeedsAttention():
			return 1
		default:
			return 0
		}
	}
	slices.SortStableFunc(names, func(a, b control.DNSName) int { return cmp.Compare(urgency(b), urgency(a)) })
	listed := min(len(names), maxServices)
	return nameList{Listed: names[:listed], Omitted: len(names) - listed, Total: len(dns.Names)}
}

func (c *sharedSource) ExplainName(ctx context.Context, name string, client netip.Addr) (control.NameExplanation, error) {
	s, err := c.Snapshot(ctx)
	if err != nil {
		return control.NameExplanation{}, err
	}
	return report.ExplainName(s, name, client)
}
