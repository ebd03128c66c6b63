package services

import "slices"

// failGroup fails each member on f.Node or, without one, where it is active: on its active nodes,
// or in their whole site if the group is colocated.
func (in Inputs) failGroup(f Failure) {
	for i, s := range in.Services {
		if !s.inGroup(f.Name) {
			continue
		}
		colocated := s.Colocation() != nil && s.Colocation().Name == f.Name
		for _, n := range in.Nodes {
			active := slices.ContainsFunc(in.Nodes, func(other Node) bool {
				together := other.Name == n.Name || (colocated && other.Site == n.Site)
				return together && in.Views[other.Name].Services[s.Name].Announcing
			})
			fails := f.Node == n.Name || (f.Node == "" && active)
			if states := in.Views[n.Name].Services; states != nil && fails {
				failService(states, in.Services[i:i+1], s.Name)
			}
		}
	}
}

func (o *Outlook) addPlacement(p *Placement) {
	if p != nil && !slices.Contains(o.Groups, *p) {
		o.Groups = append(o.Groups, *p)
	}
}
