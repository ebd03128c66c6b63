package evidence

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/sys/times"
	"rhid/services"
)

// This file counts how often this node's site has needed a route of its own, because the active node's site was cut off.
//
// Capability: backup routes.

// cutOffLimit is the number of cut-offs from which a standby keeps its route.
const cutOffLimit = 2

// cutOffs counts those silences of one series (see observed.Line) in which this node has had to announce.
type cutOffs struct {
	site      string
	seriesAt  time.Time // the Line.FirstAt of the series
	countedAt time.Time // when the last announcement that was counted began
	count     int
	addedUp   bool      // The silences are too brief for a takeover, but keepsRecurring has added them up.
	reachedAt time.Time // when the count reached its limit, or addedUp became true
}

// trackCutOffs decides when this node's site needs its own route for as long as the line to the active node's site keeps failing.
//
// That is so once this node has begun to announce in two silences of that site, or once briefer silences have added up (see
// keepsRecurring). It lasts until the line has been steady for GapMemory (30 s). The active node does not give way instead, because no
// node can tell which site's uplink fails, and the other branches would follow the service to the wrong site.
//
// Without this rule, each silence would cost this site's clients a new wait, and reset their terminals twice.
//
// Scripts: uplink-keeps-failing, uplink-fails-half-of-the-time.
func (j judge) trackCutOffs() {
	if j.view.DNSOnly() { // It has no route to keep.
		return
	}
	series := &j.cutOffs
	if line := j.net.Lines[series.site]; line.SilentSince.IsZero() && !j.view.Within(line.ReturnedAt, timing.GapMemory) {
		*series = cutOffs{}
	}
	site, found := j.silentSiteWithRoute()
	if !found {
		return
	}
	line := j.net.Lines[site]
	if site != series.site || !line.FirstAt.Equal(series.seriesAt) {
		*series = cutOffs{site: site, seriesAt: line.FirstAt}
	}
	// A hint may start a takeover a moment before the whole site is known to be silent.
	beganAt := times.Max(j.facts.AnnouncingSince, j.own.ActiveSince)
	beganInSilence := j.own.Act.Announcing() && (series.addedUp || line.SilentSince.Sub(beganAt) < j.lossTime())
	isCounted := beganAt.Equal(series.countedAt) || series.countedAt.After(line.ReturnedAt)
	if beganInSilence && !isCounted {
		series.count++
		series.countedAt = beganAt
	}
	series.addedUp = series.addedUp || slices.ContainsFunc(j.view.VIPs(), func(vip netip.Prefix) bool {
		return j.lossVerdicts[vip].recurs && j.path(vip).RouteLost()
	})
	j.view.TrackSince(&series.reachedAt, series.addedUp || series.count >= cutOffLimit)
}

// silentSiteWithRoute returns a site that is silent now, and that had a regular route in this node's election when it was last heard.
func (s *Analyser) silentSiteWithRoute() (site string, found bool) {
	for peer := range s.view.Node.Peers {
		if s.net.Lines[peer.Site].SilentSince.IsZero() || peer.Liveness == cluster.Left {
			continue
		}
		if state := peer.Service(s.view.Name); state.IsExported() && !state.Backup && s.view.SameScope(peer) {
			return peer.Site, true
		}
	}
	return "", false
}

// keepsBeingCutOffSince returns since when trackCutOffs has asked for a route in this site. It returns zero if a node outside the site
// that keeps going silent is elected.
func (s *Analyser) keepsBeingCutOffSince(d *services.Decision) time.Time {
	if s.cutOffs.reachedAt.IsZero() {
		return time.Time{}
	}
	for peer := range s.view.Node.Peers {
		if peer.Site != s.cutOffs.site && d.Candidate(peer.Name).Chosen && s.view.SameScope(peer) {
			return time.Time{}
		}
	}
	return s.cutOffs.reachedAt
}

// lacksRouteInBriefCutOffs reports whether brief silences have added up, and no node of this site has announced for them yet.
func (s *Analyser) lacksRouteInBriefCutOffs(d *services.Decision) bool {
	if !s.cutOffs.addedUp || s.cutOffs.count > 0 || s.keepsBeingCutOffSince(d).IsZero() {
		return false
	}
	for peer := range s.view.Node.LivePeers {
		if !s.view.Node.IsRemote(peer.Name) && peer.Service(s.view.Name).Announcing {
			return false
		}
	}
	return true
}
