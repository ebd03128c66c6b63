package control

import (
	"cmp"
	"slices"
	"strings"
)

// AllEvidence returns the service's Evidence. A daemon of 0.5.0 or earlier sends none, so it is then made from that
// daemon's state and paths, with one entry for each VIP and site. The commands read the evidence only through this method.
func (s *Service) AllEvidence() []Evidence {
	if s.Delivery != "" {
		return s.Evidence
	}
	if s.State == StateDown && s.Summary == "drained by an operator" { // that release can no longer reword it
		return []Evidence{{State: StateDown, Basis: BasisDrained, Detail: s.Summary}}
	}
	fails := s.Delivered().Fails()
	all := make([]Evidence, len(s.Paths))
	for i := range s.Paths {
		all[i] = s.Paths[i].asEvidence(fails || s.State == "") // before 0.5.0, the paths were all that there was
	}
	if fails && !slices.ContainsFunc(all, func(e Evidence) bool { return e.Fails() }) {
		for i := range all {
			all[i] = Evidence{VIP: all[i].VIP, Site: all[i].Site, State: s.State, Basis: BasisClientsFail, Detail: cmp.Or(s.Summary, "it fails")}
		}
	}
	return all
}

// Failures returns the evidence that clients fail. A service that an operator has drained has none.
func (s *Service) Failures() (failures []Evidence) {
	for _, e := range s.AllEvidence() {
		if e.Fails() && e.Basis != BasisDrained {
			failures = append(failures, e)
		}
	}
	return failures
}

// asEvidence returns what a path of an older daemon shows. Lost probes are a failure only if mayFail is set.
func (p *Path) asEvidence(mayFail bool) Evidence {
	e := Evidence{VIP: p.VIP, Site: p.Site, State: StateUp, Nodes: p.Nodes}
	switch {
	case mayFail && p.Port != 0:
		e.Port = p.Port
		e.State = StateDown
		e.Basis = BasisPortRefused
		e.Detail = e.PortName() + " accepts no connections"
	case mayFail && p.State == PathUnreachable:
		e.State = StateDown
		e.Basis = BasisProbesLost
		e.Detail = "the path probes reach no node"
	case p.ServiceVerified:
		e.Basis = BasisServiceProbe
		e.Detail = "service probes connect"
	case p.State == PathReached:
		e.Basis = BasisRoute
		e.Detail = "the route leads to " + strings.Join(p.Nodes, ", ")
	default:
		e.State = StateUnverified
		e.Basis = BasisProbesUnanswered
		e.Detail = "no probe confirms it"
	}
	return e
}

// Sentence returns Detail with the VIP and the site, as in "10.0.0.1/32 from site a: nothing listens on port 80".
func (e *Evidence) Sentence() string {
	switch {
	case !e.VIP.IsValid():
		return e.Detail
	case e.Site == "":
		return e.VIP.String() + ": " + e.Detail
	default:
		return e.VIP.String() + " from site " + e.Site + ": " + e.Detail
	}
}
