package model

import (
	"fmt"
	"slices"

	"rhid/checks"
	"rhid/internal/config"
)

// Effects of a link that is down, as in its configuration.
const (
	EffectDown    = "down"
	EffectStandby = "standby"
)

// Link is a path that this node depends on.
type Link struct {
	Conf    config.Link
	Members []string // IDs of its checks, one for each check and address
	Load    string   // ID of its load check, or ""

	composed Composed
}

// Start is Composed.Start for the link's checks.
func (k *Link) Start(previous *checks.Composition) *checks.Composition {
	return k.composed.Start(previous)
}

// Judge combines the states of a link's checks. The argument state comes from Start.
func (k *Link) Judge(state *checks.Composition, of func(id string) checks.Member) checks.Outcome {
	if k.Conf.Check.Group != nil {
		return k.composed.Judge(state, of)
	}
	var out checks.Outcome
	if len(k.Members) == 1 {
		only := of(k.Members[0])
		out = checks.Outcome{State: only.State, Detail: only.Why}
	} else {
		out = k.composed.Judge(state, of)
	}
	out.Blame = k.composed.term.Of[0].Dependency
	return out
}

func (m *Model) addLinks() error {
	for _, conf := range m.Config.LinksOf(m.Self.Name) {
		link, err := m.newLink(conf)
		if err == nil && conf.Load != nil {
			err = m.addLoadCheck(link)
		}
		if err != nil {
			return fmt.Errorf("link %s: %w", conf.Name, err)
		}
		m.Links = append(m.Links, link)
	}
	return nil
}

func (m *Model) addLoadCheck(link *Link) error {
	check := m.Config.CheckOfRef(link.Conf.Load)
	spec, err := m.newSpec("load:"+link.Conf.Name, check, check.Address, "")
	if err != nil {
		return err
	}
	link.Load = spec.ID
	m.Specs = append(m.Specs, spec)
	return nil
}

// newLink builds a link. It treats the addresses like a service's servers: each address must satisfy the check or the
// composition by itself.
func (m *Model) newLink(conf config.Link) (*Link, error) {
	link := &Link{Conf: conf, composed: Composed{ids: map[string][]string{}}}
	owner := &config.Service{Name: conf.Name, Check: conf.Check}
	isComposed := conf.Check.Group != nil
	perAddress := map[string]bool{}
	for _, leaf := range m.Config.Leaves(owner) {
		name := "link:" + conf.Name
		if isComposed {
			name += ":" + leaf.Name
		}
		if len(conf.Addresses) > 0 && (!isComposed || leaf.Check.NeedsTarget() != checks.TargetNone) {
			perAddress[leaf.Name] = true
			leaf.Targets = conf.Addresses
		}
		if err := m.addLinkCheck(link, name, leaf); err != nil {
			return nil, err
		}
	}
	link.composed.pool.Low = conf.MinHealthy
	for _, address := range conf.Addresses {
		link.composed.pool.Servers = append(link.composed.pool.Servers, checks.Server{ID: m.OwnTarget(address)})
	}
	term, _ := m.compositionOf(owner)
	switch {
	case !isComposed:
		term = checks.Term{Op: checks.OpPool, Of: []checks.Term{term}}
	case len(perAddress) > 0:
		term = checks.Pooled(term, perAddress)
	}
	link.composed.term = term
	return link, nil
}

// addLinkCheck creates one check of a link for each of its targets. No service shares them, because the link's window
// evaluates their results.
func (m *Model) addLinkCheck(link *Link, name string, leaf config.Leaf) error {
	for _, target := range leaf.Targets {
		spec, err := m.newSpec(name, leaf.Check, target, "")
		if err != nil {
			return err
		}
		spec.Rules.Link = link.Conf.Rule(leaf.Check)
		link.composed.ids[leaf.Name] = append(link.composed.ids[leaf.Name], spec.ID)
		if !slices.Contains(link.Members, spec.ID) { // self may be one of the other addresses
			link.Members = append(link.Members, spec.ID)
			m.Specs = append(m.Specs, spec)
		}
	}
	return nil
}

// addOverload creates the overload check. specs has the IDs that exist already, since a service may use it too.
func (m *Model) addOverload(specs map[string]bool) (err error) {
	ref := m.Config.Overload
	if ref == nil {
		return nil
	}
	if ref.Group != nil {
		m.Overload = "overload:composed"
		m.ComposedOverload, _, err = m.addComposed(*ref, specs)
		return err
	}
	name := ref.Name
	if ref.Inline != nil {
		name = "overload"
		if _, isService := m.Config.Service(name); isService || m.Config.Checks[name] != nil {
			name = "overload:inline" // the plain name would select that other check
		}
	}
	check := m.Config.CheckOfRef(ref)
	spec, err := m.newSpec(name, check, check.Address, "")
	if err != nil {
		return err
	}
	m.Overload = spec.ID
	if !specs[spec.ID] {
		m.Specs = append(m.Specs, spec)
	}
	return nil
}
