package model

import (
	"fmt"
	"reflect"
	"slices"

	"rhid/announce"
	"rhid/announce/bgp"
	"rhid/checks"
	"rhid/services"
)

// Changes describes how a reload from m to next affects sessions, checks and VIPs. It
// excludes the moves that the election makes.
func (m *Model) Changes(next *Model) []services.Change {
	var out []services.Change
	add := func(kind services.ChangeKind, name, effect string) {
		out = append(out, services.Change{Kind: kind, Name: name, Effect: effect})
	}
	compare(m.neighbours(), next.neighbours(), func(n bgp.Neighbour) string { return n.Address.String() }, bgp.Neighbour.SameSession,
		func(n bgp.Neighbour, what string) {
			add(services.ChangeSession, fmt.Sprintf("%s (%s)", n.Name, n.Address), what)
		})
	compare(m.Specs, next.Specs, func(s checks.Spec) string { return s.ID }, sameCheck,
		func(s checks.Spec, what string) { add(services.ChangeCheck, s.ID, what) })
	sameVIP := func(a, b *announce.VIP) bool { return reflect.DeepEqual(a, b) }
	compare(m.vipsOf(m), next.vipsOf(m), func(v *announce.VIP) string { return v.Prefix.String() }, sameVIP,
		func(v *announce.VIP, what string) { add(services.ChangeVIP, v.Prefix.String()+" of "+v.Service, what) })
	return out
}

// ChangedChecks returns the checks that next adds or changes.
func (m *Model) ChangedChecks(next *Model) []checks.Spec {
	old := make(map[string]checks.Spec, len(m.Specs))
	for _, spec := range m.Specs {
		old[spec.ID] = spec
	}
	return slices.DeleteFunc(slices.Clone(next.Specs), func(spec checks.Spec) bool { return sameCheck(old[spec.ID], spec) })
}

// compare calls tell for each element that was added, removed or changed between two lists, matched by key.
func compare[T any](old, now []T, key func(T) string, same func(a, b T) bool, tell func(T, string)) {
	for _, o := range old {
		i := slices.IndexFunc(now, func(n T) bool { return key(n) == key(o) })
		switch {
		case i < 0:
			tell(o, "ends")
		case !same(o, now[i]):
			tell(now[i], "changes")
		}
	}
	for _, n := range now {
		if !slices.ContainsFunc(old, func(o T) bool { return key(o) == key(n) }) {
			tell(n, "is new")
		}
	}
}

func (m *Model) neighbours() []bgp.Neighbour {
	if m.BGP == nil {
		return nil
	}
	return m.BGP.Neighbours
}

func sameCheck(a, b checks.Spec) bool {
	return a.Key == b.Key && a.Timing == b.Timing && a.Rules == b.Rules
}

// vipsOf returns the VIPs as this node would announce them, with the communities that identify the node in the model
// labelled. Those follow the list of nodes, and their change affects no client.
func (m *Model) vipsOf(labelled *Model) []*announce.VIP {
	relabelled := *m
	relabelled.Self.ID = labelled.Self.ID
	relabelled.Nodes = labelled.Nodes
	var out []*announce.VIP
	for _, original := range m.Services {
		s := *original
		s.model = &relabelled
		out = append(out, s.Wanted(RouteAction{Action: announce.Announce})...)
	}
	return out
}
