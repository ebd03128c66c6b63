package failover

import (
	"cmp"
	"slices"
	"strings"

	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/services"
)

// SubjectServices returns the services and parts that service:NAME or group:NAME stands for.
func SubjectServices(m *model.Model, subject string) ([]string, error) {
	kind, name, _ := strings.Cut(subject, ":")
	if kind != "group" {
		return m.Called(name), requireService(m, name)
	}
	if members := m.GroupMembers(name); members != nil {
		return members, nil
	}
	return nil, refuse("there is no group %q", name)
}

// NeedsGroups reports whether a node needs cluster.CapabilityGroups to honour a command.
func NeedsGroups(i control.Intent) bool {
	toSite := i.Kind == KindPin && strings.HasPrefix(i.Arg, "site:")
	return !i.Clear && (toSite || strings.HasPrefix(i.Subject, "group:"))
}

// pinTo returns the pin to a target, which is NODE or site:NAME.
func pinTo(target string) services.Intent {
	if site, ok := strings.CutPrefix(target, "site:"); ok {
		return services.Intent{Kind: services.Pin, Site: site}
	}
	return services.Intent{Kind: services.Pin, Node: target}
}

// parseGroupOverride returns a drain, pin or fail-back for each member of a group.
func parseGroupOverride(m *model.Model, kind, subject, arg string) ([]services.Intent, error) {
	override, onNode := services.Intent{Kind: services.Failback}, false
	switch kind {
	case KindPin:
		override = pinTo(arg)
	case KindDrain:
		override.Kind = services.Drain
		subject, override.Node, onNode = strings.Cut(subject, "@")
	}
	members, err := SubjectServices(m, subject)
	if err == nil && onNode {
		err = RequireNode(m, override.Node)
	}
	var out []services.Intent
	for _, override.Service = range members {
		out = append(out, override)
	}
	return out, err
}

// requirePinTarget refuses a switch to a node or site that cannot take all of its subject.
func requirePinTarget(m *model.Model, subject, target string) error {
	site, toSite := strings.CutPrefix(target, "site:")
	if err := requireSite(m, site); toSite && err != nil {
		return err
	}
	if strings.HasPrefix(subject, "site:") {
		if !toSite || subject == target {
			return refuse("%s can only be switched to another site, as site:NAME", subject)
		}
		return nil
	}
	members, err := SubjectServices(m, subject)
	if err != nil {
		return err
	}
	if !toSite {
		node, _ := m.Config.Node(target)
		site = node.Site
	}
	for _, s := range m.Deciding(nil) {
		if !slices.Contains(members, s.Name) {
			continue
		}
		name, order := cmp.Or(s.PartOf, s.Name), strings.Join(s.Order, ", ")
		inSite := func(n services.Node) bool { return n.Site == site && slices.Contains(s.Order, n.Name) }
		switch group := s.Colocation(); {
		case !toSite && !slices.Contains(s.Order, target):
			return requireInOrder(m, name, target)
		case toSite && s.PerSite:
			return refuse("%s has scope: site, so it is active in every site; drain it on the nodes that it should leave", name)
		case !slices.ContainsFunc(m.Nodes, inSite):
			return refuse("the order of %s is %s; it has no node in site %q", name, order, site)
		case group != nil && !slices.Contains(group.Sites, site):
			return refuse("%s is colocated with group %s, which only these sites can host: %s", name, group.Name, strings.Join(group.Sites, ", "))
		}
	}
	return nil
}

// shiftSplitsGroup reports that a command shifts only some members of a colocated group out of its site.
func (e *Engine) shiftSplitsGroup(d *services.Decision, shifts []services.Intent) bool {
	if d.Placement == nil || d.Shift.Goal == 0 || e.node.SiteOf(d.Shift.To) == d.Placement.Site {
		return false
	}
	return slices.ContainsFunc(e.node.Model.GroupMembers(d.Placement.Group), func(member string) bool {
		return !slices.ContainsFunc(shifts, func(shift services.Intent) bool { return shift.Service == member })
	})
}
