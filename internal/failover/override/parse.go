// Package override validates operator commands, and turns the stored overrides into inputs of the election.
package override

import (
	"fmt"
	"slices"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/services"
)

// The kinds of override.
const (
	Drain       = "drain"
	Pin         = "pin"
	Freeze      = "freeze"
	Failback    = "failback"
	Shift       = control.KindShift // `switch --percent`; it accepts the same subjects and targets as Pin, a full switch
	ForgetPaths = "forget-paths"
)

// Refuse returns the error for a command that cannot be carried out.
func Refuse(format string, args ...any) error {
	return fmt.Errorf("%w: %s", control.ErrRefused, fmt.Sprintf(format, args...))
}

// parse converts an override to inputs of the election. An override of a service or group gives one input for each of its elections. The
// error says which subject is unknown.
func parse(m *model.Model, kind string, subject services.Subject, target string) ([]services.Intent, error) {
	var meaning services.Intent
	var validSubjects []services.SubjectKind
	switch kind {
	case Drain:
		meaning = services.Intent{Kind: services.Drain, Node: subject.Node}
		validSubjects = []services.SubjectKind{services.SubjectNode, services.SubjectSite, services.SubjectService, services.SubjectGroup}
	case Pin, Shift:
		meaning = pinTo(services.ParseTarget(target))
		validSubjects = []services.SubjectKind{services.SubjectSite, services.SubjectService, services.SubjectGroup}
	case Failback:
		meaning.Kind = services.Failback
		validSubjects = []services.SubjectKind{services.SubjectCluster, services.SubjectService, services.SubjectGroup}
	case Freeze, ForgetPaths:
		meaning.Kind = services.Freeze
		validSubjects = []services.SubjectKind{services.SubjectCluster}
	}
	if !slices.Contains(validSubjects, subject.Kind) || (subject.OnNode && kind != Drain) {
		return nil, Refuse("%s of %q is not known", kind, subject)
	}
	var all []services.Intent
	switch {
	case kind == ForgetPaths: // This override is not an input of the election.
	case subject.NamesServices():
		for _, service := range Services(m, subject) {
			meaning.Service = service
			all = append(all, meaning)
		}
	case subject.Kind == services.SubjectCluster:
		all = append(all, meaning)
	case subject.Kind == services.SubjectNode:
		all = append(all, services.Intent{Kind: services.Drain, Node: subject.Name})
	case kind == Drain:
		all = append(all, services.Intent{Kind: services.Drain, Site: subject.Name})
	default:
		all = append(all, services.Intent{Kind: services.Pin, From: subject.Name, Site: meaning.Site})
	}
	return all, Require(m, subject)
}

func pinTo(target services.Subject) services.Intent {
	if target.Kind == services.SubjectSite {
		return services.Intent{Kind: services.Pin, Site: target.Name}
	}
	return services.Intent{Kind: services.Pin, Node: target.Name}
}

// Services returns the names of the elections that a subject covers: the services of a group, or one service. A service that has an
// election for each address family or VIP gives the names of those parts.
func Services(m *model.Model, subject services.Subject) []string {
	if subject.Kind == services.SubjectGroup {
		return m.GroupMembers(subject.Name)
	}
	return m.Called(subject.Name)
}

// Require refuses a subject that names something that is not configured.
func Require(m *model.Model, subject services.Subject) error {
	inSite := func(n services.Node) bool { return n.Site == subject.Name && n.Site != "" }
	switch {
	case subject.Kind == services.SubjectNode:
		return RequireNode(m, subject.Name)
	case subject.Kind == services.SubjectSite && !slices.ContainsFunc(m.Nodes, inSite):
		return Refuse("there is no node in a site %q", subject.Name)
	case subject.NamesServices() && len(Services(m, subject)) == 0:
		return Refuse("there is no %s %q", subject.Kind, subject.Name)
	case subject.OnNode:
		return RequireNode(m, subject.Node)
	default:
		return nil
	}
}

// IsOrphan reports whether the subject or target of a stored override names something that is not configured.
func IsOrphan(m *model.Model, i cluster.Intent) bool {
	hasTarget := i.Kind == Pin || i.Kind == Shift
	return Require(m, services.ParseSubject(i.Subject)) != nil || (hasTarget && Require(m, services.ParseTarget(i.Arg)) != nil)
}

// RequireNode refuses a name that is not a configured node.
func RequireNode(m *model.Model, name string) error {
	if !slices.ContainsFunc(m.Nodes, func(n services.Node) bool { return n.Name == name }) {
		return Refuse("there is no node %q", name)
	}
	return nil
}

// Expand converts overrides to election inputs. A switch (a pin) of one part of a service, such as its IPv6 VIPs, takes precedence over a
// switch of the whole service.
func Expand(m *model.Model, all ...cluster.Intent) []services.Intent {
	var out []services.Intent
	for _, stored := range all {
		subject := services.ParseSubject(stored.Subject)
		meaning, _ := parse(m, stored.Kind, subject, stored.Arg) //nolint:errcheck // the accepting node has validated the override
		for _, each := range meaning {
			each.Clock = stored.Clock
			ofParent := subject.Kind == services.SubjectService && subject.Name != each.Service
			if stored.Kind == Shift {
				each.Kind = services.Shift
				each.Schedule = stored.Schedule
			} else if stored.Kind == Pin && ofParent && isStored(all, Pin, services.Subject{Kind: subject.Kind, Name: each.Service}) {
				continue
			}
			out = append(out, each)
		}
	}
	return out
}

func isStored(all []cluster.Intent, kind string, subject services.Subject) bool {
	return slices.ContainsFunc(all, func(i cluster.Intent) bool { return i.Kind == kind && services.ParseSubject(i.Subject) == subject })
}
