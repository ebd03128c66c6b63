package model

import (
	"fmt"
	"maps"
	"slices"

	"rhid/checks"
	"rhid/internal/config"
)

// GroupMembers returns the services and parts in a group, or nil if there is no such group.
func (m *Model) GroupMembers(name string) []string { return m.groupMembers[name] }

func (m *Model) indexGroups() {
	m.Groups = m.Config.Groups
	m.groupMembers = map[string][]string{}
	for i := range m.decide {
		for _, g := range m.decide[i].Groups {
			m.groupMembers[g.Name] = append(m.groupMembers[g.Name], m.decide[i].Name)
		}
	}
}

// GroupCheck is the check of a group that a service is a member of.
type GroupCheck struct {
	Conf *config.ServiceGroup
	Term checks.Term
	IDs  map[string]string // of its checks, by name; all members share them
}

// addGroupChecks adds the checks of a service's groups to its own. specs has the IDs that exist already.
func (m *Model) addGroupChecks(s *Service, specs map[string]bool) error {
	for _, membership := range m.decide[m.at[s.Name]].Groups {
		group, _ := m.Config.ServiceGroup(membership.Name)
		if group.Check == nil {
			continue
		}
		conf := group.CheckOwner()
		owner := &Service{Name: conf.Name, Conf: conf}
		if err := m.addChecks(owner, specs); err != nil {
			return fmt.Errorf("group %s: %w", group.Name, err)
		}
		check := GroupCheck{Conf: group, Term: owner.Term, IDs: map[string]string{}}
		for name, ids := range owner.ids {
			check.IDs[name] = ids[0]
		}
		s.GroupChecks = append(s.GroupChecks, check)
		s.Members = union(s.Members, owner.Members)
	}
	return nil
}

// addGroupReports adds each group, as group:NAME, to the receivers of reports. It also removes duplicate IDs, so that
// a report counts once in a group's check that several parts of a service share.
func (m *Model) addGroupReports(receivers map[string][]string, unfed func(id string) bool) {
	for _, s := range m.Services {
		for _, check := range s.GroupChecks {
			receivers["group:"+check.Conf.Name] = slices.DeleteFunc(slices.Sorted(maps.Values(check.IDs)), unfed)
			receivers[s.Conf.Of()] = slices.Compact(slices.Sorted(slices.Values(receivers[s.Conf.Of()])))
		}
	}
}

// ColocatedGroup returns the name of a service's colocated group, or "".
func (m *Model) ColocatedGroup(service string) string {
	if i, ok := m.at[service]; ok {
		if g := m.decide[i].Colocation(); g != nil {
			return g.Name
		}
	}
	return ""
}
