package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"rhid/internal/api/control"
	"rhid/services"
)

// qualifiedSubject turns a bare service name into service:NAME. No name contains a colon.
func qualifiedSubject(arg string) string {
	if strings.Contains(arg, ":") {
		return arg
	}
	return "service:" + arg
}

func subjectsOfKind(s *control.Status, kind services.SubjectKind) []string {
	return slices.DeleteFunc(subjects(s), func(subject string) bool { return services.ParseSubject(subject).Kind != kind })
}

func failbackSubjects(s *control.Status) []string {
	return append(serviceNames(s), subjectsOfKind(s, services.SubjectGroup)...)
}
func switchSubjects(s *control.Status) []string {
	return append(failbackSubjects(s), subjectsOfKind(s, services.SubjectSite)...)
}
func switchTargets(s *control.Status) []string {
	return append(nodeNames(s), subjectsOfKind(s, services.SubjectSite)...)
}

// withColocated adds the services that move together with those of the scope.
func (s scope) withColocated(groups []control.Group) scope {
	for _, g := range groups {
		if g.Colocated && s.services != nil && slices.ContainsFunc(g.Services, s.hasService) {
			s.services = slices.Concat(s.services, g.Services)
		}
	}
	return s
}

func printGroups(p page, groups []control.Group) {
	if len(groups) == 0 {
		return
	}
	tableOf(p, "GROUP SITE SERVICES", groups, func(g control.Group) []string {
		site := cmp.Or(g.Site, "-")
		if g.Split != "" {
			site = "SPLIT"
		}
		return []string{g.Name, site, strings.Join(g.Services, ", ")}
	})
	fmt.Fprintln(p)
}

func printPlacement(p page, placement *services.Placement) {
	switch {
	case placement == nil:
	case placement.Split != "":
		p.say("group %s is SPLIT: %s", placement.Group, placement.Split)
	case placement.Site != "":
		p.say("group %s: colocated in site %s", placement.Group, placement.Site)
	}
}
