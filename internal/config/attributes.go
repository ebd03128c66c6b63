package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"rhid/internal/config/strict"
)

// Attributes is a router's table of BGP path attributes, by rank and by state. Values that a row omits
// come from the service.
type Attributes struct {
	// The first entry applies to routes of rank 0, the second to those of rank 1, and so on.
	Ranks []Row `yaml:"ranks"`

	// This applies to the ranks that `ranks` does not list. It is also the default for `draining` and `degraded`.
	Worst *Row `yaml:"worst"`

	// This applies to the route of a node that is being drained. rhid always adds the community GRACEFUL_SHUTDOWN (RFC 8326).
	Draining *Row `yaml:"draining"`

	// This applies to a route that [`services.all_down`](#servicesall_down) keeps although the service has failed on every node.
	Degraded *Row `yaml:"degraded"`

	// This applies to a route that must beat that of a dead node, which routers without BFD keep until the hold time ends. The
	// default is like rank 0, with a MED that is lower by one and no prepends.
	Takeover *Row `yaml:"takeover"`
}

// Row is one row of the table.
type Row struct {
	// The route has this MED, and routers prefer the lowest. By default it follows from [`services.metric`](#servicesmetric).
	MED *uint32 `yaml:"med"`

	// rhid adds its own AS number to the path this many more times, which makes the route less attractive. It works only over eBGP.
	// By default it follows from [`services.prepend`](#servicesprepend).
	Prepend *int `yaml:"prepend" min:"0" max:"31"`

	// The route has this local preference instead of [`services.local_preference`](#serviceslocal_preference), and routers prefer
	// the highest. It works only over iBGP.
	LocalPref *uint32 `yaml:"local_preference" min:"1"`

	// The route carries these standard or large communities in addition to [`services.communities`](#servicescommunities).
	Communities Communities `yaml:"communities"`

	// The route has this ORIGIN attribute (RFC 4271). Routers prefer `igp` to `egp`, and that to `incomplete`.
	Origin string `yaml:"origin" default:"igp" enum:"igp,egp,incomplete"`
}

// Row returns the row for a rank and a state, or nil. The table may be nil.
func (a *Attributes) Row(rank int, state State) *Row {
	switch {
	case a == nil:
		return nil
	case state == Draining && a.Draining != nil:
		return a.Draining
	case state == Degraded && a.Degraded != nil:
		return a.Degraded
	case state == Serving && rank < len(a.Ranks):
		return &a.Ranks[rank]
	default:
		return a.Worst
	}
}

// BestRow returns the row of rank 0 for a service, with MED, prepends and local preference filled in.
func (a *Attributes) BestRow(s *Service) Row {
	row := *cmp.Or(a.Row(0, Serving), new(Row))
	row.MED = cmp.Or(row.MED, &s.Metric.Base)
	row.Prepend = cmp.Or(row.Prepend, new(0))
	row.LocalPref = cmp.Or(row.LocalPref, &s.LocalPref)
	return row
}

// TakeoverRow is like BestRow, but for a route that must beat the route of a silent node. The level starts at 1, and
// rises by one for each earlier takeover whose route may still be in the routers. Each further level lowers the MED
// by one.
func (a *Attributes) TakeoverRow(s *Service, level uint32) Row {
	row := a.BestRow(s)
	med := *row.MED - min(*row.MED, 1)
	row.Prepend = new(0)
	if a != nil && a.Takeover != nil {
		given := a.Takeover
		med = *cmp.Or(given.MED, &med)
		row.Origin = given.Origin
		row.Prepend = cmp.Or(given.Prepend, row.Prepend)
		row.LocalPref = cmp.Or(given.LocalPref, row.LocalPref)
		if given.Communities != nil {
			row.Communities = given.Communities
		}
	}
	row.MED = new(med - min(med, level-1))
	return row
}

// State is a node's state for a service, as signalled to routers.
type State uint8

// The states.
const (
	Serving State = iota
	Draining
	Degraded
)

// Tells reports whether a service is announced to the router.
func (r *Router) Tells(service string) bool {
	return len(r.Services) == 0 || slices.Contains(r.Services, service)
}

// Well-known communities (RFC 1997, RFC 3765, RFC 7999, RFC 8326).
const (
	communityGracefulShutdown = 0xFFFF0000
	communityBlackhole        = 0xFFFF029A
)

var wellKnown = map[string]uint32{
	"graceful-shutdown":   communityGracefulShutdown,
	"blackhole":           communityBlackhole,
	"no-export":           0xFFFFFF01,
	"no-advertise":        0xFFFFFF02,
	"no-export-subconfed": 0xFFFFFF03,
	"local-as":            0xFFFFFF03,
	"no-peer":             0xFFFFFF04,
}

// Community is a standard community (RFC 1997), or a large one (RFC 8092).
type Community struct {
	Text  string    // as it is written
	Std   uint32    // used if Large is zero
	Large [3]uint32 // never zero when set, because AS 0 is reserved
}

// MarshalText returns the community as it was written.
func (c Community) MarshalText() ([]byte, error) { return []byte(c.Text), nil }

// UnmarshalText reads 65000:100, 65000:1:2 or the name of a well-known community.
func (c *Community) UnmarshalText(b []byte) error {
	text := string(b)
	if std, ok := wellKnown[strings.ToLower(text)]; ok {
		*c = Community{Text: text, Std: std}
		return checkCommunity(std)
	}
	parts := strings.Split(text, ":")
	var nums [3]uint32
	bits := 16
	if len(parts) == 3 {
		bits = 32
	}
	ok := len(parts) == 2 || len(parts) == 3
	for i := 0; ok && i < len(parts); i++ {
		n, err := strconv.ParseUint(parts[i], 10, bits)
		nums[i] = uint32(n)
		ok = err == nil
	}
	switch {
	case !ok:
		return fmt.Errorf("%q is not a community: "+
			"write 65000:100 (each below 65536), 65000:1:2, or no-export, no-advertise, local-as, no-peer", text)
	case len(parts) == 3 && nums[0] == 0:
		return fmt.Errorf("%q begins with 0, which no AS has (RFC 8092)", text)
	case len(parts) == 3:
		*c = Community{Text: text, Large: nums}
		return nil
	default:
		*c = Community{Text: text, Std: nums[0]<<16 | nums[1]}
		return checkCommunity(c.Std)
	}
}

// checkCommunity rejects communities that would break failover or drop the service's traffic.
func checkCommunity(std uint32) error {
	switch std {
	case communityGracefulShutdown:
		return errors.New("graceful-shutdown is set by rhid itself, while it drains (RFC 8326)")
	case communityBlackhole:
		return errors.New("blackhole would make routers drop the service's traffic (RFC 7999)")
	}
	return nil
}

// Communities are those of a service, or of a row of attributes.
type Communities []Community

func (v *validator) attributeTable(p strict.Path, a *Attributes) {
	if a == nil || !v.doc.Has(p) { // absent, or inherited from the site
		return
	}
	noStateRows := a.Worst == nil && a.Draining == nil && a.Degraded == nil && a.Takeover == nil
	v.refuse(len(a.Ranks) == 0 && noStateRows, p, "is empty: set ranks, worst, draining, degraded or takeover")
	a.each(p, func(at strict.Path, row *Row) { v.communityList(at.With("communities"), row.Communities) })
}

func (a *Attributes) each(p strict.Path, f func(strict.Path, *Row)) {
	for i := range a.Ranks {
		f(p.With("ranks", i), &a.Ranks[i])
	}
	for key, row := range map[string]*Row{"worst": a.Worst, "draining": a.Draining, "degraded": a.Degraded, "takeover": a.Takeover} {
		if row != nil {
			f(p.With(key), row)
		}
	}
}

// rowsSuitSession rejects attributes that the session type, iBGP or eBGP, does not carry.
func (v *validator) rowsSuitSession(n *Node, r placedRouter) {
	p := r.path.With("attributes")
	if r.Attributes == nil || !v.doc.Has(p) {
		return
	}
	r.Attributes.each(p, func(at strict.Path, row *Row) {
		v.refuse(row.LocalPref != nil && !n.IBGP(r.Router),
			at.With("local_preference"), "is for iBGP; node %q is in AS %d and this router in AS %d", n.Name, n.LocalASN(r.Router), r.ASN)
		v.refuse(row.Prepend != nil && *row.Prepend > 0 && n.IBGP(r.Router),
			at.With("prepend"), "is for eBGP; node %q and this router are both in AS %d", n.Name, n.LocalASN(r.Router))
	})
}

// communityList validates configured communities, which must not collide with those that rhid sets.
func (v *validator) communityList(p strict.Path, list Communities) {
	seen := map[Community]strict.Path{}
	for i, c := range list {
		at := p.With(i)
		unique(v, seen, at, Community{Std: c.Std, Large: c.Large}, "%s is listed twice", c.Text)
		own := slices.ContainsFunc(v.cfg.Nodes, func(n Node) bool {
			return n.ASN != 0 && c.Large[0] == n.ASN && (c.Large[1] == n.ID || c.Large[1] == 0)
		})
		v.refuse(own, at, "%s is of the form that rhid sets by itself: ASN, node id, rank", c.Text)
	}
}

func (v *validator) routerServices(p strict.Path, r *Router) {
	v.refuse(r.Services != nil && len(r.Services) == 0, p, "must not be empty; without it all services are announced to the router")
	seen := map[string]strict.Path{}
	for i, name := range r.Services {
		at := p.With(i)
		if !v.known(at, "service", name, v.serviceNames) {
			continue
		}
		s, _ := v.cfg.Service(name)
		v.refuse(!s.HasVia(ViaBGP), at, "service %q is not announced by bgp", name)
		unique(v, seen, at, name, "%q is listed twice", name)
	}
}

func (v *validator) bandwidths(p strict.Path, s *Service) {
	for name := range s.LinkBandwidth {
		v.known(p.With(name), "node", name, v.nodeNames)
	}
	v.refuse(len(s.LinkBandwidth) > 0 && !s.HasVia(ViaBGP), p, "is for bgp, which is not in via")
}
