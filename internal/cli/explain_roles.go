package cli

import (
	"cmp"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
	"rhid/services"
)

// The words for a node that is out of service by plan, although no operator has drained it.
const (
	roleStopped     = report.RoleStopped
	roleStopping    = report.RoleStopping
	roleMaintenance = "under " + report.RoleMaintenance
)

// stoppedNote replaces the election's reason for a stopped node, which says only that the node is absent.
const stoppedNote = "eligible when its daemon is started again"

// exactRole returns a candidate's role. It calls a node drained only if an operator has drained it.
func exactRole(s *control.Service, c *services.Candidate) control.Role {
	switch role := s.Roles[c.Node]; {
	case role != control.RoleDrained && role != control.RoleFailed:
		return cmp.Or(role, control.Role(c.Fitness.Describe()))
	case role == control.RoleDrained && c.Reason.Code == services.CodeNodeAbsent:
		return roleStopped
	case c.Reason.Code == services.CodeStopping:
		return roleStopping
	case c.Reason.Code == services.CodeMaintenance:
		return roleMaintenance
	default:
		return role
	}
}
