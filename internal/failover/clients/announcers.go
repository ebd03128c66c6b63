package clients

import "rhid/cluster"

// This file covers a service whose traffic the routers spread over several nodes.
//
// Capability: several announcers.

// isCutOffMember decides whether one of several active nodes has failed because nothing arrives at it.
//
// With ECMP only a share of the probes is lost, and the probes do not say at which node. So each node is judged by its
// own clients, and a port that is cut off counts like one that is failing.
//
// Without this rule, the routers would go on sending a share of the clients to a node that they cannot reach.
//
// Script: ecmp-member-fails.
func isCutOffMember(e cluster.ClientEvidence, in *Situation) bool {
	return e.Verdict == cluster.ClientsCutOff && in.SharesFlows
}
