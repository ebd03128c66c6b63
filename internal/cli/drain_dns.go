package cli

import (
	"fmt"
	"slices"
	"strings"

	"rhid/internal/api/control"
	"rhid/internal/dns/policy"
	"rhid/internal/dns/steering"
	"rhid/services"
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
			// Neither an outage of the whole name, nor an operator's drain of it, holds up maintenance.
			outOfService := !servedElsewhere && (site.State == policy.Down || isDrainedEverywhere(status, site))
			if outOfService || !subject.takesOut(status, site) {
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

// takesOut reports that stopping the subject leaves a site unable to serve a name:
// it is all that runs there, or it has a service that is drained on all the site's nodes.
func (s scope) takesOut(status *control.Status, site *control.DNSSite) bool {
	some := false
	all := true
	for _, n := range status.Cluster.Nodes {
		if n.Site == site.Site {
			some, all = some || s.hasNode(n.Name), all && s.hasNode(n.Name)
		}
	}
	return some && ((all && s.services == nil) || slices.ContainsFunc(drainedServices(site), s.hasService))
}

// drainedServices returns the required services that a site's reason lists as drained.
func drainedServices(site *control.DNSSite) (names []string) {
	for cause := range strings.SplitSeq(site.Reason, "; ") {
		name, drained := strings.CutSuffix(cause, ": "+string(services.CodeDrained))
		if drained && !strings.HasSuffix(name, " (optional)") {
			names = append(names, name)
		}
	}
	return names
}

// isDrainedEverywhere reports that a site is drained for a service that an operator has drained on every node.
func isDrainedEverywhere(status *control.Status, site *control.DNSSite) bool {
	return slices.ContainsFunc(status.Cluster.Intents, func(i control.Intent) bool {
		subject := newScope(status, i.Subject)
		return i.Kind == "drain" && subject.nodes == nil && slices.ContainsFunc(drainedServices(site), subject.hasService)
	})
}
