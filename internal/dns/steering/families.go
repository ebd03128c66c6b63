package steering

import (
	"maps"
	"net/netip"
	"slices"

	"rhid/internal/dns/policy"
	"rhid/services"
)

// RecordType returns A or AAAA.
func RecordType(address netip.Addr) string {
	if address.Unmap().Is4() {
		return "A"
	}
	return "AAAA"
}

// Stranded returns the address families of a name that have no answer in use, although the name is not
// drained or down as a whole. Their clients cannot follow the others to another site.
func Stranded(name *policy.Name, links map[string]policy.Health) []services.StrandedFamily {
	sites := map[string][]string{}
	usable := map[string]bool{}
	states := map[policy.State]bool{}
	for _, a := range name.Answers {
		recordType := RecordType(a.Address)
		site := name.Sites[a.Site]
		states[site.State] = true
		if !slices.Contains(sites[recordType], a.Site) {
			sites[recordType] = append(sites[recordType], a.Site)
		}
		if isInUse(site) && links[a.Link].State != policy.Down && name.Impaired[a.Address.Unmap()] != policy.AddressDown {
			usable[recordType] = true
		}
	}
	var stranded []services.StrandedFamily
	for _, recordType := range slices.Sorted(maps.Keys(sites)) {
		lacksBetterSite := len(states) > 1 && len(sites[recordType]) < len(name.Sites)
		if !usable[recordType] && (len(usable) > 0 || lacksBetterSite) {
			stranded = append(stranded, services.StrandedFamily{Type: recordType, Sites: sites[recordType]})
		}
	}
	return stranded
}
