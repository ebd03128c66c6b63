package otherprogram

import (
	"cmp"
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/lanwatch"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

// This file finds out whether an owner serves clients. Having the address does not show that: a router's proxy ARP and a retired host
// answer for it too.
//
// Capability: rejoining.

// trackProof dismisses an owner, or ends its dismissal. While a node announces, the service probes say nothing about the owner, so the
// conclusion stands.
func (s *Detector) trackProof() {
	isClaimed := !s.isReplaced && (s.ownerPeer != "" || s.isAnswered())
	switch {
	case s.ownerPeer != "":
		s.lastWord = cmp.Or(s.view.PeerState(s.ownerPeer).Code, services.CodeNotChecked)
		if failsCheck(s.lastWord) {
			s.lastWord = ""
		}
	case !isClaimed || !s.missesCandidate():
		s.lastWord = ""
	}
	isRouted := s.last.Act.Announcing() || len(s.view.Exporters()) > 0
	isProven := (s.ownerPeer != "" && s.lastWord != "") || (!isRouted && s.evidence.Facts().AllPaths(acceptsProbes))
	if !isClaimed || isProven {
		s.isDismissed = false
	}
	s.view.TrackSince(&s.unprovenSince, isClaimed && !isProven && !isRouted)
	s.isDismissed = s.isDismissed || (!s.unprovenSince.IsZero() && s.dismissesOwner())
}

// dismissesOwner decides whether this node stops waiting for an owner that is not shown to serve.
//
// An owner is shown to serve if it accepts service probes, or if a live node on its host passes the health check. Any other owner is
// dismissed once its service probes have failed for `loss_time`, or at once if there are none. Only the host of a candidate that does not
// run gets longer, unless it refuses the probes: 30 s to go live, or 5 minutes if that node was healthy when it ended, as on the way back.
//
// Without this rule, a router's proxy ARP or a retired host would keep the VIP unannounced for good.
//
// Scripts: arp-answer-alone, keepalived-without-ports.
func (s *Detector) dismissesOwner() bool {
	facts := s.evidence.Facts()
	switch {
	case facts.AnyPath(refusesProbes):
		return true
	case s.lastWord == services.CodeStopping, s.lastWord != "" && s.sign == lanwatch.AnsweredByNode:
		return s.view.Elapsed(s.unprovenSince, timing.OwnerWayBack)
	case (!s.hasProbes() || facts.AnyPath(failsProbes)) && !s.mayBeCandidate():
		return true
	default:
		return s.view.Elapsed(s.unprovenSince, timing.OwnerGoesLive)
	}
}

// mayBeCandidate reports whether the owner may be the host of a candidate that does not run. With a virtual MAC address, only an answer to
// a probe tells it from a router.
func (s *Detector) mayBeCandidate() bool {
	answers := func(p *observed.Path) bool { return !p.Service.Answered.IsEmpty() }
	mayBeHost := s.sign == lanwatch.AnsweredByNode || !s.hasProbes() || s.evidence.Facts().AnyPath(answers)
	return s.ownerPeer == "" && s.missesCandidate() && mayBeHost
}

func (s *Detector) hasProbes() bool {
	return s.view.Node.Clustered() && s.view.Node.Model.Config.Cluster.PathProbes
}

// acceptsProbes reports whether some port accepts service probes, and none refuses them. The silence of the others may be an access list's.
func acceptsProbes(p *observed.Path) bool {
	return hasPort(p.Service.Answered) && p.Service.Refused.IsEmpty()
}

// refusesProbes reports whether a port refuses service probes, and no port accepts them.
func refusesProbes(p *observed.Path) bool {
	return !p.Service.Refused.IsEmpty() && !hasPort(p.Service.Answered)
}

// failsProbes reports whether further service probes are not expected to show that the owner serves. Without ports, they never can.
func failsProbes(p *observed.Path) bool {
	if len(p.Ports) == 0 {
		return len(p.Nodes) > 0 || p.Service.Answered.With(p.Service.Confirmed).Overlaps(pathprobe.Echo())
	}
	return !acceptsProbes(p) && hasPort(p.Service.Confirmed)
}

func hasPort(set pathprobe.PortSet) bool { return !set.Without(pathprobe.Echo()).IsEmpty() }

// failsCheck reports whether a node in this state knows that its host does not serve.
func failsCheck(code services.Code) bool {
	return slices.Contains([]services.Code{services.CodeCheckDown, services.CodePoolDown, services.CodeNoListener}, code)
}

// mayServe reports whether a node with this state knows of an owner that may serve clients.
func mayServe(owner cluster.Owner, code services.Code) bool {
	return owner == cluster.OwnerIsOtherHost || (owner == cluster.OwnerIsSender && !failsCheck(code))
}
