package dns

import (
	"cmp"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/dns/policy"
	"rhid/internal/dns/steering"
	"rhid/internal/failover/timing"
)

// This file decides which share of a name's clients this node's site, or one of its links, sends elsewhere.

// maxReturnWaits bounds the back-off of a return, in intervals.
const maxReturnWaits = 16

type direction int

const (
	shedLess direction = iota - 1
	shedSame
	shedMore
)

// chooseDirection compares the load of a site or link with that of the least loaded other answer.
//
// Clients leave only for a place that has room, and come back if every other place is busy. An overload everywhere
// therefore moves nobody. Between the thresholds the share stays, so that it does not oscillate.
func chooseDirection(own, elsewhere cluster.Load) direction {
	switch {
	case own == cluster.LoadLow, elsewhere == cluster.LoadBusy:
		return shedLess
	case own == cluster.LoadBusy && elsewhere == cluster.LoadLow:
		return shedMore
	default:
		return shedSame
	}
}

// share is a percentage that changes in steps.
type share struct {
	percent     int
	direction   direction
	since       time.Time // of the direction, or of its latest step
	returnedAt  time.Time // when the latest step was taken, if it brought clients back
	returnWaits int       // how many intervals the next such step waits; 0 counts as 1
}

// advance takes a step once its direction has held for an interval.
//
// One large resolver can be more than the gap between the thresholds. If a return overloads the place again, the next
// one therefore waits twice as long.
func (s *share) advance(clock *timing.Clock, wanted direction, pace config.DNSShed) {
	s.percent = min(s.percent, int(pace.Max))
	next := min(max(s.percent+int(wanted)*int(pace.Step), 0), int(pace.Max))
	if wanted != s.direction || next == s.percent {
		s.direction = wanted
		s.since = clock.Now
	}
	wait := pace.Every
	if wanted == shedLess {
		wait *= time.Duration(max(s.returnWaits, 1))
	}
	if next == s.percent || !clock.Elapsed(s.since, wait) {
		return
	}
	followsReturn := !s.returnedAt.IsZero()
	if wanted == shedMore && followsReturn && clock.Now.Sub(s.returnedAt) < maxReturnWaits*pace.Every {
		s.returnWaits = min(2*max(s.returnWaits, 1), maxReturnWaits)
	} else if followsReturn { // That return has done no harm.
		s.returnWaits = 1
	}
	s.returnedAt = time.Time{}
	if wanted == shedLess {
		s.returnedAt = clock.Now
	}
	s.percent = next
	s.since = clock.Now
	clock.WakeAt(clock.Now.Add(pace.Every))
}

// shedder is this node's site, or one of its links, for one name.
type shedder struct {
	share

	name        *config.DNSName
	displayName string
	link        string // empty for the site
	started     bool
}

// configureShedding follows a new model. What both models shed keeps its share.
func (s *Steering) configureShedding() {
	old := s.shedders
	s.shedders = map[string]*shedder{}
	add := func(name *config.DNSName, zone, link string) {
		key := steering.ShedKey(policy.FQDN(name.Name, zone), link)
		s.shedders[key] = cmp.Or(old[key], &shedder{displayName: displayName(name.Name, zone), link: link})
		s.shedders[key].name = name
	}
	for _, zone := range s.node.Config().DNS.Zones {
		for i := range zone.Names {
			name := &zone.Names[i]
			for _, a := range name.Answers {
				if name.Shed == nil || a.Site != s.node.Model.Self.Site {
					continue
				}
				if name.Shed.BelowScore > 0 {
					add(name, zone.Zone, "")
				}
				if name.Shed.Links && s.node.Config().MeasuresLoad(a) {
					add(name, zone.Zone, a.Link)
				}
			}
		}
	}
}

// advanceShedding returns the value of cluster.DNSState.NameShed. It goes by the latest table and reports.
func (s *Steering) advanceShedding() (shares map[string]int) {
	if s.table == nil {
		return nil
	}
	cfg := s.node.Config()
	for key, each := range s.shedders {
		if !each.started { // A node that has restarted continues with the share of its neighbours.
			each.started = true
			each.percent = s.reports.Shed(cfg, s.node.Model.Self.Site, key)
		}
		wanted := shedSame
		if own := s.ownLoad(each); own == cluster.LoadBusy || each.percent > 0 {
			wanted = chooseDirection(own, s.lowestOtherLoad(each))
		}
		pace := cfg.DNS.Shed
		pace.Every = max(pace.Every, each.name.TTL) // A step has no effect until the cached answers have expired.
		each.advance(&s.clock, wanted, pace)
		if each.percent > 0 {
			if shares == nil {
				shares = map[string]int{}
			}
			shares[key] = each.percent
		}
	}
	return shares
}

func (s *Steering) ownLoad(of *shedder) cluster.Load {
	site := s.node.Model.Self.Site
	if of.link != "" {
		return s.reports.LinkLoad(s.node.Config(), site, of.link)
	}
	switch h := s.sites[of.displayName][site]; {
	case h.State != policy.Normal && h.State != policy.Busy: // The site has no clients to shed.
		return cluster.LoadLow
	case h.Score < of.name.Shed.BelowScore:
		return cluster.LoadBusy
	case h.Score < of.name.Shed.ResumeScore:
		return cluster.LoadHigh
	default:
		return cluster.LoadLow
	}
}

// lowestOtherLoad returns the load of the answer that has most room for shed clients. It is LoadBusy if there is none.
func (s *Steering) lowestOtherLoad(of *shedder) cluster.Load {
	cfg := s.node.Config()
	lowest := cluster.LoadBusy
	for _, a := range of.name.Answers {
		isOwn := a.Site == s.node.Model.Self.Site && (of.link == "" || a.Link == of.link)
		linkWorks := a.Link == "" || s.table.Links[a.Link].State == policy.Normal
		if isOwn || !linkWorks || s.sites[of.displayName][a.Site].State != policy.Normal {
			continue
		}
		if !cfg.MeasuresLoad(a) {
			return cluster.LoadLow
		}
		// A link whose counters cannot be read is not known to have room, nor to be busy.
		lowest = min(lowest, cmp.Or(s.reports.LinkLoad(cfg, a.Site, a.Link), cluster.LoadHigh))
	}
	return lowest
}
