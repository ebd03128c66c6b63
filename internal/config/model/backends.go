package model

import (
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"

	"rhid/announce/bfd"
	"rhid/announce/bgp"
	"rhid/announce/kernel"
	"rhid/announce/kernel/readback"
	"rhid/internal/config"
)

// Backends are the settings of the backends that announce routes.
type Backends struct {
	Kernel kernel.Settings
	BGP    *bgp.Settings // nil when no service of this node is, or was, announced over BGP
	Peers  []bfd.Peer    // BFD sessions with the neighbours
}

// ViaKernel reports whether a service of this node is announced as a kernel route.
func (b *Backends) ViaKernel() bool { return len(b.Kernel.Routed) > 0 }

// Besides returns b extended with the VIPs of an earlier configuration, which must still be withdrawn
// gracefully.
func (b Backends) Besides(old Backends) Backends {
	b.Kernel.VIPs = union(old.Kernel.VIPs, b.Kernel.VIPs)
	b.Kernel.Routed = union(old.Kernel.Routed, b.Kernel.Routed)
	if b.BGP != nil {
		set := *b.BGP
		set.Allowed = union(old.BGP.Allowed, set.Allowed)
		b.BGP = &set
	}
	return b
}

func union[T comparable](a, b []T) []T {
	out := slices.Clone(a)
	for _, x := range b {
		if !slices.Contains(out, x) {
			out = append(out, x)
		}
	}
	return out
}

func (m *Model) kernel() kernel.Settings {
	c := &m.Config.Kernel
	settings := kernel.Settings{
		Protocol: c.Protocol, Table: c.Table, NextHop: c.NextHop, Tiers: c.Tiers, Devices: c.TierDevices, TakeoverTier: c.TakeoverTier,
		Label: m.Config.VIP.Label, VIPs: m.vips(""), Routed: m.vips(ViaKernel),
		Spacing: c.Spacing, Lease: c.Lease, LeaseSource: kernel.NotifiesSourceRemoval(), VRF: string(m.VRF),
		Readback: readback.Settings{
			From: m.readbackSources(), Interval: c.Readback.Interval, FRRDirectory: c.Readback.FRRDirectory, BIRDSocket: c.Readback.BIRDSocket,
			VRF: string(m.VRF),
		},
	}
	// A stalled daemon must not lose its routes sooner than lost path probes would move the clients. Without path probes,
	// loss_time has no meaning.
	if cluster := &m.Config.Cluster; cluster.PathProbes && len(m.Config.Nodes) > 1 {
		settings.LeaseTimeout = cluster.LossTime
	}
	return settings
}

func (m *Model) addBGP() error {
	allowed := m.vips(ViaBGP)
	if len(allowed) == 0 && !m.extra.Speaks {
		return nil
	}
	set := &bgp.Settings{
		ASN: m.Self.ASN, RouterID: m.Self.RouterID, Port: m.Config.BGP.Port,
		ListenAddresses: m.listenAddresses(), NodeID: m.Self.ID, NodeTag: bgp.NodeTag(m.Self.Name),
		Allowed: allowed, AcceptTimeout: m.Config.BGP.AcceptTimeout, VRF: string(m.VRF),
	}
	for i := range m.Config.Services {
		set.ClusterVIPs = append(set.ClusterVIPs, m.Config.Services[i].VIPs...)
	}
	if b := m.Config.BMP; b != nil {
		set.BMP = bgp.Station{Listen: b.Listen, Allow: b.Allow}
	}
	for _, r := range m.Config.RoutersOf(m.Self.Name) {
		if r.Interface != "" {
			var why string
			r.Address, why = m.RouterAt(r.Interface)
			if why != "" {
				m.Unusable = append(m.Unusable, Unusable{r, why})
				continue
			}
		}
		n, err := m.newNeighbour(r)
		if n.LocalASN == m.Self.ASN {
			n.LocalASN = 0 // a reload that only spells out the default keeps the session
		}
		if err == nil {
			m.Routers = append(m.Routers, &Router{Conf: r, Place: r.Address.Unmap().String()})
			err = m.addPeer(r)
		}
		if err != nil {
			return fmt.Errorf("router %s: %w", r.Name, err)
		}
		set.Neighbours = append(set.Neighbours, n)
	}
	m.BGP = set
	return nil
}

// listenAddresses returns the configured addresses, or else the unspecified address of each family that a
// router uses, so that a host without IPv6 can start.
func (m *Model) listenAddresses() []netip.Addr {
	conf := m.Config.BGP
	if conf.Port < 0 || conf.ListenAddresses != nil {
		return conf.ListenAddresses
	}
	usesFamily := func(ipv6 bool) bool {
		return slices.ContainsFunc(m.Config.RoutersOf(m.Self.Name), func(r config.Router) bool {
			return r.Interface != "" || r.Address.Is6() == ipv6
		})
	}
	usesIPv4 := usesFamily(false)
	usesIPv6 := usesFamily(true)
	var all []netip.Addr
	if usesIPv4 || !usesIPv6 {
		all = append(all, netip.IPv4Unspecified())
	}
	if usesIPv6 {
		all = append(all, netip.IPv6Unspecified())
	}
	return all
}

func (m *Model) newNeighbour(r config.Router) (bgp.Neighbour, error) {
	n := bgp.Neighbour{
		Name: r.Name, Address: r.Address, ASN: r.ASN, LocalASN: r.LocalASN, Port: r.Port, Passive: r.Passive,
		Multihop: r.Multihop, TTLSecurity: r.TTLSecurity, Source: r.Source,
		Hold: r.Hold, Keepalive: r.Keepalive, ConnectRetry: r.ConnectRetry,
		IPv4: slices.Contains(r.Families, "ipv4"), IPv6: slices.Contains(r.Families, "ipv6"),
		NextHop: r.NextHop, NextHop6: r.NextHop6, MaxPrefixes: r.MaxPrefixes, IntegerBandwidth: r.IntegerBandwidth, Role: r.Role,
	}
	if m.extra.dryRun != nil {
		return n, nil
	}
	var err error
	if n.Password, err = r.Password(config.ReadFile); err != nil && m.extra.AwaitsSecrets {
		n.Password = r.PasswordFile // It stands in for a password that differs from the present one.
	} else if err != nil {
		return n, fmt.Errorf("reading the MD5 password: %w", err)
	}
	return n, nil
}

// NeedsRestart returns an error if the new model changes a setting that cannot change at run time.
func (m *Model) NeedsRestart(now *Model) error {
	old := m
	cluster := old.Config.Cluster
	cluster.StandbyProbes = now.Config.Cluster.StandbyProbes // A reload can change this key.
	switch {
	case (old.BGP == nil) != (now.BGP == nil):
		return errors.New("the BGP speaker cannot be added or removed at run time: restart the daemon")
	case cluster != now.Config.Cluster, (len(old.Nodes) > 1) != (len(now.Nodes) > 1), old.Self.Address != now.Self.Address:
		return errors.New("cluster, and the node's address, cannot change at run time: restart the daemon")
	case old.VRF != now.VRF:
		return errors.New("vrf cannot change at run time: restart the daemon")
	case old.Config.Tunnel() != now.Config.Tunnel():
		return errors.New("forwarding cannot change at run time: restart the daemon")
	case old.Config.Journal != now.Config.Journal:
		return errors.New("journal cannot change at run time: restart the daemon")
	case !reflect.DeepEqual(old.Config.Control, now.Config.Control):
		return errors.New("control: the socket and the endpoint for reports cannot change at run time: restart the daemon")
	case !reflect.DeepEqual(old.Config.Web, now.Config.Web):
		return errors.New("web cannot change at run time, only what is in its files: restart the daemon")
	case old.Kernel.Lease != now.Kernel.Lease, now.Kernel.Lease && old.Kernel.Protocol != now.Kernel.Protocol:
		return errors.New("kernel.lease, and with it kernel.protocol, cannot change at run time: restart the daemon")
	case !old.Kernel.Readback.Equal(now.Kernel.Readback):
		return errors.New("kernel.readback cannot change at run time: restart the daemon")
	case old.BGP == nil:
		return nil
	case !slices.Equal(old.Interfaces(), now.Interfaces()):
		return errors.New("the interfaces of unnumbered routers cannot change at run time: restart the daemon")
	case old.BGP.ASN != now.BGP.ASN:
		return fmt.Errorf("the node's ASN cannot change from %d to %d at run time: restart the daemon", old.BGP.ASN, now.BGP.ASN)
	case old.BGP.RouterID != now.BGP.RouterID, old.BGP.Port != now.BGP.Port, old.BGP.BMP.Listen != now.BGP.BMP.Listen:
		return errors.New("bgp.router_id, bgp.port and bmp.listen cannot change at run time: restart the daemon")
	case !slices.Equal(old.BGP.ListenAddresses, now.BGP.ListenAddresses):
		return fmt.Errorf("the addresses that BGP listens on cannot change from %v to %v at run time: restart the daemon",
			old.BGP.ListenAddresses, now.BGP.ListenAddresses)
	}
	return nil
}

const maxTTL = 255

func (m *Model) addPeer(r config.Router) error {
	c := r.BFD
	if c == nil || !r.Address.IsValid() { // validation rejects BFD without an address
		return nil
	}
	p := bfd.Peer{
		Name: r.Name, Address: r.Address, Source: r.Source, Hops: bfd.HopsSingle, Auto: true, VRF: string(m.VRF),
		MinTTL: minTTL(r), Interval: c.Interval, Multiplier: uint8(c.Multiplier), //nolint:gosec // 1 to 255
	}
	if r.TTLSecurity || r.Multihop > 0 {
		p.Hops = bfd.HopsMulti // FRR treats ttl-security as multihop
	}
	switch {
	case c.Multihop == config.BFDMultihopAlways:
		p.Hops = bfd.HopsMulti
		p.Auto = false
	case c.Multihop == config.BFDMultihopNever || (p.Address.Is6() && p.Address.IsLinkLocalUnicast()):
		p.Hops = bfd.HopsSingle
		p.Auto = false
	}
	if m.extra.dryRun != nil {
		return nil
	}
	key, err := c.Key(config.ReadFile)
	if err != nil && !m.extra.AwaitsSecrets {
		return fmt.Errorf("reading the BFD key: %w", err)
	}
	kinds := map[string]bfd.AuthType{config.BFDKeyedSHA1: bfd.KeyedSHA1, config.BFDMeticulousSHA1: bfd.MeticulousKeyedSHA1}
	if c.Auth != "" {
		p.Auth = bfd.Auth{Type: kinds[c.Auth], KeyID: uint8(c.KeyID), Key: key} //nolint:gosec // 0 to 255
	}
	m.Peers = append(m.Peers, p)
	return nil
}

// minTTL returns the lowest TTL accepted in a multihop session: 255 for a router on the link (GTSM). For a
// more distant router the TTL proves nothing, because BIRD starts at 64.
func minTTL(r config.Router) uint8 {
	far := r.Multihop > 0 || r.BFD.Multihop == config.BFDMultihopAlways
	switch {
	case r.BFD.MinTTL != 0:
		return uint8(r.BFD.MinTTL) //nolint:gosec // 200 to 255
	case far && !r.TTLSecurity:
		return 1 // validation requires authentication here
	}
	return maxTTL
}

// Found is a router that was discovered on an interface.
type Found struct {
	Interface string
	Address   netip.Addr
}

// Unusable is an unnumbered router that cannot be used as a neighbour, with the reason.
type Unusable struct {
	config.Router

	Why string
}

// RouterAt returns the address of the router on an interface, or why it cannot be a neighbour. If two
// routers have the same link-local address, only the first is usable.
func (m *Model) RouterAt(iface string) (netip.Addr, string) {
	at := m.foundAt(iface)
	if at < 0 {
		return netip.Addr{}, "no router advertisement was received on " + iface
	}
	address := m.extra.Found[at].Address
	for _, r := range m.Config.RoutersOf(m.Self.Name) {
		other := r.Address
		if r.Interface != "" {
			o := m.foundAt(r.Interface)
			if o < 0 || o >= at {
				continue // not discovered, the same router, or discovered later
			}
			other = m.extra.Found[o].Address
		}
		if other.WithZone("") == address.WithZone("") {
			return netip.Addr{}, fmt.Sprintf("the router at %s has the same link-local address as router %s (%s), "+
				"and rhid cannot tell the two apart; give one of them another", address, r.Name, other)
		}
	}
	return address, ""
}

// foundAt returns the index of an interface in Extra.Found, or -1.
func (m *Model) foundAt(iface string) int {
	return slices.IndexFunc(m.extra.Found, func(h Found) bool { return h.Interface == iface })
}

// Interfaces returns the sorted interfaces of the unnumbered routers.
func (m *Model) Interfaces() []string {
	var out []string
	for _, r := range m.Config.RoutersOf(m.Self.Name) {
		if r.Interface != "" {
			out = append(out, r.Interface)
		}
	}
	slices.Sort(out)
	return out
}

// Next returns the Extra for the next model: the discovered routers and the announced services.
func (m *Model) Next(holds map[string]bool) Extra {
	return Extra{
		Found: m.extra.Found, Holds: holds, Speaks: m.BGP != nil, RoutingDaemons: m.extra.RoutingDaemons,
		LAN: m.extra.LAN, FreeMoves: m.extra.FreeMoves,
	}
}

// Holding rebuilds the model with another set of announced services (Extra.Holds).
func (m *Model) Holding(holds map[string]bool) (*Model, error) {
	next := m.Next(holds)
	next.Lacking = true
	return New(m.Config, m.Self.Name, next)
}

// WithRouter rebuilds the model with a discovered router, which replaces any earlier one on its interface.
func (m *Model) WithRouter(h Found, holds map[string]bool) (*Model, error) {
	found := slices.DeleteFunc(slices.Clone(m.extra.Found), func(o Found) bool { return o.Interface == h.Interface })
	extra := Extra{Found: append(found, h), Holds: holds, Speaks: true, Lacking: true, RoutingDaemons: m.extra.RoutingDaemons}
	return New(m.Config, m.Self.Name, extra)
}
