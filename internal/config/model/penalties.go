package model

// Penalty is a check whose failure lowers this node's preference.
type Penalty struct {
	Name, ID string
	Weight   int
}

// addPenalties adds those checks to a service's own. specs has the IDs that exist already.
func (m *Model) addPenalties(s *Service, specs map[string]bool) error {
	conf := s.Conf.PenaltyOwner()
	if conf == nil {
		return nil
	}
	owner := &Service{Name: conf.Name, Conf: conf}
	if err := m.addChecks(owner, specs); err != nil {
		return err
	}
	for _, ref := range conf.Check.Group.All {
		id := owner.Check(ref.Name, -1)
		s.Penalties = append(s.Penalties, Penalty{Name: ref.Name, ID: id, Weight: s.Conf.Preference.Penalties[ref.Name]})
	}
	s.Members = union(s.Members, owner.Members)
	return nil
}
