package daemon

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/announce/bgp"
	"rhid/internal/config/model"
	"rhid/internal/failover"
	"rhid/internal/monitoring/report"
)

// foreignRoutes are routes from outside the cluster that overlap a VIP. They raise alarms, but cause no failover.
type foreignRoutes struct {
	alarms           report.ForeignRoutes
	keepsCommunities map[string]bool                 // routers that have reflected a community of the cluster, by address
	untagged         map[netip.Prefix][]bgp.Sighting // VIPs with a route that has no community of the cluster
	nextScan         time.Time
	ospf             originWatch
	hasChanged       bool                    // ospf has news for the next scan, which is then due at once
	strangers        map[netip.Prefix]string // what the engine was last told
}

func newForeignRoutes() foreignRoutes {
	return foreignRoutes{keepsCommunities: map[string]bool{}, untagged: map[netip.Prefix][]bgp.Sighting{}, ospf: newOriginWatch()}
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

// observeForeignRoutes updates the alarms when a scan is due. It returns the strangers' routes, and those that have just gone.
func (l *loop) observeForeignRoutes(now time.Time) failover.ForeignRoutesObserved {
	f := &l.foreignRoutes
	if !f.hasChanged && (l.d.speaker == nil || now.Before(f.nextScan)) {
		return nil
	}
	f.hasChanged = false
	f.nextScan = now.Add(foreignScanInterval)
	found := l.findForeignBGPRoutes()
	strangers := found.CertainStrangers()
	for vip, origins := range f.ospf.vips {
		origins.AddAlarm(found, vip)
		if suspects := origins.Suspects(); suspects != "" {
			strangers[vip] += suspects
		}
	}
	l.setForeignAlarms(found, now)
	event := failover.ForeignRoutesObserved{}
	for vip := range f.strangers {
		event[vip] = ""
	}
	maps.Copy(event, strangers)
	f.strangers = strangers
	return event
}

func (l *loop) findForeignBGPRoutes() report.ForeignRoutes {
	f := &l.foreignRoutes
	if l.d.speaker == nil {
		return report.ForeignRoutes{}
	}
	if l.d.cluster == nil { // a single node does not follow the received routes
		clear(f.untagged)
		f.track(l.m, l.d.speaker.Sightings())
	}
	return report.FindForeignRoutes(l.m, f.keepsCommunities, f.untagged, l.d.speaker.Overlaps())
}

// setForeignAlarms replaces the alarms, and records each change in the journal.
func (l *loop) setForeignAlarms(found report.ForeignRoutes, now time.Time) {
	f := &l.foreignRoutes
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
			alarm.Detail = "no longer seen in OSPF"
			if key.Router != "" {
				alarm.Detail = "no longer seen at " + l.m.RouterName(key.Router)
			}
			l.journal.add(report.AlarmChanged(alarm, "route", "stranger gone", now))
		}
	}
	f.alarms = found
}
