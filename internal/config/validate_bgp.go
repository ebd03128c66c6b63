package config

import (
	"fmt"
	"net/netip"
	"regexp"
	"time"

	"rhid/checks/probe"
	"rhid/internal/config/strict"
)

func (v *validator) speaker() {
	b := &v.cfg.BGP
	p := strict.Path{"bgp"}
	v.asn(p.With("asn"), b.ASN)
	v.routerID(p.With("router_id"), b.RouterID)
	v.refuse(b.Port == 0, p.With("port"), "0 is not a port; -1 only dials")
	v.timers(p, &Router{Hold: b.Hold, Keepalive: b.Keepalive, ConnectRetry: b.ConnectRetry})
	if m := v.cfg.BMP; m != nil && m.Listen.IsValid() {
		v.refuse(m.Listen.Port() == 0 || m.Listen.Addr().Is4In6() || m.Listen.Addr().IsMulticast(),
			strict.Path{"bmp", "listen"}, "%s is not an address and port to listen on", m.Listen)
	}
	refuseDuplicates(v, p.With("listen_addresses"), b.ListenAddresses)
	for i, a := range b.ListenAddresses {
		v.refuse(a.Is4In6() || a.IsMulticast(), p.With("listen_addresses", i), "%s is not an address to listen on", a)
	}
}

// asn refuses the AS numbers that no neighbour may have. Zero means that none is given.
func (v *validator) asn(p strict.Path, asn uint32) {
	v.refuse(asn == 23456, p, "23456 is AS_TRANS, which no network has (RFC 6793)")
	v.refuse(asn == 65535 || asn == 4294967295, p, "%d is reserved (RFC 7300)", asn)
}

func (v *validator) routerID(p strict.Path, id netip.Addr) {
	v.refuse(id.IsValid() && (!id.Is4() || id.IsUnspecified()),
		p, "%s must be written as an IPv4 address, and not 0.0.0.0", id)
}

// timers validates timers where they are written, not where they are inherited.
func (v *validator) timers(p strict.Path, r *Router) {
	hold, keepalive := p.With("hold"), p.With("keepalive")
	v.wholeSeconds(hold, r.Hold)
	v.wholeSeconds(keepalive, r.Keepalive)
	v.wholeSeconds(p.With("connect_retry"), r.ConnectRetry)
	own := v.doc.Has(hold) || v.doc.Has(keepalive)
	v.refuse(own && !v.doc.Failed(hold) && r.Keepalive*2 >= r.Hold,
		p.With("keepalive"), "%s must be shorter than half of hold %s, so that one lost keepalive does no harm", r.Keepalive, r.Hold)
}

func (v *validator) routers(routers []placedRouter) {
	for _, r := range routers {
		v.router(r.path, r.Router)
		if v.doc.Has(r.path.With("name")) && r.Name != r.Address.String() && r.Name != r.Interface {
			v.name(r.path.With("name"), r.Name)
		}
	}
}

// distinctRouters rejects neighbours of one node that share an address, interface or name.
func (v *validator) distinctRouters(routers []placedRouter) {
	addrs := map[netip.Addr]strict.Path{}
	names := map[string]strict.Path{}
	links := map[netip.Addr]*Router{} // by link-local address without the interface
	for _, r := range routers {
		if r.Address.IsValid() {
			unique(v, addrs, r.path.With("address"), r.Address, "%s is a duplicate router", r.Address)
		}
		if r.Interface != "" {
			unique(v, names, r.path.With("interface"), "interface "+r.Interface, "there is a router at %s already", r.Interface)
		}
		if v.doc.Has(r.path.With("name")) {
			unique(v, names, r.path.With("name"), r.Name, "%q is a duplicate router", r.Name)
		}
		if r.Address.Zone() == "" {
			continue
		}
		first := links[r.Address.WithZone("")]
		if first == nil {
			links[r.Address.WithZone("")] = r.Router
			first = r.Router
		}
		v.refuse(first.Address != r.Address,
			r.path.With("address"), "router %s has the same link-local address (%s), and rhid cannot tell the two apart; "+
				"give one of them another", first.Name, first.Address)
	}
}

func (v *validator) router(p strict.Path, r *Router) {
	v.asn(p.With("asn"), r.ASN)
	v.asn(p.With("local_asn"), r.LocalASN)
	v.remoteAddress(p.With("address"), r.Address)
	v.unnumbered(p, r)
	v.timers(p, r)
	v.refuse(r.TTLSecurity && r.Multihop != 0,
		p.With("ttl_security"), "cannot be combined with multihop: it accepts direct neighbours only (RFC 5082)")
	v.refuse(r.Passive && v.cfg.BGP.Port == -1, p.With("passive"), "neither side would connect: bgp.port is -1")
	v.refuse(r.Families != nil && len(r.Families) == 0, p.With("families"), "must not be empty")
	refuseDuplicates(v, p.With("families"), r.Families)
	v.host(p.With("source"), r.Source)
	v.refuse(r.Source.IsValid() && r.Address.IsValid() && r.Source.Is4() != r.Address.Is4(),
		p.With("source"), "%s is not of the same address family as the router %s", r.Source, r.Address)
	v.refuse(r.linkLocal() && r.Source.IsValid() && !r.Source.IsLinkLocalUnicast(),
		p.With("source"), "%s is not link-local, as the router %s is", r.Source, r.Address)
	v.nextHops(p, r)
	v.password(p, r)
	v.refuse(r.linkLocal() && (r.PasswordFile != "" || r.PasswordCred != ""),
		p.With("address"), "%s may be on other links, too, so it cannot have a password", r.Address)
	v.attributeTable(p.With("attributes"), r.Attributes)
	v.routerServices(p.With("services"), r)
	v.bfd(p.With("bfd"), r)
}

// interfaceName matches a valid Linux interface name (IFNAMSIZ without the final 0).
var interfaceName = regexp.MustCompile(`^[^/:\s]{1,15}$`)

// unnumbered validates a router that is identified by its interface.
func (v *validator) unnumbered(p strict.Path, r *Router) {
	if r.Interface == "" {
		v.refuse(!r.Address.IsValid() && !v.doc.Has(p.With("address")), p, "has neither an address nor an interface")
		return
	}
	v.refuse(!interfaceName.MatchString(r.Interface),
		p.With("interface"), "%q is not the name of an interface", r.Interface)
	for key, has := range map[string]bool{
		"address": r.Address.IsValid(), "source": r.Source.IsValid(), "multihop": r.Multihop != 0,
		"password_file": r.PasswordFile != "", "password_credential": r.PasswordCred != "",
	} {
		v.refuse(has, p.With(key), "cannot be combined with interface: the session is between link-local addresses")
	}
}

func (v *validator) remoteAddress(p strict.Path, a netip.Addr) {
	v.refuse(a.Is4In6(), p, "%s must be written as the IPv4 address %s", a, a.Unmap())
	v.host(p, a)
	v.refuse(a.Is6() && a.IsLinkLocalUnicast() && a.Zone() == "", p, "%s needs its interface; write %s%%eth0", a, a)
}

func (r *Router) linkLocal() bool { return r.Address.Is6() && r.Address.IsLinkLocalUnicast() }

func (v *validator) host(p strict.Path, a netip.Addr) {
	v.refuse(a.IsValid() && (a.Is4In6() || a.IsUnspecified() || a.IsMulticast()), p, "%s is not the address of a host", a)
}

func (v *validator) nextHops(p strict.Path, r *Router) {
	for key, a := range map[string]netip.Addr{"next_hop": r.NextHop, "next_hop6": r.NextHop6} {
		v.refuse(a.IsValid() && (a.Is4In6() || a.IsUnspecified() || a.IsMulticast() || a.IsLoopback()),
			p.With(key), "%s is not the address of a host on the link", a)
		v.refuse(key == "next_hop6" && a.Is4(), p.With(key), "%s must be an IPv6 address", a)
	}
}

// maxBFDKey is the longest key of SHA-1 authentication (RFC 5880, 4.4).
const maxBFDKey = 20

// Values of bfd.multihop.
const (
	BFDMultihopAlways = "always"
	BFDMultihopNever  = "never"
)

// Values of bfd.auth.
const (
	BFDKeyedSHA1      = "keyed-sha1"
	BFDMeticulousSHA1 = "meticulous-keyed-sha1"
)

// BFD configures the BFD session that accompanies the BGP session with a router.
type BFD struct {
	// rhid proposes this time between BFD packets, and the slower side's proposal applies. Use 100 ms on physical hosts, and the
	// default on virtual machines, which pause during a live migration.
	Interval time.Duration `yaml:"interval" default:"300ms" min:"10ms" max:"10s"`

	// The BFD session goes down when this many packets in a row are missing, and the BGP session ends with it.
	Multiplier int `yaml:"multiplier" default:"3" min:"1" max:"255"`

	// This selects multihop BFD (RFC 5883) on UDP port 4784 (`always`) or single-hop BFD on port 3784 (`never`). With `auto`, rhid
	// chooses the kind that suits the BGP session.
	Multihop string `yaml:"multihop" default:"auto" enum:"auto,always,never"`

	// rhid discards multihop BFD packets whose TTL is lower than this. Take the TTL with which the router sends, and subtract the
	// routers in between. A multihop session needs this key or `auth`, because one forged packet could end it.
	MinTTL int `yaml:"min_ttl" min:"200" max:"255"`

	// Both sides authenticate their BFD packets by this method, with the key in `key_file`. FRR does not support that.
	Auth string `yaml:"auth" enum:"keyed-sha1,meticulous-keyed-sha1"`

	// This number identifies the authentication key, and must be the same at the router.
	KeyID int `yaml:"key_id" default:"1" min:"0" max:"255"`

	// The first line of this file is the authentication key, of at most 20 bytes.
	KeyFile string `yaml:"key_file" secret:"file"`
}

// Detection returns the minimum BFD detection time.
func (b *BFD) Detection() time.Duration { return time.Duration(b.Multiplier) * b.Interval }

// Key returns the key of the session, "" without authentication; see readPassword.
func (b *BFD) Key(readFile func(string) ([]byte, error)) (string, error) {
	if b.Auth == "" {
		return "", nil
	}
	key, err := readPassword(b.KeyFile, readFile)
	if err == nil && len(key) > maxBFDKey {
		err = fmt.Errorf("the key in %s has %d bytes; SHA-1 authentication allows at most %d", b.KeyFile, len(key), maxBFDKey)
	}
	return key, err
}

func (v *validator) bfd(p strict.Path, r *Router) {
	b := r.BFD
	switch {
	case b == nil:
		return
	case !r.Address.IsValid():
		v.fail(p, "needs the router's address")
		return
	}
	v.refuse(b.Detection() >= r.Hold && r.Hold > 0,
		p, "interval %s × multiplier %d is not shorter than the hold time %s, so BFD would not speed up failure detection",
		b.Interval, b.Multiplier, r.Hold)
	v.refuse(b.Multihop == BFDMultihopAlways && r.linkLocal(),
		p.With("multihop"), "%s is on the link, and cannot be reached over several hops", r.Address)
	v.refuse(b.Multihop == BFDMultihopNever && r.Multihop != 0,
		p.With("multihop"), "the router is not on the link (multihop: %d), where a session over one hop cannot reach it", r.Multihop)
	far := r.Multihop != 0 || b.Multihop == BFDMultihopAlways
	v.refuse(far && !r.TTLSecurity && b.Auth == "" && b.MinTTL == 0,
		p, "over several hops one forged packet from anywhere would end the session, and BGP with it: set auth and key_file, or min_ttl")
	v.refuse(!far && b.MinTTL != 0,
		p.With("min_ttl"), "is for a router that is not on the link; a directly connected router must use TTL 255")
	v.bfdKey(p, b)
}

func (v *validator) bfdKey(p strict.Path, b *BFD) {
	at := p.With("key_file")
	v.refuse(b.Auth == "" && b.KeyFile != "", at, "has no effect without auth")
	v.refuse(b.Auth != "" && b.KeyFile == "", p.With("auth"), "needs a key: set key_file")
	if b.KeyFile != "" && v.absolute(at, b.KeyFile) {
		readUsable(v, at, b.Key)
	}
}

func (v *validator) bfdRouter(p strict.Path, c *Check) {
	o, ok := c.Options.(*probe.BFDOptions)
	if !ok || o.Router == "" {
		return
	}
	for _, n := range v.cfg.Nodes {
		for _, r := range v.cfg.RoutersOf(n.Name) {
			if r.Name == o.Router && r.BFD != nil {
				return
			}
		}
	}
	v.fail(p, "there is no router %q with a bfd section", o.Router)
}
