package routerconf

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"rhid/internal/config"
)

// This file chooses the language of each end of an OSPF link, if Options.For does not name one.

// hostDaemon returns the routing daemon that runs beside rhid. The file states it as the source of read-back.
func hostDaemon(cfg *config.Config) string {
	if from := cfg.Kernel.Readback.From; len(from) == 1 {
		return from[0]
	}
	return FRR
}

// routerVendorOf returns what the routers of a node run.
func routerVendorOf(cfg *config.Config, node string, o Options) string {
	cfg, _ = o.asReadBy(cfg, node)
	return cmp.Or(o.RouterVendor, cfg.OSPFLinkOf(node).RouterVendor, FRR)
}

// writeForStatedSoftware prints the hosts' side for their routing daemon, and the routers' side for each site's vendor.
func writeForStatedSoftware(cfg *config.Config, o Options) (string, error) {
	parts := partsBySoftware(cfg, o)
	if len(parts) > 1 && o.Current != "" {
		return "", errors.New("--current is from one device; add --node NAME, and --side host or --side router")
	}
	var all strings.Builder
	for _, part := range parts {
		text, err := Write(cfg, part)
		if err != nil {
			return "", err
		}
		all.WriteString(text)
	}
	return all.String(), nil
}

// partsBySoftware divides what the options ask for into parts that have one language each.
func partsBySoftware(cfg *config.Config, o Options) []Options {
	var vendors []string
	for _, n := range cfg.Nodes {
		if (o.Node == "" || n.Name == o.Node) && len(familiesViaKernel(cfg, n.Name)) > 0 {
			vendors = append(vendors, routerVendorOf(cfg, n.Name, o))
		}
	}
	vendors = distinct(vendors)
	hosts := o
	hosts.For = hostDaemon(cfg)
	isOneLanguage := len(vendors) == 0 || slices.Equal(vendors, []string{hosts.For})
	onlyHostsMatter := o.Side == SideHost || (o.Removals && o.Side != SideRouter)
	if isOneLanguage || onlyHostsMatter {
		return []Options{hosts}
	}
	var parts []Options
	if o.Side != SideRouter {
		hosts.Side = SideHost
		parts = append(parts, hosts)
	}
	for _, vendor := range vendors {
		routers := o
		routers.For = vendor
		routers.Side = SideRouter
		routers.onlyOwnRouters = true
		parts = append(parts, routers)
	}
	return parts
}

// printsLinkOf reports whether the text is for a node's link, as far as the vendor of its routers decides that.
func (o *Options) printsLinkOf(cfg *config.Config, node string) bool {
	return !o.onlyOwnRouters || routerVendorOf(cfg, node, *o) == o.For
}
