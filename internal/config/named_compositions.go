package config

import "rhid/internal/config/strict"

// RefTo returns the reference that a name in checks stands for: the name itself, or its composition.
func (c *Config) RefTo(name string) CheckRef {
	if check := c.Checks[name]; check != nil && check.Group != nil {
		return CheckRef{Group: check.Group}
	}
	return CheckRef{Name: name}
}

// expandCompositions replaces the names of compositions with the compositions, so that no later stage meets one.
func (c *Config) expandCompositions() {
	expand := func(root *CheckRef) {
		if root == nil {
			return
		}
		root.each(func(r *CheckRef) {
			if r.Name != "" {
				*r = c.RefTo(r.Name)
			}
		})
	}
	expandLinks := func(links []Link) {
		for i := range links {
			expand(&links[i].Check)
			expand(links[i].Load)
		}
	}
	expand(c.Overload)
	for i := range c.Sites {
		expandLinks(c.Sites[i].Links)
	}
	for i := range c.Nodes {
		expandLinks(c.Nodes[i].Links)
	}
	for i := range c.Services {
		expand(&c.Services[i].Check)
	}
	for i := range c.Groups {
		expand(c.Groups[i].Check)
	}
}

// namedComposition validates a composition in checks. Whether its checks have targets depends on where it is used.
// It cannot name another composition, which rules out cycles.
func (v *validator) namedComposition(p strict.Path, g *Group) {
	ref := CheckRef{Group: g}
	ref.each(func(r *CheckRef) {
		v.refuse(v.cfg.RefTo(r.Name).Group != nil, p, "%q is a composition too; write its content here in place of its name", r.Name)
	})
	v.reference(p, &Service{Check: ref, Servers: new(Servers)}, &ref, 1)
}
