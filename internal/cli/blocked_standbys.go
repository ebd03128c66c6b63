package cli

import (
	"slices"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/services"
)

// warnOfBlockedStandbys says, before an override is sent, that it may move clients to a node which would not accept them. It reports
// whether the override leaves no other choice. An undrain or a fail-back leaves one, because the election passes over such a node.
func warnOfBlockedStandbys(cmd *cobra.Command, status *control.Status, i control.Intent) (failsClients bool) {
	isTarget := func(node string) bool { return mayGetService(status, i, node) }
	var warnings []string
	for at := range status.Services {
		if s := &status.Services[at]; concerns(status, i.Subject, s) {
			blocked := s.BlockedStandbys(isTarget)
			warnings = append(warnings, blocked...)
			failsClients = failsClients || (i.Arg != "" && blocked != nil && !hasOpenNode(s, isTarget))
		}
	}
	if warnings != nil && i.Kind == "drain" && !i.Clear {
		warnings = narrowToSuccessors(cmd, i.Subject, warnings)
		failsClients = warnings != nil
	}
	for _, warning := range warnings {
		cmd.PrintErrln("warning:", warning)
	}
	return failsClients
}

// hasOpenNode reports whether one of the selected nodes has neither failed nor been found blocked.
func hasOpenNode(s *control.Service, selects func(node string) bool) bool {
	for node, role := range s.Roles {
		isBlocked := s.BlockedStandbys(func(other string) bool { return other == node }) != nil
		if selects(node) && role != control.RoleFailed && !isBlocked {
			return true
		}
	}
	return false
}

// concerns reports whether an override with that subject can apply to a service.
func concerns(status *control.Status, subject string, s *control.Service) bool {
	parsed := services.ParseSubject(subject)
	isNamed := func(name string) bool { return name == s.Name || slices.Contains(status.Parts[name], s.Name) }
	switch parsed.Kind {
	case services.SubjectService:
		return isNamed(parsed.Name)
	case services.SubjectGroup:
		return slices.ContainsFunc(status.Groups, func(g control.Group) bool {
			return g.Name == parsed.Name && slices.ContainsFunc(g.Services, isNamed)
		})
	default:
		return true
	}
}

// mayGetService reports whether an override can make a node active.
func mayGetService(status *control.Status, i control.Intent, node string) bool {
	switch {
	case i.Clear, i.Kind == "failback": // The takeover order applies again.
		return true
	case i.Kind == "drain":
		subject := services.ParseSubject(i.Subject)
		return !subject.NamesServices() || subject.OnNode
	default:
		isInSite := func(n control.Node) bool { return n.Name == node && "site:"+n.Site == i.Arg }
		return i.Arg == node || slices.ContainsFunc(clusterOf(status).Nodes, isInSite)
	}
}

// narrowToSuccessors keeps only the warnings about the nodes that would take over from a drained subject.
// If the daemon cannot forecast that, it keeps them all.
func narrowToSuccessors(cmd *cobra.Command, subject string, warnings []string) (narrowed []string) {
	outlook, err := client(cmd).Foresee(cmd.Context(), []string{subject})
	if err != nil {
		return warnings
	}
	for _, effect := range outlook.Services {
		narrowed = append(narrowed, effect.Blocked...)
	}
	return narrowed
}
