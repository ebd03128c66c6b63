package routerconf

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"rhid/internal/config"
)

// Options.Current comes from one device, so a text that is printed with it must be for that device alone.
// This file finds the device among the routers and hosts of the configuration.

// routersToPrint returns the routers that the options ask for. With Options.Current that is exactly one.
func routersToPrint(cfg *config.Config, t *text) ([]router, error) {
	o := t.options
	if o.Current == "" {
		return routersOf(cfg, o)
	}
	entries, err := entriesOfDevice(cfg, t)
	if err != nil {
		return nil, err
	}
	if o.Routers == nil {
		o.Routers = routerNames(entries)
	}
	routers, err := routersOf(cfg, o)
	if err != nil {
		return nil, err
	}
	routers = where(routers, func(r router) bool { return r.asn == entries[0].asn && r.host == entries[0].host })
	routers[0].clusterID = t.current.clusterIDOf(&routers[0])
	return routers[:1], nil
}

// entriesOfDevice returns the routers of the configuration that are the device of Options.Current.
func entriesOfDevice(cfg *config.Config, t *text) ([]router, error) {
	o := t.options.withoutSecrets()
	asked, err := routersOf(cfg, o)
	if err != nil {
		return nil, err
	}
	o.Node = ""
	o.Routers = nil
	all, err := routersOf(cfg, o)
	if err != nil {
		return nil, err
	}
	c := &t.current
	shown := c.routersShown(all)
	fitting := where(asked, func(r router) bool {
		isNewOnDevice := len(shown) == 0 || (len(asked) == 1 && slices.ContainsFunc(shown, r.mayShareDevice))
		return c.allowsAS(r.asn) && (isNewOnDevice || slices.ContainsFunc(shown, r.sharesSession))
	})
	switch {
	case len(fitting) == 0:
		return nil, wrongRouterError(c, asked, shown)
	case len(fitting) == 1 || (len(shown) > 0 && c.isOneDevice(fitting)):
		return fitting, nil
	case haveSameText(t, fitting):
		return fitting[:1], nil
	case fitting[0].host != "":
		return nil, errors.New("--current: rhid cannot tell from which node's routing daemon the file is; name the node with --node")
	}
	return nil, fmt.Errorf("--current: rhid cannot tell from which router the file is; add --router with one of %s, "+
		"or with several if they are one device", strings.Join(routerNames(fitting), ", "))
}

func wrongRouterError(c *current, asked, shown []router) error {
	names := strings.Join(routerNames(asked), " or ")
	if len(shown) > 0 {
		return fmt.Errorf("--current: the file is from router %s, not from %s; give that router's own configuration, "+
			"or name both with --router if they are one device", shown[0].title(), names)
	}
	return fmt.Errorf("--current: the file is from a router in AS %d, and %s is in AS %d; give that router's own configuration",
		c.asns[0], asked[0].name, asked[0].asn)
}

// routersShown returns the routers whose sessions or addresses the file has. The routers of one site often have the
// same neighbours, and then only the address tells them apart.
func (c *current) routersShown(all []router) []router {
	all = where(all, func(r router) bool { return c.allowsAS(r.asn) })
	addressed := where(all, c.hasAddressOf)
	return where(all, func(r router) bool {
		return c.hasAddressOf(r) || (c.hasSessionOf(r) && !slices.ContainsFunc(addressed, r.sharesPeer))
	})
}

func (c *current) allowsAS(asn uint32) bool { return len(c.asns) == 0 || slices.Contains(c.asns, asn) }

// hasAddressOf reports whether the device has one of the router's addresses, other than those that many devices have.
func (c *current) hasAddressOf(r router) bool {
	return r.host == "" && slices.ContainsFunc(r.allSessions, func(s session) bool {
		return !s.isLinkLocal() && c.addresses[s.router.Address]
	})
}

func (c *current) hasSessionOf(r router) bool {
	return slices.ContainsFunc(r.allSessions, func(s session) bool {
		if s.isFilledIn() || r.host != "" { // the address is unknown, or the same on every host
			return slices.ContainsFunc(c.peers, func(p currentPeer) bool { return p.node == s.node })
		}
		return slices.ContainsFunc(c.statements, func(have statement) bool { return have.peer == s.peer })
	})
}

// isOneDevice reports whether routers that the file shows are one device under several names, such as its IPv4 and IPv6
// addresses. Sessions of two sites do not prove that, because the device may have loaded the other site's text.
func (c *current) isOneDevice(routers []router) bool {
	for i, r := range routers {
		for _, other := range routers[:i] {
			hasBothAddresses := c.hasAddressOf(r) && c.hasAddressOf(other) && r.asn == other.asn
			if !hasBothAddresses && !r.mayShareDevice(other) {
				return false
			}
		}
	}
	return true
}

// haveSameText reports whether it makes no difference which of the routers is meant.
func haveSameText(t *text, routers []router) bool {
	texts := map[string]bool{}
	for _, r := range routers {
		r.clusterID = ""
		one := &text{dialect: t.dialect, options: t.options, current: t.current, sessionBFDOptions: true}
		one.writeBGP(one, r)
		texts[one.String()] = true
	}
	return len(texts) == 1
}

func (r *router) isSameEntry(other router) bool {
	return r.name == other.name && r.asn == other.asn && r.host == other.host
}

func (r *router) mayShareDevice(other router) bool {
	return r.host == "" && other.host == "" && r.asn == other.asn && r.site == other.site && !r.sharesPeer(other)
}

func (r *router) sharesPeer(other router) bool {
	return slices.ContainsFunc(r.allSessions, func(s session) bool {
		return slices.ContainsFunc(other.allSessions, func(o session) bool { return o.peer == s.peer })
	})
}

func (r *router) sharesSession(other router) bool {
	return slices.ContainsFunc(r.allSessions, func(s session) bool {
		return slices.ContainsFunc(other.allSessions, func(o session) bool { return o.key() == s.key() })
	})
}

func (r *router) title() string {
	if r.host != "" {
		return r.name + " on " + r.host
	}
	return r.name
}

func routerNames(routers []router) []string {
	var names []string
	for _, r := range routers {
		names = append(names, r.name)
	}
	return distinct(names)
}

// where returns the items for which keep is true.
func where[T any](items []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !keep(item) })
}

// selectOSPFDevice narrows the options to the host or the link of Options.Current. It knows a host by its router ID.
func selectOSPFDevice(t *text, hosts []host) error {
	o := &t.options
	if o.Current == "" {
		return nil
	}
	shown := where(hosts, func(h host) bool { return t.current.hasRouterID(h.routerID) })
	isAsked := func(h host) bool { return h.node == o.Node }
	switch {
	case o.Side == SideRouter && o.Node == "" && len(groupByLink(hosts)) > 1:
		return errors.New("--current is from one router, and the nodes are on several links; name a node on its link with --node")
	case o.Side == SideRouter || len(hosts) < 2:
	case o.Node != "" && len(shown) > 0 && !slices.ContainsFunc(shown, isAsked):
		return fmt.Errorf("--current: the file has the router ID of %s; give the configuration of %s", shown[0].node, o.Node)
	case o.Node == "" && len(shown) == 1:
		o.Node = shown[0].node
		o.Side = SideHost
	case o.Node == "":
		return errors.New("--current: rhid cannot tell from which device the file is; add --node NAME, and --side host or --side router")
	}
	return nil
}
