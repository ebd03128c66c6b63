package takeover

// This file covers routes that cannot carry takeover attributes, so that they cannot displace a silent node's route.
//
// Capability: OSPF.

// staysUnselectedWithOSPF decides whether an OSPF route that is no longer tentative still counts as unselected.
//
// A silent host's LSA may keep the traffic although this node announces at rank 0. So the route stays unselected,
// without a time limit, until a path probe comes back to this node or the other node is no longer silent.
//
// Without this rule, a standby that has served nobody would supersede the active node, and a short silence would move the clients.
//
// Script: ospf-short-silence.
func (t *transition) staysUnselectedWithOSPF() bool {
	return t.Unselected && t.in.RankOnly
}
