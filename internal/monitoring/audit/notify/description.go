package notify

import (
	"cmp"
	"strings"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/sys/prose"
)

// Descriptions are the operator's texts for services, nodes and sites, by name.
type Descriptions struct{ Services, Nodes, Sites map[string]string }

// DescriptionsOf collects them from a configuration.
func DescriptionsOf(cfg *config.Config) *Descriptions {
	d := &Descriptions{Services: map[string]string{}, Nodes: map[string]string{}, Sites: map[string]string{}}
	for _, service := range cfg.Parts() {
		d.Services[service.Name] = service.Description
	}
	for _, node := range cfg.Nodes {
		d.Nodes[node.Name] = node.Description
	}
	for _, site := range cfg.Sites {
		d.Sites[site.Name] = site.Description
	}
	return d
}

func (n *Notifier) describe(a *Alert) {
	if n.Descriptions == nil {
		return
	}
	node := a.Host
	if a.Name == control.AlarmNodeDead || a.Name == control.AlarmNodeAbsent || a.Name == "node" {
		node = cmp.Or(a.Subject, node)
	}
	d := n.Descriptions()
	a.ServiceDescription = d.Services[a.Service]
	a.NodeDescription = d.Nodes[node]
	a.SiteDescription = d.Sites[n.Sites[node]]
}

// Description joins the alert's descriptions into one line.
func (a Alert) Description() string {
	return strings.Join(strings.Fields(prose.Join(", ", a.ServiceDescription, a.NodeDescription, a.SiteDescription)), " ")
}
