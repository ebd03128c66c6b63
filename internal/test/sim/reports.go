package sim

import (
	"slices"
	"time"

	"rhid/internal/api/control"
)

const (
	// verifiedBound is how long after a site has lost a service a node may still report it as verified.
	verifiedBound = 2 * time.Second
	// alarmBound is how long an outage may lack its alarm, and how long the alarm may outlast it.
	alarmBound = 10 * time.Second
)

// reportHistory is what the oracle remembers of the nodes' reports about a VIP.
type reportHistory struct {
	samples     int
	alarmedAt   time.Time // when a node last had a critical alarm that names the service
	servedSince time.Time // since when every client of the service has been served
}

// judgeReports checks, once a second, that the nodes' alarms and verdicts agree with the clients.
func (v *VIP) judgeReports() {
	w := v.w
	history := &v.reports
	w.trackSince(&history.servedSince, !slices.ContainsFunc(w.VIPs, func(other *VIP) bool {
		return other.Service == v.Service && other.served() != other.allClients()
	}))
	history.samples++
	if history.samples%int(time.Second/sampleInterval) != 0 || w.Drained[v.Service] {
		return
	}
	if history.servedSince.IsZero() {
		v.judgeVerified()
		v.judgeOutageAlarm()
	} else if history.samples%int(alarmBound/2/sampleInterval) == 0 && w.Now().Sub(history.servedSince) >= alarmBound && v.Served() {
		v.judgeNeedlessAlarm()
		for _, c := range v.clients { // Until now, the unalarmed parts of brief outages have added up.
			c.unalarmed = 0
		}
	}
}

// judgeNeedlessAlarm checks that a service whose clients are all served has no critical alarm.
func (v *VIP) judgeNeedlessAlarm() {
	alarm := v.findAlarm(isCritical)
	if alarm == nil {
		return
	}
	exception := NoException
	if v.w.isAboutBackupsEverywhere(alarm, v.Service) {
		exception = Accepted
	} else if other := v.findAlarm(isNotAboutStrangers); other != nil {
		alarm = other
	} else if v.strangersExplainReport(alarmBound) {
		exception = Accepted
	} else if v.w.lanLooksLikeRouter() {
		exception = Unobservable
	}
	v.w.record(FalseAlarm, exception, "every client of %s is served, but %s reports %s", v.Service, alarm.Node, alarm.Code)
}

// judgeVerified ignores the branch at the WAN router, because the verdict is about the sites.
func (v *VIP) judgeVerified() {
	bound := verifiedBound + v.w.CheckDelay + v.w.timeToNoticeFlows()
	i := slices.IndexFunc(v.clients, func(c *client) bool {
		return c.outage > bound && c.branch != wanRouter && slices.Contains(v.conf.ports, c.port)
	})
	if i < 0 {
		return
	}
	for _, h := range v.w.Hosts {
		if c := v.clients[i]; h.On && !h.paused && v.w.driver.Status(h, v.Service).Verified {
			v.w.record(FalseVerified, NoException, "%s has failed for %s, and %s reports the service as verified", c, c.outage, h)
		}
	}
}

func (v *VIP) judgeOutageAlarm() {
	w := v.w
	if w.Now().Sub(v.reports.alarmedAt) >= alarmBound/2 && v.findAlarm(isCritical) != nil {
		v.reports.alarmedAt = w.Now()
	}
	for _, c := range v.clients {
		if c.outage == 0 || !c.waits() {
			c.unalarmed = 0
			continue
		}
		exception := NoException
		if !w.observable(c) {
			exception = Unobservable
		} else if c.isRareBehindFilter() {
			exception = Accepted
		}
		if w.Now().Sub(v.reports.alarmedAt) < alarmBound/2 || exception != NoException {
			c.unalarmed = 0
		} else {
			c.unalarmed += time.Second
		}
		isExcepted := exception != NoException && c.outage > alarmBound && !v.alarmedRecently()
		if c.unalarmed > w.alarmBound() || isExcepted {
			w.record(MissingAlarm, exception, "%s has failed for %s, and no critical alarm names %s", c, c.outage, v.Service)
		}
	}
}

// alarmedRecently reports a critical alarm within alarmBound, because an alarm may clear while another node is tried.
func (v *VIP) alarmedRecently() bool { return v.w.Now().Sub(v.reports.alarmedAt) <= alarmBound }

// findAlarm returns an alarm of any node that names the VIP's service, or nil.
func (v *VIP) findAlarm(matches func(code string) bool) *control.Alarm {
	for _, h := range v.w.Hosts {
		if !h.On || h.paused {
			continue
		}
		for _, alarm := range v.w.driver.Alarms(h) {
			if alarm.Service == v.Service && matches(alarm.Code) {
				alarm.Node = h.Name
				return &alarm
			}
		}
	}
	return nil
}

func isCritical(code string) bool { return control.Severity(code) == control.Critical }

func isOneOf(codes ...string) func(string) bool {
	return func(code string) bool { return slices.Contains(codes, code) }
}
