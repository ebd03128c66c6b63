package rollout

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"rhid/internal/api/control"
)

// earlier indexes the status from before the rollout.
type earlier struct {
	byName  map[string]*control.Service
	byVIP   map[netip.Prefix]*control.Service
	lostVIP map[string]bool // by configured service: a VIP that worked is no longer in the file

	routeProbes, serviceProbes map[string]bool // the sites from which path probes and service probes passed
}

func (e *expectation) indexBefore() *earlier {
	old := &earlier{
		byName: map[string]*control.Service{}, byVIP: map[netip.Prefix]*control.Service{},
		lostVIP: map[string]bool{}, routeProbes: map[string]bool{}, serviceProbes: map[string]bool{},
	}
	status := cmp.Or(e.before, e.cluster, new(control.Status))
	whole := wholeNames(status)
	for i := range status.Services {
		s := &status.Services[i]
		old.byName[s.Name] = s
		for _, path := range s.Paths {
			old.byVIP[path.VIP] = s
			if _, kept := e.hasPorts[path.VIP]; !kept && (passed(path) || !e.hasProbes) {
				old.lostVIP[cmp.Or(whole[s.Name], s.Name)] = true
			}
			if passed(path) {
				old.routeProbes[path.Site] = true
			}
			if path.ServiceVerified {
				old.serviceProbes[path.Site] = true
			}
		}
	}
	return old
}

// service returns the earlier status of a service, or nil. A renamed service is found by its VIPs.
func (old *earlier) service(s *control.Service) *control.Service {
	found := old.byName[s.Name]
	for i := 0; i < len(s.Paths) && found == nil; i++ {
		found = old.byVIP[s.Paths[i].VIP]
	}
	return found
}

// wholeNames maps each part to its configured service.
func wholeNames(status *control.Status) map[string]string {
	whole := map[string]string{}
	for name, parts := range status.Parts {
		for _, part := range parts {
			whole[part] = name
		}
	}
	return whole
}

// isSettled reports whether the service's active nodes have this node's configuration. Until then they announce the old VIPs.
func isSettled(now *control.Status, s *control.Service) bool {
	self := findNode(now, now.Node)
	return self == nil || !slices.ContainsFunc(s.Holders, func(h control.Holder) bool {
		holder := findNode(now, h.Node)
		return holder != nil && holder.Digest != self.Digest
	})
}

// unreached says why the new VIPs of a service, or all VIPs of a new service, are not shown to work. A reason is
// doubtful if such probes have never passed in this cluster.
func (e *expectation) unreached(now *control.Status, s *control.Service, old *earlier) (certain, doubtful []string) {
	paths := slices.DeleteFunc(slices.Clone(s.Paths), func(p control.Path) bool { return old.byVIP[p.VIP] != nil })
	if len(paths) == 0 && old.service(s) != nil {
		return nil, nil
	}
	const filter = "the routers' filter may lack it; compare their configuration with rhid config router"
	refused := func(a control.Alarm) bool { return a.Service == s.Name && a.Code == control.AlarmRouteRefused }
	if i := slices.IndexFunc(now.Alarms, refused); i >= 0 {
		return []string{fmt.Sprintf("%s: %s; %s", s.Name, now.Alarms[i].Detail, filter)}, nil
	}
	if lacksRoute(s) {
		return []string{findOutage(s)}, nil
	}
	add := func(isCertain bool, text string) {
		if isCertain {
			certain = append(certain, s.Name+": "+text)
		} else {
			doubtful = append(doubtful, s.Name+": "+text)
		}
	}
	failures := s.Failures()
	for _, p := range paths {
		i := slices.IndexFunc(failures, func(f control.Evidence) bool { return f.VIP == p.VIP && f.Site == p.Site })
		switch {
		case i >= 0 && failures[i].Basis == control.BasisPortRefused:
			add(true, fmt.Sprintf("port %d of %s accepts no connections; does the load balancer listen there?", failures[i].Port, p.VIP.Addr()))
		case i >= 0 && p.State != control.PathUnreachable: // an unreachable path has better advice below
			add(true, failures[i].Sentence())
		case !e.hasProbes, p.ServiceVerified, isShownByClients(s, &p): // probes are off, or the service is confirmed
		case !passed(p):
			isCertain := old.routeProbes[p.Site] || p.State == control.PathUnreachable
			add(isCertain, fmt.Sprintf("no probe from site %s reaches %s; %s", p.Site, p.VIP, filter))
		case e.hasPorts[p.VIP]:
			add(old.serviceProbes[p.Site],
				fmt.Sprintf("%s has a route, but no service probe from site %s connects; see the firewall", p.VIP, p.Site))
		}
	}
	return certain, doubtful
}

// unreachedNew is unreached for all services.
func (e *expectation) unreachedNew(now *control.Status) (certain, doubtful []string) {
	old := e.indexBefore()
	for i := range now.Services {
		moreCertain, moreDoubtful := e.unreached(now, &now.Services[i], old)
		certain = append(certain, moreCertain...)
		doubtful = append(doubtful, moreDoubtful...)
	}
	return certain, doubtful
}
