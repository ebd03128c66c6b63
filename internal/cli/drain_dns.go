package cli

import (
	"fmt"
	"slices"

	"rhid/internal/api/control"
	"rhid/internal/dns/policy"
	"rhid/internal/dns/steering"
)

// stillAnswered lists the names and address families for which DNS still sends clients to the subject of a drain.
func stillAnswered(status *control.Status, drained string) []string {
	if status.DNS == nil || status.Cluster == nil {
		return nil
	}
	subject := newScope(status, drained)
	var pending []string
	for _, name := range status.DNS.Names {
		servedElsewhere := slices.ContainsFunc(name.Sites, func(s control.DNSSite) bool {
			return s.State != policy.Drained && s.State != policy.Down
		})
		for i := range name.Sites {
			site := &name.Sites[i]
			// Maintenance need not wait for a name that is down everywhere, or that an operator has drained everywhere.
			outOfService := !servedElsewhere && (site.State == policy.Down || isDrainedEverywhere(status, site))
			if outOfService || !subject.disablesSite(status, site) {
				continue
			}
			for _, recordType := range eligibleTypes(site) {
				pending = append(pending, fmt.Sprintf("%s still gives %s answers in site %s: no other site in use has taken over its %[2]s clients",
					name.Name, recordType, site.Site))
			}
		}
	}
	return pending
}

func eligibleTypes(site *control.DNSSite) (types []string) {
	for _, a := range site.Answers {
		if a.Eligible {
			types = append(types, steering.RecordType(a.Address))
		}
	}
	slices.Sort(types)
	return slices.Compact(types)
}

// disablesSite reports whether stopping the subject leaves a site unable to serve a name. That is so if the subject
// covers all nodes and services of the site, or has a service that is drained on all the site's nodes.
func (s scope) disablesSite(status *control.Status, site *control.DNSSite) bool {
	hasSomeNodes := false
	hasAllNodes := true
	for _, n := range status.Cluster.Nodes {
		if n.Site != site.Site {
			continue
		}
		if s.hasNode(n.Name) {
			hasSomeNodes = true
		} else {
			hasAllNodes = false
		}
	}
	coversSite := hasAllNodes && s.services == nil
	return hasSomeNodes && (coversSite || slices.ContainsFunc(site.DrainedServices, s.hasService))
}

// isDrainedEverywhere reports that a site is drained for a service that an operator has drained on every node.
func isDrainedEverywhere(status *control.Status, site *control.DNSSite) bool {
	return slices.ContainsFunc(status.Cluster.Intents, func(i control.Intent) bool {
		subject := newScope(status, i.Subject)
		return i.Kind == "drain" && subject.nodes == nil && slices.ContainsFunc(site.DrainedServices, subject.hasService)
	})
}
