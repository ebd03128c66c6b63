package daemon

import (
	"net/netip"
	"slices"
	"time"

	"rhid/announce/bgp"
	"rhid/internal/api/report"
	"rhid/internal/config/model"
)

// foreignRoutes are received routes from outside the cluster that overlap a VIP. They raise alarms, but cause no failover.
type foreignRoutes struct {
	alarms           report.ForeignRoutes
	keepsCommunities map[string]bool                 // routers that have reflected a community of the cluster, by address
	untagged         map[netip.Prefix][]bgp.Sighting // VIPs with a route that has no community of the cluster
	nextScan         time.Time
}

func newForeignRoutes() foreignRoutes {
	return foreignRoutes{keepsCommunities: map[string]bool{}, untagged: map[netip.Prefix][]bgp.Sighting{}}
}

// track updates untagged, the set of VIPs that the next scan must look at.
func (f *foreignRoutes) track(m *model.Model, changed map[netip.Prefix][]bgp.Sighting) {
	report.LearnCommunityRouters(m, f.keepsCommunities, changed)
	for vip, routes := range changed {
		if slices.ContainsFunc(routes, func(r bgp.Sighting) bool { return r.Here && !m.Ours(r.LargeCommunities) }) {
			f.untagged[vip] = routes
		} else {
			delete(f.untagged, vip)
		}
	}
}

const foreignScanInterval = time.Second

func (l *loop) watchForeignRoutes(now time.Time) {
	f := &l.foreignRoutes
	if l.d.speaker == nil || now.Before(f.nextScan) {
		return
	}
	f.nextScan = now.Add(foreignScanInterval)
	if l.d.cluster == nil { // a single node does not follow the received routes
		clear(f.untagged)
		f.track(l.m, l.d.speaker.Sightings())
	}
	found := report.FindForeignRoutes(l.m, f.keepsCommunities, f.untagged, l.d.speaker.Overlaps())
	for key, alarm := range found {
		if old, known := f.alarms[key]; known && old.Detail == alarm.Detail {
			alarm.Since = old.Since
		} else {
			alarm.Since = now
			l.journal.add(report.AlarmChanged(alarm, "route", "stranger", now))
		}
		found[key] = alarm
	}
	for key, alarm := range f.alarms {
		if _, still := found[key]; !still {
			alarm.Detail = "no longer seen at " + l.m.RouterName(key.Router)
			l.journal.add(report.AlarmChanged(alarm, "route", "stranger gone", now))
		}
	}
	f.alarms = found
}
