package evidence

import "rhid/cluster"

// MayBeRejected reports whether some routers may still be rejecting a peer's OSPF route; see mayBeRejected.
func (s *Analyser) MayBeRejected(peer *cluster.NodeView) bool { return s.mayBeRejected(peer) }
