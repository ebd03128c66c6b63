package report

import (
	"slices"
	"strings"

	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

// lostWithSite returns the dead nodes of a site, if there are several and none of the site is running.
// The silence of a single node is more likely a fault of its host.
func (s *Snapshot) lostWithSite(site string) (dead []string) {
	for i := range s.View.Nodes {
		switch n := &s.View.Nodes[i]; {
		case n.Site != site:
		case n.Liveness == cluster.Alive:
			return nil
		case n.Liveness == cluster.Dead:
			dead = append(dead, n.Name)
		}
	}
	if len(dead) < 2 || s.isCutOff() {
		return nil
	}
	return dead
}

func describeLostSite(site string, dead []string) string {
	return "site " + site + " is lost: " + strings.Join(dead, ", ") + " have stopped responding"
}

func (s *Snapshot) deadNodeAlarm(n *cluster.NodeView) control.Alarm {
	a := control.Alarm{
		Code: control.AlarmNodeDead, What: n.Name, Since: n.Since, Detail: "stopped responding",
		AffectedNode: n.Name,
	}
	if dead := s.lostWithSite(n.Site); dead != nil {
		a.Cause = alarm.CauseSiteLost
		a.InvolvedNodes = dead
		a.Detail = describeLostSite(n.Site, dead)
	}
	return a
}

// blameLostSites names a lost site as the cause of the outages that have no other, if the service could run there.
func (s *Snapshot) blameLostSites(alarms []control.Alarm) {
	if s.View == nil {
		return
	}
	for i := range alarms {
		a := &alarms[i]
		if a.Cause != "" || (a.Code != control.AlarmNoHolder && a.Code != control.AlarmUnreachable) {
			continue
		}
		order := s.serviceOf(a).Model.Conf.Order
		at := slices.IndexFunc(s.View.Nodes, func(n cluster.NodeView) bool {
			return n.Liveness == cluster.Dead && slices.Contains(order, n.Name) && s.lostWithSite(n.Site) != nil
		})
		if at >= 0 {
			site := s.View.Nodes[at].Site
			a.Cause = alarm.CauseSiteLost
			a.Detail = describeLostSite(site, s.lostWithSite(site)) + "; " + a.Detail
		}
	}
}

// serviceOf returns the service of an alarm, or nil.
func (s *Snapshot) serviceOf(a *control.Alarm) *Service {
	for i := range s.Services {
		if r := &s.Services[i]; r.Model.Name == a.Service {
			return r
		}
	}
	return nil
}

// mayBeLineGap reports whether a node of another site has been silent for less than loss_time. The nodes of its own site report it at once.
func (s *Snapshot) mayBeLineGap(n *cluster.NodeView) bool {
	return n.Site != s.Model.Self.Site && s.Now.Sub(n.Since) < s.Model.Config.Cluster.LossTime
}

// lineAlarms returns an alarm for each line to another site that keeps going silent.
func (s *Snapshot) lineAlarms() (alarms []control.Alarm) {
	own := s.Model.Self.Site
	for _, line := range s.Lines {
		if s.Now.Before(line.Until) {
			first, second := min(own, line.Site), max(own, line.Site) // Both ends raise the same alarm.
			alarms = append(alarms, control.Alarm{
				Code: control.AlarmLineUnstable, What: first + "/" + second, Since: line.Since,
				Detail: "the WAN link between the sites " + first + " and " + second + " keeps failing for a moment",
			})
		}
	}
	return alarms
}
