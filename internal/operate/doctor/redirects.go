package doctor

import (
	"net/netip"
	"slices"
	"time"

	"rhid/internal/config"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/sockets"
)

// redirectAlarm is how long a redirect keeps the alarm raised. Routers stop repeating a redirect, so the absence
// of new ones does not prove a repair.
const redirectAlarm = time.Hour

// checkRedirects finds a router whose ICMP redirects tell the clients on its link to send directly to a node.
// Those clients stay with that node after the VIP has moved.
func (h *Host) checkRedirects(r *report) {
	if h.Redirect == nil {
		return
	}
	const roomForClients = 2 // more host bits than a point-to-point link has
	router := h.Redirect.Router
	via := h.findUplinks(routeTables{})
	addresses, _ := hostnet.ReadAddresses() //nolint:errcheck // an interrupted list is still of use
	var subnets []netip.Prefix
	for i := range addresses {
		p := addresses[i].Prefix
		mayHaveClients := p.Addr().BitLen()-p.Bits() > roomForClients && !p.Addr().IsLinkLocalUnicast()
		if via[addresses[i].Link] != nil && p.Addr().BitLen() == router.BitLen() && mayHaveClients {
			subnets = append(subnets, p)
		}
	}
	if len(subnets) == 0 {
		return
	}
	const correction = "rhid config router | grep -i redirect # apply that on the router, then restart rhid to clear this"
	const evidence = "router %s sends ICMP redirects (last at %s), so %s would stay with a node for minutes after its VIP has moved"
	at := h.Redirect.At.Format(time.RFC3339)
	if client := h.findClientIn(subnets); client.IsValid() && time.Since(h.Redirect.At) < redirectAlarm {
		r.problem("redirects", correction, evidence, router, at, "the clients on this link").Alarm = true
	} else {
		r.warn("redirects", correction, evidence, router, at, "any client on this link")
	}
}

// findClientIn returns a host of some subnets that has a connection to a VIP, or has just had one.
func (h *Host) findClientIn(subnets []netip.Prefix) (client netip.Addr) {
	_ = sockets.EachTCP(sockets.Connected|sockets.Closed, func(s sockets.Socket) { //nolint:errcheck // checkListeners reports it
		remote := s.Remote.Addr()
		onLink := slices.ContainsFunc(subnets, func(p netip.Prefix) bool { return p.Contains(remote) && p.Addr() != remote })
		isNode := func(n config.Node) bool { return n.Address == remote }
		if onLink && remote != h.Redirect.Router && !slices.ContainsFunc(h.Model.Config.Nodes, isNode) && h.isVIP(s.Local.Addr()) {
			client = remote
		}
	})
	return client
}
