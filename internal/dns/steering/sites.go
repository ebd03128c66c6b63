package steering

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"rhid/internal/dns/policy"
	"rhid/services"
)

const fullScore = 100

// siteHealth combines the services of a name in one site. The score is the percentage of them that can serve there.
func (b *builder) siteHealth(site string, required, optional []Summary) policy.Health {
	var reasons, drainedServices []string
	var worst grade
	var total, serving, drills, overloadShed, rampShed int
	for i, service := range slices.Concat(required, optional) {
		s, applies := service.sites[site]
		if !applies {
			continue
		}
		total++
		if s.grade <= drained {
			serving++
		}
		label := service.configuredName
		if i < len(required) {
			worst = max(worst, s.grade)
			rampShed = max(rampShed, s.rampShed)
			overloadShed = max(overloadShed, b.overloadShed(service.configuredName, &s))
		} else {
			label += " (optional)"
		}
		if s.grade != healthy {
			reasons = append(reasons, label+": "+string(s.code))
			if s.code == services.CodeDrill {
				drills++
			} else if s.code == services.CodeDrained && i < len(required) {
				drainedServices = append(drainedServices, service.configuredName)
			}
		}
	}
	health := policy.Health{State: worst.state(), Score: fullScore * serving / max(total, 1), OutOfContact: worst == silent}
	if worst <= standby {
		health.Shed = min(max(overloadShed, rampShed), services.AllTraffic)
		if rampShed > overloadShed {
			reasons = append(reasons, "fail-back ramp")
		} else if overloadShed > 0 {
			reasons = append(reasons, "overloaded")
		}
	}
	if worst == healthy && overloadShed > 0 {
		health.State = policy.Busy
	}
	health.DrainedServices = slices.Compact(drainedServices)
	health.OnlyDrilled = drills > 0 && drills == len(reasons)
	health.Reason = strings.Join(slices.Compact(reasons), "; ")
	return health
}

// overloadShed returns the largest share of clients that any node which may carry the site's clients asks to shed.
// With a VIP those are the elected nodes. Without one, any of the site's best nodes may carry clients.
func (b *builder) overloadShed(service string, site *siteSummary) int {
	nodes := site.nodes
	shed := 0
	if !b.dnsOnly[service] && site.elected != nil {
		nodes = site.elected
	}
	for _, node := range nodes {
		shed = max(shed, b.reports[node].Shed)
	}
	return shed
}

func isInUse(h policy.Health) bool { return h.State != policy.Drained && h.State != policy.Down }

// applyOverrides follows the latest pin or shift of any required service, and any later switch of a whole site.
func applyOverrides(name *policy.Name, required []Summary) {
	var latest move
	for i := range required {
		name.Active = cmp.Or(name.Active, required[i].groupSite)
		if required[i].move.clock > latest.clock {
			latest = required[i].move
		}
	}
	name.Pin = latest.pin
	name.Shift = latest.shift
	vacated := map[string]string{} // the target, by site
	for i := range required {
		for _, s := range required[i].siteSwitches {
			if target, answers := name.Sites[s.Site]; s.Clock > latest.clock && answers && isInUse(target) {
				vacated[s.From] = s.Site
				delete(vacated, s.Site)
			}
		}
	}
	for site, target := range vacated {
		if h, answers := name.Sites[site]; answers && isInUse(h) {
			name.Sites[site] = policy.Health{State: policy.Drained, Score: h.Score, Reason: fmt.Sprintf("switched to %s by an operator", target)}
		}
	}
}

func (b *builder) failUnreachableSites(name *policy.Name) {
	for site, h := range name.Sites {
		reachable := func(a policy.Answer) bool { return a.Site == site && b.links[a.Link].State != policy.Down }
		if (h.State != policy.Down || h.OutOfContact) && !slices.ContainsFunc(name.Answers, reachable) {
			name.Sites[site] = policy.Health{State: policy.Down, Reason: "all its links are down"}
		}
	}
}

func inMinority(required []Summary) bool { return len(required) > 0 && required[0].minority }

// rankSilentSites adjusts how the sites that are out of contact rank against the others. Such a site normally
// ranks just above the sites that cannot serve. During a drill it loses that rank, because the drilled site is
// known to serve. In a minority it also ranks above the standby sites, because a takeover requires quorum.
func rankSilentSites(name *policy.Name, required []Summary) {
	weighted := map[string]bool{}
	for _, a := range name.Answers {
		weighted[a.Site] = weighted[a.Site] || a.Weight > 0
	}
	activeIsSilent := false
	drillIsOn := false
	for site, h := range name.Sites {
		if h.OutOfContact && weighted[site] {
			activeIsSilent = true
		}
		if worst := slices.Max(append(damage(site, required), healthy)); worst == drilled {
			drillIsOn = true
		}
	}
	for site, h := range name.Sites {
		switch {
		case h.OutOfContact && drillIsOn: // the drilled site is known to serve
			h.OutOfContact = false
		case h.OutOfContact:
			h.Reason = "out of contact; " + h.Reason
		case activeIsSilent && inMinority(required) && !weighted[site] && h.State != policy.Down:
			h = policy.Health{State: policy.Down, Score: h.Score, Reason: "a standby site, and a takeover requires quorum"}
		}
		name.Sites[site] = h
	}
}

// damage returns the grades of the required services in a site, worst first.
func damage(site string, required []Summary) []grade {
	grades := make([]grade, len(required))
	for i := range required {
		grades[i] = required[i].sites[site].grade
	}
	slices.SortFunc(grades, func(a, b grade) int { return cmp.Compare(b, a) })
	return grades
}

// preferLeastDamagedSite makes the site with the best grades the active one when every site is drained or down.
// Otherwise one service that fails everywhere would send clients back to a site that has lost power. It does
// nothing if a site is out of contact, because that site may be in use, or if this node is in a minority, which
// elects no site.
func preferLeastDamagedSite(name *policy.Name, required []Summary) {
	for _, h := range name.Sites {
		if isInUse(h) || h.OutOfContact || inMinority(required) {
			return
		}
	}
	byDamage := func(a, b string) int { return slices.Compare(damage(a, required), damage(b, required)) }
	if sites := slices.SortedFunc(maps.Keys(name.Sites), byDamage); len(sites) > 1 && byDamage(sites[0], sites[1]) < 0 {
		name.Active = sites[0]
	}
}
