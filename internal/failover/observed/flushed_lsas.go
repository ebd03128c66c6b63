package observed

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/internal/sys/times"
)

// This file records for how long the FRR daemons on the nodes' hosts remember the OSPF LSAs that they have flushed (withdrawn).
//
// Capability: OSPF.

// KeptLSAs is the latest period in which FRR on the nodes' hosts keeps flushed (withdrawn) LSAs in its database. It is zero if there has
// been no such period.
type KeptLSAs struct{ Since, Until time.Time }

// HasIPv4LSAs reports whether the service has an IPv4 VIP in OSPF.
func (s *Facts) HasIPv4LSAs() bool {
	return s.view.Via(model.ViaKernel) && slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool { return vip.Addr().Is4() })
}

// KeepFlushedLSAs decides how long the hosts keep their flushed LSAs, now that some node has withdrawn the service.
//
// The hosts keep their flushed (withdrawn) LSAs for FlushedLSAMemory (70 s), which is longer than a router keeps them. The time counts from
// the last withdrawal of any service by any node. A host can only keep all flushed LSAs or none, so all hosts must forget them together.
// Otherwise a host that still has an old LSA would reject the new route of a host that has forgotten it. For the same reason, no host keeps
// the LSAs while some live node is unable to keep them.
//
// Without this rule, a failover just after a move would leave the clients behind an FRR router without a route for up to 20 s.
//
// Script: kept-lsa-needs-no-wait.
func (s *Facts) KeepFlushedLSAs() {
	node := s.view.Node
	if !s.HasIPv4LSAs() || !node.Published.Has(cluster.CapabilityKeptLSAs) || !node.LivePeersHave(cluster.CapabilityKeptLSAs) {
		return
	}
	kept := &s.net.KeptLSAs
	if !node.Now.Before(kept.Until) {
		kept.Since = node.Now
	}
	kept.Until = node.Now.Add(timing.FlushedLSAMemory)
}

// ForgottenAt returns the time by which every OSPF router and host has forgotten the LSA that the peer last withdrew. It returns zero if
// the peer has never withdrawn its route.
func (s *Facts) ForgottenAt(peer string) time.Time {
	flushedAt := s.Peer(peer).FlushedAt
	if flushedAt.IsZero() {
		return time.Time{}
	}
	forgottenAt := flushedAt.Add(timing.FlushedLSAMemory)
	if kept := s.net.KeptLSAs; kept.Since.Before(forgottenAt) {
		return times.Max(forgottenAt, kept.Until)
	}
	return forgottenAt
}
