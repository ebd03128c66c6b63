package services

import "slices"

// Group is a named set of services. Each member lists it in Service.Groups.
type Group struct {
	Name  string
	Sites []string // if the members are colocated, the sites that can host them, best first
}

// inGroup reports whether the service is a member of the named group.
func (s Service) inGroup(name string) bool {
	return slices.ContainsFunc(s.Groups, func(g Group) bool { return g.Name == name })
}

// Colocation returns the service's colocated group, or nil. [Decide] needs all its members in one call.
func (s Service) Colocation() *Group {
	for i := range s.Groups {
		if len(s.Groups[i].Sites) > 0 {
			return &s.Groups[i]
		}
	}
	return nil
}
