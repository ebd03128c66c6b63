package report

import (
	"slices"

	"rhid/internal/api/control"
	"rhid/services"
)

// ExactRole tells these roles apart for a screen. The API has them as drained, failed or active.
const (
	RoleStopped     control.Role = "stopped"
	RoleStopping    control.Role = "stopping"
	RoleMaintenance control.Role = "maintenance"
	RoleTakingOver  control.Role = "taking over" // The node announces the service, and its route is on the way to the routers.
	RoleNoRouter    control.Role = "no router"   // The node announces the service, but no router has its route.
)

// CodeStopped is the reason of a node whose daemon was stopped. The election knows only that the node is absent.
const CodeStopped services.Code = "stopped"

// explainStops gives the nodes that were stopped their own reason, so that they are not taken for dead.
func (s *Snapshot) explainStops(e *control.Explanation) {
	for i := range e.Decision.Candidates {
		if s.hasLeft(e.Decision.Candidates[i].Node) {
			e.Decision.Candidates = slices.Clone(e.Decision.Candidates) // They belong to the snapshot.
			e.Decision.Candidates[i].Reason = services.Reason{Code: CodeStopped, Evidence: "rhid was stopped there"}
			e.Decision.Candidates[i].Remedy = "the daemon is started again"
		}
	}
}

// ExactRole returns a candidate's role in a service. It calls a node drained only if an operator has drained it, and active only
// if a router has its route.
func ExactRole(s *control.Service, c *services.Candidate) control.Role {
	role := s.Roles[c.Node]
	lacksRoute := slices.ContainsFunc(s.Holders, func(h control.Holder) bool { return h.Node == c.Node && !h.Reached() })
	switch {
	case lacksRoute && c.Fitness >= services.Trial && s.State != control.StateDown:
		return RoleTakingOver
	case lacksRoute:
		return RoleNoRouter
	default:
		return RefineRole(role, c.Reason.Code)
	}
}

// RefineRole uses a node's reason to tell whether it is stopped, stopping or under maintenance. The API has such a node as drained
// or failed.
func RefineRole(role control.Role, reason services.Code) control.Role {
	switch {
	case role != control.RoleDrained && role != control.RoleFailed:
		return role
	case reason == CodeStopped, role == control.RoleDrained && reason == services.CodeNodeAbsent:
		return RoleStopped
	case reason == services.CodeStopping:
		return RoleStopping
	case reason == services.CodeMaintenance:
		return RoleMaintenance
	default:
		return role
	}
}

// OutOfService lists the nodes that are stopping or under maintenance for a service, which its roles do not show.
func OutOfService(s *control.Service, candidates []services.Candidate) (all []control.Obstacle) {
	for i := range candidates {
		c := &candidates[i]
		if role := RefineRole(s.Roles[c.Node], c.Reason.Code); role == RoleStopping || role == RoleMaintenance {
			why := services.Reason{Code: c.Reason.Code, Evidence: c.Reason.Briefly()}
			all = append(all, control.Obstacle{Service: s.Name, Node: c.Node, Reason: why})
		}
	}
	return all
}

// HasTakenOver reports whether a screen may say that a service has moved to a node. The role alone does not show that: a node
// without power stays active for as long as the routers have its route.
func HasTakenOver(s *control.Service, node string) bool {
	isHeard := slices.ContainsFunc(s.Holders, func(h control.Holder) bool { return h.Node == node && h.Reached() })
	if !isHeard || s.Roles[node] != control.RoleActive {
		return false
	}
	atNode := DeliveryAt(s, node)
	isInDoubt := slices.ContainsFunc(s.Evidence, func(e control.Evidence) bool { return e.Basis == control.BasisUnconfirmedLoss })
	return atNode == control.DeliveryServed || (atNode == control.DeliveryUnverified && !isInDoubt)
}

// IsDrained reports whether a service is down because an operator has drained it on every node.
func IsDrained(s *control.Service) bool {
	return s.State == control.StateDown &&
		slices.ContainsFunc(s.Evidence, func(e control.Evidence) bool { return e.Basis == control.BasisDrained })
}
