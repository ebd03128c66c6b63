package failover

import (
	"fmt"
	"slices"
	"strings"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/services"
)

// The kinds of override, and the subject of those that affect the whole cluster.
const (
	KindDrain       = "drain"
	KindPin         = "pin"
	KindFreeze      = "freeze"
	KindFailback    = "failback"
	KindForgetPaths = "forget-paths"
	wholeCluster    = "cluster"
)

// parseOverride returns what an override means for each service and part. The error names an unknown subject.
func parseOverride(m *model.Model, kind, subject, arg string) ([]services.Intent, error) {
	if kind == KindShift {
		kind = KindPin
	}
	one := func(w services.Intent) []services.Intent { return []services.Intent{w} }
	each := func(service string, w services.Intent) (out []services.Intent) {
		for _, w.Service = range m.Called(service) {
			out = append(out, w)
		}
		return out
	}
	what, name, _ := strings.Cut(subject, ":")
	service, node, onNode := strings.Cut(name, "@")
	switch kind + " " + what {
	case KindDrain + " node":
		return one(services.Intent{Node: name}), RequireNode(m, name)
	case KindDrain + " site":
		return one(services.Intent{Site: name}), requireSite(m, name)
	case KindDrain + " service":
		err := requireService(m, service)
		if err == nil && onNode {
			err = RequireNode(m, node)
		}
		return each(service, services.Intent{Node: node}), err
	case KindPin + " service":
		return each(name, pinTo(arg)), requireService(m, name)
	case KindPin + " site":
		return one(services.Intent{Kind: services.Pin, From: name, Site: pinTo(arg).Site}), requireSite(m, name)
	case KindDrain + " group", KindPin + " group", KindFailback + " group":
		return parseGroupOverride(m, kind, subject, arg)
	case KindFailback + " service":
		return each(name, services.Intent{Kind: services.Failback}), requireService(m, name)
	case KindFailback + " " + wholeCluster:
		return one(services.Intent{Kind: services.Failback}), nil
	case KindFreeze + " " + wholeCluster:
		return one(services.Intent{Kind: services.Freeze}), nil
	case KindForgetPaths + " " + wholeCluster: // no input of the election
		return nil, nil
	default:
		return nil, refuse("%s of %q is not known", kind, subject)
	}
}

// expandOverrides converts overrides to election inputs. A pin of a part takes precedence over one of its service.
func expandOverrides(m *model.Model, all []cluster.Intent) []services.Intent {
	var out []services.Intent
	for _, i := range all {
		if i.Kind == KindShift {
			out = append(out, expandShift(m, i)...)
			continue
		}
		means, _ := parseOverride(m, i.Kind, i.Subject, i.Arg) //nolint:errcheck // the node that accepted it has validated it
		for _, w := range means {
			ofParent := strings.HasPrefix(i.Subject, "service:") && i.Subject != "service:"+w.Service
			if w.Clock = i.Clock; w.Kind != services.Pin || !ofParent || !hasOwnPin(all, w.Service) {
				out = append(out, w)
			}
		}
	}
	return out
}

// hasOwnPin reports whether a part has a pin of its own.
func hasOwnPin(all []cluster.Intent, part string) bool {
	return slices.ContainsFunc(all, func(i cluster.Intent) bool { return i.Kind == KindPin && i.Subject == "service:"+part })
}

// subjectsToClear returns the command's subject and those of the service's parts.
// An override of a whole service cannot be cleared for one part.
func subjectsToClear(m *model.Model, i control.Intent, all []cluster.Intent) ([]string, error) {
	asked := func(subject string) bool {
		return slices.ContainsFunc(all, func(x cluster.Intent) bool { return x.Kind == i.Kind && x.Subject == subject })
	}
	subjects := []string{i.Subject}
	name, ofService := strings.CutPrefix(i.Subject, "service:")
	if !ofService {
		return subjects, nil
	}
	name, node, onNode := strings.Cut(name, "@")
	subject := func(service string) string {
		if onNode {
			service += "@" + node
		}
		return "service:" + service
	}
	for _, s := range m.Deciding(nil) {
		switch {
		case s.PartOf == s.Name:
		case s.PartOf == name && asked(subject(s.Name)):
			subjects = append(subjects, subject(s.Name))
		case s.Name == name && s.PartOf != "" && !asked(i.Subject) && asked(subject(s.PartOf)):
			return nil, refuse("%s is a part of %s, and the %s is of all of it; take that of %s back",
				s.Name, s.PartOf, i.Kind, subject(s.PartOf))
		}
	}
	return subjects, nil
}

func refuse(format string, args ...any) error {
	return fmt.Errorf("%w: %s", control.ErrRefused, fmt.Sprintf(format, args...))
}

// RequireNode refuses a name that is not a configured node.
func RequireNode(m *model.Model, name string) error {
	if !slices.ContainsFunc(m.Nodes, func(n services.Node) bool { return n.Name == name }) {
		return refuse("there is no node %q", name)
	}
	return nil
}

func requireSite(m *model.Model, name string) error {
	if !slices.ContainsFunc(m.Nodes, func(n services.Node) bool { return n.Site == name && name != "" }) {
		return refuse("there is no node in a site %q", name)
	}
	return nil
}

func requireService(m *model.Model, name string) error {
	if len(m.Called(name)) == 0 {
		return refuse("there is no service %q", name)
	}
	return nil
}

func requireInOrder(m *model.Model, service, node string) error {
	for _, s := range m.Deciding(nil) {
		if s.Is(service) && !slices.Contains(s.Order, node) {
			return refuse("the order of %s is %s; it does not name %q", service, strings.Join(s.Order, ", "), node)
		}
	}
	return nil
}

// ResolveSubjects validates a command and returns the subjects that it sets or clears.
func ResolveSubjects(m *model.Model, i control.Intent, stored []cluster.Intent) ([]string, error) {
	if i.For < 0 {
		return nil, refuse("the duration %s is negative", i.For)
	}
	// A stored override can be cleared even after its node, site or service was removed.
	isStored := slices.ContainsFunc(stored, func(s cluster.Intent) bool { return s.Kind == i.Kind && s.Subject == i.Subject })
	_, err := parseOverride(m, i.Kind, i.Subject, i.Arg)
	if i.Clear && (err == nil || isStored) {
		return subjectsToClear(m, i, stored)
	}
	if err == nil && (i.Kind == KindPin || i.Kind == KindShift) {
		err = requirePinTarget(m, i.Subject, i.Arg)
	}
	if err != nil {
		return nil, err
	}
	return []string{i.Subject}, nil
}
