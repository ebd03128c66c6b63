package pathprobe

import (
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// Gateways are resolved again after gatewayLifetime, or after gatewayRetry while a gateway is missing or suspect.
const (
	gatewayLifetime = 30 * time.Second
	gatewayRetry    = time.Second
)

// egressTable caches the gateways of the VIPs.
type egressTable struct {
	groups     []*egressGroup
	byKey      map[string]*egressGroup
	resolvedAt time.Time
	stale      bool
}

// egressGroup is the VIPs that share an address family and routers, and therefore their gateways.
type egressGroup struct {
	first      netip.Prefix // its lowest VIP
	gateways   []Gateway
	forwarding forwarding

	testsGateway bool // The tests of the host's gateway compare it with this group's routers.
}

// regroup sorts the VIPs into groups. A group that existed before keeps what is known of its forwarding.
func (e *egressTable) regroup(vips []*target, settings Settings) {
	previous := e.byKey
	byKey := map[string]*egressGroup{}
	*e = egressTable{byKey: byKey}
	for _, t := range vips {
		key := fmt.Sprint(t.address.Is4(), settings.VIPs[t.VIP].Routers, settings.VIPs[t.VIP].IGP)
		if byKey[key] == nil {
			byKey[key] = &egressGroup{first: t.VIP}
			if old := previous[key]; old != nil {
				byKey[key].forwarding = old.forwarding
			}
			e.groups = append(e.groups, byKey[key])
		}
		t.group = byKey[key]
	}
}

// uplinkAddress is where peers can reach this node through the routers.
func (e *egressTable) uplinkAddress() netip.Addr {
	for _, group := range e.groups {
		if len(group.gateways) > 0 {
			return group.gateways[0].Source
		}
	}
	return netip.IPv6Unspecified()
}

// gatewaysTo returns the gateways for the address of an uplink or a router.
func (e *egressTable) gatewaysTo(address netip.Addr) []Gateway {
	for _, group := range e.groups {
		if len(group.gateways) > 0 && group.first.Addr().BitLen() == address.BitLen() {
			return group.gateways
		}
	}
	return nil
}

// refreshGateways resolves the gateways again if that is due. It asks the
// network without holding the lock, so that answers are not delayed.
func (p *Prober) refreshGateways(now time.Time) {
	p.mu.Lock()
	age := now.Sub(p.egress.resolvedAt)
	groups := p.egress.groups
	settings := p.settings
	due := age >= gatewayLifetime || (p.egress.stale && age >= gatewayRetry)
	if due {
		p.egress.resolvedAt = now
		p.egress.stale = false
	}
	p.mu.Unlock()
	if !due {
		return
	}
	for _, group := range groups {
		p.refreshGroup(group, settings)
	}
}

func (p *Prober) refreshGroup(group *egressGroup, settings Settings) {
	gateways, complete := p.opts.Network.Gateways(group.first, settings)
	needsFallback := p.needsFallback(group)
	var fallback []Gateway
	if network, ok := p.opts.Network.(FallbackNetwork); ok && (needsFallback || group.testsGateway) {
		var resolved bool
		fallback, resolved = network.FallbackGateways(group.first, settings)
		complete = complete && resolved
	}
	if needsFallback {
		gateways = withFallback(gateways, fallback)
	}
	p.updateGroup(group, gateways, complete)
	p.updateWaysOut(group, fallback)
}

func (p *Prober) needsFallback(group *egressGroup) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return group.forwarding == forwardingDoubted
}

func (p *Prober) updateGroup(group *egressGroup, gateways []Gateway, complete bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.egress.stale = p.egress.stale || !complete
	// A router that has lost its routes, or its link, is still the way out: probes through it are lost, not unknown.
	if len(gateways) == 0 || slices.Equal(gateways, group.gateways) {
		return
	}
	group.gateways = gateways
	p.setUplink(p.opts.Self, p.egress.uplinkAddress())
	if t := p.targets[p.ipv6SelfTest()]; t != nil && group.first.Addr().Is6() {
		t.address = p.egress.gatewaysTo(group.first.Addr())[0].Source
	}
	for _, t := range p.targets {
		if t.group == group {
			p.setGateways(t, gateways)
		} else if t.Kind == ToUplink || t.Kind == ToRouter {
			p.setGateways(t, p.egress.gatewaysTo(t.address))
		}
	}
}

func (p *Prober) setUplink(node string, address netip.Addr) {
	t := p.targets[Target{Kind: ToUplink, Node: node}]
	if t != nil && address.IsGlobalUnicast() && t.address != address {
		t.address = address
		p.setGateways(t, p.egress.gatewaysTo(address))
	}
}

func (p *Prober) setGateways(t *target, gateways []Gateway) {
	t.setGateways(gateways)
	p.updateResult(t)
}
