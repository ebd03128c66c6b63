package override

import (
	"cmp"
	"slices"
	"strings"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/services"
)

// Resolve validates an operator's command, and returns the subjects, such as `service:web`, whose overrides the command sets or clears.
func Resolve(m *model.Model, i control.Intent, stored []cluster.Intent) ([]string, error) {
	if i.For < 0 {
		return nil, Refuse("the duration %s is negative", i.For)
	}
	subject := services.ParseSubject(i.Subject)
	_, err := parse(m, i.Kind, subject, i.Arg)
	var parts []string
	switch {
	// A stored override can be cleared even after its node, site or service was removed.
	case i.Clear && (err == nil || isStored(stored, i.Kind, subject)):
		parts, err = storedParts(m, i.Kind, subject, stored)
	case err == nil && (i.Kind == Pin || i.Kind == Shift):
		err = requirePinTarget(m, subject, services.ParseTarget(i.Arg))
	}
	if err != nil {
		return nil, err
	}
	return append([]string{i.Subject}, parts...), nil
}

// storedParts returns the overrides of a service's parts, which are cleared together with the service. A service has parts if each of its
// address families or VIPs has its own election. An override of a whole service cannot be cleared for one part.
func storedParts(m *model.Model, kind string, subject services.Subject, stored []cluster.Intent) (parts []string, err error) {
	if subject.Kind != services.SubjectService {
		return nil, nil
	}
	for _, s := range m.Deciding(nil) {
		part := subject
		whole := subject
		part.Name = s.Name
		whole.Name = s.PartOf
		switch {
		case s.PartOf == s.Name: // This part has the name of its service, so it has no override of its own.
		case whole == subject && isStored(stored, kind, part):
			parts = append(parts, part.String())
		case part == subject && s.PartOf != "" && !isStored(stored, kind, part) && isStored(stored, kind, whole):
			return nil, Refuse("%s is a part of %s, and the %s covers the whole service; clear it for %s", s.Name, s.PartOf, kind, whole)
		}
	}
	return parts, nil
}

// requirePinTarget refuses a switch to a node or site that is not a candidate for every service that the switch is to move.
func requirePinTarget(m *model.Model, subject, target services.Subject) error {
	toSite := target.Kind == services.SubjectSite
	if err := Require(m, target); toSite && err != nil {
		return err
	}
	if subject.Kind == services.SubjectSite {
		if !toSite || subject == target {
			return Refuse("%s can only be switched to another site, as site:NAME", subject)
		}
		return nil
	}
	members := Services(m, subject)
	for _, s := range m.Deciding(nil) {
		if !slices.Contains(members, s.Name) {
			continue
		}
		if err := requireCandidate(m, s, target); err != nil {
			return err
		}
	}
	return nil
}

func requireCandidate(m *model.Model, s services.Service, target services.Subject) error {
	name := cmp.Or(s.PartOf, s.Name)
	order := strings.Join(s.Order, ", ")
	site := target.Name
	if target.Kind == services.SubjectNode {
		node, configured := m.Config.Node(target.Name)
		if !configured || !slices.Contains(s.Order, target.Name) {
			return Refuse("the order of %s is %s; it does not name %q", name, order, target.Name)
		}
		site = node.Site
	}
	inSite := func(n services.Node) bool { return n.Site == site && slices.Contains(s.Order, n.Name) }
	switch group := s.Colocation(); {
	case target.Kind == services.SubjectSite && s.PerSite:
		return Refuse("%s has scope: site, so it is active in every site; drain it on the nodes that it should leave", name)
	case !slices.ContainsFunc(m.Nodes, inSite):
		return Refuse("the order of %s is %s; it has no node in site %q", name, order, site)
	case group != nil && !slices.Contains(group.Sites, site):
		return Refuse("%s is colocated with group %s, which only these sites can host: %s", name, group.Name, strings.Join(group.Sites, ", "))
	default:
		return nil
	}
}
