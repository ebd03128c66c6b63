package model

import (
	"maps"
	"slices"
)

// Penalty is a check whose failure lowers this node's preference.
type Penalty struct {
	Name     string
	ID       string    // of a single check
	Composed *Composed // set in place of ID for a composition
	Weight   int
}

// addPenalties adds the checks of a service's penalties to its own checks. specs has the IDs that exist already.
func (m *Model) addPenalties(s *Service, specs map[string]bool) error {
	if s.Conf.Preference == nil {
		return nil
	}
	weights := s.Conf.Preference.Penalties
	for _, name := range slices.Sorted(maps.Keys(weights)) {
		ref := m.Config.RefTo(name)
		composed, ids, err := m.addComposed(ref, specs)
		if err != nil {
			return err
		}
		penalty := Penalty{Name: name, Weight: weights[name]}
		if ref.Group == nil {
			penalty.ID = ids[0]
		} else {
			penalty.Composed = composed
		}
		s.Penalties = append(s.Penalties, penalty)
		s.Members = union(s.Members, ids)
	}
	return nil
}
