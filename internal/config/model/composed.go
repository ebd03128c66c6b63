package model

import (
	"time"

	"rhid/checks"
	"rhid/internal/config"
)

// Composed is a composition of checks outside of a service's own health: in a link, in overload or in a penalty.
type Composed struct {
	term checks.Term
	pool checks.Pool
	ids  map[string][]string // by check name: one ID for each of a link's addresses, or one for the node
}

// Start returns the state that Judge keeps between calls, which the two thresholds of a score need. The state
// continues from previous, which is the state of an earlier model, or nil.
func (c *Composed) Start(previous *checks.Composition) *checks.Composition {
	state := checks.NewComposition(c.term, c.pool)
	if previous != nil {
		state.Inherit(previous)
	}
	return state
}

// Judge combines the states of the checks. The argument state comes from Start.
func (c *Composed) Judge(state *checks.Composition, of func(id string) checks.Member) checks.Outcome {
	return state.Judge(func(check string, server int) checks.Member { return of(c.ids[check][max(server, 0)]) }, time.Time{})
}

// addComposed creates the checks of a composition without targets of its own, and shares those that exist already.
// It also returns their IDs.
func (m *Model) addComposed(ref config.CheckRef, specs map[string]bool) (*Composed, []string, error) {
	owner := &Service{Conf: &config.Service{Check: ref}}
	if err := m.addChecks(owner, specs); err != nil {
		return nil, nil, err
	}
	return &Composed{term: owner.Term, ids: owner.ids}, owner.Members, nil
}
