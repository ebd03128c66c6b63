package sim

import (
	"maps"
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
)

// This file measures one run of the matrix: what its clients have suffered, and what its operator has been told.

// pageDelay is how long the alert rules let a critical alarm stand before they page.
const pageDelay = 5 * time.Second

// score is the result of one run, including its repair. Waited, Resets and Lasting cover all services, and the rest the first VIP.
type score struct {
	Waited  time.Duration // the sum of the waits of the client that has waited most
	Resets  int           // connections that terminals have lost
	Lasting bool          // The run has a lasting outage.

	Failed   time.Duration // the time in which any client would have failed, if it had tried
	Unpaged  time.Duration // the part of Failed that came before the first page
	Paged    bool
	Reported time.Duration // the outages of the availability report, from the engines' events and the routes
}

// scorer watches a world as its clients and its operator do.
type scorer struct {
	score

	w       *World
	vip     *VIP
	began   time.Time
	samples int
	raised  map[string]time.Time // since when each critical alarm has stood without a break, by its code
	records []journal.Record
}

func startScorer(w *World) *scorer {
	s := &scorer{w: w, vip: w.VIPs[0], began: w.Now(), raised: map[string]time.Time{}}
	w.onJournal = s.journal
	w.OnRoute = func(change RouteChange) {
		switch {
		case change.VIP != s.vip || change.Update:
		case change.Attrs == nil:
			s.journalRoute(change.Host, "withdrawn")
		default:
			s.journalRoute(change.Host, "announced")
		}
	}
	for _, h := range w.Hosts {
		if h.On {
			s.journalState(h, w.Now())
		}
		if s.vip.Offers(h) {
			s.journalRoute(h, "announced")
		}
	}
	w.after(sampleInterval, s.sample)
	return s
}

func (s *scorer) journal(h *Host, event control.Event) {
	event.Node = h.Name
	s.records = append(s.records, journal.Record{Event: event})
	if event.Kind == "daemon" && event.What == control.Started {
		s.journalState(h, event.Time)
	}
}

// journalState adds a daemon's first record of the state, which says that it records the outages itself.
func (s *scorer) journalState(h *Host, at time.Time) {
	s.journal(h, control.Event{
		Time: at, Kind: "service", Subject: s.vip.Service, Service: s.vip.Service, What: control.FoundServed, Code: control.CodeState,
		RecordsOutages: true,
	})
}

// journalRoute adds the record that a daemon writes when its announcer has changed a route.
func (s *scorer) journalRoute(h *Host, what string) {
	s.journal(h, control.Event{Time: s.w.Now(), Kind: "route", Subject: s.vip.Service, Service: s.vip.Service, What: what})
}

func (s *scorer) sample() {
	s.w.after(sampleInterval, s.sample)
	if slices.ContainsFunc(s.vip.clients, func(c *client) bool { return c.server == nil }) {
		s.Failed += sampleInterval
	}
	if s.Paged {
		return
	}
	s.Unpaged = s.Failed
	s.samples++
	if s.samples%int(time.Second/sampleInterval) == 0 {
		s.scrapeAlarms()
	}
}

// scrapeAlarms pages as the alert rules do: when some node has had the same critical alarm at every scrape for pageDelay, or
// says that brief outages have added up.
func (s *scorer) scrapeAlarms() {
	s.Paged = slices.ContainsFunc(s.w.Hosts, func(h *Host) bool {
		return h.On && !h.paused && s.w.driver.Status(h, s.vip.Service).keepsFailing
	})
	standing := map[string]bool{}
	s.vip.findAlarm(func(code string) bool {
		standing[code] = isCritical(code)
		return false
	})
	maps.DeleteFunc(s.raised, func(code string, _ time.Time) bool { return !standing[code] })
	for code, isStanding := range standing {
		since := s.raised[code]
		s.w.trackSince(&since, isStanding)
		s.raised[code] = since
		s.Paged = s.Paged || (isStanding && s.w.Now().Sub(since) >= pageDelay)
	}
}

// finish completes the score at the end of a run that has had some findings.
func (s *scorer) finish(services []string, findings []Finding) score {
	for _, service := range services {
		s.Resets += s.w.takeResets(service)
	}
	for _, client := range s.w.clients {
		s.Waited = max(s.Waited, client.waited)
	}
	s.Lasting = slices.Contains(failuresOf(findings), LastingOutage)
	for _, report := range journal.AvailabilityOf(s.records, s.began, s.w.Now()) {
		if report.Service == s.vip.Service {
			s.Reported = time.Duration(report.OutageSeconds * float64(time.Second)).Round(sampleInterval)
		}
	}
	return s.score
}
