package web

import "rhid/internal/api/control"

func (e exposition) groups(all []control.Group) {
	site := e.gauge("group_site", "Elected site of a colocated group. Always 1.", "group", "site")
	split := e.gauge("group_split", "Whether no site can serve all members of a colocated group.", "group")
	for _, g := range all {
		if g.Site != "" {
			site.set(1, g.Name, g.Site)
		}
		if g.Colocated {
			split.set(boolValue(g.Split != ""), g.Name)
		}
	}
}
