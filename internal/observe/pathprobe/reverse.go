package pathprobe

import (
	"maps"
	"net/netip"
	"slices"

	"rhid/internal/sys/async"
)

// maxReverse bounds the echo requests that a large outage sends to routers, which answer them in software.
const maxReverse = 64

// SetReverse sets the routers that get Reverse probes from each given VIP. Other VIPs keep their routers.
func (p *Prober) SetReverse(routers map[netip.Prefix][]netip.Addr) {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := &p.schedule.reverse
	all.next = 0
	all.targets = slices.DeleteFunc(all.targets, func(t *target) bool {
		wanted, replaced := routers[t.VIP]
		routerRemoved := replaced && !slices.Contains(wanted, t.Router)
		vipRemoved := p.targets[Target{VIP: t.VIP}] == nil
		ends := routerRemoved || vipRemoved
		if ends {
			p.setRate(t, Off)
		}
		return ends
	})
	for _, vip := range slices.SortedFunc(maps.Keys(routers), netip.Prefix.Compare) {
		for _, router := range routers[vip] {
			p.addReverse(Target{Kind: Reverse, VIP: vip, Router: router})
		}
	}
	async.Signal(p.wake)
}

func (p *Prober) addReverse(key Target) {
	all := &p.schedule.reverse
	vip := p.targets[Target{VIP: key.VIP}]
	exists := slices.ContainsFunc(all.targets, func(t *target) bool { return t.Target == key })
	if exists || vip == nil || len(all.targets) >= maxReverse || key.Router.BitLen() != vip.address.BitLen() {
		return
	}
	t := &target{Target: key, address: key.Router, rate: Steady}
	gateways := vip.gateways()
	for i := range gateways {
		gateways[i].Source = vip.address
	}
	t.setGateways(gateways)
	all.targets = append(all.targets, t)
	p.schedule.enqueue(t)
}

// routers returns the addresses of a VIP's gateways, to which other nodes can send Reverse probes.
// It returns none unless every gateway has a global address of the VIP's family.
func (t *target) routers() (all []netip.Addr) {
	for _, p := range t.paths {
		address := p.gateway.Address
		if !address.IsGlobalUnicast() || address.BitLen() != t.address.BitLen() {
			return nil
		}
		all = append(all, address)
	}
	return all
}
