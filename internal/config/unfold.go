package config

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"rhid/internal/config/strict"
	"rhid/internal/sys/textfile"
)

// Sharing holds the keys that unfolding removes before the configuration is decoded.
type Sharing struct {
	// rhid adds the services, nodes, sites, checks and templates of these files. A path is relative to the file that names it, and
	// may be a pattern such as `teams/*.yaml`.
	Include []string `yaml:"include"`

	// Every service gets these keys, unless it or its template sets them.
	Defaults Service `yaml:"defaults"`

	// Each entry is a named set of service keys, which a service takes over with [`services.template`](#servicestemplate).
	Templates map[string]Service `yaml:"templates"`
}

// Variables holds the values that a site or node defines for ${name}.
type Variables struct {
	// These [variables](configuration.md#defaults-templates-and-variables) replace `${name}` in any text, so that one file can serve
	// sites and nodes that differ. A site's variables apply to all its nodes, and a node's own override them.
	Vars map[string]string `yaml:"vars"`
}

// FromTemplate holds the keys with which a service uses a template.
type FromTemplate struct {
	// The service takes every key that it does not set from this entry of [`templates`](#top-level-templates).
	Template string `yaml:"template"`

	// These variables replace `${name}` in this service, including the keys that come from its template.
	Vars map[string]string `yaml:"vars"`
}

// unfolding expands the includes, templates and variables of a document before it is decoded.
type unfolding struct {
	doc  *strict.Document
	node string                       // the node that reads the document
	read func(string) ([]byte, error) // nil if includes are not allowed
	seen []string                     // files included so far

	defined map[string]bool // names in the vars of any site, node or service
	nodes   []place         // set by variables
}

// isMap reports whether n is a mapping, and records an error if not.
func (u *unfolding) isMap(n *strict.Node, p strict.Path) bool {
	if n.Kind != strict.Map {
		u.doc.ErrorAt(n, p, "must be a mapping, not %s", n.Kind)
	}
	return n.Kind == strict.Map
}

// include merges the files that a file includes. Each may be included only once.
func (u *unfolding) include(file string, n *strict.Node) *strict.Node {
	list := n.Get("include")
	n = n.With("include", nil)
	u.seen = append(u.seen, filepath.Clean(file))
	if list == nil {
		return n
	}
	if list.Kind != strict.List {
		u.doc.ErrorAt(list, strict.Path{"include"}, "must be a list of files, not %s", list.Kind)
	}
	for i, item := range list.Items {
		p := strict.Path{"include", i}
		for _, name := range u.files(file, item, p) {
			if slices.Contains(u.seen, name) {
				u.doc.ErrorAt(item, p, "%s is part of the configuration already", name)
				continue
			}
			data, err := textfile.ReadWith(name, u.read)
			if err != nil {
				u.doc.ErrorAt(item, p, "%v", err)
				continue
			}
			if more := u.doc.Add(name, data); more != nil && u.isMap(more, nil) {
				n = u.join(n, u.include(name, more))
			}
		}
	}
	return n
}

// files expands an item of include, relative to the file that contains it.
func (u *unfolding) files(file string, item *strict.Node, p strict.Path) []string {
	switch {
	case u.read == nil:
		u.doc.ErrorAt(item, p, "includes are not available here")
		return nil
	case item.Text == "":
		u.doc.ErrorAt(item, p, "must be the path of a file")
		return nil
	}
	name := item.Value()
	if !filepath.IsAbs(name) {
		name = filepath.Join(filepath.Dir(file), name)
	}
	if !strings.Contains(name, "*") {
		return []string{filepath.Clean(name)}
	}
	names, err := filepath.Glob(name)
	if err != nil {
		u.doc.ErrorAt(item, p, "%q: %v", name, err)
	}
	return names
}

// join merges an included file: it concatenates lists, checks and templates.
func (u *unfolding) join(n, more *strict.Node) *strict.Node {
	for _, f := range more.Fields {
		own := n.Get(f.Key)
		p := strict.Path{f.Key}
		grows := f.Key == "checks" || f.Key == "templates"
		switch {
		case own == nil:
			n = n.With(f.Key, f.Value)
		case own.Kind == strict.List && f.Value.Kind == strict.List:
			n = n.With(f.Key, own.Append(f.Value.Items...))
		case own.Kind == strict.Map && f.Value.Kind == strict.Map && grows:
			for _, c := range f.Value.Fields {
				if first := own.Get(c.Key); first != nil {
					u.doc.ErrorAt(c.Value, p.With(c.Key), "is in line %d of %s, too", first.Line, first.File)
				}
			}
			n = n.With(f.Key, own.Over(f.Value))
		default:
			u.doc.ErrorAt(f.Value, p, "is in line %d of %s, too, and can be in one file only", own.Line, own.File)
		}
	}
	return n
}

// services completes each service from its template and the defaults, and substitutes its variables.
func (u *unfolding) services(root *strict.Node) *strict.Node {
	templates, defaults := root.Get("templates"), root.Get("defaults")
	root = root.With("templates", nil).With("defaults", nil)
	if templates == nil || !u.isMap(templates, strict.Path{"templates"}) {
		templates = new(strict.Node)
	}
	sets := []*strict.Node{defaults}
	for _, f := range templates.Fields {
		sets = append(sets, f.Value)
	}
	for _, set := range sets {
		if set != nil && set.Kind != strict.Map {
			u.doc.ErrorAt(set, nil, "templates and defaults are mappings of a service's keys, not %s", set.Kind)
		} else if set != nil && set.Get("template") != nil {
			u.doc.ErrorAt(set.Get("template"), nil, "templates and defaults cannot inherit from a template")
		}
	}
	list := root.Get("services")
	if list == nil || list.Kind != strict.List {
		return root
	}
	budget := new(strict.Budget)
	fits := true
	list = list.Each(func(i any, s *strict.Node) *strict.Node {
		if fits {
			s = u.complete(strict.Path{"services", i}, s, templates).Over(defaults, "check")
			fits = u.doc.WithinLimits(budget, s, strict.Path{"services"}, "templates")
		}
		return s
	})
	if !fits {
		return root.With("services", nil)
	}
	return root.With("services", list.Each(func(i any, s *strict.Node) *strict.Node {
		p := strict.Path{"services", i}
		vars := u.vars(s, p)
		return u.doc.Fill(s.With("vars", nil).With("template", nil), p, vars, nil)
	}))
}

func (u *unfolding) complete(p strict.Path, s, templates *strict.Node) *strict.Node {
	name := s.Get("template")
	if name == nil {
		return s
	}
	if t := templates.Get(name.Value()); t != nil {
		return s.Over(t, "check")
	}
	u.doc.ErrorAt(name, p.With("template"), "there is no template %q%s", name.Text, strict.DidYouMean(name.Text, templates.Keys()))
	return s
}

func (u *unfolding) vars(of *strict.Node, p strict.Path) *strict.Node {
	vars := of.Get("vars")
	if vars == nil {
		return &strict.Node{Kind: strict.Map, Place: of.Place}
	}
	u.isMap(vars, p.With("vars"))
	for _, f := range vars.Fields {
		u.defined[f.Key] = true
		at := p.With("vars", f.Key)
		k := f.Value.Kind
		switch {
		case k == strict.Null:
			u.doc.ErrorAt(f.Value, at, "has no value; give it one or leave the key out")
		case k == strict.Map || k == strict.List:
			u.doc.ErrorAt(f.Value, at, "must be a text or a number, not %s", k)
		case p[0] != "services" && strict.HasVariables(f.Value.Text):
			u.doc.ErrorAt(f.Value, at, "a variable cannot refer to other variables")
		}
	}
	return vars
}

// place is a site or node with the variables in its scope.
type place struct {
	name, site string
	vars       *strict.Node
}

func placeName(p *place) string { return p.name }

// variables substitutes the variables of nodes and sites. It returns the document before and after the substitution,
// both without the definitions.
//
// A node's entry uses the node's own variables. The entry of another site uses those of that site's first node.
// Everything else uses the variables of the node that reads the file.
func (u *unfolding) variables(root *strict.Node) (written, filled *strict.Node) {
	places := map[string][]place{}
	written = root
	budget := new(strict.Budget)
	for _, key := range []string{"sites", "nodes"} {
		if list := root.Get(key); list != nil && list.Kind == strict.List {
			for i, n := range list.Items {
				pl := place{vars: u.vars(n, strict.Path{key, i})}
				pl.name = scalarAt(n, "name")
				pl.site = scalarAt(n, "site")
				if s, ok := named(places["sites"], pl.site, placeName); key == "nodes" && ok {
					pl.vars = pl.vars.Over(s.vars)
				}
				if !u.doc.WithinLimits(budget, pl.vars, strict.Path{key}, "variables") {
					return root, root
				}
				places[key] = append(places[key], pl)
			}
			written = written.With(key, list.Each(func(_ any, n *strict.Node) *strict.Node { return n.With("vars", nil) }))
		}
	}
	u.nodes = places["nodes"]
	reader := &place{vars: &strict.Node{Kind: strict.Map}}
	if nodes := places["nodes"]; len(nodes) > 0 {
		all := names(nodes, placeName)
		addressOf := func(i int) netip.Addr { return addressIn(root.Get("nodes").Items[i], nodes[i].vars) }
		reader = &nodes[0]
		if name, err := findNode(all, u.node, addressOf, ownAddresses); err == nil {
			reader = &nodes[slices.Index(all, name)]
		}
	}
	return written, written.Each(func(step any, n *strict.Node) *strict.Node {
		p := strict.Path{step}
		if (step != "nodes" && step != "sites") || n.Kind != strict.List {
			return u.fill(n, p, reader)
		}
		return n.Each(func(i any, item *strict.Node) *strict.Node {
			pl := &places[step.(string)][i.(int)]
			if step == "sites" {
				pl = readerOf(pl, reader, places["nodes"])
			}
			return u.fill(item, p.With(i), pl)
		})
	})
}

// readerOf returns the node whose variables apply to a site's entry.
func readerOf(site, reader *place, nodes []place) *place {
	if reader.site == site.name {
		return reader
	}
	if i := slices.IndexFunc(nodes, func(n place) bool { return n.site == site.name }); i >= 0 {
		return &nodes[i]
	}
	return site
}

func (u *unfolding) fill(n *strict.Node, p strict.Path, of *place) *strict.Node {
	return u.doc.Fill(n, p, of.vars, func(at strict.Path, name string) string {
		if isCommandArgument(at) && !u.defined[name] {
			return "" // a shell variable, such as ${HOME}
		}
		return fmt.Sprintf("%q has no variable %q%s; $${%s} is the literal text",
			of.name, name, strict.DidYouMean(name, of.vars.Keys()), name)
	})
}

// isCommandArgument reports whether p is an item of the command of an exec check or a notification.
func isCommandArgument(p strict.Path) bool {
	if len(p) < 2 {
		return false
	}
	_, isItem := p[len(p)-1].(int)
	return isItem && p[len(p)-2] == "command"
}

// scalarAt returns the text of a mapping's key, or "" if the key is absent.
func scalarAt(n *strict.Node, key string) string {
	if v := n.Get(key); v != nil {
		return v.Value()
	}
	return ""
}
