package cli

import (
	"cmp"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
	"rhid/services"
)

// stoppedNote replaces the election's reason for a stopped node, which says only that the node is absent.
const stoppedNote = "eligible when its daemon is started again"

// candidateRole returns a candidate's role, or its fitness if the daemon has reported no role.
func candidateRole(s *control.Service, c *services.Candidate) control.Role {
	return cmp.Or(report.RefineRole(s.Roles[c.Node], c.Reason.Code), control.Role(c.Fitness.Describe()))
}

// roleText returns a role in words that can follow "the node is".
func roleText(role control.Role) string {
	if role == report.RoleMaintenance {
		return "under maintenance"
	}
	return string(role)
}
